# For scripts that compare two ways of training the same job, in turn. Other programs may use the machine too. So compare
# prints the medians of the ratio within a pair beside those of the times, and the processor time of the agents, which
# others disturb less. A script defines first and second: functions that call train with a job and its keys. It needs Linux.
set -euo pipefail
export LC_ALL=C

work=$(mktemp -d)
clusters=() # ids of the processes that run them
finish() {
	for pid in "${clusters[@]}"; do kill "$pid" 2>/dev/null || true; done
	wait
	rm -rf "$work"
}
trap finish EXIT
trap 'exit 130' INT
trap 'exit 143' TERM

parley=${PARLEY:-$work/parley}
[ -n "${PARLEY:-}" ] || CGO_ENABLED=0 go build -trimpath -o "$parley" ./cmd/parley

# start KIND [FLAGS] starts a cluster of three agents, and notes in $work/KIND how to reach it.
start() {
	local kind=$1
	shift
	"$parley" dev --nodes 3 --bind 127.0.0.1:0 "$@" >"$work/$kind" 2>"$work/$kind.log" </dev/null &
	clusters+=("$!")
	for ((i = 0; i < 300; i++)); do
		! grep -qs 'Ctrl-C' "$work/$kind" || return 0
		sleep 0.1
	done
	cat "$work/$kind.log" >&2
	echo "the cluster did not start within 30 s" >&2
	exit 1
}

# spent KIND prints the processor time of a cluster's agents, in hundredths of a second.
spent() {
	local files
	mapfile -t files < <(sed -n 's|^node .* pid \(.*\)|/proc/\1/stat|p' "$work/$1")
	awk '{ t += $14 + $15 } END { print t }' "${files[@]}"
}

# train KIND JOB [KEYS] trains a job on a cluster, and prints its time and processor time in seconds, and the model's hash.
train() {
	local kind=$1 reach began before
	shift
	read -ra reach < <(sed -n 's/^ *parley train JOB.yaml //p' "$work/$kind")
	began=${EPOCHREALTIME/./} before=$(spent "$kind")
	"$parley" train "$@" "output=$work/out" --force "${reach[@]}" >"$work/train.log" 2>&1 </dev/null || {
		tail -n 1 "$work/train.log" >&2
		exit 1
	}
	echo "$((${EPOCHREALTIME/./} - began)) $(($(spent "$kind") - before)) $(sed -n 's/.*SHA-256 \(.*\))/\1/p' "$work/train.log")" |
		awk '{ print $1 / 1e6, $2 / 100, $3 }'
}

# median COLUMN prints the median of a column of the pairs.
median() { sort -g -k "$1,$1" "$work/pairs" | awk -v c="$1" '{ v[NR] = $c } END { printf "%9.2f", (v[int((NR + 1) / 2)] + v[int(NR / 2) + 1]) / 2 }'; }

# heading WHAT FIRST SECOND prints the first lines of the table.
heading() {
	printf '%-24s%27s%27s\n%-24s%9s%9s%9s%9s%9s%9s\n' '' 'seconds' 'of the processor' "$1" "$2" "$3" ratio "$2" "$3" ratio
}

# compare PAIRS NAME JOB [KEYS] measures pairs of a job, after one that fills the caches. The models must be the same.
compare() {
	local pairs=$1 name=$2 one other column
	shift 2
	: >"$work/pairs"
	for ((pair = 0; pair <= pairs; pair++)); do
		other=$(second "$@")
		one=$(first "$@")
		if [ "${one##* }" != "${other##* }" ]; then
			echo "$name: the models differ: SHA-256 ${one##* } and ${other##* }" >&2
			exit 1
		fi
		[ "$pair" = 0 ] || echo "$one $other" | awk '{ print $1, $4, $4 / $1, $2, $5, $5 / $2 }' >>"$work/pairs"
	done
	printf '%-24s' "$name"
	for column in 1 2 3 4 5 6; do median "$column"; done
	echo
}
