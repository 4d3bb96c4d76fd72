#!/bin/bash
# Starts versitygw v1.8.0 (Go module github.com/versity/versitygw), an S3 server over a plain directory, on 127.0.0.1 only.
#   s3.sh start DIR [PORT]   PORT defaults to 17070; buckets are the directories of DIR/data
#   s3.sh stop DIR
# Needs Go. Access key test, secret key testsecret, region us-east-1 (REGION=... sets another), path-style addresses.
set -eu
usage() { sed -n '2,5s/^# \{0,1\}//p' "$0" >&2; exit 2; }
[ $# -ge 2 ] || usage
mkdir -p "$2"; dir=$(cd "$2" && pwd -P); port=${3:-17070}
alive() { [ -f "$dir/pid" ] && [[ "$(readlink "/proc/$(cat "$dir/pid")/cwd")/" = "$dir/"* ]]; } # ours, not a later process of that number
responds() { (exec 3<>"/dev/tcp/127.0.0.1/$port") 2>/dev/null; }

case $1 in
start)
  cd "$dir"
  mkdir -p data
  if [ ! -x bin/versitygw ]; then
    GOBIN=$dir/bin go install github.com/versity/versitygw/cmd/versitygw@v1.8.0 >install.log 2>&1 || { tail -5 install.log >&2; exit 1; }
  fi
  if ! alive; then
    ! responds || { echo "port $port is taken" >&2; exit 1; }
    ROOT_ACCESS_KEY=test ROOT_SECRET_KEY=testsecret bin/versitygw --port "127.0.0.1:$port" --region "${REGION:-us-east-1}" \
      --health /health posix data >log 2>&1 </dev/null &
    echo $! >pid
  fi
  for _ in $(seq 240); do
    responds && alive && { echo "s3 http://127.0.0.1:$port pid $(cat pid)"; exit 0; }
    alive || break
    sleep 0.25
  done
  echo "versitygw did not start; see $dir/log" >&2; exit 1
  ;;
stop)
  if alive; then
    kill "$(cat "$dir/pid")"
    for _ in $(seq 40); do alive || break; sleep 0.25; done
  fi
  rm -f "$dir/pid"
  ;;
*) usage ;;
esac
