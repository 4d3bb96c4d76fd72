#!/usr/bin/env bash
# Trains on real streams, with faults (README.md). Exit code 1 if a check fails.
#
#   experiments/streams/run.sh DIR [formats|secure|kills|speed|brokers|kinesis|delta|onepass]...     default: all
#
# It installs the servers and clients into DIR, and stops them at the end. PARLEY=FILE uses that binary. PORT=22000
# is the first of 100 ports.
set -euo pipefail
export CGO_ENABLED=0 # as in README, so that its compiled packages are reused
[ $# -ge 1 ] || { sed -n '2,7s/^# \{0,1\}//p' "$0" >&2; exit 2; }
mkdir -p "$1"
dir=$(cd "$1" && pwd -P) here=$(cd "$(dirname "$0")" && pwd -P)
shift
if [ ! -f "$dir/venv/installed" ]; then
	python3 -m venv "$dir/venv"
	"$dir/venv/bin/pip" install -q boto3==1.45.8 confluent-kafka==2.16.2 fastavro==1.14.0 pyspark==4.1.4
	touch "$dir/venv/installed"
fi
if [ -z "${PARLEY:-}" ]; then
	PARLEY=$dir/parley
	go -C "$here/../.." build -trimpath -o "$PARLEY" ./cmd/parley
fi
export PARLEY STREAMS_DIR=$dir PYTHONDONTWRITEBYTECODE=1 AWS_EC2_METADATA_DISABLED=true
exec "$dir/venv/bin/python" -u "$here/run.py" "$@"
