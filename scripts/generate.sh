#!/usr/bin/env bash
# Generates the Go code for proto/**/*.proto, and the assembly kernels (tools/kernelgen lists their packages). Needs only Go.
#
#   scripts/generate.sh            write
#   scripts/generate.sh --check    write nothing; fail if a committed file is out of date, and name it
set -euo pipefail
cd "$(dirname "$0")/.."

if [ $# -gt 1 ] || [ "${1---check}" != --check ]; then
	echo "usage: scripts/generate.sh [--check]" >&2
	exit 2
fi

work=$(mktemp -d)
new=$work/new
trap 'rm -rf "$work"' EXIT
# shellcheck disable=SC2046
go -C tools run -trimpath ./protogen ../proto "$new/proto" $(find proto -name '*.proto' | cut -d / -f 2- | sort)
# With optimization, the compiler takes a minute to inline avo's thousands of instructions into kernelgen.
go -C tools build -trimpath -buildvcs=false -gcflags='github.com/mmcloughlin/avo/...=-N -l -dwarf=false' \
	-o "$work/kernelgen" ./kernelgen
"$work/kernelgen" "$new"

# The committed .pb.go files are listed too, to find those whose source is gone.
failed=0
for file in $( (find ./proto -name '*.pb.go' && cd "$new" && find . -type f) | sort -u); do
	if cmp -s "$new/$file" "$file"; then
		continue
	elif [ $# = 1 ]; then
		echo "$file is out of date: run scripts/generate.sh and commit the result" >&2
		failed=1
	elif [ -e "$new/$file" ]; then
		cp -v "$new/$file" "$file"
	else
		rm -v "$file"
	fi
done
exit $failed
