#!/usr/bin/env bash
# Trains and scores a local file on the Compose cluster, whose containers do not see it, and compares the results
# with local ones. Needs Docker, docker-compose, and the image of scripts/image.sh (PARLEY_IMAGE names another).
#
#   PARLEY=bin/parley experiments/cluster/uploads.sh [MEGABYTES]      default 1000
set -euo pipefail
parley=$(realpath "$(command -v "${PARLEY:-parley}")")
experiments=$(realpath "$(dirname "$0")/..")
work=$(mktemp -d)
export XDG_CACHE_HOME=$work/cache PARLEY_PORT=${PARLEY_PORT:-17700} PARLEY_HTTP_PORT=${PARLEY_HTTP_PORT:-17780}
at=--cluster=127.0.0.1:$PARLEY_PORT
TIMEFORMAT='%1R s'

compose() { (cd "$experiments/cluster" && docker-compose -p parley-uploads -f docker-compose.yml -f "$work/quiet.yml" "$@"); }
trap 'compose down --volumes --timeout 1 2>/dev/null; rm -rf "$work"' EXIT
cd "$work"
{ # On few cores, the health checks would distort the times.
	echo 'services:'
	echo '  coordinator: {healthcheck: {interval: 15s}}'
	printf '  %s: {healthcheck: {disable: true}}\n' ps-{1,2} trainer-{1..4}
} >quiet.yml

# await COMMAND... repeats a command until it succeeds.
await() {
	for _ in $(seq 600); do
		"$@" && return
		sleep 0.2
	done
	echo "timed out: $*" >&2
	return 1
}
# stores CONTAINER PATTERN looks at the name of a trainer's first upload.
stores() { [[ $(docker cp "$1:/data/upload-store" - 2>/dev/null | head -c 4096 | tar -t 2>/dev/null) =~ upload-store/$2 ]]; }
# holder PATTERN prints a trainer that stores it.
holder() {
	for container in "${trainers[@]}"; do
		stores "$container" "$1" && echo "$container" && return
	done
}
no_partial() { ! holder partial >/dev/null; }
joined() { [ "$("$parley" status "$at" | grep -c '^ *trainer-')" -ge 4 ]; }

# A long unused column makes the file large and the training cheap.
awk 'BEGIN { for (i = 0; i < 5000; i++) { y = rand() < 0.5; printf "%d,%f,%f,x", y, rand() + y / 2, rand()
	for (k = 0; k < 330; k++) printf "%06d", rand() * 1e6; print "" } }' >10MB.csv
echo label,a,b,note >rows.csv
for _ in $(seq $((${1:-1000} / 10))); do cat 10MB.csv; done >>rows.csv
cat >job.yaml <<JOB
name: uploaded
data: {train: rows.csv, features: [{numeric: a}, {numeric: b}]}
model: {kind: logistic, l2: 1e-6}
optimizer: {kind: adagrad, rate: 0.1}
run: {epochs: 1, batch: 16384, workers: 4}
output: local
JOB
"$parley" train job.yaml >/dev/null
"$parley" predict local rows.csv --out local.txt

compose up -d 2>/dev/null
mapfile -t trainers < <(compose ps -q trainer-{1..4})
PARLEY_TOKEN=$(compose exec -T coordinator parley token create --role submit --keys /data/security)
export PARLEY_TOKEN
await joined

echo "== the client is killed during the upload"
"$parley" train job.yaml output=detached "$at" --detach &
await holder partial >/dev/null
kill -9 $!
await no_partial

echo "== plain copies to disk: cp, and docker cp to one container"
sync
time (cp rows.csv copy && sync copy)
time (docker cp rows.csv "${trainers[0]}:/data/copy" && sync)

echo "== the client uploads and leaves, and a trainer with a copy is killed"
time id=$("$parley" train job.yaml output=detached "$at" --detach)
docker kill "$(holder '[0-9a-f]')" >/dev/null
"$parley" wait "$id" "$at"
"$parley" job fetch "$id" detached "$at"
cmp {local,detached}/model/params.safetensors
echo "the model is the local one"

echo "== a second job uploads no rows, and the scores come back"
"$parley" predict detached rows.csv --out cluster.txt "$at" 2>&1 | tee predict.log
grep -q 'rows.csv is already on the cluster' predict.log
cmp local.txt cluster.txt
echo "the scores are the local ones"
