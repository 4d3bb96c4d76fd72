#!/usr/bin/env bash
# Runs the checks and tests. Each step prints its time. A failed step does not stop the others: the failed steps are
# listed at the end, and the exit code is 1.
#
#   scripts/test.sh         the quick run: gofmt, vet, and go test -short of every package. Needs only Go.
#   scripts/test.sh --all   the same checks with the full tests, the race detector, staticcheck, generated code, Python,
#                           the nested modules, the NEON kernels, and the types of the builds for other platforms.
#
# --all skips what the machine cannot run: the race detector without a C compiler, Python without python3, the browser
# tests without Chromium, and a nested module whose dependencies cannot be downloaded.
set -uo pipefail
cd "$(dirname "$0")/.." || exit

if [ $# -gt 1 ] || [ "${1---all}" != --all ]; then
	echo "usage: scripts/test.sh [--all]" >&2
	exit 2
fi

# Only the race detector needs cgo. Everything else is built like the released binary, so it is compiled once.
has_cgo=$(go env CGO_ENABLED) || exit
export CGO_ENABLED=0

# The tests of these packages depend on real time. They run one package at a time, so that they always find a free core.
real_time=(./node/... ./serve/... ./ps/ps... ./internal/net/duplex ./internal/net/pki ./internal/net/rpc)
# These are CPU-bound and many times slower under the race detector, which sees their code in their callers' tests.
cpu_bound=(./sim ./ps ./internal/linalg ./internal/plan ./internal/text ./internal/net/wire ./datashard/format/columnar ./datashard/survey)
cpu_bound+=(./method/linear/quasinewton)
# The same holds for these tests of the other packages. Shorter tests take their concurrent code through the race detector.
cpu_bound_tests='Test(ClassesOptimum|ManyClasses|LinearBaseline|ManySubmissions'
cpu_bound_tests+='|Jobs|Simulated|Optimum|Search|Naive|Huge|HugeInputCostsLittle|Where|FaultAtEachOperation|Marks|HashParts|ReplicasOfAllKinds'
cpu_bound_tests+='|(Planted|Rare)TopicsAreFound|TopicsAreMergedAndSplit|CodedBlocksGiveOneModel|DenseBlocks|ReducedTermsGiveTheSameManifest|Stream(Forever|Kinds|OutgrowsHead))'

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

# step NAME COMMAND... runs the command up to its first error, and records the result.
step() {
	local TIMEFORMAT="-- $1: %0R s (CPU: %0U s user, %0S s system)"
	echo "== $1"
	(time (
		set -e
		"${@:2}"
	)) 2>&1
	# Not "|| echo", which would disable set -e above.
	[ $? = 0 ] || echo "$1" >>"$work/failed"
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

wait_for_background() {
	local pid
	for pid in "${background[@]}"; do
		wait "$pid" || echo "background steps" >>"$work/failed"
	done
	background=()
	cat "$work"/*.log
	rm "$work"/*.log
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

# go vet has a step of its own. go test would analyze all dependencies again for its subset of the checks.
go_test() { go test -vet=off -timeout 25m "$@"; }

race_test() {
	if [ "$has_cgo" = 1 ]; then
		# By default each process sleeps for a second before it exits.
		GORACE=atexit_sleep_ms=0 CGO_ENABLED=1 go_test -race -gcflags=all=-dwarf=false "$@"
	else
		echo "no C compiler: running without the race detector"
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

# other_packages concurrent|sequential prints the packages that no other step tests in full. A package is concurrent
# if its code or its tests start goroutines or synchronize.
other_packages() {
	local dir kind covered
	covered=$(go list -f '{{.Dir}}' "${real_time[@]}" "${cpu_bound[@]}" ./test/process ./internal/testing/layers) || return
	go list -f '{{.Dir}}' ./... | grep -vxF "$covered" | while read -r dir; do
		kind=sequential
		if grep -qE '^\s*go [a-z]|"sync(/atomic)?"|/errgroup"|/linalg/parallel"' "$dir"/*.go; then
			kind=concurrent
		elif ! grep -qE 'testing\.Short\(|/eventqueue"|/postgrestest"' "$dir"/*.go; then
			continue # -short leaves out none of its tests
		fi
		if [ "$kind" = "$1" ]; then echo ".${dir#"$PWD"}"; fi
	done
}

# test_others concurrent|sequential COMMAND...
test_others() {
	local packages
	packages=$(other_packages "$1")
	# shellcheck disable=SC2086
	"${@:2}" $packages
}

# test_short_only runs the short tests of the packages that no other step of --all tests in full. In those others, a test
# that skips cases under the race detector must be in cpu_bound_tests.
test_short_only() {
	local full packages
	full=$(other_packages concurrent && other_packages sequential)
	full=$(go list -f '{{.Dir}}' "${real_time[@]}" "${cpu_bound[@]}" ./internal/testing/layers && sed "s|^\.|$PWD|" <<<"$full")
	packages=$(go list -f '{{.Dir}}' ./... | grep -vxF "$full")
	# shellcheck disable=SC2086
	go_test -short $packages
}

# test_cpu_bound runs the tests that the race detector has skipped. Only the packages that have one are linked.
test_cpu_bound() {
	local dir dirs packages=()
	dirs=$(other_packages concurrent && go list -f '{{.Dir}}' "${real_time[@]}")
	while read -r dir; do
		if grep -qsE "^func $cpu_bound_tests\(" "$dir"/*_test.go; then packages+=("$dir"); fi
	done <<<"$dirs"
	go_test -p 1 -run "^$cpu_bound_tests\$" "${packages[@]}"
}

# test_binary runs the tests of the command that -short has skipped or shortened. They mostly wait for timeouts,
# so one more of them runs than there are cores.
test_binary() {
	local names
	names=$(find "$PARLEY_SHORTENED" -type f -exec basename {} \; | sort | paste -sd '|' -)
	[ -n "$names" ]
	go_test -parallel $(($(getconf _NPROCESSORS_ONLN) + 1)) -run "^($names)\$" ./test/process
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
		printf 'skipped, because its dependencies cannot be downloaded:\n%s\n' "$(tail -n 3 <<<"$output")"
		return
	fi
	go vet "${flags[@]}" ./...
	go_test "${flags[@]}" "${@:2}" ./...
}

test_tools() {
	cd tools
	go vet -buildvcs=false ./...
	go_test -buildvcs=false "$@" ./...
}

go_background() {
	step "sequential packages" test_others sequential go_test
	step "CPU-bound tests" go_test "${cpu_bound[@]}"
	step "portable kernels" test_portable_kernels
	step "staticcheck" run_staticcheck
	step "generated code" scripts/generate.sh --check
	step "Kubernetes manifests" nested deploy/kubernetes/test
	step "Go example" nested examples/go
	step "build the tools' tests" test_tools -list '^$'
	step "build the S3 tests" nested internal/storage/source/s3test -list '^$'
	step "build the browser tests" nested node/httpapi/browsertest -list '^$'
}

build_background() {
	step "Python lint, types and wheel" scripts/python.sh --or-skip --no-tests
	step "layers and other platforms" go_test ./internal/testing/layers
	step "NEON kernels" scripts/cross.sh neon
}

other_modules() {
	step "tools" test_tools
	step "S3" nested internal/storage/source/s3test
	step "browser" nested node/httpapi/browsertest
}

step "gofmt" check_format
step "go vet" go vet ./...
if [ $# = 0 ]; then
	step "go test -short" go_test -short ./...
	finish
fi

export PARLEY_SHORTENED=$work/shortened
mkdir "$PARLEY_SHORTENED"
step "short tests of the command and of the simple packages" test_short_only

start_background 19 go_background
start_background 19 build_background
step "concurrent packages, race detector" test_others concurrent race_test -skip "^$cpu_bound_tests\$"
step "real-time packages, race detector" race_test -p 1 -skip "^$cpu_bound_tests\$" "${real_time[@]}"
step "CPU-bound tests of concurrent packages" test_cpu_bound
step "the binary" test_binary
# The processes of the other tests run code that the steps above had under the race detector.
step "the binary, race detector" race_test -run '^Test(JSON|JobCommands)$' ./test/process
wait_for_background
start_background 0 other_modules
step "Python tests" scripts/python.sh --or-skip --only-tests
wait_for_background
finish
