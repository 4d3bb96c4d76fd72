#!/bin/bash
# Starts Apache Kafka 4.4.0, the real broker, in KRaft mode (no ZooKeeper), on 127.0.0.1 only.
#   kafka.sh start DIR [PORT]           one broker; PORT defaults to 19092
#   NODES=3 kafka.sh start DIR [PORT]   three brokers on PORT, PORT+1, PORT+2
#   kafka.sh stop DIR                   stops them; the data in DIR stays for the next start
# Needs Java 17 or later, Maven (jars from Maven Central) and openssl. Uses the ports PORT to PORT+7.
# A lone broker also listens for: SASL_PLAINTEXT on PORT+4, TLS on PORT+5, SASL over TLS on PORT+6. User alice,
# password alice-secret, mechanisms PLAIN, SCRAM-SHA-256 and SCRAM-SHA-512; the CA certificate is DIR/ca.pem.
# To stop or kill node N alone: kill $(cat DIR/N.pid). `start` with the same arguments starts it again.
set -eu
usage() { sed -n '2,9s/^# \{0,1\}//p' "$0" >&2; exit 2; }
[ $# -ge 2 ] || usage
mkdir -p "$2"; dir=$(cd "$2" && pwd -P); port=${3:-19092}; nodes=${NODES:-1}
alive() { [ -f "$dir/$1.pid" ] && [ "$(readlink "/proc/$(cat "$dir/$1.pid")/cwd")" = "$dir" ]; } # ours, not a later process of that number

install() {
  [ -f "$dir/lib/.done" ] && return
  cat >"$dir/pom.xml" <<XML
<project xmlns="http://maven.apache.org/POM/4.0.0"><modelVersion>4.0.0</modelVersion>
<groupId>test</groupId><artifactId>broker</artifactId><version>1</version><packaging>pom</packaging><dependencies>
<dependency><groupId>org.apache.kafka</groupId><artifactId>kafka_2.13</artifactId><version>4.4.0</version></dependency>
<dependency><groupId>org.apache.kafka</groupId><artifactId>kafka-tools</artifactId><version>4.4.0</version>
<exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions></dependency>
<dependency><groupId>org.slf4j</groupId><artifactId>slf4j-simple</artifactId><version>1.7.36</version></dependency>
</dependencies></project>
XML
  (cd "$dir" && mvn -q -B dependency:copy-dependencies -DincludeScope=runtime -DoutputDirectory=lib) >"$dir/mvn.log" 2>&1 ||
    { tail -5 "$dir/mvn.log" >&2; exit 1; }
  touch "$dir/lib/.done"
}

certificate() { # a CA and a certificate for localhost and 127.0.0.1
  [ -f "$dir/broker.pem" ] && return
  cd "$dir"
  openssl req -x509 -newkey rsa:2048 -nodes -days 3650 -subj /CN=test-ca -keyout ca.key -out ca.pem
  openssl req -newkey rsa:2048 -nodes -subj /CN=localhost -keyout broker.key -out broker.csr
  echo 'subjectAltName=DNS:localhost,IP:127.0.0.1' >san
  openssl x509 -req -in broker.csr -CA ca.pem -CAkey ca.key -CAcreateserial -days 3650 -extfile san -out broker.crt
  openssl pkcs8 -topk8 -nocrypt -in broker.key -out broker.p8
  cat broker.p8 broker.crt >broker.pem
}

configure() { # node
  local n=$1 voters= listeners jaas i
  for i in $(seq "$nodes"); do voters+=${voters:+,}$i@127.0.0.1:$((port + (nodes == 1 ? 7 : 2 + i))); done
  listeners=PLAINTEXT://127.0.0.1:$((port + n - 1))
  [ "$nodes" -gt 1 ] || listeners+=,SASL_PLAINTEXT://127.0.0.1:$((port + 4)),SSL://127.0.0.1:$((port + 5)),SASL_SSL://127.0.0.1:$((port + 6))
  jaas='org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="alice-secret";'
  cat >"$dir/$n.properties" <<CONF
process.roles=broker,controller
node.id=$n
controller.quorum.voters=$voters
controller.listener.names=CONTROLLER
listeners=$listeners,CONTROLLER://127.0.0.1:$((port + (nodes == 1 ? 7 : 2 + n)))
advertised.listeners=$listeners
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT,SSL:SSL,SASL_SSL:SASL_SSL
inter.broker.listener.name=PLAINTEXT
log.dirs=$dir/data$n
num.partitions=4
default.replication.factor=$nodes
offsets.topic.replication.factor=$nodes
offsets.topic.num.partitions=4
transaction.state.log.replication.factor=$nodes
transaction.state.log.min.isr=$((nodes > 1 ? 2 : 1))
transaction.state.log.num.partitions=4
group.initial.rebalance.delay.ms=0
initial.broker.registration.timeout.ms=600000
sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512
ssl.keystore.type=PEM
ssl.keystore.location=$dir/broker.pem
$(for l in sasl_plaintext sasl_ssl; do
    echo "listener.name.$l.plain.sasl.jaas.config=$jaas"
    for s in 256 512; do echo "listener.name.$l.scram-sha-$s.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;"; done
  done)
CONF
}

java=(java -Xms128m -Xmx512m -Dorg.slf4j.simpleLogger.showDateTime=true -cp "$dir/lib/*")

launch() { # node
  configure "$1"
  "${java[@]}" kafka.tools.StorageTool format --ignore-formatted --cluster-id AAAAAAAAAAAAAAAAAAAAAQ --config "$dir/$1.properties" \
    --add-scram 'SCRAM-SHA-256=[name=alice,password=alice-secret]' \
    --add-scram 'SCRAM-SHA-512=[name=alice,password=alice-secret]' >"$dir/$1.format.log" 2>&1 || { cat "$dir/$1.format.log" >&2; exit 1; }
  "${java[@]}" kafka.Kafka "$dir/$1.properties" >"$dir/$1.log" 2>&1 </dev/null &
  echo $! >"$dir/$1.pid"
}

case $1 in
start)
  cd "$dir"
  install
  (certificate) >"$dir/openssl.log" 2>&1
  for n in $(seq "$nodes"); do alive "$n" || launch "$n"; done
  for n in $(seq "$nodes"); do
    for _ in $(seq 1200); do
      grep -q 'Kafka Server started' "$dir/$n.log" && continue 2
      alive "$n" || break
      sleep 0.5
    done
    echo "kafka node $n did not start; see $dir/$n.log" >&2; exit 1
  done
  echo "kafka $(seq -s, -f "127.0.0.1:%.0f" "$port" $((port + nodes - 1))) pid $(cd "$dir" && cat [0-9].pid | paste -sd,)"
  ;;
stop)
  for f in "$dir"/[0-9].pid; do
    [ -f "$f" ] || continue
    n=$(basename "$f" .pid)
    alive "$n" && kill "$(cat "$f")"
  done
  for f in "$dir"/[0-9].pid; do
    [ -f "$f" ] || continue
    n=$(basename "$f" .pid)
    for _ in $(seq 60); do alive "$n" || break; sleep 0.5; done
    alive "$n" && kill -9 "$(cat "$f")"
    rm -f "$f"
  done
  ;;
*) usage ;;
esac
