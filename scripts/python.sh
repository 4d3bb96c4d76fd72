#!/usr/bin/env bash
# Checks the Python package: lint, format, types, and the tests against a wheel that is built and installed.
# The tools are those of python/requirements.txt, in the environment .venv-checks, which later runs use again.
#
#   scripts/python.sh [--or-skip] [ARGUMENTS OF PYTEST]
#
# With --or-skip, a machine without a suitable Python is no failure. PYTHON names another interpreter than python3.
set -euo pipefail
cd "$(dirname "$0")/.."

python=${PYTHON:-python3}
unsuitable=1
if [ "${1:-}" = --or-skip ]; then
	unsuitable=0
	shift
fi
if ! "$python" -c 'import ensurepip, sys, venv; sys.exit(sys.version_info < (3, 11))' 2>/dev/null; then
	echo "skipped: the checks need $python in version 3.11 or later, with the modules venv and ensurepip"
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

sources=(python examples experiments/differential experiments/readers experiments/text scripts/python-speed.py scripts/serving)
"$venv/bin/ruff" check "${sources[@]}"
"$venv/bin/ruff" format --check "${sources[@]}"
"$venv/bin/mypy"
"$venv/bin/mypy" experiments/text/compare.py # apart, since several scripts have this name
"$venv/bin/mypy" experiments/readers

"$venv/bin/pip" install --quiet --no-build-isolation --no-deps --force-reinstall .
"$venv/bin/pip" check
"$venv/bin/pytest" --quiet --numprocesses 2 "$@"
