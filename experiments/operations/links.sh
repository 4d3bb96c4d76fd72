#!/usr/bin/env bash
# Trains whole jobs with TLS over internal/net/duplex and over grpc-go, between two network namespaces. One has the
# coordinator and the server, the other the trainer. It needs Linux, root, ip and tc.
#
#   experiments/operations/links.sh PARLEY [PAIRS [RATE...]]
#
# PARLEY is a binary that was built with grpc.patch. A RATE is one of tc, such as 1gbit, or unlimited.
# It prints the seconds of training of each pair of runs.
set -euo pipefail
export LC_ALL=C

parley=$(realpath "$1") pairs=${2:-3} rates=("${@:3}")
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

# start TRANSPORT PORT starts a cluster.
start() {
	local keys=$work/$1/security
	PARLEY_TRANSPORT=$1 ip netns exec "$server" "$parley" agent --roles coordinator,ps --bind "10.77.0.1:$2" --data-dir "$work/$1" &>"$work/$1.log" &
	agents+=("$!")
	for ((i = 0; i < 100; i++)); do [ -s "$keys/join.token" ] || sleep 0.1; done
	PARLEY_TRANSPORT=$1 ip netns exec "$trainer" "$parley" agent --roles trainer --bind "10.77.0.2:$2" --join "10.77.0.1:$2" \
		--token "@$keys/join.token" --data-dir "$work/$1-trainer" &>"$work/$1-trainer.log" &
	agents+=("$!")
}

# train TRANSPORT PORT KEYS... prints the seconds of training and the model's hash.
train() {
	timeout --foreground 120 ip netns exec "$server" "$parley" train "$work/job.yaml" "${@:3}" --force --cluster "10.77.0.1:$2" \
		--token "@$work/$1/security/admin.token" &>"$work/train.log" || {
		tail -n 3 "$work/train.log" >&2
		exit 1
	}
	python3 -c 'import json, sys; r = json.load(sys.stdin); print(r["seconds"]["train"], r["model_sha256"])' <"$work/out/report.json"
}

# compare NAME KEYS...
compare() {
	local ours theirs
	for ((pair = 0; pair < pairs; pair++)); do
		ours=$(train duplex 7700 "${@:2}")
		theirs=$(train grpc 7710 "${@:2}")
		[ "${ours#* }" = "${theirs#* }" ] || { echo "$1: the models differ" >&2 && exit 1; }
		echo "$rate $1 $ours $theirs" | awk '{ printf "%s\t%s\t%.2f\t%.2f\t%.2f\n", $1, $2, $3, $5, $5 / $3 }'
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

start duplex 7700
start grpc 7710
printf 'link\tjob\tduplex\tgrpc-go\tratio\n'
for rate in "${rates[@]}"; do
	limit "$rate"
	compare dense model.kind=mlp 'model.hidden=[256]' run.batch=64 run.epochs=2
	compare sparse "data.train.path=$work/wide.svm" model.kind=logistic optimizer.kind=adagrad run.batch=1024 run.epochs=30
	compare small model.kind=logistic optimizer.kind=adagrad run.batch=8 run.epochs=4
done
