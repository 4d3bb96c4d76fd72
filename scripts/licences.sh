#!/usr/bin/env bash
# Prints the licenses of Parley, of all modules in its binary, and of Go's standard library. They must be distributed with
# the binary. GOOS and GOARCH select the binary. A build of the wheel runs this too, so it must work with the tools of macOS.
set -euo pipefail
export LC_ALL=C
cd "$(dirname "$0")/.."

heading() {
	printf '\n%s\n%s\n\n' "$(printf '=%.0s' {1..80})" "$1"
}

# notices FOLDER lists the files of a module that have licenses, including those of the code that it has copied.
notices() {
	find "$1" -type f \( -iname 'licen[cs]e*' -o -iname '*-licen[cs]e' -o -iname 'copying*' -o -iname 'copyright*' \
		-o -iname 'notice*' -o -iname 'patents*' -o -iname 'third?party*' \) ! -name '*.go' | sort
}

cat LICENSE
heading "Stop words"
cat deploy/packages/notices.txt
{
	go list -deps -f '{{with .Module}}{{if not .Main}}{{.Path}}@{{.Version}} {{.Dir}}{{end}}{{end}}' ./cmd/parley | sort -u
	echo "$(go env GOVERSION) $(go env GOROOT)/LICENSE"
} | while read -r module folder; do
	files=$(notices "$folder")
	if [ -z "$files" ]; then
		echo "$module has no licence" >&2
		exit 1
	fi
	while read -r file; do
		heading "$module ${file#"$folder/"}"
		if grep -q '^Mozilla Public License' "$file"; then # its section 3.2 requires this
			printf 'The source code of this module is at https://proxy.golang.org/%s/@v/%s.zip\n\n' "${module%@*}" "${module#*@}"
		fi
		cat "$file"
	done <<<"$files"
done
