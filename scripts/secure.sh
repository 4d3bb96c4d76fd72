#!/usr/bin/env bash
# Tests TLS and authentication on a multi-machine cluster: its startup time, that jobs continue while all credentials are rotated
# and while certificates expire, and that the traffic is encrypted. Each machine is a network namespace. Prints a line
# for each check; exit code 1 if one fails. Takes three to five minutes.
#
#   scripts/secure.sh      PARLEY=path/to/parley uses that binary instead of building one
#
# Needs Go, python3, curl, Debian's iproute2, and root for the namespaces.
set -euo pipefail
export LC_ALL=C
cd "$(dirname "$0")/.."

work=$(mktemp -d) net=parley-$$ passed=
machines=(1 2 3 4 5) # 1 to 3 have nodes, 4 is that of a user, 5 is a slow link

# finish ends all that runs in the namespaces, and keeps the logs of a failure.
finish() {
	local name
	[ -n "$passed" ] || echo "logs are in $work" >&2
	exec 2>/dev/null # bash tells of each process that is killed
	for name in wire "${machines[@]}"; do
		ip netns pids "$net-$name" 2>/dev/null | xargs -r kill -KILL 2>/dev/null || true
		ip netns del "$net-$name" 2>/dev/null || true
	done
	wait
	[ -z "$passed" ] || rm -rf "$work"
}
trap finish EXIT
trap 'exit 130' INT
trap 'exit 143' TERM

found() { echo "ok: $*"; }
fail() {
	echo "failed: $*" >&2
	exit 1
}

# within SECONDS WHAT COMMAND...: polls until the command succeeds.
within() {
	local deadline=$((SECONDS + $1)) what=$2
	shift 2
	until "$@" >/dev/null 2>&1; do
		[ "$SECONDS" -lt "$deadline" ] || fail "$what has not come in time"
		sleep 0.05
	done
}

address() { echo "10.77.0.$1"; }

# on MACHINE COMMAND... runs a command there.
on() { ip netns exec "$net-$1" env -C "$work/$1" HOME="$work/$1" "${@:2}"; }

# start MACHINE LOG COMMAND... leaves it running. $! is the command's own id, since ip and env become what they run.
start() { ip netns exec "$net-$1" env -C "$work/$1" HOME="$work/$1" "${@:3}" >"$work/$2.log" 2>&1 </dev/null & }

# ask COMMAND... is parley on the machine of the user, who has a token.
ask() { PARLEY_TOKEN=$token ip netns exec "$net-4" timeout 900 parley "$@"; }

# browse URL OPTION... asks the HTTP API from there, with a token.
browse() { ip netns exec "$net-4" curl -sS --fail --max-time 10 --header "Authorization: Bearer $admin" "$@"; }

has_three() { [ "$(ask status --cluster "$1" | grep -c 'coordinator,ps,trainer')" = 3 ]; }
hash_of() { sed -n 's/^ *"model_sha256": "\(.*\)",*$/\1/p' "$work/$1/report.json"; }

# train NAME JOB CLUSTER KEY=VALUE... trains on a cluster.
train() {
	ask train "$2" --cluster "$3" "output=$work/$1" "run.checkpoint.to=$work/$1-checkpoints" "${@:4}" >"$work/$1.txt" 2>&1 ||
		fail "$1: $(tail -n 3 "$work/$1.txt")"
}

# alone NAME JOB KEY=VALUE... trains in one process, and same NAME compares both models.
alone() {
	parley train "$2" "output=$work/$1-alone" "${@:3}" >"$work/$1-alone.txt" 2>&1 || fail "$1 alone: $(tail -n 3 "$work/$1-alone.txt")"
}
same() {
	[ "$(hash_of "$1")" = "$(hash_of "$1-alone")" ] || fail "$1 has the model $(hash_of "$1"), and in one process $(hash_of "$1-alone")"
}

[ "$(id -u)" = 0 ] || fail "network namespaces need root"
mkdir "$work/bin"
if [ -n "${PARLEY:-}" ]; then cp "$PARLEY" "$work/bin/parley"; else CGO_ENABLED=0 go build -trimpath -o "$work/bin/parley" ./cmd/parley; fi
CGO_ENABLED=0 go -C tools build -trimpath -o "$work/bin/slowlink" ./slowlink
PATH=$work/bin:$PATH

echo "== three machines"
ip netns add "$net-wire"
ip -n "$net-wire" link add wire type bridge
ip -n "$net-wire" link set wire up promisc on
for m in "${machines[@]}"; do
	mkdir "$work/$m"
	ip netns add "$net-$m"
	ip -n "$net-$m" link add eth0 type veth peer name "port$m" netns "$net-wire"
	ip -n "$net-wire" link set "port$m" master wire up
	ip -n "$net-$m" addr add "$(address "$m")/24" dev eth0
	ip -n "$net-$m" link set lo up
	ip -n "$net-$m" link set eth0 up
done

# record FILE copies what crosses the wire from now on, until stop_recording.
record() {
	ip netns exec "$net-wire" python3 scripts/secure/wire.py wire "$1" >"$1.log" 2>&1 &
	recorder=$!
	within 10 "the record of the wire" grep -q ready "$1.log"
}
stop_recording() {
	kill "$recorder"
	wait "$recorder" || fail "the wire: $(tail -n 1 "$1.log")"
}

# The words that nobody may read on the wire: of the job's name, its paths, its columns and its rows.
mkdir "$work/secret-path"
awk 'BEGIN { print "secret-size,secret-city,price"; for (i = 0; i < 2000; i++) print 40 + i % 160 "," (i % 3 ? "secret-oslo" : "secret-bergen") "," 200 + i % 160 * 3 + i % 3 * 50 }' >"$work/secret-path/rows.csv"
cat >"$work/secret-path/job.yaml" <<YAML
name: secret-name
data:
  train: {path: rows.csv}
  label: {column: price}
  features: [{numeric: secret-size, transform: [standardize]}, {category: secret-city}]
model: {kind: linear}
optimizer: {kind: adagrad, rate: 0.3}
run: {epochs: 200, batch: 256, workers: 6, ranges: 3, seed: 1, checkpoint: {every: 2s}}
output: unused
YAML
job=$work/secret-path/job.yaml
words=(secret-name secret-path secret-size secret-oslo)

record "$work/keys.wire"
first=$(address 1):7700 began=$(date +%s%N)
start 1 one parley agent --bind "$first" --http "$(address 1):7780"
within 10 "the line for the next machine" grep -q 'PARLEY_TOKEN=TOKEN' "$work/one.log"
keys=$work/1/.cache/parley-data/7700/security
line=$(grep -o 'PARLEY_TOKEN=TOKEN.*' "$work/one.log")
line=${line/=TOKEN/=$(cat "$keys/join.token")}
start 2 two bash -c "${line/HOST/$(address 2)}"
start 3 three bash -c "${line/HOST/$(address 3)}"
third=$!
token=@$keys/admin.token
within 10 "a cluster of three" has_three "$first"
took=$((($(date +%s%N) - began) / 1000000))
[ "$took" -lt 10000 ] || fail "a cluster of three took $took ms"
found "a cluster of three machines answers $took ms after the start of the first"
train main experiments/a9a/job.yaml "$first"
alone main experiments/a9a/job.yaml
same main
found "the job of README.md has the model of one process: $(hash_of main)"
admin=$(<"${token#@}")
words+=("$admin")
browse "https://$(address 1):7780/v1/jobs" --cacert "$keys/ca.crt" | grep -q a9a || fail "the HTTP API does not tell of the job"
found "the HTTP API answers by HTTPS, with a certificate that ca.crt verifies"

echo "== certificates that end after a minute, and a slow link, so that a job takes longer than two"
short=$(address 1):7800
parley keys create --life 1m "$work/short" >/dev/null
start 5 link slowlink -to "$(address 1)" -delay 10ms 7800 7801
for m in 1 2 3; do
	mkdir "$work/$m/short"
	cp -r "$work/short" "$work/$m/short/security"
done
start 1 short-one parley agent --bind "$short" --advertise "$(address 5)" --data-dir short
for m in 2 3; do start "$m" "short-$m" parley agent --bind "$(address "$m"):7800" --join "$(address 5):7800" --data-dir short; done
(
	token=@$work/short/admin.token
	within 20 "the cluster with short certificates" has_three "$short"
	train short "$job" "$short" run.epochs=3100 # each has two rounds, and a round waits for 20 ms
) &
short_job=$! short_began=$SECONDS

echo "== new keys for all, while a job runs and one machine is away"
cp "${token#@}" "$work/old.token"
train rotated "$job" "$first" run.epochs=3000 &
rotated_job=$!
is_training() { ask status --cluster "$first" | grep -q '^secret-name-.* training .* [1-9][0-9]*/6000 '; }
works() { ask status --cluster "$first" | grep "^$(address 3)" | grep -q secret-name; }
within 20 "the first round" is_training
kill -STOP "$third"
ask keys rotate --cluster "$first" --keep 2m >"$work/rotate.txt" 2>&1 || fail "parley keys rotate: $(<"$work/rotate.txt")"
old_end=$((SECONDS + 120))
sleep 4
kill -CONT "$third"
within 20 "work for the machine that was away" works
wait "$rotated_job" || exit 1
alone rotated "$job" run.epochs=3000
same rotated
found "all keys were replaced during a job, and a machine that was away then works again. The model is that of one process"

# refused WHAT TEXT COMMAND... must end with one line that has the text.
refused() {
	local what=$1 text=$2 said
	shift 2
	said=$("$@" 2>&1 >/dev/null) && fail "$what is let in"
	[[ $said == *"$text"* && $said != *$'\n'* ]] || fail "$what is told: $said"
	found "$what is refused: $said"
}

echo "== strangers"
parley keys create "$work/foreign" >/dev/null
join=(on 4 timeout 20 parley agent --bind "$(address 4):7700" --join "$first")
refused "a node without a token" "no token to join" "${join[@]}"
refused "a node with a wrong token" "a different cluster than the token" "${join[@]}" --token "@$work/foreign/join.token"
refused "a node that speaks plain text" "this node has no credentials" "${join[@]}" --insecure
token='' refused "a user without a token" "give a token" ask status --cluster "$first"

alone short "$job" run.epochs=3100
wait "$short_job" || exit 1
short_took=$((SECONDS - short_began))
[ "$short_took" -gt 120 ] || fail "the job took only $short_took s"
same short
found "a job of $short_took s went on while certificates of a minute ended. The model is that of one process"

old_ended() { ! ask status --cluster "$first" --token "@$work/old.token"; }
within $((old_end - SECONDS + 10)) "the end of the old keys" old_ended
refused "a user with the old token" "ask for a new one" ask status --cluster "$first" --token "@$work/old.token"
train again experiments/a9a/job.yaml "$first"
[ "$(hash_of again)" = "$(hash_of main)" ] || fail "with the new keys alone the model is $(hash_of again)"
found "with the new keys alone the cluster trains the same model"
stop_recording "$work/keys.wire"

echo "== the same without keys"
plain=$(address 1):7900
for m in 1 2 3; do start "$m" "plain-$m" parley agent --bind "$(address "$m"):7900" --join "$plain" --http "$(address "$m"):7980" --insecure; done
record "$work/plain.wire"
token=
within 20 "the cluster without keys" has_three "$plain"
train plain "$job" "$plain"
browse "http://$(address 1):7980/v1/jobs" >/dev/null
stop_recording "$work/plain.wire"

# read_on FILE prints which of the words were sent so that everybody can read them.
read_on() { printf '%s\n' "${words[@]}" | { grep -aoFf - "$1" || true; } | sort | uniq -c | awk '{ printf "%s %d times, ", $2, $1 }'; }
secrets=$(read_on "$work/keys.wire") clear=$(read_on "$work/plain.wire")
[ -z "$secrets" ] || fail "on the wire of a cluster with keys everybody reads ${secrets%, }"
for word in "${words[@]}"; do [[ $clear == *"$word"* ]] || fail "the search does not find $word where nothing is encrypted"; done
found "in $(stat -c %s "$work/keys.wire") bytes between machines with keys, nobody reads a word of the job. Without keys: $(sed "s/$admin/the token/; s/, $//" <<<"$clear")"
passed=yes
