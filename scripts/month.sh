#!/usr/bin/env bash
# Soak test: a cluster of three agents trains many small jobs, while one process at a time, including the coordinator, is
# killed (kill -9) and restarted. Each job must finish exactly once, with the model of a fault-free run in its output.
# Reports the duration of status requests and jobs, and the coordinator's memory, file and disk use over time.
#
#   scripts/month.sh [JOBS [SECONDS]]      default: 5000 jobs, and a kill every 60 s
set -euo pipefail
export LC_ALL=C
cd "$(dirname "$0")/.."
jobs=${1:-5000}
every=${2:-60}
if ! [[ $jobs =~ ^[1-9][0-9]*$ && $every =~ ^[1-9][0-9]*$ ]]; then
	echo "usage: scripts/month.sh [JOBS [SECONDS]]" >&2
	exit 2
fi
work=$(mktemp -d)
parley=$work/parley
CGO_ENABLED=0 go build -trimpath -o "$parley" ./cmd/parley
declare -A pid
finish() {
	kill "${pid[@]}" 2>/dev/null || true
	wait
	rm -rf "$work"
}
trap finish EXIT
trap 'exit 130' INT
trap 'exit 143' TERM

free_port() {
	local port
	while port=$((20000 + 2 * (RANDOM % 5000))); (: <>"/dev/tcp/127.0.0.1/$port") 2>/dev/null || (: <>"/dev/tcp/127.0.0.1/$((port + 1))") 2>/dev/null; do :; done
	echo "$port"
}
port=($(free_port) $(free_port) $(free_port))

# start NODE starts an agent, the first one as the coordinator, on its port and its folder.
start() {
	local roles=ps,trainer join=(--join "127.0.0.1:${port[0]}")
	if [ "$1" = 0 ]; then roles=coordinator,ps,trainer join=(); fi
	"$parley" agent --bind "127.0.0.1:${port[$1]}" --data-dir "$work/node$1" --roles "$roles" --max-queued 100000 "${join[@]}" >>"$work/$1.out" 2>>"$work/$1.log" &
	pid[$1]=$!
}
for node in 0 1 2; do start "$node"; done
cluster=(--cluster "127.0.0.1:${port[0]}")
until [ "$("$parley" status "${cluster[@]}" 2>/dev/null | grep -c 's ago')" = 3 ]; do sleep 0.2; done

awk 'BEGIN { srand(1); print "x,y"; for (i = 0; i < 300; i++) print rand() "," int(rand() * 2) }' >"$work/rows.csv"
cat >"$work/job.yaml" <<-END
	name: small
	data: {train: {path: rows.csv}, label: y}
	model: logistic
	run: {epochs: 3, checkpoint: {every: 1s, to: $work/checkpoints}}
	output: alone
END
"$parley" train "$work/job.yaml" >/dev/null 2>&1
hash_of() { sed -n 's/.*"model_sha256": "\(.*\)".*/\1/p' "$1/report.json"; }
want=$(hash_of "$work/alone")

# took COMMAND... prints for how many milliseconds it runs.
took() {
	local began
	began=$(date +%s%N)
	"$@" >/dev/null 2>&1 || true
	echo $((($(date +%s%N) - began) / 1000000))
}
tell() {
	printf '%6d jobs submitted, coordinator: %s MB of memory, %s files open, %s MB on disk; status %s ms, jobs %s ms\n' "$1" \
		"$(awk '/VmRSS/ { print int($2 / 1024) }' "/proc/${pid[0]}/status" 2>/dev/null || echo -)" "$(ls "/proc/${pid[0]}/fd" 2>/dev/null | wc -l)" \
		"$(du -sm "$work/node0" | cut -f1)" "$(took "$parley" status "${cluster[@]}")" "$(took "$parley" jobs "${cluster[@]}")"
}

# submit NUMBER submits a job, also if the coordinator is being started just then (exit code 3).
submit() {
	local code
	for _ in {1..10}; do
		code=0
		"$parley" train "$work/job.yaml" output="$work/out/$1" "${cluster[@]}" --detach >>"$work/ids" 2>>"$work/submit.log" || code=$?
		[ "$code" = 3 ] || break
	done
	if [ "$code" != 0 ]; then
		echo "job $1 was not taken: $(tail -n 1 "$work/submit.log")" >&2
		exit 1
	fi
}

last=$SECONDS deaths=0
for ((i = 1; i <= jobs; i++)); do
	submit "$i"
	if ((SECONDS - last >= every)); then
		victim=$((RANDOM % 3)) deaths=$((deaths + 1)) last=$SECONDS
		kill -9 "${pid[$victim]}"
		wait "${pid[$victim]}" 2>/dev/null || true
		start "$victim"
	fi
	if ((i % (jobs / 10 + 1) == 0)); then tell "$i"; fi
done
while "$parley" jobs "${cluster[@]}" --json --limit 0 | grep '"phase"' | grep -qv 'done\|failed\|stopped'; do sleep 1; done
sleep 20 # results that could not be delivered at once are tried again
tell "$jobs"

wrong=0
for ((i = 1; i <= jobs; i++)); do
	if [ "$(hash_of "$work/out/$i" 2>/dev/null)" != "$want" ]; then
		wrong=$((wrong + 1))
		if ((wrong <= 5)); then echo "job $(sed -n "${i}p" "$work/ids") has not left the right model: $("$parley" job why "$(sed -n "${i}p" "$work/ids")" "${cluster[@]}" 2>&1 | head -n 1)" >&2; fi
	fi
done
known=$("$parley" jobs "${cluster[@]}" --json --limit 0 | grep -c '"job"')
echo "$jobs jobs, $deaths deaths: $wrong without the right model; the cluster knows $known jobs"
[ "$wrong" = 0 ] && [ "$known" = "$jobs" ]
