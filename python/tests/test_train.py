"""parley.train runs jobs as the command does."""

import json
import os
import re
import socket
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

import parley


def test_a_job_file_with_overrides(a9a, command, tmp_path):
    run = parley.train(a9a / "job.yaml", run={"epochs": 3}, output="out")
    report = json.loads(command("train", a9a / "job.yaml", "run.epochs=3", f"output={tmp_path}/other", "--json").stdout)
    assert (run.model.sha256, run.metrics) == (report["model_sha256"], report["metrics"])
    assert run.output == str(tmp_path / "out")
    assert [event["epoch"] for event in run.events() if event["kind"] == "epoch"] == [1, 2, 3]


@pytest.mark.filterwarnings("ignore:with these settings the model underfits")  # One penalty is strong.
def test_overrides_keep_other_keys_and_force_keeps_earlier_runs(matrix, tmp_path):
    Path("jobs").mkdir()
    Path("jobs/a.yaml").write_text(
        "data: {train: {path: a.csv, columns: [a, b]}, test: b.csv}\nmodel: linear\noutput: out\n"
    )
    data = {"train": matrix, "test": None}
    first = parley.train("jobs/a.yaml", data=data, model={"l2": 1e-5})
    assert first.output == str(tmp_path / "jobs/out")
    with pytest.raises(parley.InputError, match="force"):
        parley.train("jobs/a.yaml", data=data)
    second = parley.train("jobs/a.yaml", data=data, model={"l2": 1}, force=True)
    assert first.model.sha256 != second.model.sha256 == parley.Model("jobs/out").sha256


def test_tables_in_memory_leave_no_files(homes, tmp_path):
    table = homes[0].assign(level=["a=b.c" if price > 4 else "🙂" for price in homes[1]])
    job = {"data": {"train": table[:400], "test": table[400:], "label": "level"}, "model": "logistic"}
    run = parley.train(job, data={"label": {"map": {"a=b.c": 1, "🙂": 0}}})
    assert run.report["rows"] == 400
    assert run.metrics["test"]["auc"] > 0.95
    assert run.output is None
    assert not list(tmp_path.iterdir())


def test_matrices_must_match(matrix):
    X, y = matrix
    assert parley.train({"data": {"train": matrix, "test": matrix}, "model": "linear"}).metrics["test"]["r2"] > 0.5
    for data, message in [
        ({"train": matrix, "test": (X[:, 1:], y)}, "4 columns"),
        (X, "a tuple"),
        ((X, y[1:]), "300 rows"),
    ]:
        with pytest.raises(parley.InputError, match=message):
            parley.train({"data": data, "model": "linear"})


def test_errors_have_the_text_of_the_command(command):
    Path("job.yaml").write_text("data: a.svm\nmodel: linear\nrun: {epohcs: 1, workers: 0}\noutput: out\n")
    with pytest.raises(parley.InputError, match=r"(?s)epohcs.*\n.*workers") as caught:
        parley.train("job.yaml")
    assert f"parley: {caught.value}\n" == command("train", "job.yaml", check=False).stderr


def test_a_job_that_fails(matrix):
    with pytest.raises(parley.ParleyError, match=r"^job .* failed") as caught:
        parley.train({"data": matrix, "model": "linear", "optimizer": {"kind": "sgd", "rate": 1e9}})
    assert caught.type is parley.ParleyError


def test_a_model_that_has_not_converged(matrix):
    with pytest.warns(parley.ParleyWarning) as caught:
        run = parley.Classifier(epochs=2, tolerance=1e-9).fit(matrix[0], matrix[1] > 0).run_
    assert "not_converged" in [warning["code"] for warning in run.warnings]
    assert [{"code": w.message.code, "message": str(w.message)} for w in caught] == run.warnings
    assert caught[0].filename == __file__


def test_no_cluster_answers(matrix):
    with socket.socket() as deaf:
        deaf.bind(("127.0.0.1", 0))
        address = "{}:{}".format(*deaf.getsockname())
        with pytest.raises(parley.ClusterError, match=address):
            parley.Regressor(cluster=address).fit(*matrix)


@pytest.fixture
def cluster(binary):
    with subprocess.Popen([binary, "dev", "--nodes=2", "--bind=127.0.0.1:0"], stdout=subprocess.PIPE, text=True) as dev:
        try:
            yield next(found[1] for line in dev.stdout if (found := re.search(r"--cluster (\S+)", line)))
        finally:
            dev.terminate()
            dev.communicate()


def test_a_cluster_gives_the_same_bits(homes, cluster, command, tmp_path):
    Path("shared").mkdir()
    model = parley.Regressor(cluster=cluster, shared="shared").fit(*homes).model_
    assert model.sha256 == parley.Regressor().fit(*homes).model_.sha256
    assert "python" in command("jobs", "--cluster", cluster).stdout
    assert Path(model.info["job"]["data"]["train"]["path"]).is_relative_to(tmp_path / "shared")
    assert not list(Path("shared").iterdir())


def test_resume_finds_the_result_of_the_same_rows(matrix):
    X, y = matrix
    job = {"data": {"train": matrix, "test": matrix}, "model": "linear"}
    first = parley.train(job, output="out", resume=True)
    with pytest.warns(parley.ParleyWarning, match="^the job has already finished") as caught:
        assert parley.train(job, output="out", resume=True).report == first.report
    assert caught[0].message.code == "already_trained"
    for name, message in [("train", "other data"), ("test", "other test data")]:
        with pytest.raises(parley.InputError, match=message):
            parley.train(job, data={name: (X, y + 1)}, output="out", resume=True)
    with pytest.raises(parley.InputError, match="set output"):
        parley.train(job, resume=True)


def test_hosts(matrix, monkeypatch, tmp_path):
    # This ssh notes its host, and runs the command on this machine.
    Path("ssh").write_text('#!/bin/sh\nwhile [ "$1" != -- ]; do shift; done\necho "$2" >>reached\nexec "$3"\n')
    Path("ssh").chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path), prepend=":")
    monkeypatch.delenv("SSH_CONNECTION", raising=False)
    with pytest.warns(parley.ParleyWarning, match="copying this build"):
        model = parley.Regressor(hosts=["one", "ann@two"]).fit(*matrix).model_
    assert model.sha256 == parley.Regressor().fit(*matrix).model_.sha256

    Path("file").write_text("three\n-four\n")
    for hosts, message in [
        ("@file", "file:2"),
        ("three,-four", '"-four" is not a host'),
        (["@file"], "'@file' is not a host"),
        (["three,four"], "'three,four' is not a host"),
        (Path("file"), "is not a host"),
        ([], "empty"),
    ]:
        with pytest.raises(parley.InputError, match=message):
            parley.train({"data": matrix, "model": "linear"}, hosts=hosts)
    assert sorted(Path("reached").read_text().split()) == ["ann@two", "one"]


@pytest.mark.filterwarnings("ignore:.*wait.* up to")  # A busy machine may start a rank late.
def test_only_rank_0_gets_a_run(matrix, monkeypatch):
    with socket.socket() as free:
        free.bind(("127.0.0.1", 0))
        monkeypatch.setenv("MASTER_PORT", str(free.getsockname()[1]))
    monkeypatch.setenv("MASTER_ADDR", "127.0.0.1")
    monkeypatch.setenv("WORLD_SIZE", "2")
    monkeypatch.setenv("RANK", "1")
    monkeypatch.delenv("PARLEY_SECRET", raising=False)
    job = {"data": matrix, "model": "linear"}
    with pytest.raises(parley.InputError, match="set an output that all ranks share"):
        parley.train(job, cluster="env://")
    with pytest.raises(parley.InputError, match=r"use parley\.train"):
        parley.Regressor(cluster="env://").fit(*matrix)

    # Each rank is a thread here, and gets its number when it starts the binary.
    ranks, start = iter("01"), subprocess.Popen
    monkeypatch.setenv("PARLEY_SECRET", "a secret for this test only")
    monkeypatch.setattr(
        subprocess, "Popen", lambda *a, **k: start(*a, **k | {"env": os.environ | {"RANK": next(ranks)}})
    )
    with ThreadPoolExecutor() as pool:
        runs = list(pool.map(lambda _: parley.train(job, cluster="env://"), range(2)))
    assert [run.report["rows"] for run in runs if run is not None] == [300]
