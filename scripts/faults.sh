#!/usr/bin/env bash
# Trains experiments/a9a N times (default 200) on clusters of a coordinator, two servers and three trainers (local
# processes), and injects one to three random faults into each run: processes are killed, suspended, drained or added,
# the coordinator is restarted, or everything is killed and resumed. A third of the clusters have three coordinators,
# and three servers with replicas. Every job must end with the model hash of a fault-free run, and make progress
# at least every 30 s. Runs that take more than 60 s are listed at the end.
# The directory of a failed run is kept, with the logs of all processes, events.jsonl and, after a hang,
# the status and goroutine dumps. Exit code 1 if any run failed.
#
#   scripts/faults.sh [N] [SEED]      to repeat run i of seed S: scripts/faults.sh 1 S:i
#   scripts/faults.sh each [TEST]     each kind of fault once, in half-minute jobs, with a table of the time lost;
#                                     or only the faults of one test, such as TestGroup/cable_pulled
#
# PARLEY_FAULT_PARALLEL: concurrent runs (default 1). PARLEY_FAULT_EPOCHS: epochs per job (default 150; with "each" 3000).
# PARLEY_FAULT_STOP: seconds that a suspension or a network partition lasts (with "each" 20).
# Partitions need root, and Debian's iproute2 and nftables, which are installed if possible.
set -euo pipefail
export CGO_ENABLED=0 # as in README, so that its compiled packages are reused
cd "$(dirname "$0")/.."

runs=${1:-200}
seed=${2:-1}
if ! [[ $runs = each || $runs =~ ^[1-9][0-9]*$ && $seed =~ ^[0-9]+(:[0-9]+)?$ ]]; then
	echo "usage: scripts/faults.sh [N] [SEED | SEED:RUN] | each [TEST]" >&2
	exit 2
fi
work=$(mktemp -d)
pid=
# The processes of a run end with the test, however that ends.
finish() {
	if [ -n "$pid" ]; then
		kill -TERM "$pid" 2>/dev/null || true
		wait "$pid" 2>/dev/null || true
		# What a test that is ended early leaves: its network namespaces, and small file systems.
		(ip netns list | grep -o "^parley-$pid-[^ ]*" | xargs -r -n 1 ip netns del) 2>/dev/null || true
		(grep -o " $work/[^ ]*" /proc/mounts | xargs -r umount -l) 2>/dev/null || true
	fi
	rm -f "$work/test"
	rm -rf "$work/tmp"
	if ! rmdir "$work/kept" 2>/dev/null; then
		echo "what went wrong is in $work/kept" >&2
	else
		rm -rf "$work"
	fi
}
trap finish EXIT
trap 'exit 130' INT
trap 'exit 143' TERM

mkdir "$work/kept" "$work/tmp"
go test -trimpath -c -o "$work/test" ./test/process
tests='^TestFaultLoop$'
if [ "$runs" = each ]; then
	tests='^Test(Group|TrainerStandsStill|(First)?ServerKilled|BothServersKilled|ServerAndTrainerKilled|ServerStopped|CoordinatorKilled|CoordinatorStopped|AllKilled|ServerDrained|ServerAdded|DiskFull|DamagedPart)$'
	tests=${2:-$tests}
	export PARLEY_FAULT_TABLE=1 PARLEY_FAULT_STOP="${PARLEY_FAULT_STOP:-20}" PARLEY_FAULT_EPOCHS="${PARLEY_FAULT_EPOCHS:-3000}"
	if [ "$(id -u)" = 0 ] && ! { command -v ip && command -v nft; } >/dev/null && command -v apt-get >/dev/null; then
		(apt-get update && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends iproute2 nftables) >/dev/null 2>&1 ||
			echo "there is no ip or nft here: no cable is pulled" >&2
	fi
	# Seconds: longest without a round, longest without news of an epoch, computed twice, in all; nodes.
	printf '%-62s %8s %8s %8s %8s %4s\n' fault pause news again job lost
else
	export PARLEY_FAULT_RUNS=$runs PARLEY_FAULT_SEED=$seed PARLEY_FAULT_KEEP=$work/kept
fi
export TMPDIR=$work/tmp
cd test/process
"$work/test" -test.run "$tests" -test.timeout 24h -test.parallel "${PARLEY_FAULT_PARALLEL:-1}" &
pid=$!
code=0
wait "$pid" || code=$?
pid=
exit "$code"
