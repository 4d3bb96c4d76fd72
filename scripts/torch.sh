#!/usr/bin/env bash
# Runs the tests of the Python package that need PyTorch (python/torch_tests), or finds an interpreter for them.
#
#   scripts/torch.sh [PYTEST ARGUMENTS]   test the source tree with the interpreter $PARLEY_TEST_PYTHON
#   scripts/torch.sh --find               print an interpreter with PyTorch, and install one if necessary
#
# --find takes $PARLEY_TEST_PYTHON if that is set. Otherwise it has micromamba install conda-forge's build for CPUs into
# .venv-torch (2.2 GB), which later runs reuse. Its last choice is python3. If it finds none, it says why and fails.
# PARLEY names the binary to test, which is built otherwise.
set -euo pipefail
cd "$(dirname "$0")/.."

packages=(python=3.14 pytorch-cpu=2.10 pandas polars pyarrow pytest pytest-timeout scikit-learn)

# has_modules PYTHON MODULE... does not import the modules, which would take seconds.
has_modules() {
	"$1" -c 'import importlib.util, sys; sys.exit(not all(map(importlib.util.find_spec, sys.argv[1:])))' "${@:2}" 2>/dev/null
}

find_python() {
	local prefix=$PWD/.venv-torch reason="micromamba is not on the PATH" output
	local wanted="$prefix ${packages[*]}"
	if [ -n "${PARLEY_TEST_PYTHON:-}" ]; then
		echo "$PARLEY_TEST_PYTHON"
		return
	fi
	if [ "$wanted" != "$(cat "$prefix/made-of" 2>/dev/null)" ] && command -v micromamba >/dev/null; then
		rm -rf "$prefix"
		if output=$(micromamba create --yes --quiet --prefix "$prefix" --channel conda-forge "${packages[@]}" 2>&1); then
			echo "$wanted" >"$prefix/made-of"
		else
			reason="micromamba failed ($(tail -n 1 <<<"$output"))"
		fi
	fi
	if [ "$wanted" = "$(cat "$prefix/made-of" 2>/dev/null)" ]; then
		echo "$prefix/bin/python"
	elif has_modules python3 torch; then
		command -v python3
	else
		echo "installing PyTorch: $reason, and python3 has no module torch" >&2
		return 1
	fi
}

if [ "${1:-}" = --find ]; then
	find_python
	exit
fi

python=${PARLEY_TEST_PYTHON:-}
if [ -z "$python" ]; then
	echo "skipped: PARLEY_TEST_PYTHON names no interpreter with PyTorch; scripts/torch.sh --find prints one"
	exit
elif ! has_modules "$python" torch; then
	echo "PARLEY_TEST_PYTHON is $python, which does not start or has no module torch" >&2
	exit 1
elif ! has_modules "$python" pandas pyarrow pytest sklearn; then
	echo "skipped: $python needs pandas, pyarrow, pytest and scikit-learn besides PyTorch"
	exit
fi

# The interpreter may be the user's own, so nothing is installed into it. This is the layout of pip install --target.
target=$(mktemp -d)
trap 'rm -rf "$target"' EXIT
mkdir "$target/bin"
ln -s "$PWD/python/parley" "$target/parley"
if [ -n "${PARLEY:-}" ]; then
	cp "$PARLEY" "$target/bin/parley"
else
	CGO_ENABLED=0 go build -trimpath -o "$target/bin/parley" ./cmd/parley
fi
PARLEY=$target/bin/parley PYTHONPATH=$target OMP_NUM_THREADS=1 "$python" -m pytest --quiet -rfEs python/torch_tests "$@"
