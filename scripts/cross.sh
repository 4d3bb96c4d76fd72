#!/usr/bin/env bash
# Checks the platforms other than Linux on amd64, by cross-compiling.
#
#   scripts/cross.sh [CHECK...]    by default all but the last:
#     neon       builds the kernels for linux/arm64, and tests them if qemu-aarch64 is installed (Debian: qemu-user)
#     windows    builds the package model and its tests for windows/amd64
#     darwin     builds the command for darwin/arm64, and the kernels for darwin/amd64
#     rest       builds the command for darwin/amd64 and linux/arm64, and the package model for windows/arm64
#
# With an empty build cache, each build of the command takes minutes. So scripts/test.sh --all runs only neon, and checks
# the types of the other builds (TestOtherPlatforms). scripts/same-bits.sh compares whole models on arm64.
set -euo pipefail
cd "$(dirname "$0")/.."
export CGO_ENABLED=0 LC_ALL=C

# go_for OS/ARCH COMMAND ARGUMENT... runs a go command without optimization, which saves compile time.
go_for() {
	echo "$1: go ${*:2}"
	GOOS=${1%/*} GOARCH=${1#*/} go "$2" -trimpath -gcflags='all=-N -l -dwarf=false' -ldflags='-s -w' "${@:3}"
}

test_neon() {
	local qemu
	# The tests that compare the NEON kernels with their twins. The others are slow under emulation.
	local tests='Bits|Twins|TestPanels|TestBlocks|TestAddProduct|TestFinite|TestTable|TestNaive|TestPack|KeepsNaN'
	if qemu=$(command -v qemu-aarch64 || command -v qemu-aarch64-static); then
		# This build is optimized, since only then would the compiler fuse a product that a twin has left unrounded.
		# It has no timeout, because scripts/test.sh runs it at the lowest priority.
		GOOS=linux GOARCH=arm64 PARLEY_KERNELS=neon \
			go test -trimpath -vet=off -timeout 0 -short -exec "$qemu" -run "$tests" ./internal/linalg{,/gemm,/topicmath}
	else
		go_for linux/arm64 build ./internal/linalg/...
		echo "skipped the tests of the NEON kernels: qemu-aarch64 is not installed"
	fi
}

[ $# != 0 ] || set -- neon windows darwin
for check; do
	case $check in
	neon) test_neon ;;
	windows) go_for windows/amd64 test -vet=off -c -o /dev/null ./model ;;
	darwin)
		go_for darwin/arm64 build -o /dev/null ./cmd/parley
		go_for darwin/amd64 build ./internal/linalg/...
		;;
	rest)
		go_for darwin/amd64 build -o /dev/null ./cmd/parley
		go_for linux/arm64 build -o /dev/null ./cmd/parley
		go_for windows/arm64 test -vet=off -c -o /dev/null ./model
		;;
	*)
		echo "usage: scripts/cross.sh [neon] [windows] [darwin] [rest]" >&2
		exit 2
		;;
	esac
done
