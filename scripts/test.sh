#!/usr/bin/env bash
# Everything that a change has to pass: format, vet, staticcheck, layers, generated code, tests.
# Needs Go alone; with a C compiler the tests run under the race detector. Without a network the steps S3 and
# browser are skipped where their modules have not been fetched before. The step Python needs python3 and a
# package index.
set -euo pipefail
cd "$(dirname "$0")/.."

step() { printf '== %s (after %d s)\n' "$*" "$SECONDS"; }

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

race=(-race)
if [ "$(go env CGO_ENABLED)" != 1 ]; then
	race=()
	echo "there is no C compiler here: the tests run without the race detector"
fi
step go test "${race[@]}"
# The tests of these packages run clusters, or wait by the real clock. They want the cores to themselves.
clocked='^parley/(node|serve|ps/ps[a-z]+|internal/(duplex|keys|rpc)|tools/slowlink)(/|$)'
# These compute, and the race detector makes them much slower. It sees their code in the tests of their callers.
computing='^parley/(sim|internal/(feature|job|linalg|plan|search|text|wire)|datashard/(columnar|condition|roaring|survey))$'
go test "${race[@]}" -timeout 25m $(go list ./... | grep -vE -e "$clocked" -e "$computing" -e '^parley/cmd/parley$')
go test "${race[@]}" -timeout 25m -p 1 $(go list ./... | grep -E "$clocked")
go test $(go list ./... | grep -E "$computing")
go -C tools test ./...

step parley
# The tests of the binary are of many processes, whose code was under the race detector above. It makes them five
# times slower, so here it looks at a few alone.
go test -timeout 25m ./cmd/parley
if [ ${#race[@]} -gt 0 ]; then
	go test "${race[@]}" -timeout 15m -run '^Test(JSON|JobCommands|ServerAndTrainerKilled)$' ./cmd/parley
fi

step portable kernels
# What processors without AVX2 run. -count=1: the cache of results does not know what is read at start.
PARLEY_KERNELS=portable go test -short -count=1 ./internal/linalg ./ps/optim ./trainer/mlp ./trainer/neural

# A module of its own, whose dependencies come over the network the first time: nested FOLDER PATTERN...
nested() {
	local dir=$1 needs
	shift
	if needs=$(go -C "$dir" list -deps -test "$@" 2>&1); then
		go -C "$dir" vet ./...
		go -C "$dir" test "${race[@]}" -timeout 15m ./...
	elif grep -qE 'Get "http|dial tcp|GOPROXY=off' <<<"$needs"; then
		printf 'skipped, since its modules cannot be fetched:\n%s\n' "$(tail -n 3 <<<"$needs")"
	else
		printf '%s\n' "$needs" >&2
		exit 1
	fi
}

step a program with the package model
(race=() && nested examples/go ./...)

step Python
scripts/python.sh --or-skip

step S3
# The gateway takes minutes to build.
nested internal/source/s3test ./... tool

step manifests for Kubernetes
# scripts/kubernetes.sh runs them. Nothing here is concurrent, and the types of the API take a minute to build for
# the race detector.
(race=() && nested deploy/kubernetes/test ./...)

step browser
# Skips itself where there is no Chromium.
nested node/httpapi/browsertest ./...
