#!/usr/bin/env bash
# Runs the pipeline of README.md on this machine, and checks each of its promises. Exit code 1 if one is broken.
#
#   experiments/pipeline/run.sh DIR      installs into DIR, and keeps the logs and models of the last run there
#
# KEEP=1 leaves everything running until Ctrl-C. PARLEY=FILE uses that binary. PORT=21000 is the first of 30 ports.
set -euo pipefail
export CGO_ENABLED=0 # as in README, so that its compiled packages are reused
[ $# -eq 1 ] || { sed -n '2,6s/^# \{0,1\}//p' "$0" >&2; exit 2; }
mkdir -p "$1"
dir=$(cd "$1" && pwd -P) here=$(cd "$(dirname "$0")" && pwd -P) port=${PORT:-21000} pid=
servers=$here/../../scripts/servers

finish() {
	trap '' INT TERM
	if [ -n "$pid" ] && kill "$pid" 2>/dev/null; then wait "$pid" || true; fi
	for name in airflow kafka postgres s3; do "$servers/$name.sh" stop "$dir/$name"; done
}
finish
trap finish EXIT
trap 'exit 130' INT TERM
rm -rf "$dir/run" "$dir/s3/data" "$dir/postgres/data" "$dir/kafka/data1" "$dir/airflow/home"
mkdir "$dir/run"

if [ -z "${PARLEY:-}" ]; then
	PARLEY=$dir/parley
	go -C "$here/../.." build -trimpath -o "$PARLEY" ./cmd/parley
fi

# The settings of the DAG and of demo.py.
export PARLEY PIPELINE_DIR=$dir/run PYTHONDONTWRITEBYTECODE=1 AIRFLOW_URL=http://127.0.0.1:$((port + 12))
export AWS_ENDPOINT_URL=http://127.0.0.1:$((port + 10)) AWS_ACCESS_KEY_ID=test AWS_SECRET_ACCESS_KEY=testsecret
export AWS_REGION=us-east-1 AWS_DEFAULT_REGION=us-east-1 AWS_EC2_METADATA_DISABLED=true
export WAREHOUSE=postgres://parley@127.0.0.1:$((port + 11))/parley PGPASSWORD=parley KAFKA=127.0.0.1:$port
export PARLEY_CLUSTER=127.0.0.1:$((port + 20)) PARLEY_HTTP=127.0.0.1:$((port + 25)) PARLEY_SERVE=127.0.0.1:$((port + 26))
unset AWS_PROFILE AWS_SESSION_TOKEN AWS_ENDPOINT_URL_S3

"$servers/s3.sh" start "$dir/s3" $((port + 10))
"$servers/postgres.sh" start "$dir/postgres" $((port + 11))
"$servers/kafka.sh" start "$dir/kafka" "$port"
DAGS=$here/dags PACKAGES="boto3==1.45.8 confluent-kafka==2.16.2 psycopg[binary]==3.3.11" "$servers/airflow.sh" start "$dir/airflow" $((port + 12))

"$dir/airflow/venv/bin/python" -u "$here/demo.py" &
pid=$!
wait "$pid"
