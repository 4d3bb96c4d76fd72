#!/usr/bin/env bash
# Prints the table of README.md: the arm64 instructions per element of the calls in BenchmarkKernels.
# Needs Go, nm and qemu-aarch64 (Debian: qemu-user).
set -euo pipefail
cd "$(dirname "$0")/../.."
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

CGO_ENABLED=0 GOOS=linux GOARCH=arm64 go test -trimpath -c -o "$work/linalg.test" ./internal/linalg

# The addresses of the code that counts. Of the runtime that is only copying and clearing: the rest depends on timing.
ranges=$(nm -n "$work/linalg.test" | awk '$2 ~ /^[Tt]$/ {
	counts = $3 ~ /^(parley|slices|runtime\.mem(move|clrNoHeapPointers$))/
	if (counts != counted) printf counts ? ",0x%s" : "..0x%s", $1
	counted = counts
}')

# qemu logs each instruction that it executes, as "Trace THREAD: ... FUNCTION". The option was renamed in qemu 8.1.
export QEMU_SINGLESTEP=1 QEMU_ONE_INSN_PER_TB=1 GOMAXPROCS=1 GOGC=off GODEBUG=asyncpreemptoff=1
for kernels in portable neon; do
	PARLEY_KERNELS=$kernels qemu-aarch64 -d exec,nochain -dfilter "${ranges#,}" "$work/linalg.test" \
		-test.run '^$' -test.bench '^BenchmarkKernels$' -test.benchtime 1x 2>&1 >"$work/calls" |
		awk '/traceMark$/ { if (thread) print count; thread = thread ? "" : $2; count = 0; next }
			$2 == thread { count++ }' >"$work/$kernels"
done

echo '| kernel and shape | portable | NEON | ratio |'
echo '| --- | --- | --- | --- |'
sed -n 's|^BenchmarkKernels/\(.*elements/op\)|\1|p' "$work/calls" | paste "$work/portable" "$work/neon" - |
	awk '{ n = $(NF - 1); printf "| `%s` | %.2f | %.2f | %.1f |\n", $3, $1 / n, $2 / n, $1 / $2 }'
