#!/usr/bin/env bash
# Compares two builds of Parley on whole jobs with TLS, between two network namespaces. One has the coordinator and the
# server, the other the trainer. It needs Linux, root, ip and tc.
#
#   [JOBS='dense sparse small'] experiments/operations/links.sh OLD NEW [PAIRS [RATE...]]
#
# A RATE is one of tc, such as 1gbit, or unlimited. For each pair of runs it prints the seconds of training, the
# processor seconds of both nodes, the ratios of NEW to OLD, and whether the models are the same.
set -euo pipefail
export LC_ALL=C

declare -A binary=([old]=$(realpath "$1") [new]=$(realpath "$2")) port=([old]=7700 [new]=7710) nodes
pairs=${3:-3} rates=("${@:4}")
[ ${#rates[@]} -gt 0 ] || rates=(unlimited 10gbit 1gbit)
work=$(mktemp -d) server=parley-server-$$ trainer=parley-trainer-$$ agents=()
export XDG_CACHE_HOME=$work/cache
finish() {
	kill -KILL "${agents[@]}" || true
	wait
	ip netns delete "$server"
	ip netns delete "$trainer"
	rm -rf "$work"
} 2>/dev/null
trap finish EXIT
trap 'exit 143' INT TERM

ip netns add "$server"
ip netns add "$trainer"
ip link add name link0 netns "$server" type veth peer name link0 netns "$trainer"
ip -n "$server" address add 10.77.0.1/24 dev link0
ip -n "$trainer" address add 10.77.0.2/24 dev link0
for space in "$server" "$trainer"; do
	ip -n "$space" link set lo up
	ip -n "$space" link set link0 up
done

# limit RATE limits both directions of the link.
limit() {
	for space in "$server" "$trainer"; do
		tc -n "$space" qdisc delete dev link0 root 2>/dev/null || true
		[ "$1" = unlimited ] || tc -n "$space" qdisc add dev link0 root tbf rate "$1" burst 256kb latency 50ms
	done
}

# start BUILD starts the cluster of the old or the new build.
start() {
	local keys=$work/$1/security first=10.77.0.1:${port[$1]}
	ip netns exec "$server" "${binary[$1]}" agent --roles coordinator,ps --bind "$first" \
		--data-dir "$work/$1" &>"$work/$1.log" &
	agents+=("$!")
	for ((i = 0; i < 100; i++)); do [ -s "$keys/join.token" ] || sleep 0.1; done
	ip netns exec "$trainer" "${binary[$1]}" agent --roles trainer --bind "10.77.0.2:${port[$1]}" --join "$first" \
		--token "@$keys/join.token" --data-dir "$work/$1-trainer" &>"$work/$1-trainer.log" &
	agents+=("$!")
	nodes[$1]=${agents[*]: -2}
}

# processor BUILD prints the processor seconds that the nodes of a cluster have used.
processor() {
	for pid in ${nodes[$1]}; do
		cat "/proc/$pid/stat"
	done | awk -v hertz="$(getconf CLK_TCK)" '{ ticks += $14 + $15 } END { print ticks / hertz }'
}

# train BUILD KEYS... prints the seconds of training, the nodes' processor seconds and the model's hash.
train() {
	local before
	before=$(processor "$1")
	timeout --foreground 120 ip netns exec "$server" "${binary[$1]}" train "$work/job.yaml" "${@:2}" --force \
		--cluster "10.77.0.1:${port[$1]}" --token "@$work/$1/security/admin.token" &>"$work/train.log" || {
		tail -n 3 "$work/train.log" >&2
		exit 1
	}
	python3 -c 'import json, sys
report = json.load(sys.stdin)
print(report["seconds"]["train"], float(sys.argv[2]) - float(sys.argv[1]), report["model_sha256"])' \
		"$before" "$(processor "$1")" <"$work/out/report.json"
}

# compare NAME KEYS...
compare() {
	local old new
	[[ " ${JOBS:-$1} " == *" $1 "* ]] || return 0
	for ((pair = 0; pair < pairs; pair++)); do
		old=$(train old "${@:2}")
		new=$(train new "${@:2}")
		echo "$rate $1 $old $new" | awk '{ printf "%s\t%s\t%.2f\t%.2f\t%.2f\t%.2f\t%.2f\t%.2f\t%s\n",
			$1, $2, $3, $6, $6 / $3, $4, $7, $7 / $4, $5 == $8 ? "same" : "different" }'
	done
}

rows() { awk -v span="$1" 'BEGIN { srand(1); for (r = 0; r < 8192; r++) { row = r % 2; for (f = 0; f < 40; f++) row = row " " f * span + 1 + int(span * rand()) ":1"; print row } }'; }
rows 20 >"$work/narrow.svm"
rows 25000 >"$work/wide.svm"
cat >"$work/job.yaml" <<'YAML'
data: {train: {path: narrow.svm}}
run: {workers: 4, checkpoint: off}
output: out
YAML

start old
start new
printf 'link\tjob\told s\tnew s\tratio\told cpu\tnew cpu\tratio\tmodels\n'
for rate in "${rates[@]}"; do
	limit "$rate"
	compare dense model.kind=mlp 'model.hidden=[256]' run.batch=64 run.epochs=2
	compare sparse "data.train.path=$work/wide.svm" model.kind=logistic optimizer.kind=adagrad run.batch=1024 run.epochs=30
	compare small model.kind=logistic optimizer.kind=adagrad run.batch=8 run.epochs=4
done
