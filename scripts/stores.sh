#!/usr/bin/env bash
# Tests a store's reader against a real server: installs it, starts it on loopback, runs the tests that need
# it, and stops it. The first run downloads 60 to 700 MB and takes a few minutes.
#
#   scripts/stores.sh NAME [DIR]     NAME is kudu, hbase, mongodb, neo4j, hdfs, azure or google. The server is kept in DIR (default: ~/.cache/parley-stores)
#
# mongodb needs micromamba, azure needs Node.js, and kudu, hbase, neo4j and hdfs need Java and Maven: kudu and hbase Java 17, since they fail on 25. azure and google are emulators.
set -euo pipefail
export CGO_ENABLED=0 # as in README, so that its compiled packages are reused
repo=$(cd "$(dirname "$0")/.." && pwd)
name=${1:-}
[[ $name =~ ^(kudu|hbase|mongodb|neo4j|hdfs|azure|google)$ ]] || { sed -n '5,7s/^# *//p' "$0" >&2; exit 2; }
mkdir -p "${2:-$HOME/.cache/parley-stores}/$name"
cd "${2:-$HOME/.cache/parley-stores}/$name"
dir=$PWD

pids=()
finish() {
	local pid
	for pid in "${pids[@]}"; do kill "$pid" 2>/dev/null || true; done
	for pid in "${pids[@]}"; do # a server that does not end within 20 s is killed
		for _ in {1..100}; do kill -0 "$pid" 2>/dev/null || continue 2; sleep 0.2; done
		kill -KILL "$pid"
	done
}
trap finish EXIT
trap 'exit 130' INT
trap 'exit 143' TERM

fail() {
	echo "failed: $*" >&2
	exit 1
}

# free_port prints a port that nobody listens on.
free_port() {
	local port
	while port=$((20000 + RANDOM % 10000)); (: <>"/dev/tcp/127.0.0.1/$port") 2>/dev/null; do :; done
	echo "$port"
}

# run LOG COMMAND... starts a server in the background, whose output goes to a file.
run() {
	local log=$1
	shift
	"$@" >"$log" 2>&1 </dev/null &
	pids+=($!)
}

# await LOG COMMAND... waits until a command succeeds, for 5 minutes at most.
await() {
	local log=$1 pid
	shift
	for _ in {1..600}; do
		if "$@" >/dev/null 2>&1; then return; fi
		for pid in "${pids[@]}"; do
			kill -0 "$pid" 2>/dev/null || { tail -n 20 "$log" >&2; fail "$name has ended"; }
		done
		sleep 0.5
	done
	fail "$name does not answer; its output is in $dir/$log"
}

# jars FILE DEPENDENCY... downloads Java libraries, each GROUP:NAME:VERSION[:CLASSIFIER], and writes the class
# path to a file.
jars() {
	local file=$1 group artifact version classifier
	shift
	[ -s "$file" ] && return
	{
		echo '<project><modelVersion>4.0.0</modelVersion><groupId>t</groupId><artifactId>t</artifactId><version>1</version>'
		for section in '<dependencyManagement><dependencies>' '<dependencies>'; do # the first one is for what others depend on
			echo "$section"
			for dependency in "$@"; do
				IFS=: read -r group artifact version classifier <<<"$dependency"
				echo "<dependency><groupId>$group</groupId><artifactId>$artifact</artifactId><version>$version</version>${classifier:+<classifier>$classifier</classifier>}</dependency>"
			done
			echo '</dependencies>'
			[[ $section == '<dependencies>' ]] || echo '</dependencyManagement>'
		done
		echo '</project>'
	} >pom.xml
	mvn -q -B dependency:build-classpath -Dmdep.outputFile="$file.new" >mvn.log 2>&1 || { tail -n 5 mvn.log >&2; fail "Maven; its output is in $dir/mvn.log"; }
	mv "$file.new" "$file"
}

tests() {
	local what=("./datashard/connector/store/$name")
	[[ $name =~ ^(hdfs|azure|google)$ ]] && what=(-run TestReal ./internal/storage/source)
	(cd "$repo" && go test -trimpath -count=1 -v "${what[@]}")
}

start_kudu() {
	jars classpath org.apache.kudu:kudu-binary:1.17.1:linux-x86_64 org.apache.kudu:kudu-client:1.17.1 org.slf4j:slf4j-nop:1.7.36
	local home=$dir/kudu-binary-1.17.1-linux-x86_64 port tablets classes
	if [ ! -d "$home" ]; then
		jar xf "$(tr : '\n' <classpath | grep kudu-binary)"
		chmod +x "$home"/bin/*
	fi
	classes=$dir/classes:$(cat classpath)
	javac -d classes -cp "$classes" "$repo/scripts/stores/Kudu.java"
	rm -rf data log
	mkdir data log
	port=$(free_port) tablets=$(free_port)
	daemon() { # NAME PORT FLAG...; it finds the libraries and SASL plug-ins in the jar by these two variables
		run "log/$1.out" env LD_LIBRARY_PATH="$home/lib" SASL_PATH="$home/lib/sasl2" "$home/bin/$1" --fs_wal_dir="$dir/data/$1" \
			--log_dir="$dir/log" --unlock_unsafe_flags --unlock_experimental_flags --time_source=system_unsync --rpc_bind_addresses="127.0.0.1:$2" \
			--webserver_enabled=false "${@:3}"
	}
	daemon kudu-master "$port"
	# Only what was written to disk can be divided by keys, so that happens early. Scans are forgotten early too.
	daemon kudu-tserver "$tablets" --tserver_master_addrs="127.0.0.1:$port" --flush_threshold_mb=4 --flush_threshold_secs=2 --enable_rowset_compaction=false \
		--scanner_ttl_ms=5000 --scanner_gc_check_interval_us=100000
	has_tablets() { env LD_LIBRARY_PATH="$home/lib" SASL_PATH="$home/lib/sasl2" "$home/bin/kudu" tserver list "127.0.0.1:$port" | grep -q "127.0.0.1:$tablets"; }
	await log/kudu-tserver.out has_tablets
	java -cp "$classes" Kudu "127.0.0.1:$port" fill
	export PARLEY_TEST_KUDU=127.0.0.1:$port PARLEY_TEST_KUDU_CLASSES=$classes
}

start_hbase() {
	# The last two are version ranges elsewhere, for which Maven would ask every repository that they name.
	jars classpath org.apache.hbase:hbase-server:2.6.1 org.apache.hbase:hbase-rest:2.6.1 net.minidev:json-smart:2.3 org.glassfish:javax.el:3.0.1-b08
	local port opens=() package
	port=$(free_port)
	for package in java.lang java.lang.reflect java.nio java.util java.util.concurrent sun.nio.ch jdk.internal.ref; do
		opens+=(--add-opens "java.base/$package=ALL-UNNAMED")
	done
	rm -rf data tmp
	mkdir data tmp
	run log java -Xmx1g "${opens[@]}" -Djava.io.tmpdir="$dir/tmp" -cp "$(cat classpath)" "$repo/scripts/stores/Hbase.java" "$dir/data" "$port" "$(free_port)"
	await log curl -fsS -m 5 "http://127.0.0.1:$port/split/schema" -H 'Accept: application/json'
	export PARLEY_TEST_HBASE=127.0.0.1:$port
}

start_mongodb() {
	[ -x env/bin/mongod ] || micromamba create -y -p "$dir/env" -c conda-forge mongodb >install.log 2>&1 || fail "micromamba; its output is in $dir/install.log"
	rm -rf data
	mkdir data
	head -c 60 /dev/urandom | base64 -w 0 >key # members of a set with logins trust each other by it
	chmod 600 key
	local port
	port=$(free_port)
	run log env/bin/mongod --dbpath data --port "$port" --bind_ip 127.0.0.1 --replSet rs --keyFile key --unixSocketPrefix "$dir/data" --wiredTigerCacheSizeGB 0.5
	await log grep -q 'Waiting for connections' log
	export PARLEY_TEST_MONGODB=127.0.0.1:$port
}

start_neo4j() {
	jars classpath org.neo4j:neo4j:5.26.30 org.neo4j.app:neo4j-server:5.26.30
	local port package java
	port=$(free_port)
	rm -rf data conf logs
	mkdir data conf logs
	cat >conf/neo4j.conf <<-END
		server.default_listen_address=127.0.0.1
		server.http.listen_address=127.0.0.1:$port
		server.bolt.listen_address=127.0.0.1:$(free_port)
		server.memory.pagecache.size=128m
		dbms.usage_report.enabled=false
	END
	java=(env NEO4J_HOME="$dir" NEO4J_CONF="$dir/conf" java -Xmx768m -cp "$(cat classpath)")
	for package in java.nio java.io sun.nio.ch java.lang; do
		java+=(--add-opens "java.base/$package=ALL-UNNAMED")
	done
	"${java[@]}" org.neo4j.cli.AdminTool dbms set-initial-password secret123 >log 2>&1 || fail "no password; see $dir/log"
	run log "${java[@]}" org.neo4j.server.CommunityEntryPoint --home-dir="$dir" --config-dir="$dir/conf"
	await log curl -fsS -m 5 "http://127.0.0.1:$port/"
	export PARLEY_TEST_NEO4J=neo4j://neo4j:secret123@127.0.0.1:$port
}

listens() { (: <>"/dev/tcp/127.0.0.1/$1") 2>/dev/null; }

start_hdfs() {
	jars classpath org.apache.hadoop:hadoop-client-minicluster:3.5.0 org.apache.hadoop:hadoop-client-api:3.5.0 \
		org.apache.hadoop:hadoop-client-runtime:3.5.0 org.slf4j:slf4j-nop:1.7.36
	local port web
	port=$(free_port) web=$(free_port)
	rm -rf data tmp
	mkdir data tmp
	run log java -Xmx512m -Djava.io.tmpdir="$dir/tmp" -cp "$(cat classpath)" "$repo/scripts/stores/Hdfs.java" "$dir/data" "$port" "$web"
	has_datanodes() { curl -fsS -m 5 "http://127.0.0.1:$web/jmx?qry=Hadoop:service=NameNode,name=FSNamesystem" | grep -q '"NumLiveDataNodes" : 2'; }
	await log has_datanodes
	export PARLEY_TEST_HDFS=127.0.0.1:$port PARLEY_TEST_WEBHDFS=127.0.0.1:$web
}

start_azure() {
	[ -d node_modules/azurite ] || npm install --no-audit --no-fund --prefix . azurite@3.35.0 >npm.log 2>&1 || fail "npm; its output is in $dir/npm.log"
	local port
	port=$(free_port)
	rm -rf data
	AZURITE_ACCOUNTS=parley:c2VjcmV0 run log node node_modules/azurite/dist/src/blob/main.js --blobHost 127.0.0.1 --blobPort "$port" \
		--location data --skipApiVersionCheck --disableTelemetry --silent
	await log listens "$port"
	export PARLEY_TEST_AZURE="AccountName=parley;AccountKey=c2VjcmV0;BlobEndpoint=http://127.0.0.1:$port/parley"
}

start_google() {
	[ -x fake-gcs-server ] || GOBIN=$dir go install github.com/fsouza/fake-gcs-server@v1.56.1 >go.log 2>&1 || fail "go install; its output is in $dir/go.log"
	local port
	port=$(free_port)
	GCE_METADATA_HOST=127.0.0.1:1 run log ./fake-gcs-server -scheme http -host 127.0.0.1 -port "$port" -backend memory -public-host "127.0.0.1:$port"
	await log listens "$port"
	export PARLEY_TEST_GOOGLE=127.0.0.1:$port
}

"start_$name"
tests
