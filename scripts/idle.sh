#!/usr/bin/env bash
# Measures the cost of an idle cluster: the CPU time and the log output of three nodes.
#
#   scripts/idle.sh [SECONDS [PROGRAM]]     default: 30 s, and a build of this tree
set -euo pipefail
export LC_ALL=C
seconds=${1:-30}
work=$(mktemp -d)
pids=()
trap 'kill "${pids[@]}" 2>/dev/null || true; wait; rm -rf "$work"' EXIT
program=${2:-$work/parley}
if [ $# -lt 2 ]; then
	(cd "$(dirname "$0")/.." && CGO_ENABLED=0 go build -trimpath -o "$program" ./cmd/parley)
fi

# start NODE FLAG... runs a node, and prints the address that it has taken when it is ready.
start() {
	local node=$1
	shift
	"$program" agent --bind 127.0.0.1:0 --data-dir "$work/$node" "$@" >"$work/$node.out" 2>"$work/$node.log" &
	pids+=($!)
	until grep -q ready "$work/$node.out"; do sleep 0.1; done
	address=$(sed 's/.*"bind":"\([^"]*\)".*/\1/' "$work/$node.out")
}

start 0
first=$address
start 1 --join "$first"
start 2 --join "$first"
sleep 5 # until they know each other

ticks() { awk '{ print $14 + $15 }' "/proc/$1/stat"; }
for i in 0 1 2; do
	before[i]=$(ticks "${pids[i]}")
	logged[i]=$(stat -c %s "$work/$i.log")
done
sleep "$seconds"
for i in 0 1 2; do
	awk -v node="$i" -v ticks=$(($(ticks "${pids[i]}") - before[i])) -v bytes=$(($(stat -c %s "$work/$i.log") - logged[i])) -v s="$seconds" -v hz="$(getconf CLK_TCK)" \
		'BEGIN { printf "node %d: %.2f%% of a core, %.0f kB of log an hour\n", node, 100 * ticks / hz / s, bytes * 3.6 / s }'
done
