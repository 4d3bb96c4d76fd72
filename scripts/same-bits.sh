#!/usr/bin/env bash
# Checks determinism: trains each model with each method, and compares the hashes from one process, three servers
# and four trainers, three agents, a trainer and a server killed during training, the portable
# kernels and, for three of the jobs, builds for GOAMD64=v3 and arm64. Prints a table; exit code 1 if anything
# differs. Takes a few minutes. What this machine cannot run is skipped, with the reason: arm64 on amd64 needs
# qemu-aarch64-static (Debian's package qemu-user-static), v3 a processor with AVX2 and FMA.
#
#   scripts/same-bits.sh [PATTERN]      only the jobs whose line below matches, such as fm or lbfgs
#                                       PARLEY=path/to/parley uses that binary instead of building one
set -euo pipefail
export LC_ALL=C
cd "$(dirname "$0")/.."

# A job a line: its name, what it learns (a column of the rows below), and keys of the job.
jobs='
logistic adagrad    | sign   | model.kind=logistic optimizer.kind=adagrad
logistic alone      | sign   | model.kind=logistic data.hash.bits=12
poisson alone       | count  | model.kind=poisson
hinge alone         | sign   | model.kind=hinge
logistic sgd        | sign   | model.kind=logistic optimizer.kind=sgd
logistic momentum   | sign   | model.kind=logistic optimizer.kind=momentum
logistic adam       | sign   | model.kind=logistic optimizer.kind=adam
logistic ftrl       | sign   | model.kind=logistic optimizer.kind=ftrl model.l1=1e-3
logistic newton     | sign   | model.kind=logistic model.l2=1e-4 run.tolerance=1e-3 data.hash.bits=12
logistic lbfgs      | sign   | model.kind=logistic model.l2=1e-4 optimizer.kind=lbfgs run.tolerance=1e-3
logistic lbfgs, l1  | sign   | model.kind=logistic model.l1=1e-3 optimizer.kind=lbfgs run.epochs=20
hinge               | sign   | model.kind=hinge optimizer.kind=adagrad
linear              | number | model.kind=linear optimizer.kind=adagrad
linear newton       | number | model.kind=linear run.tolerance=1e-3 data.hash.bits=12
poisson             | count  | model.kind=poisson optimizer.kind=adagrad
poisson newton      | count  | model.kind=poisson run.tolerance=1e-3 data.hash.bits=12
glm inference       | count  | model.kind=tweedie model.inference=true data.offset=a
glm quantile        | number | model.kind=quantile model.quantile=0.8 data.offset=a
glm gamma adagrad   | amount | model.kind=gamma optimizer.kind=adagrad
glm fm poisson      | count  | model.kind=fm model.loss=poisson run.epochs=5
softmax             | class  | model.kind=softmax optimizer.kind=adagrad
softmax newton      | class  | model.kind=softmax model.l2=1e-4 run.tolerance=1e-3 data.hash.bits=12
softmax ovr         | class  | model.kind=softmax model.multi_class=ovr optimizer.kind=adagrad
fm logistic         | sign   | model.kind=fm model.loss=logistic run.epochs=5
fm squared          | number | model.kind=fm model.l2=1e-4
fm gibbs            | number | model.kind=fm optimizer.kind=gibbs
fm stagewise        | sign   | model.kind=fm
fm softmax alone    | class  | model.kind=fm model.loss=softmax model.rank=2
fm softmax adagrad  | class  | model.kind=fm model.loss=softmax run.epochs=2
fm adam             | number | model.kind=fm optimizer.kind=adam
mlp                 | class  | model.kind=mlp model.layers=[87,16,4] run.epochs=2
wide_deep           | sign   | model.kind=wide_deep model.dim=4 model.layers=[16] run.epochs=6
mlp alone           | number | model.kind=mlp model.l2=0 model.hidden=[8]
wide_deep alone     | class  | model.kind=wide_deep model.loss=softmax model.l2=0 model.layers=[8]
mlp as linear       | sign   | model.kind=mlp
gam alone           | number | model.kind=linear model.gam=true
gam softmax alone   | class  | model.kind=softmax model.gam=true
lsi                 |        | model.kind=lsi model.topics=20 data.hash.bits=12
lda                 |        | model.kind=lda model.topics=10
nmf                 |        | model.kind=nmf model.topics=10 model.l2=1e-5
'
built='^(logistic adagrad|logistic lbfgs|fm logistic) *$' # also with other builds

work=$(mktemp -d)
declare -A pids=() # of agents, by name
finish() {
	local pid
	exec 2>/dev/null # the shell tells of each kill
	for pid in "${pids[@]}"; do
		kill -KILL "$pid" 2>/dev/null || true
	done
	wait
	rm -rf "$work"
}
trap finish EXIT
trap 'exit 130' INT
trap 'exit 143' TERM

fail() {
	echo "failed: $*" >&2
	exit 1
}

# build FILE GOARCH GOAMD64
build() { CGO_ENABLED=0 GOOS=linux GOARCH=$2 GOAMD64=$3 go build -o "$1" ./cmd/parley; }

# Rows of two numbers and two names, and what is to be learned of them.
awk 'function draw(n) { seed = (seed * 16807) % 2147483647; return seed % n }
BEGIN {
	seed = 1
	print "a,b,c,d,sign,number,count,class,amount"
	for (i = 0; i < 20000; i++) {
		a = draw(1000) / 1000; b = draw(7); c = draw(60); d = draw(25)
		x = a - b / 4 + c % 5 / 3 + (c + d) % 2 - draw(1000) / 500
		print a "," b ",c" c ",d" d "," (x > 0) "," x "," int(x > 0 ? 2 * x : 0) "," (c + d + draw(2)) % 4 "," 4 + x
	}
}' >"$work/rows.csv"
head -n 401 "$work/rows.csv" >"$work/few.csv" # for jobs that search, with hundreds of passes on slow trainers
cat >"$work/job.yaml" <<'YAML'
data:
  train: {path: rows.csv}
  label: {column: number}
  features: [{numeric: a}, {numeric: b}, {category: c}, {category: d}]
model: {}
run: {workers: 6}
output: out
YAML

# hash NAME prints the hash of what was trained into a folder, and those of its standard errors.
hash() {
	sed -nE 's/.*"(model_sha256|inference.json|covariance.safetensors)": *"([0-9a-f]{64})".*/\2/p' "$work/$1/report.json" "$work/$1/model/model.json"
}

# train NAME COMMAND... runs the job, with its keys, into a folder.
train() {
	local name=$1
	shift
	timeout -k 5 300 "$@" train "$work/job.yaml" "${keys[@]}" "output=$work/$name" --force --json "${more[@]}" \
		>"$work/train.json" 2>"$work/train.log" </dev/null || fail "$job, $name: $(tail -n 3 "$work/train.log")"
}

# start NAME FLAGS... starts an agent and sets address to where it listens.
start() {
	local name=$1 deadline=$((SECONDS + 30))
	shift
	rm -f "$work/$name.ready"
	"$parley" agent --bind 127.0.0.1:0 --data-dir "$work/$name.data" "$@" >"$work/$name.ready" 2>"$work/$name.log" </dev/null &
	pids[$name]=$!
	until grep -qs '"ready":true' "$work/$name.ready"; do
		[ "$SECONDS" -lt "$deadline" ] || fail "agent $name is not ready: $(tail -n 1 "$work/$name.log")"
		sleep 0.05
	done
	address=$(sed -n 's/.*"bind":"\([^"]*\)".*/\1/p' "$work/$name.ready")
}

# underway tells whether the job has done some rounds.
underway() {
	timeout -k 1 10 "$parley" status --cluster "$seed" 2>/dev/null |
		awk '$2 == "training" { split($4, r, "/"); if (r[1] > 1) found = 1 } END { exit !found }'
}

# restarted tells whether a job of that name has lost anybody.
restarted() { grep -q '"restarts": *[1-9]' "$work/$1/report.json"; }

# without NAME ROLE FLAGS... trains on the cluster whose trainers are slow and kills an agent on the way, up to
# three times if the job ends first.
without() {
	for _ in 1 2 3; do
		strike "$@"
		! restarted "$1 killed" || return 0
	done
}

# strike NAME ROLE FLAGS... does that once, and starts another agent with the role and flags.
strike() {
	local name=$1 role=$2 training code=0
	shift 2
	more=(--cluster "$seed")
	train "$name killed" "$parley" &
	training=$!
	until underway; do
		kill -0 "$training" 2>/dev/null || break
	done
	kill -KILL "${pids[$name]}"
	{ wait "${pids[$name]}" || true; } 2>/dev/null # which would tell of the kill
	wait "$training" || code=$?
	[ "$code" = 0 ] || exit 1
	start "$name" --roles "$role" --join "$seed" "$@"
}

# is WAY compares what was trained with what one process has.
is() {
	local got
	got=$(hash "$1")
	if [[ $1 = *killed ]] && ! restarted "$1"; then
		printf ' %9s' 'too late' # the job had ended
		differ=yes
	elif [ -n "$got" ] && [ "$got" = "$want" ]; then
		printf ' %9s' same
	else
		printf ' %9s' OTHER
		differ=yes
	fi
}

skip() { printf ' %9s' -; }

parley=${PARLEY:-}
if [ -z "$parley" ]; then
	parley=$work/parley
	build "$parley" "$(go env GOHOSTARCH)" v1
fi
v3=() arm64=() other_builds=yes
if ! grep -E "${1:-.}" <<<"$jobs" | cut -d'|' -f1 | grep -qE "$built"; then
	other_builds=
elif [ "$(go env GOHOSTARCH)" != amd64 ] || ! grep -qw avx2 /proc/cpuinfo || ! grep -qw fma /proc/cpuinfo; then
	echo "no v3: this processor lacks AVX2 or FMA"
else
	build "$work/parley-v3" amd64 v3
	v3=("$work/parley-v3")
fi
if [ -z "$other_builds" ]; then
	echo "no other builds: the selected jobs do not use them"
elif [ "$(go env GOHOSTARCH)" = arm64 ]; then
	echo "no arm64: that is what this machine is"
elif ! command -v qemu-aarch64-static >/dev/null; then
	echo "no arm64: there is no qemu-aarch64-static (Debian: qemu-user-static)"
else
	build "$work/parley-arm64" arm64 ""
	arm64=(qemu-aarch64-static "$work/parley-arm64")
fi

start one
seed=$address
start two --join "$seed"
start three --join "$seed"
three=$seed
slow=(--chaos slow=40x)
start base --roles coordinator,ps
seed=$address
start server --roles ps --join "$seed"
start trainer --roles trainer --join "$seed" "${slow[@]}"
start other --roles trainer --join "$seed" "${slow[@]}"

differ=
printf '%-19s %-12s %9s %9s %9s %9s %9s %9s %9s\n' '' 'one process' '3 and 4' '3 agents' 'trainer' 'server' portable v3 arm64
printf '%-19s %-12s %9s %9s %9s %9s\n' '' '' '' '' killed killed
while IFS='|' read -r job label given; do
	[[ $job$given =~ ${1:-.} ]] && [ -n "$job" ] || continue
	read -ra keys <<<"$given"
	[[ $job$given =~ alone|inference|quantile|stagewise|gibbs|newton|lbfgs|tolerance|lsi|lda|nmf ]] || keys=(run.batch=512 run.epochs=10 "${keys[@]}") # the others choose, or take all rows at a time
	[[ ! $job =~ alone|stagewise|gibbs ]] || [[ $job =~ poisson ]] || keys+=(data.train.path=few.csv)
	[ -z "${label// /}" ] || keys+=("data.label.column=${label// /}")
	more=()
	train whole "$parley"
	want=$(hash whole)
	printf '%-19s %-12s' "$job" "${want:0:12}"
	more=(--servers 3 --trainers 4)
	train shared "$parley"
	is shared
	more=(--cluster "$three")
	train agents "$parley"
	is agents
	without trainer trainer "${slow[@]}"
	is "trainer killed"
	without server ps
	is "server killed"
	more=()
	train portable env PARLEY_KERNELS=portable "$parley"
	is portable
	for way in v3 arm64; do
		declare -n with=$way
		if [[ $job =~ $built ]] && [ ${#with[@]} -gt 0 ]; then
			train "$way" "${with[@]}"
			is "$way"
		else
			skip
		fi
	done
	echo
done <<<"$jobs"
[ -z "$differ" ] || fail "some ways give another model, or were not tried"
