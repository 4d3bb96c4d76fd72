#!/usr/bin/env bash
# Runs the checks and tests. Each step prints its time. A failed step does not stop the others: the failed steps are
# listed at the end, and the exit code is 1.
#
#   scripts/test.sh         the quick run: gofmt, and go test -short of every package. Needs only Go.
#   scripts/test.sh --all   the full tests, with the race detector, vet, staticcheck, generated code, Python,
#                           the nested modules, the NEON kernels, and the types of the builds for other platforms.
#
# --all skips what the machine cannot run: the race detector without a C compiler, Python without python3, the browser
# tests without Chromium, and a nested module whose dependencies cannot be downloaded. It ends with a list of the steps
# and tests that were skipped. If PARLEY_SKIPPED names a file, the list is appended to that instead.
set -uo pipefail
cd "$(dirname "$0")/.." || exit

if [ $# -gt 1 ] || [ "${1---all}" != --all ]; then
	echo "usage: scripts/test.sh [--all]" >&2
	exit 2
fi

# Only the race detector needs cgo. Everything else is built like the released binary, so it is compiled once.
has_cgo=$(go env CGO_ENABLED) || exit
export CGO_ENABLED=0

# A -toolexec that is in GOFLAGS already comes later, and wins.
GOFLAGS="'-toolexec=\"$PWD/scripts/toolexec.sh\"' $(go env GOFLAGS)"
export GOFLAGS

# --all runs each test once. The packages that are not named here have the race detector if they are concurrent.
# The tests of these packages depend on real time. They run one package at a time, so that they always find a free core.
real_time=(. ./node/... ./serve/... ./ps/ps... ./internal/net/{duplex,pki,rpc})
# These are CPU-bound and many times slower under the race detector, which sees their code in their callers' tests.
# They have no timeouts, so they run in the background.
cpu_bound=(./test/sim ./ps ./internal/{linalg,plan,text,net/wire,testing/...,numeric/expression/symbolic}
	./datashard/{convert,format/columnar,format/csv,survey} ./method/linear/quasinewton)
cpu_bound_tests=$(grep ^Test scripts/cpu-bound-tests.txt | paste -sd '|' -)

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
	go test -v -vet=off -timeout 25m "$@" | awk -v results="$work/results" -f "$root/scripts/test-results.awk"
}

# The race detector needs a build of its own. That is faster without debug information, and without optimizing the large
# clients in which tests spend little time.
race_test() {
	local pattern flags=(-gcflags=all=-dwarf=false)
	for pattern in go.mongodb.org github.com/{aws,colinmarc,jackc,miekg,minio/minio-go,twmb/franz-go/pkg/kmsg}; do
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
	if ! output=$(GOGC=300 GOMEMLIMIT=4GiB "$work/staticcheck" ./... 2>&1) || [ -n "$output" ]; then
		echo "$output"
		return 1
	fi
}

directories() { go list -e -f '{{.Dir}}' "$@"; }

# sort_packages divides the packages without a step of their own into the arrays concurrent and sequential. A package
# is concurrent if its code or its tests start goroutines or synchronize.
sort_packages() {
	local dir named others
	named=$(directories "${real_time[@]}" "${cpu_bound[@]}" ./cmd/parley ./test/process) || return
	others=$(directories ./... | grep -vxF "$named") || return
	concurrent=() sequential=(./cmd/parley) # the command has the race detector as a whole process
	while read -r dir; do
		if grep -qE '^\s*go [a-z]|"sync(/atomic)?"|/errgroup"|/linalg/parallel"' "$dir"/*.go; then
			concurrent+=("$dir")
		else
			sequential+=("$dir")
		fi
	done <<<"$others"
}

# test_concurrent AT-ONCE PACKAGE... runs tests under the race detector, and then the CPU-bound ones without it.
# For those, only the packages that have one are linked.
test_concurrent() {
	local dir again=() code=0
	race_test -p "$1" -skip "^($cpu_bound_tests)\$" "${@:2}" || code=1
	while read -r dir; do
		if grep -qsE "^func ($cpu_bound_tests)\(" "$dir"/*_test.go; then again+=("$dir"); fi
	done < <(directories "${@:2}")
	go_test -p "$1" -run "^($cpu_bound_tests)\$" "${again[@]}" || code=1
	return $code
}

test_portable_kernels() {
	# -count=1: the test cache does not see variables that are read during initialization.
	PARLEY_KERNELS=portable go_test -short -count=1 ./internal/linalg ./trainer ./ps/optim ./method/neural/mlp ./method/neural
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
	cd tools
	go vet -buildvcs=false ./...
	go_test -buildvcs=false ./...
}

long_checks() {
	step "CPU-bound packages" go_test "${cpu_bound[@]}"
	step "portable kernels" test_portable_kernels
	step "NEON kernels" scripts/cross.sh neon
	step "go vet" go vet ./...
	step "staticcheck" run_staticcheck
	step "Kubernetes manifests" nested deploy/kubernetes/test
}

# prepare downloads and builds what the last steps need.
prepare() {
	step "Python lint, types and wheel" scripts/python.sh --or-skip --no-tests
	step "generated code" scripts/generate.sh --check
	step "build the S3 tests" nested internal/storage/source/s3test -list '^$'
	step "build the browser tests" nested node/httpapi/browsertest -list '^$'
}

other_modules() {
	step "tools" test_tools
	step "Go example" nested examples/go
	step "S3" nested internal/storage/source/s3test
	step "browser" nested node/httpapi/browsertest
}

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
step "sequential packages" go_test "${sequential[@]}"
step "concurrent packages" test_concurrent "$cores" "${concurrent[@]}"
step "real-time packages" test_concurrent 1 "${real_time[@]}"
# Many of these tests wait for timeouts, so one more of them runs than there are cores.
step "processes" go_test -parallel $((cores + 1)) ./test/process
# The processes of the other tests run code that the steps above had under the race detector.
step "processes, race detector" race_test -run '^Test(JSON|JobCommands)$' ./test/process
wait_for_background prepare
start_background 0 other_modules
step "Python tests" scripts/python.sh --or-skip --only-tests
wait_for_background other_modules
wait_for_background long_checks

if [ -n "${PARLEY_SKIPPED:-}" ]; then
	list_skipped >>"$PARLEY_SKIPPED"
else
	echo "== skipped"
	list_skipped
fi
finish
