"""Models that are larger than one node. README.md describes the parts."""

import argparse
import http.client
import json
import os
import resource
import shutil
import signal
import subprocess
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import numpy as np

from cluster import Failed, process, train_command
from nodes import MB, Servers, measure

FIELDS, DIGITS, COMMON = 39, 12, 3


def write_rows(path: Path, rows: int, seed: int) -> None:
    """Rows of 39 ids in libsvm. The first three are of 100 values and explain the label; others hardly ever repeat."""
    random, effects = np.random.default_rng(seed), np.random.default_rng(0).normal(size=(COMMON, 100))
    with path.open("wb") as out:
        for first in range(0, rows, 10_000):
            ids = random.integers(10**10, size=(min(10_000, rows - first), FIELDS))
            ids[:, :COMMON] %= 100
            margin = effects[np.arange(COMMON), ids[:, :COMMON]].sum(axis=1) + random.logistic(size=len(ids))
            ids += (10 + np.arange(FIELDS)) * 10**10
            cells = np.tile(np.frombuffer(b" " + b"0" * DIGITS + b":1", np.uint8), (*ids.shape, 1))
            for place in range(DIGITS, 0, -1):
                ids, digit = np.divmod(ids, 10)
                cells[:, :, place] += digit.astype(np.uint8)
            labels, ends = (48 + (margin[:, None] > 0)).astype(np.uint8), np.full((len(ids), 1), 10, np.uint8)
            out.write(np.hstack([labels, cells.reshape(len(ids), -1), ends]).tobytes())


def data(work: Path, rows: int, bits: int) -> dict[str, Any]:
    train, test = work / "train.svm", work / "test.svm"
    write_rows(train, rows, 1)
    write_rows(test, 1000, 2)
    return {"train": {"path": str(train)}, "test": {"path": str(test)}, "hash": {"bits": bits}}


def use(binary: Path, model: Path, work: Path) -> dict[str, Any]:
    """Scores 1,000 training rows, and serves the model. Both must predict the same."""
    rows, scores = work / "rows.svm", work / "scores.txt"
    with (work / "train.svm").open() as train:
        lines = [next(train) for _ in range(1000)]
    rows.write_text("".join(lines))
    predict = measure([str(binary), "predict", str(model), str(rows), "--out", str(scores)])
    began = time.monotonic()
    with subprocess.Popen([binary, "serve", f"m={model}", "--http=127.0.0.1:0"], stdout=subprocess.PIPE) as server:
        try:
            assert server.stdout
            connection = http.client.HTTPConnection(json.loads(server.stdout.readline())["http"])
            ready = time.monotonic() - began
            body = json.dumps({"instances": [{"features": line[2:].strip()} for line in lines]})
            connection.request("POST", "/v1/models/m:predict", body)
            served = json.load(connection.getresponse())["predictions"]
        finally:
            server.kill()
    if served != [float(x) for x in scores.read_text().split()]:
        raise Failed("serve and predict differ")
    scores.unlink()
    return {"predict": predict, "serve_ready_seconds": round(ready, 2)}


def memory(o: argparse.Namespace, work: Path) -> dict[str, Any]:
    job = {"data": data(work, round(300_000 * o.scale), 25), "model": {"kind": "fm", "rank": 16}}
    job["run"] = {"checkpoint": {"keep": 1}}
    with Servers(o.binary, work) as cluster:
        cluster.start(6)
        return cluster.result(cluster.submit(job)) | use(o.binary, cluster.output, work)


def cpu_seconds() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def logistic(o: argparse.Namespace, work: Path) -> dict[str, Any]:
    job = {"data": data(work, round(280_000 * o.scale), 32), "model": {"kind": "logistic", "l2": 0}}
    job |= {"optimizer": {"kind": "adagrad"}, "run": {"epochs": 3, "checkpoint": "off"}}
    runs = []
    for l2 in [0, 1e-5]:
        before = cpu_seconds()
        command = train_command(o.binary, job, work, ["--force", f"model.l2={l2}"])
        with process(command, work / "log", {**os.environ, "XDG_CACHE_HOME": str(work)}) as child:
            if child.wait() != 0:
                raise Failed((work / "log").read_text()[-3000:])
        report = json.loads((work / "out/report.json").read_text())
        runs.append({"l2": l2, "cpu": round(cpu_seconds() - before, 1), "train": round(report["seconds"]["train"], 2)})
    columns = json.loads((work / "out/model/model.json").read_text())["sparse"]["columns"]
    size = sum(f.stat().st_size for f in (work / "out/model").iterdir())
    return {"runs": runs, "columns": columns, "model_mb": round(size / MB, 1)} | use(o.binary, work / "out", work)


def copy_seconds(directory: Path, work: Path) -> float:
    """The time of a plain, durable copy of a directory."""
    began = time.monotonic()
    probes = shutil.ignore_patterns("probe-*")  # which servers remove as the job ends
    for path in shutil.copytree(directory, work / "copy", ignore=probes).rglob("*"):
        file = os.open(path, os.O_RDONLY)
        os.fsync(file)
        os.close(file)
    seconds = time.monotonic() - began
    shutil.rmtree(work / "copy")
    return round(seconds, 1)


def billion(o: argparse.Namespace, work: Path) -> dict[str, Any]:
    rows, width = round(220_000 * o.scale), 128
    job = {"data": data(work, rows, 32), "model": {"kind": "fm", "rank": width - 1, "loss": "logistic"}}
    job["model"]["init_scale"] = 0.003
    job["optimizer"] = {"kind": "sgd", "rate": 0.02}
    job["run"] = {"epochs": 1, "workers": 2, "batch": 512, "checkpoint": "off"}
    needed = 2 * rows * (FIELDS - COMMON) * width * 4  # bytes of the ranges and their replicas
    limit = max(needed // 5, 500_000_000)  # a small run has the buffers of a large one
    with Servers(o.binary, work, limit, o.enforce) as cluster:
        cluster.start(8)
        if o.part == "undisturbed":
            result = cluster.result(cluster.submit(job))
        else:
            job["run"] |= {"replicas": 2, "checkpoint": {"every": "24h", "keep": 1}}
            result = disturb(cluster, job)
            print(json.dumps(result), flush=True)
            shutil.rmtree(cluster.output / "checkpoints")
            result["model_copy_seconds"] = copy_seconds(cluster.output / "model", work)
            result |= use(o.binary, cluster.output, work)
    return {"parameters": result["columns"] * width, "server_limit_mb": round(limit / MB)} | result


def disturb(cluster: Servers, job: dict[str, Any]) -> dict[str, Any]:
    """Kills a server, adds one, and then stops and resumes the job to time a checkpoint and a restore."""
    stopped: list[str] = []

    def stop(name: str) -> None:
        stopped.append(name)
        command = [str(cluster.binary), "job", "stop", name, "--cluster", cluster.address]
        cluster.enter_context(process(command, cluster.directory / "stop.log", cluster.environment))

    steps: list[tuple[float, Callable[[str], object]]] = [
        (0.2, lambda _: os.kill(cluster.nodes[3].pid, signal.SIGKILL)),
        (0.35, lambda _: cluster.add("ps")),
        (0.7, stop),
    ]

    def watch(status: dict[str, Any]) -> None:
        if steps and status["phase"] == "training" and status["round"] >= steps[0][0] * status["rounds"]:
            steps.pop(0)[1](status["job"])

    if cluster.submit(job, watch) == 0 or not stopped:
        raise Failed(f"the job was not stopped: {cluster.log()}")
    events = [e["message"] for kind in ("failure", "recovery", "restore", "checkpoint") for e in cluster.events(kind)]
    parts = sum(f.stat().st_size for f in (cluster.output / "checkpoints").rglob("*.part"))
    copy = copy_seconds(cluster.output / "checkpoints", cluster.directory)
    first = {"events": events, "checkpoint_mb": round(parts / MB), "checkpoint_copy_seconds": copy}
    first["checkpoint_seconds"] = [e.get("metrics", {}).get("seconds") for e in cluster.events("checkpoint")]
    print(json.dumps(first), flush=True)
    return first | cluster.result(cluster.follow([str(cluster.binary), "job", "resume", stopped[0]]))


def main() -> None:
    parts = {"memory": memory, "logistic": logistic, "undisturbed": billion, "disturbed": billion}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("part", choices=parts)
    parser.add_argument("--binary", type=lambda p: Path(p).resolve(), default="parley")
    parser.add_argument("--scale", type=float, default=1, help="the share of the rows")
    parser.add_argument("--enforce", action="store_true", help="put each server into a container with a memory limit")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as work:
        print(json.dumps(parts[options.part](options, Path(work)), indent=1))


if __name__ == "__main__":
    main()
