#!/usr/bin/env bash
# Builds the packages of the last commit, with SHA256SUMS. Each target gets a .tar.gz and a bill of materials (CycloneDX).
# Linux also gets .deb, .rpm and an image for "docker load", and macOS a wheel. They are reproducible from the commit and
# the Go release. Needs Go, GNU tar, a clone of the repository, and for wheels Python 3 with venv.
#
#   scripts/package.sh DIR [TARGET...]    DIR must be empty or new; TARGET is amd64, arm64, darwin/amd64 or darwin/arm64 (default: all)
set -euo pipefail
export LC_ALL=C TZ=UTC0
repo=$(cd "$(dirname "$0")/.." && pwd)

fail() {
	echo "failed: $*" >&2
	exit 1
}

targets=("${@:2}")
[ ${#targets[@]} -gt 0 ] || targets=(amd64 arm64 darwin/amd64 darwin/arm64)
if [ $# -eq 0 ] || [[ $1 == -* ]] || [[ ! " ${targets[*]} " =~ ^(\ (darwin/)?(amd64|arm64))+\ $ ]]; then
	sed -n '6s/^# *//p' "$0" >&2
	exit 2
fi
mkdir -p "$1"
out=$(cd "$1" && pwd)
[ -z "$(ls -A "$out")" ] || fail "$out is not empty: name a new folder"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
# A clone has what was committed and nothing else, and Go notes the commit in the binary.
git clone --quiet "$repo" "$work/source"
cd "$work/source"

# version_of_commit prints the version: that of the program at its tag. Versions of other commits have the commit's time,
# so that apt and rpm sort them: before the release (~), or after it (+) when the tag is there already.
version_of_commit() {
	local release stamp sign='~'
	release=$(sed -n 's/^const Release = "\(.*\)"$/\1/p' internal/net/protocol/protocol.go)
	stamp=$(git log -1 --abbrev=12 --date=format-local:%Y%m%d%H%M%S --format=%cd.%h)
	if git rev-parse --quiet --verify "refs/tags/v$release" >/dev/null; then sign='+'; fi
	if [ "$(git describe --tags --exact-match --match "v$release" 2>/dev/null)" = "v$release" ]; then
		echo "$release"
	else
		echo "$release$sign$stamp"
	fi
}

# packed FOLDER prints a folder as .tar.gz, with nothing in it that depends on this machine.
packed() {
	tar --create --format=gnu --sort=name --mtime="@$SOURCE_DATE_EPOCH" --owner=0 --group=0 --numeric-owner --mode=u+rw,go+r-w \
		--directory "$(dirname "$1")" "$(basename "$1")" | gzip -9n
}

# linux_packages FOLDER adds the service to the files of a target, and builds their .deb, .rpm and image.
linux_packages() {
	local format nfpm parent=${1%/*} name=${1##*/}
	nfpm=$(GOOS='' GOARCH='' go tool -modfile=tools/go.mod -n nfpm)
	mkdir "$1/systemd"
	cp deploy/packages/parley.service deploy/packages/parley.default "$1/systemd"
	ln -s "$name" "$parent/files"
	ln -s "$work/source/deploy" "$parent/deploy"
	for format in deb rpm; do
		(cd "$parent" && "$nfpm" package --config deploy/packages/nfpm.yaml --packager "$format" --target "$out/" >/dev/null)
	done
	PARLEY=$1/parley scripts/image.sh "parley:${VERSION//[~+]/-}" "$out/$name.image.tar" >/dev/null
}

# wheel FOLDER builds the Python package around the binary and the licenses of a target.
wheel() {
	if [ ! -d "$work/venv" ]; then
		python3 -m venv "$work/venv"
		"$work/venv/bin/pip" install --quiet "$(grep ^hatchling== python/requirements.txt)" # a wheel records its version
	fi
	PARLEY_PREBUILT=$1 PARLEY_VERSION=$VERSION "$work/venv/bin/hatchling" build --target wheel --directory "$out" >/dev/null
}

export GOFLAGS=-trimpath CGO_ENABLED=0 GOOS='' GOARCH='' SOURCE_DATE_EPOCH VERSION
SOURCE_DATE_EPOCH=$(git log -1 --format=%ct)
VERSION=$(version_of_commit)
cyclonedx=$(go tool -modfile=tools/go.mod -n cyclonedx-gomod)
go build -o "$work/parley" ./cmd/parley

# What is the same for all targets.
mkdir -p "$work/common/man" "$work/common/completions"
go run -tags manpages ./cmd/parley "$work/common/man"
gzip -9n "$work/common/man"/*
"$work/parley" completion bash >"$work/common/completions/parley.bash"
"$work/parley" completion zsh >"$work/common/completions/_parley"
"$work/parley" completion fish >"$work/common/completions/parley.fish"

for target in "${targets[@]}"; do
	GOOS=linux GOARCH=${target#*/} ldflags='-s -w -buildid=' package=linux_packages
	# The linker derives a binary's UUID from its build ID, and recent versions of macOS require one.
	if [[ $target == darwin/* ]]; then GOOS=darwin ldflags='-s -w' package=wheel; fi
	name=parley_${VERSION}_${GOOS}_$GOARCH
	mkdir -p "$work/$target"
	files=$work/$target/$name
	cp -r "$work/common" "$files"
	go build -buildvcs=true -ldflags="$ldflags" -o "$files/parley" ./cmd/parley
	scripts/licences.sh >"$files/LICENSES.txt"
	"$cyclonedx" bin -json -noserial -notimestamp -std -licenses -assert-licenses -version "v$VERSION" -output "$files/parley.cdx.json" "$files/parley"
	"$package" "$files"
	packed "$files" >"$out/$name.tar.gz"
	cp "$files/parley.cdx.json" "$out/$name.cdx.json"
done
cd "$out"
sha256sum -- * >"$work/SHA256SUMS"
mv "$work/SHA256SUMS" .
cat SHA256SUMS
