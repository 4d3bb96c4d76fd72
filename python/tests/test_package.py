"""The wheel is complete, and the examples do what they say."""

import importlib.metadata
import json
import runpy
import subprocess

import parley


def test_the_wheel(command, matrix, monkeypatch):
    wheel = importlib.metadata.distribution("parley")
    assert wheel.version == json.loads(command("version", "--json").stdout)["version"]
    assert "parley/py.typed" in map(str, wheel.files)
    assert "MPL-2.0" in wheel.metadata["License-Expression"]
    assert wheel.metadata.get_all("License-File") == ["LICENSE", "LICENSES.txt"]
    assert "hashicorp/memberlist" in wheel.read_text("licenses/LICENSES.txt")
    assert "none-any" not in wheel.read_text("WHEEL")
    assert "none-linux_" not in wheel.read_text("WHEEL")  # PyPI refuses that tag
    monkeypatch.setenv("PATH", "")
    assert parley.Regressor().fit(*matrix).model_.info["parley"] == wheel.version


def test_clicks(pytestconfig):
    found = runpy.run_path(str(pytestconfig.rootpath / "examples/clicks.py"))
    assert found["crossed_auc"] > 0.75 > found["plain_auc"] > 0.6


def test_topics(pytestconfig):
    found = runpy.run_path(str(pytestconfig.rootpath / "examples/topics.py"))
    assert set(found["subjects"][found["nearest"]]) == {"space"}
    assert found["accuracy"] > 0.95


def test_folder(pytestconfig, binary, monkeypatch, tmp_path):
    monkeypatch.setenv("PATH", str(binary.parent), prepend=":")
    lines = subprocess.check_output([pytestconfig.rootpath / "examples/folder.sh"], text=True).splitlines()
    assert all(float(line.split("\t")[1]) > 0.5 for line in lines[-5:])
    assert "checkpoint" in (tmp_path / "runs/folder/topics.html").read_text()
