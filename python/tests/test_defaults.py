"""The quick subsets of experiments/differential. Its README tells how to run all cases."""

import subprocess
import sys


def run(pytestconfig, script, *arguments):
    path = pytestconfig.rootpath / "experiments" / "differential" / script
    done = subprocess.run([sys.executable, path, *arguments], capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr


def test_defaults_match_the_references(pytestconfig, binary):
    run(pytestconfig, "compare.py", "--parley", binary, "--work", "work")


def test_defaults_do_not_depend_on_units(pytestconfig, binary):
    run(pytestconfig, "invariance.py", "--parley", binary)


def test_aggregated_and_penalized_problems(pytestconfig, binary):
    run(pytestconfig, "situations.py", "--parley", binary)
