"""The paths in a job of the kind custom. The tests that need PyTorch are in python/torch_tests."""

import json
from pathlib import Path

import pytest

import parley
from parley._job import Job


@pytest.fixture
def resolved(command, tmp_path):
    """Return the section `model` as the command understands it, if it is given in a dict or overrides a job file."""
    Path("rows.csv").write_text("a,b\n1,2\n")
    for name in ("net.py", "parts.py", "program"):
        Path(name).touch()
    Path("jobs").mkdir()
    Path("jobs/job.yaml").write_text("data: ../rows.csv\nmodel: custom\noutput: out\n")

    def resolved(model):
        as_dict = {"data": "rows.csv", "model": {"kind": "custom", **model}, "output": "out"}
        jobs = Job(as_dict, {}, tmp_path / "jobs"), Job("jobs/job.yaml", {"model": model}, tmp_path / "jobs")
        first, second = (json.loads(command("train", "--dry-run", *job.arguments).stdout)["model"] for job in jobs)
        assert first == second
        return first

    return resolved


def test_files_are_relative_to_the_working_directory(resolved, tmp_path):
    tables = {"tower.table": ["a"]}
    model = resolved({"torch": "net.py:Net", "files": [Path("parts.py")], "python": "env/python", "tables": tables})
    assert model["torch"] == f"{tmp_path}/net.py:Net"
    assert model["files"] == [f"{tmp_path}/parts.py"]
    assert model["python"] == f"{tmp_path}/env/python"
    assert list(model["tables"]) == ["tower.table"]
    assert resolved({"torch": "net.py:Net", "python": "python3.12"})["python"] == "python3.12"


def test_only_a_program_with_a_relative_path_travels(resolved, tmp_path):
    model = resolved({"command": ["./program", "./argument"]})
    assert model["command"] == [f"{tmp_path}/program", "./argument"]
    assert model["files"] == [f"{tmp_path}/program"]
    for installed in ("program", "/opt/program"):
        model = resolved({"command": [installed]})
        assert model["command"] == [installed]
        assert "files" not in model


def test_a_class_is_no_file():
    with pytest.raises(parley.InputError, match=r"model\.py:Net"):
        parley.train({"data": "rows.csv", "model": {"kind": "custom", "torch": dict}})
