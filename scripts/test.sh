#!/usr/bin/env bash
# Runs the checks and tests. Each step prints its time. A failed step does not stop the others: the failed steps are
# listed at the end, and the exit code is 1.
#
#   scripts/test.sh                   the quick run: gofmt, and go test -short of every package. Needs only Go.
#   scripts/test.sh --all             the full tests, with the race detector, vet, staticcheck, generated code, Python,
#                                     the nested modules, the NEON kernels, and the types of other platforms' builds.
#   scripts/test.sh --changed [REV]   the part of --all that the changes since REV can affect, committed or not. REV is
#                                     origin/main by default, or main without that. It first prints what it has
#                                     selected, and why. tools/affected has the rules.
#
# --all and --changed skip what the machine cannot run: the race detector without a C compiler, Python without python3,
# PyTorch models unless PARLEY_TEST_PYTHON names an interpreter (scripts/torch.sh), the browser tests without Chromium,
# the networks without root, ip and nft, and a nested module whose dependencies cannot be downloaded. They end with a
# list of the steps and tests that were skipped. If PARLEY_SKIPPED names a file, the list is appended to that instead.
set -uo pipefail
cd "$(dirname "$0")/.." || exit

case "$#:${1:-}" in
0: | 1:--all | [12]:--changed) ;;
*)
	echo "usage: scripts/test.sh [--all | --changed [REV]]    (REV is origin/main by default, or main without that)" >&2
	exit 2
	;;
esac

# Only the race detector needs cgo. Everything else is built like the released binary, so it is compiled once.
has_cgo=$(go env CGO_ENABLED) || exit
export CGO_ENABLED=0

# -trimpath keeps the directory out of the keys of the build cache, so all clones share the compiled packages.
# A -toolexec that is in GOFLAGS already comes later, and wins.
GOFLAGS="-trimpath '-toolexec=\"$PWD/scripts/toolexec.sh\"' $(go env GOFLAGS)"
export GOFLAGS

# --all runs each test once. The packages that are not named here have the race detector if they are concurrent.
# The tests of these packages depend on real time. They run one package at a time, so that they always find a free core.
real_time=(. ./node/... ./runner ./predict/evaluate ./serve/... ./ps/ps... ./internal/net/{pki,reach,rpc})
# These are CPU-bound and many times slower under the race detector, which sees their code in their callers' tests.
# They have no timeouts, so they run in the background.
cpu_bound=(./test/sim ./ps ./internal/{linalg,plan,text,net/wire,testing/...,numeric/expression/symbolic}
	./datashard/{convert,format/columnar,format/csv} ./runner/survey ./method/linear/quasinewton)
# These also run with the portable kernels.
portable=(./internal/linalg ./trainer ./ps/optim ./method/neural/mlp ./method/neural)
cpu_bound_tests=$(grep ^Test scripts/cpu-bound-tests.txt | paste -sd '|' -)
s3_tests=internal/storage/source/s3test
browser_tests=node/httpapi/browsertest
test_timeout=25m

root=$PWD
work=$(mktemp -d) || exit
background=()
cleanup() {
	local pid
	for pid in "${background[@]}"; do
		kill -- "-$pid" 2>/dev/null
	done
	rm -rf "$work"
}
trap cleanup EXIT
trap 'exit 130' INT
trap 'exit 143' TERM

# The targets that --changed has selected, one in each line: steps, and directories such as ./ps.
selection=everything

# is_selected TARGET succeeds if a target is selected, or a package below it.
is_selected() {
	[ "$selection" = everything ] || [[ $'\n'$selection$'\n' == *$'\n'"$1"[/$'\n']* ]]
}

# selected_packages PATTERN... prints the selected packages of the main module that match, as directories.
selected_packages() {
	local module dir dirs
	module=$(go list -m -f '{{.Dir}}') || return
	dirs=$(go list -e -f '{{.Dir}}' "$@") || return
	while read -r dir; do
		dir=.${dir#"$module"}
		if [ "$selection" = everything ] || grep -qxF "$dir" <<<"$selection"; then echo "$dir"; fi
	done <<<"$dirs"
}

# step_if TARGET NAME COMMAND... is a step that runs only if its target is selected.
step_if() {
	if is_selected "$1"; then step "${@:2}"; fi
}

# step_for PATTERNS NAME COMMAND... is a step whose command also gets the selected packages among some patterns, which
# are separated by spaces. It runs only if there are any.
step_for() {
	local patterns packages
	read -r -a patterns <<<"$1"
	if ! packages=$(selected_packages "${patterns[@]}"); then
		echo "$2" >>"$work/failed"
	elif [ -n "$packages" ]; then
		# shellcheck disable=SC2086 # the directories of packages have no spaces
		step "${@:2}" $packages
	fi
}

# step NAME COMMAND... runs the command up to its first error, and records the result. A command that leaves
# something out says so in a line that begins with "skipped".
step() {
	local TIMEFORMAT="-- $1: %0R s (CPU: %0U s user, %0S s system)"
	echo "== $1"
	(time (
		set -e
		"${@:2}"
	)) 2>&1 | tee "$work/$1.out"
	# Not "|| echo", which would disable set -e above.
	[ $? = 0 ] || echo "$1" >>"$work/failed"
	sed -nE "s/^(skipped|SKIPPED):? /$1: /p" "$work/$1.out" >>"$work/skipped"
}

# start_background NICENESS FUNCTION runs steps beside the following ones. At niceness 19 they run only in the time that
# other tests spend waiting, so nothing with a short timeout belongs there.
start_background() {
	set -m # a process group of its own, for cleanup
	(
		renice -n "$1" -p "$BASHPID" >/dev/null
		"$2"
		exit 0
	) </dev/null >"$work/$2.log" 2>&1 &
	set +m
	background+=($!)
}

# wait_for_background FUNCTION waits for the latest of the functions that still run, and prints its output.
wait_for_background() {
	local latest=$((${#background[@]} - 1))
	wait "${background[latest]}" || echo "$1" >>"$work/failed"
	unset "background[latest]"
	cat "$work/$1.log"
}

# list_skipped prints what the steps have left out, and the Go tests that no step has run, a line for each reason.
list_skipped() {
	touch "$work/results" # --changed may have run no test
	cat "$work/skipped"
	sort -u "$work/results" | awk -F '\t' '
		$1 != "SKIP" { ran[$2, $3] } # these lines are sorted first
		$1 == "SKIP" && !(($2, $3) in ran) {
			key = $2 ": " ($4 == "" ? "no reason given" : $4)
			tests[key] = tests[key] ", " $3
		}
		END { for (key in tests) print key " (" substr(tests[key], 3) ")" }' | sort
}

finish() {
	if [ -s "$work/failed" ]; then
		echo "FAILED after $SECONDS s:"
		sed 's/^/  /' "$work/failed"
		exit 1
	fi
	echo "passed in $SECONDS s"
	exit 0
}

# go vet has a step of its own in --all. go test would analyze all dependencies again for its subset of the checks.
go_test() {
	go test -v -vet=off -timeout "$test_timeout" "$@" | awk -v results="$work/results" -f "$root/scripts/test-results.awk"
}

# The race detector needs a build of its own. That is faster without debug information, and without optimizing the large
# libraries in which tests spend little time.
race_test() {
	local pattern flags=(-gcflags=all=-dwarf=false)
	for pattern in go.mongodb.org gorgonia.org \
		github.com/{apache,aws,colinmarc,gogo,jackc,jcmturner,miekg,minio/minio-go,twmb/franz-go}; do
		flags+=("-gcflags=$pattern/...=-N -l -dwarf=false")
	done
	if [ "$has_cgo" = 1 ]; then
		# By default each process sleeps for a second before it exits.
		# The flags are in GOFLAGS, so that the tests of processes build the command from the same packages.
		GOFLAGS="$GOFLAGS$(printf " '%s'" "${flags[@]}")" GORACE=atexit_sleep_ms=0 CGO_ENABLED=1 go_test -race "$@"
	else
		echo "skipped: the race detector, which needs a C compiler. The tests run without it."
		go_test "$@"
	fi
}

check_format() {
	local files
	files=$(gofmt -l .)
	[ -z "$files" ] || {
		printf 'run gofmt -w on:\n%s\n' "$files"
		return 1
	}
}

# staticcheck only warns if it finds no package, so any output is a failure.
run_staticcheck() {
	local output
	# go tool ignores the compiler flags in GOFLAGS, so it would compile the standard library again.
	go -C tools build -o "$work/staticcheck" honnef.co/go/tools/cmd/staticcheck
	if ! output=$(GOGC=300 GOMEMLIMIT=4GiB "$work/staticcheck" "$@" 2>&1) || [ -n "$output" ]; then
		echo "$output"
		return 1
	fi
}

# sort_packages divides the packages without a step of their own into the arrays concurrent and sequential. A package
# is concurrent if its code or its tests start goroutines or synchronize.
sort_packages() {
	local dir named others
	local selection=everything # step_for applies the selection
	named=$(selected_packages "${real_time[@]}" "${cpu_bound[@]}" ./cmd/parley ./test/{process,networks}) || return
	others=$(selected_packages ./... | grep -vxF "$named") || return
	concurrent=() sequential=(./cmd/parley) # the command has the race detector as a whole process
	while read -r dir; do
		if grep -qE '^\s*go [a-z]|"sync(/atomic)?"|/errgroup"|/linalg/parallel"' "$dir"/*.go; then
			concurrent+=("$dir")
		else
			sequential+=("$dir")
		fi
	done <<<"$others"
}

# test_concurrent AT-ONCE PACKAGE... runs tests under the race detector, except the CPU-bound ones.
test_concurrent() {
	race_test -p "$1" -skip "^($cpu_bound_tests)\$" "${@:2}"
}

# test_cpu_bound AT-ONCE PACKAGE... runs the tests that test_concurrent leaves out, without the race detector.
# Only the packages that have one are linked.
test_cpu_bound() {
	local dir packages=()
	for dir in "${@:2}"; do
		if grep -qsE "^func ($cpu_bound_tests)\(" "$dir"/*_test.go; then packages+=("$dir"); fi
	done
	if [ ${#packages[@]} != 0 ]; then
		go_test -p "$1" -run "^($cpu_bound_tests)\$" "${packages[@]}"
	fi
}

test_portable_kernels() {
	# -count=1: the test cache does not see variables that are read during initialization.
	PARLEY_KERNELS=portable go_test -short -count=1 "$@"
}

# nested DIRECTORY [GO TEST FLAGS...] vets and tests a nested module. Their large dependencies compile faster
# without optimization.
nested() {
	local output pattern flags=()
	cd "$1"
	for pattern in k8s.io sigs.k8s.io github.com/chromedp; do
		flags+=("-gcflags=$pattern/...=-N -l -dwarf=false")
	done
	if ! output=$(go list -deps -test ./... tool 2>&1); then
		grep -qE 'Get "http|dial tcp|GOPROXY=off' <<<"$output" || {
			echo "$output"
			return 1
		}
		printf 'skipped: its dependencies cannot be downloaded\n%s\n' "$(tail -n 3 <<<"$output")"
		return
	fi
	go vet "${flags[@]}" ./...
	go_test "${flags[@]}" "${@:2}" ./...
}

test_tools() {
	# These are the flags with which scripts/generate.sh builds kernelgen, so its packages are reused.
	local flags=(-buildvcs=false '-gcflags=github.com/mmcloughlin/avo/...=-N -l -dwarf=false')
	cd tools
	go vet "${flags[@]}" ./...
	go_test "${flags[@]}" ./...
}

long_checks() {
	# These steps get only the time that others leave, so the clock says nothing about them. Their limit is CPU time.
	local test_timeout=0
	ulimit -t $((25 * 60))
	step_for "${cpu_bound[*]}" "CPU-bound packages" go_test
	step_for "${concurrent[*]}" "concurrent packages, CPU-bound tests" test_cpu_bound "$cores"
	step_for "${portable[*]}" "portable kernels" test_portable_kernels
	step_if neon-kernels "NEON kernels" scripts/cross.sh neon
	step_for ./... "go vet" go vet
	step_for ./... "staticcheck" run_staticcheck
	step_if ./deploy/kubernetes/test "Kubernetes manifests" nested deploy/kubernetes/test
	step_if ./examples/go "Go example" nested examples/go
}

# prepare downloads and builds what the last steps need.
prepare() {
	step_if python-lint "Python lint and types" scripts/python.sh --or-skip --only-lint
	step_if python-tests "Python wheel" scripts/python.sh --or-skip --only-wheel
	step_if generated-code "generated code" scripts/generate.sh --check
	step_if "./$s3_tests" "build the S3 tests" nested "$s3_tests" -list '^$'
	step_if "./$browser_tests" "build the browser tests" nested "$browser_tests" -list '^$'
}

other_modules() {
	step_if ./tools "tools" test_tools
	step_if "./$s3_tests" "S3" nested "$s3_tests"
	step_if "./$browser_tests" "browser" nested "$browser_tests"
	step_if python-tests "PyTorch tests" scripts/torch.sh
}

if [ "${1:-}" = --changed ]; then
	echo "== selected"
	reasons=$(go -C tools run -buildvcs=false ./affected "${@:2}") || exit
	awk -F '\t' '{ printf "%-45s %s\n", $1, $2 }' <<<"${reasons:-nothing}"
	selection=$(cut -f 1 <<<"$reasons")
fi

cores=$(getconf _NPROCESSORS_ONLN)
step "gofmt" check_format
if [ $# = 0 ]; then
	# Some tests mostly wait, so one more package is in progress than there are cores.
	step "go test -short" go test -p $((cores + 1)) -vet=off -timeout 25m -short ./...
	finish
fi

sort_packages || exit
start_background 19 long_checks
start_background 19 prepare
step_for "${sequential[*]}" "sequential packages" go_test
step_for "${concurrent[*]}" "concurrent packages" test_concurrent "$cores"
step_for "${real_time[*]}" "real-time packages" test_concurrent 1
step_for "${real_time[*]}" "real-time packages, CPU-bound tests" test_cpu_bound 1
# Many of these tests wait for timeouts, so one more of them runs than there are cores.
step_for ./test/process "processes" go_test -parallel $((cores + 1))
# The processes of the other tests run code that the steps above had under the race detector.
step_for ./test/process "processes, race detector" race_test -run '^Test(JSON|JobCommands)$'
# These clusters have real leases, so only the steps at the lowest priority may run beside them.
step_for ./test/networks "networks" go_test
wait_for_background prepare
start_background 0 other_modules
step_if python-tests "Python tests" scripts/python.sh --or-skip --only-tests
wait_for_background other_modules
wait_for_background long_checks

if [ -n "${PARLEY_SKIPPED:-}" ]; then
	list_skipped >>"$PARLEY_SKIPPED"
else
	echo "== skipped"
	list_skipped
fi
finish
