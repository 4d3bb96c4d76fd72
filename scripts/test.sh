#!/usr/bin/env bash
# Everything that a change has to pass: format, vet, staticcheck, layers, generated code, tests.
# Needs Go alone; with a C compiler the tests run under the race detector. Without a network the steps S3 and
# browser are skipped where their modules have not been fetched before. The step Python needs python3 and a
# package index.
set -euo pipefail
cd "$(dirname "$0")/.."

step() { printf '== %s (after %d s)\n' "$*" "$SECONDS"; }

# Only the race detector needs cgo. All else is built as the shipped binary is, so that it is compiled once.
detector=$(go env CGO_ENABLED)
export CGO_ENABLED=0
race() {
	if [ "$detector" = 1 ]; then CGO_ENABLED=1 go test -race "$@"; else go test "$@"; fi
}

step gofmt
unformatted=$(gofmt -l .)
if [ -n "$unformatted" ]; then
	printf 'not formatted, run gofmt -w on:\n%s\n' "$unformatted" >&2
	exit 1
fi

step go vet
go vet ./...
go -C tools vet ./...

step staticcheck
# It says nothing but a warning when it finds no package, so that counts as a failure too. What is said while
# its modules are fetched does not.
go tool -modfile=tools/go.mod -n staticcheck >/dev/null
found=$(go tool -modfile=tools/go.mod staticcheck ./... 2>&1) || {
	printf '%s\n' "$found" >&2
	exit 1
}
if [ -n "$found" ]; then
	printf '%s\n' "$found" >&2
	exit 1
fi

step layers
go test ./internal/layers

step generated code
scripts/generate.sh --check

# The nested modules take minutes to compile. That uses the time in which the next steps leave a core idle.
{
	nice -n 19 go -C internal/source/s3test tool -n versitygw || true
	for dir in internal/source/s3test deploy/kubernetes/test node/httpapi/browsertest; do
		nice -n 19 go -C "$dir" test -c -o /dev/null ./... || true
		nice -n 19 go -C "$dir" vet ./... || true
	done
} >/dev/null 2>&1 &
compiling=$!
trap 'kill "$compiling" 2>/dev/null || true' EXIT

step go test -race
if [ "$detector" != 1 ]; then
	echo "there is no C compiler here: the tests run without the race detector"
fi
# The tests of these packages run clusters, or wait by the real clock. They need a core whenever they ask.
clocked='^parley/(node|serve|ps/ps[a-z]+|internal/(duplex|keys|rpc)|tools/slowlink)(/|$)'
# These compute, and the race detector makes them much slower. It sees their code in the tests of their callers.
computing='^parley/(sim|ps|internal/(feature|job|linalg|plan|search|text|wire)|datashard/(columnar|condition|roaring|survey))$'
race -timeout 25m $(go list ./... | grep -vE -e "$clocked" -e "$computing" -e '^parley/cmd/parley$')
step tests by the real clock, and those that compute while these wait
nice -n 19 go test -timeout 25m $(go list ./... | grep -E "$computing") &
computed=$!
trap 'kill "$compiling" "$computed" 2>/dev/null || true' EXIT
race -timeout 25m -p 1 $(go list ./... | grep -E "$clocked")
wait "$computed"
trap 'kill "$compiling" 2>/dev/null || true' EXIT
go -C tools test ./...

step parley
# The tests of the binary are of many processes, whose code was under the race detector above. It makes them five
# times slower, so here it looks at a few alone.
go test -timeout 30m ./cmd/parley
if [ "$detector" = 1 ]; then
	race -timeout 15m -run '^Test(JSON|JobCommands|ServerAndTrainerKilled)$' ./cmd/parley
fi

step portable kernels
# What processors without AVX2 run. -count=1: the cache of results does not know what is read at start.
PARLEY_KERNELS=portable go test -short -count=1 ./internal/linalg ./ps/optim ./trainer/mlp ./trainer/neural

# A module of its own, whose dependencies come over the network the first time. They have no concurrent code that
# was not under the race detector above: nested FOLDER PATTERN...
nested() {
	local dir=$1 needs
	shift
	if needs=$(go -C "$dir" list -deps -test "$@" 2>&1); then
		go -C "$dir" vet ./...
		go -C "$dir" test -timeout 15m ./...
	elif grep -qE 'Get "http|dial tcp|GOPROXY=off' <<<"$needs"; then
		printf 'skipped, since its modules cannot be fetched:\n%s\n' "$(tail -n 3 <<<"$needs")"
	else
		printf '%s\n' "$needs" >&2
		exit 1
	fi
}

step a program with the package model
nested examples/go ./...

step Python
scripts/python.sh --or-skip

step S3
wait "$compiling"
trap - EXIT
nested internal/source/s3test ./... tool

step manifests for Kubernetes
# scripts/kubernetes.sh runs them.
nested deploy/kubernetes/test ./...

step browser
# Skips itself where there is no Chromium.
nested node/httpapi/browsertest ./...
