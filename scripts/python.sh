#!/usr/bin/env bash
# Lints all Python code, type-checks the package, builds and installs its wheel, and runs its tests.
# The tools are pinned in python/requirements.txt and installed into .venv-checks, which later runs reuse.
#
#   scripts/python.sh [--or-skip] [--only-lint | --only-wheel | --only-tests] [PYTEST ARGUMENTS]
#
#   --or-skip      succeed on a machine without a suitable Python
#   --only-lint    run ruff and mypy
#   --only-wheel   build and install the wheel
#   --only-tests   test the wheel that an earlier run installed
#
# PYTHON selects another interpreter than python3.
set -euo pipefail
cd "$(dirname "$0")/.."

python=${PYTHON:-python3}
unsuitable=1 parts="lint wheel tests"
while :; do
	case "${1:-}" in
	--or-skip) unsuitable=0 ;;
	--only-lint | --only-wheel | --only-tests) parts=${1#--only-} ;;
	*) break ;;
	esac
	shift
done
if ! "$python" -c 'import ensurepip, sys, venv; sys.exit(sys.version_info < (3, 14))' 2>/dev/null; then
	echo "skipped: the checks need $python in version 3.14 or later, with the modules venv and ensurepip"
	exit $unsuitable
fi

venv=$PWD/.venv-checks
export PIP_DISABLE_PIP_VERSION_CHECK=1
wanted=$(echo "$venv" && "$python" -VV && cat python/requirements.txt)
if [ "$wanted" != "$(cat "$venv/made-of" 2>/dev/null)" ]; then
	"$python" -m venv --clear "$venv"
	"$venv/bin/pip" install --quiet --no-compile --requirement python/requirements.txt
	echo "$wanted" >"$venv/made-of"
fi

failed=0
if [[ $parts == *lint* ]]; then
	# The checks must not find the wheel of an earlier run, which a fresh machine does not have.
	"$venv/bin/pip" uninstall --quiet --quiet --yes parley
	"$venv/bin/ruff" check . || failed=1
	"$venv/bin/ruff" format --check . || failed=1
	"$venv/bin/mypy" || failed=1
	"$venv/bin/mypy" examples/machines experiments/overview.py || failed=1
	"$python" experiments/overview.py --check || failed=1
	# One at a time, because their scripts have the same names.
	for experiment in cluster/kill.py defaults/settings.py text/compare.py networks/wide_deep.py evaluation gam glm \
		pipeline profile search sharding streams team tracking validation; do
		"$venv/bin/mypy" "experiments/$experiment" || failed=1
	done
	for experiment in als daily losses scoring size; do
		MYPYPATH=experiments/sharding "$venv/bin/mypy" "experiments/$experiment" || failed=1
	done
	MYPYPATH=experiments/sharding:experiments/als "$venv/bin/mypy" experiments/speedup || failed=1
	MYPYPATH=python:experiments/sharding:experiments/gam "$venv/bin/mypy" experiments/gbdt || failed=1
	MYPYPATH=experiments/sharding:experiments/gam:experiments/gbdt "$venv/bin/mypy" experiments/choice || failed=1
	MYPYPATH=experiments/sharding "$venv/bin/mypy" experiments/linear/passes*.py || failed=1
	MYPYPATH=python:experiments/sharding "$venv/bin/mypy" experiments/topics --exclude '/(exact|lsi|other_tools)\.py$' ||
		failed=1
	"$venv/bin/mypy" experiments/readers --exclude '/lakes\.py$' || failed=1
	MYPYPATH=python "$venv/bin/mypy" examples/two-tower || failed=1
	MYPYPATH=python "$venv/bin/mypy" experiments/interfaces || failed=1
	MYPYPATH=python:experiments/sharding:experiments/als:experiments/speedup "$venv/bin/mypy" experiments/custom ||
		failed=1
	"$venv/bin/mypy" deploy/kubernetes/gpu || failed=1
fi
if [[ $parts == *wheel* ]]; then
	"$venv/bin/pip" install --quiet --no-build-isolation --no-deps --force-reinstall .
	"$venv/bin/pip" check || failed=1
fi
if [[ $parts == *tests* ]]; then
	# Each process takes seconds to import the libraries, so there are only two.
	# Each has one thread, since idle BLAS and OpenMP threads spin.
	OMP_NUM_THREADS=1 OPENBLAS_NUM_THREADS=1 "$venv/bin/pytest" --quiet -rfEs --numprocesses 2 --dist worksteal "$@" ||
		failed=1
	[ $# != 0 ] || echo "skipped: the tests that are marked as slow, which scripts/python.sh -m slow runs"
fi
exit $failed
