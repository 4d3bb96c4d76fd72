"""The quick subsets of experiments/differential. Its README tells how to run all cases."""

import runpy

import pytest


@pytest.fixture
def run(pytestconfig, binary, monkeypatch):
    """Run a script in this process, which has imported its libraries already."""
    folder = pytestconfig.rootpath / "experiments" / "differential"
    monkeypatch.syspath_prepend(folder)

    def run(script, *arguments):
        monkeypatch.setattr("sys.argv", [script, "--parley", str(binary), *arguments])
        with pytest.raises(SystemExit, match=r"^0$"):
            runpy.run_path(str(folder / script), run_name="__main__")

    return run


def test_defaults_match_the_references(run):
    run("compare.py", "--work", "work")


def test_defaults_do_not_depend_on_units(run):
    run("invariance.py")


def test_aggregated_and_penalized_problems(run):
    run("situations.py")
