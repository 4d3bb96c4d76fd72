#!/usr/bin/env bash
# Checks that results do not depend on the processor. Trains all cases of the conformance suite with other kernels
# and builds, and compares models and predictions with the stored ones. The exit code is 1 if anything differs.
#
#   scripts/same-bits.sh [BUILD...]    by default all of these:
#     portable    without SIMD kernels
#     v3          GOAMD64=v3, where the compiler fuses multiply-adds; needs a processor with AVX2 and FMA
#     arm64       emulated, unless this is an arm64 machine; needs qemu-aarch64 (Debian: qemu-user)
#
# CASES=REGEX selects cases by name. With an empty build cache, v3 and arm64 take a few minutes each.
set -euo pipefail
cd "$(dirname "$0")/.."
export CGO_ENABLED=0

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

[ $# != 0 ] || set -- portable v3 arm64
failed=()
for build in "$@"; do
	echo "== $build"
	runner=
	case $build in
	portable)
		runner="env PARLEY_KERNELS=portable"
		go build -trimpath -o "$work/parley" ./cmd/parley
		;;
	v3)
		GOARCH=amd64 GOAMD64=v3 go build -trimpath -o "$work/parley" ./cmd/parley
		;;
	arm64)
		if [ "$(go env GOHOSTARCH)" != arm64 ] && ! runner=$(command -v qemu-aarch64 || command -v qemu-aarch64-static); then
			echo "qemu-aarch64 is not installed" >&2
			exit 2
		fi
		GOARCH=arm64 go build -trimpath -o "$work/parley" ./cmd/parley
		;;
	*)
		echo "usage: scripts/same-bits.sh [portable] [v3] [arm64]" >&2
		exit 2
		;;
	esac
	go test -trimpath -vet=off -timeout 1h ./test/process -run "^TestConformance\$/(${CASES:-.})" -build "$runner $work/parley" || failed+=("$build")
done
if [ ${#failed[@]} != 0 ]; then
	echo "FAILED: ${failed[*]}"
	exit 1
fi
