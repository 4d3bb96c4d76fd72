#!/bin/bash
# Starts Apache Airflow 3.3.2 (PyPI) over SQLite: api-server on 127.0.0.1, scheduler
# with the LocalExecutor, dag-processor and triggerer. Nobody has to log in: everyone is an admin.
#   airflow.sh start DIR [PORT]   installs into DIR/venv, with the further $PACKAGES; reads DAGs from $DAGS or DIR/dags
#   airflow.sh stop DIR
# DIR/env holds the settings: `. DIR/env && airflow dags list` asks the same Airflow. Connections that tasks need
# (AIRFLOW_CONN_NAME) have to be in the environment at start.
set -eu
command=${1:?start or stop} dir=$(realpath -m "${2:?DIR}") port=${3:-18080}

# Whether process $1 is the one started here: a pid left from an earlier boot may be another process's now.
ours() { [ "$(readlink "/proc/$1/cwd")" = "$dir" ]; }

case $command in
start)
	bash "$0" stop "$dir"
	if (exec 3<>"/dev/tcp/127.0.0.1/$port") 2>/dev/null; then echo "port $port is taken" >&2; exit 1; fi
	mkdir -p "$dir/dags"
	cd "$dir"
	if [ ! -f venv/installed ]; then
		python3 -m venv venv
		venv/bin/pip install -q apache-airflow==3.3.2 ${PACKAGES:-} >&2
		touch venv/installed
	fi
	cat >env <<-EOF
		export PATH=$dir/venv/bin:\$PATH
		export AIRFLOW_HOME=$dir/home
		export AIRFLOW__CORE__DAGS_FOLDER=${DAGS:-$dir/dags}
		export AIRFLOW__CORE__LOAD_EXAMPLES=False
		export AIRFLOW__CORE__SIMPLE_AUTH_MANAGER_ALL_ADMINS=True
		export AIRFLOW__CORE__PARALLELISM=2
		export AIRFLOW__CORE__EXECUTION_API_SERVER_URL=http://127.0.0.1:$port/execution/
		export AIRFLOW__API__HOST=127.0.0.1
		export AIRFLOW__API__PORT=$port
		export AIRFLOW__API__BASE_URL=http://127.0.0.1:$port
		export AIRFLOW__API__WORKERS=1
		export AIRFLOW__DAG_PROCESSOR__REFRESH_INTERVAL=300
		export AIRFLOW__DAG_PROCESSOR__MIN_FILE_PROCESS_INTERVAL=300
	EOF
	. ./env
	airflow db migrate >migrate.log 2>&1 || { cat migrate.log >&2; exit 1; }
	: >pids
	# Without --skip-serve-logs, scheduler and triggerer serve their logs on every network interface.
	for part in api-server "scheduler --skip-serve-logs" dag-processor "triggerer --skip-serve-logs"; do
		setsid airflow $part >"${part%% *}.log" 2>&1 </dev/null &
		echo $! >>pids
	done
	until curl -fs "http://127.0.0.1:$port/api/v2/monitor/health" | tr -d ' \n' |
		grep -q '"scheduler":{"status":"healthy".*"dag_processor":{"status":"healthy"'; do
		for pid in $(cat pids); do
			kill -0 "$pid" 2>/dev/null || { tail -n 20 ./*.log >&2; exit 1; }
		done
		sleep 1
	done
	echo "http://127.0.0.1:$port pids" $(cat pids)
	;;
stop)
	[ -f "$dir/pids" ] || exit 0
	pids=$(cat "$dir/pids")
	rm "$dir/pids"
	for pid in $pids; do
		if ours "$pid"; then kill "$pid"; fi
	done
	for pid in $pids; do
		while ours "$pid"; do sleep 0.2; done
	done
	;;
*) echo "usage: $0 start DIR [PORT] | stop DIR" >&2; exit 2 ;;
esac
