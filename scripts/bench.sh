#!/usr/bin/env bash
# Measures rows per second for 100 epochs of experiments/a9a, in one process and on three local agents. Their ratio is the
# network overhead when rounds are short. Then does the same for one trainer, inside and outside the server's process.
# This is a benchmark, not a test: it prints medians of alternating runs, and needs an idle machine.
#
#   scripts/bench.sh [RUNS]     runs of each setup, default 5
set -euo pipefail
export CGO_ENABLED=0 # as in README, so that its compiled packages are reused
export LC_ALL=C
cd "$(dirname "$0")/.."

runs=${1:-5}
if ! [[ $runs =~ ^[1-9][0-9]*$ ]]; then
	echo "usage: scripts/bench.sh [RUNS]" >&2
	exit 2
fi
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
go test -trimpath -c -o "$work/bench" ./test/process

# rate NAME appends the rows a second of one run to $work/NAME.
rate() {
	(cd test/process && "$work/bench" -test.run '^$' -test.bench "^BenchmarkTrain\$/^$1\$" -test.benchtime 1x) >"$work/out" || {
		cat "$work/out" >&2
		exit 1
	}
	awk '{ for (i = 2; i <= NF; i++) if ($i == "rows/s") { print $(i - 1); found = 1 } } END { exit !found }' "$work/out" >>"$work/$1"
}

median() { sort -g "$1" | awk '{ v[NR] = $1 } END { print v[int((NR + 1) / 2)] }'; }

# beside ONE OTHER prints the rates of two and their ratio.
beside() {
	awk -v a="$1" -v b="$2" -v one="$(median "$work/$1")" -v other="$(median "$work/$2")" -v cores="$(nproc 2>/dev/null || echo some)" 'BEGIN {
		printf "%-20s %9.0f rows/s\n%-20s %9.0f rows/s\n%-20s %9.2f  on %s cores\n", a, one, b, other, "ratio", other / one, cores
	}'
}

kinds=(embedded processes-3 embedded-one-trainer server-and-trainer)
for ((i = 0; i < runs; i++)); do
	for kind in "${kinds[@]}"; do rate "$kind"; done
done
beside embedded processes-3
beside embedded-one-trainer server-and-trainer
