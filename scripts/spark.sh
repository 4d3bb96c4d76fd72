#!/usr/bin/env bash
# Runs examples/machines/spark_train.py in a local Spark session, and kills first one rank and then the other. The
# retried stages must resume, the model must match a single-process run, and no process or temporary file may be left.
# Installs pyspark (500 MB) into a temporary directory, and takes a few minutes. Without Linux, Java or Python it skips,
# with a message.
#
#   scripts/spark.sh
#
# PARLEY=path/to/parley uses that binary instead of building one, and SPARK_VENV=DIR a virtual environment that has
# pyspark. EPOCHS (default 5000) must keep the job running for long enough to be disturbed.
set -euo pipefail
export LC_ALL=C
cd "$(dirname "$0")/.."

if [ $# -gt 0 ]; then
	echo "usage: scripts/spark.sh" >&2
	exit 2
fi
if [ "$(uname)" != Linux ] || ! command -v java >/dev/null || ! python3 -c 'import ensurepip, venv' 2>/dev/null; then
	echo "skipped: the check needs Linux, Java 17 or later, and python3 with the modules venv and ensurepip"
	exit 0
fi

work=$(mktemp -d)
# finish ends a Spark session that still runs, and keeps the logs of a failure.
finish() {
	local code=$?
	jobs -p | xargs -r kill 2>/dev/null || true
	if [ $code = 0 ]; then rm -rf "$work"; else echo "the logs are in $work" >&2; fi
}
trap finish EXIT
trap 'exit 130' INT TERM

venv=${SPARK_VENV:-$work/venv}
if [ -z "${SPARK_VENV:-}" ]; then
	python3 -m venv "$venv"
	"$venv/bin/pip" install --quiet --disable-pip-version-check pyspark==4.1.4
fi
mkdir "$work"/{bin,tmp}
if [ -n "${PARLEY:-}" ]; then cp "$PARLEY" "$work/parley"; else CGO_ENABLED=0 go build -trimpath -o "$work/parley" ./cmd/parley; fi
cp examples/churn/customers.csv examples/machines/spark_train.py "$work"
PATH=$work/bin:$(realpath "$venv")/bin:$PATH
export XDG_CACHE_HOME=$work/cache SPARK_LOCAL_IP=127.0.0.1 SPARK_LOCAL_HOSTNAME=127.0.0.1
cd "$work"
cat >job.yaml <<END
data: {train: customers.csv, label: churned}
model: logistic
optimizer: {kind: sgd, rate: 0.05}
run: {epochs: ${EPOCHS:-5000}, batch: 16, checkpoint: {every: 1s}}
output: out
END
# The tasks find this wrapper as parley. It notes their processes.
cat >bin/parley <<'END'
#!/bin/sh
echo $$ >>"rank$RANK.pids"
TMPDIR=$PWD/tmp exec ./parley "$@"
END
chmod +x bin/parley

fail() {
	echo "FAILED: $*" >&2
	exit 1
}

# start ARGUMENTS... starts the recipe with two tasks. The spare slots let a retry begin before the old tasks have ended.
start() {
	timeout 600 spark-submit --master 'local[4]' --conf spark.ui.enabled=false spark_train.py 2 "$@" >report.json 2>spark.log &
	session=$!
}

# await WHAT COMMAND... repeats a command until it succeeds, for as long as the session runs.
await() {
	until "${@:2}"; do
		kill -0 "$session" 2>/dev/null || fail "the session ended before $1: see spark.log, or raise EPOCHS"
		sleep 0.2
	done
}

has_checkpoint() { compgen -G 'out/checkpoints/*/manifest.json' >/dev/null; }
has_resumed() { [ "$(grep -c 'resumes from the checkpoint' out/events.jsonl)" -ge "$1" ]; }
hash_of() { sed -n 's/.*"model_sha256": *"\([0-9a-f]\{64\}\)".*/\1/p' "$1"; }

# passed CHECK reports a check as passed, if it has left nothing behind.
passed() {
	! ps -o pid,stat,comm -p "$(cat rank*.pids | paste -sd ,)" | grep -v Z | grep parley || fail "$1: processes are left"
	[ -z "$(ls -A tmp)" ] || fail "$1: temporary files are left"
	echo "ok: $1"
}

./parley train job.yaml output=local >local.log 2>&1
start job.yaml
await "a checkpoint" has_checkpoint
kill -KILL "$(tail -n 1 rank1.pids)"
await "the first retry" has_resumed 1
kill -KILL "$(tail -n 1 rank0.pids)"
await "the second retry" has_resumed 2
wait "$session" || fail "the session has failed: see spark.log"
[ "$(hash_of report.json)" = "$(hash_of local/report.json)" ] || fail "the model differs from that of a local run"
passed "the stage resumes after each rank was killed, and gives the model of a local run"

start job.yaml data.label=absent output=invalid
! wait "$session" || fail "an invalid job has succeeded"
sed -n '/Job aborted/,$p' report.json spark.log | grep 'parley: .*absent' >/dev/null || fail "the driver does not show the job's error"
passed "the error of an invalid job reaches the driver"
