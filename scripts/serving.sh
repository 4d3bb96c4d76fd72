#!/usr/bin/env bash
# Longer checks of parley serve, on loopback. They need Linux and Python 3.14, and install their other dependencies.
#
#   scripts/serving.sh clients            public clients get what parley predict prints
#   scripts/serving.sh speed              requests and rows per second, compared with a constant response and scikit-learn
#   scripts/serving.sh record [RUNS [SECONDS]]   what --record costs, for single rows and batches (default 7 runs of 2 s)
#   scripts/serving.sh swaps [SECONDS]    a new version every 5 s under load (default 600)
#   scripts/serving.sh limits             slow clients, idle connections, deep JSON and huge bodies, alongside a normal client
#
# PARLEY=path/to/parley uses that binary instead of building one. KServe's client does not install on Python 3.14, so
# clients also needs python3.13, or the interpreter that KSERVE_PYTHON names.
set -euo pipefail
cd "$(dirname "$0")/.."
if ! [[ ${1:-} =~ ^(clients|speed|record|swaps|limits)$ ]]; then
	echo "usage: scripts/serving.sh clients | speed | record [RUNS [SECONDS]] | swaps [SECONDS] | limits" >&2
	exit 2
fi
cache=${XDG_CACHE_HOME:-$HOME/.cache}/parley-serving
python=python3
export PYTHONDONTWRITEBYTECODE=1
export AWS_EC2_METADATA_DISABLED=true MLFLOW_DISABLE_TELEMETRY=true # the clients speak with our server alone
if [ -z "${PARLEY:-}" ]; then
	export PARLEY=$cache/parley
	CGO_ENABLED=0 go build -trimpath -o "$PARLEY" ./cmd/parley
fi

# environment NAME PACKAGE... makes a virtual environment. Each client has its own, since their dependencies clash.
environment() {
	[ -d "$cache/$1" ] || "$python" -m venv "$cache/$1"
	"$cache/$1/bin/pip" install --quiet --no-compile --disable-pip-version-check "${@:2}"
}

client() {
	environment "$@" pandas
	"$cache/$1/bin/python" scripts/serving/clients.py "$1"
}

if [ "$1" != clients ] && ! command -v wrk >/dev/null; then
	(apt-get update && apt-get install -y --no-install-recommends wrk) >/dev/null
fi
case $1 in
clients)
	client ovms ovmsclient==2023.1
	client mlflow mlflow-skinny==3.18.2 scipy
	client sagemaker sagemaker==2.257.7
	client triton 'tritonclient[http]==2.75.0'
	python=${KSERVE_PYTHON:-python3.13} client kserve kserve==0.21.0
	;;
speed)
	environment peer scikit-learn fastapi 'uvicorn[standard]'
	go -C tools build -trimpath -o "$cache/constant" ./constant
	"$cache/peer/bin/python" scripts/serving/speed.py "$cache/constant"
	;;
*) python3 "scripts/serving/$1.py" "${@:2}" ;;
esac
