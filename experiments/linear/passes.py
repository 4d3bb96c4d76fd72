#!/usr/bin/env python3
"""Measures what default jobs of the linear kinds cost on large data. README.md describes the method."""

import argparse
import json
import os
import resource
import subprocess
import sys
import tempfile
import time
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd

sys.path.insert(0, str(Path(__file__).parents[1] / "sharding"))

import data
from cluster import Job, train_command

Options = argparse.Namespace
TEST_ROWS = 3 * data.PART_ROWS


@dataclass(frozen=True)
class Process:
    output: dict[str, Any]
    cpu: float
    wall: float


def timed(command: list[str], **environment: str) -> Process:
    def cpu() -> float:
        return float(sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]))

    cpu_before, began = cpu(), time.monotonic()
    done = subprocess.run(command, env=os.environ | environment, capture_output=True, text=True)
    if done.returncode != 0:
        sys.exit(done.stderr[-2000:])
    return Process(json.loads(done.stdout), cpu() - cpu_before, time.monotonic() - began)


def peer(*arguments: object) -> Process:
    command = [sys.executable, str(Path(__file__).with_name("passes_peers.py")), *map(str, arguments)]
    return timed(command, SPARK_LOCAL_IP="127.0.0.1", OMP_NUM_THREADS="1", OPENBLAS_NUM_THREADS="1")


def train(binary: Path, job: Job, *overrides: str) -> Process:
    """Trains with an empty cache, and prints the result."""
    with tempfile.TemporaryDirectory() as work:
        run = timed(train_command(binary, job, Path(work), [*overrides, "--json"]), XDG_CACHE_HOME=work)
    report, names = run.output, ("logloss", "mse", "poisson_deviance", "accuracy")
    metrics = [f"{name} {value:.5f}" for name, value in report["metrics"]["test"].items() if name in names]
    moved = sum(report["bytes"].values()) / 1e6
    cost = f"{report['epochs']} passes, {run.cpu:.1f} CPU s, {run.wall:.1f} s, {moved:.0f} MB,"
    print(binary.name, job["model"], *overrides, cost, *metrics, flush=True)
    return run


def compare_with_one_epoch(o: Options, source: Job) -> None:
    for kind in o.kinds:
        job = {"data": source, "model": kind}
        print(f"ratio {train(o.parley, job).cpu / train(o.parley, job, 'run.epochs=1').cpu:.2f}")
        if o.against:
            train(o.against, job)


def click_source(o: Options, work: Path) -> Job:
    """The first files are the test rows, whatever the number of rows."""
    files, n = data.clicks(o.data, "parquet", TEST_ROWS + o.rows, data.PART_ROWS).files, TEST_ROWS // data.PART_ROWS
    sets = {"train": data.Dataset("parquet", files[n:], o.rows), "test": data.Dataset("parquet", files[:n], TEST_ROWS)}
    return {name: dataset.link(work / name) for name, dataset in sets.items()}


def clicks(o: Options, work: Path) -> None:
    compare_with_one_epoch(o, click_source(o, work))


def flights(o: Options, work: Path) -> None:
    rows = pd.concat([pd.read_csv(o.data / f"flights-{part}.csv.gz") for part in ("train", "test")])
    trains = np.random.default_rng(2).random(len(rows)) < 0.75
    rows[trains].to_csv(work / "train.csv", index=False)
    rows[~trains].to_csv(work / "test.csv", index=False)
    features = [
        {"time": "date", "parts": ["hour", "weekday"]},
        {"numeric": "distance"},
        {"category": ["origin", "destination"]},
        {"cross": ["origin", "destination"]},
        {"cross": ["origin", "date.hour"]},
    ]
    source: Job = {name: str(work / f"{name}.csv") for name in ("train", "test")}
    compare_with_one_epoch(o, source | {"label": {"column": "delay", "above": 15}, "features": features})


def classes(o: Options, work: Path) -> None:
    test, is_text = o.data.with_stem(o.data.stem + "-test"), o.data.suffix == ".jsonl"
    source = {"train": str(o.data), "test": str(test), "label": "label"} | ({"text": "text"} if is_text else {})
    job = {"data": source, "model": "softmax"}
    ours, theirs = train(o.parley, job), peer("linear_svc" if is_text else "dense_softmax", o.data, test)
    print(f"scikit-learn {theirs.cpu:.1f} CPU s, {theirs.output}, ratio {ours.cpu / theirs.cpu:.2f}")
    train(o.parley, job, "run.epochs=5")
    if o.against:
        train(o.against, job)


def spark(o: Options, work: Path) -> None:
    source = click_source(o, work)
    ours = train(o.parley, {"data": source, "model": "logistic"})
    l2 = next(d["value"] for d in ours.output["decisions"] if d.get("key") == "model.l2")
    for iterations in o.iterations:
        theirs = peer("spark", source["train"], source["test"], l2, iterations).output
        print(f"Spark {theirs}, ratio {ours.wall / theirs['seconds']:.3f}", flush=True)


def main() -> None:
    commands = {command.__name__: command for command in (clicks, flights, classes, spark)}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("command", choices=commands)
    parser.add_argument("parley", type=lambda s: Path(s).resolve(), help="the binary")
    parser.add_argument("data", type=lambda s: Path(s).resolve(), help="see README.md")
    parser.add_argument("--against", type=lambda s: Path(s).resolve(), help="another binary for the default job")
    parser.add_argument("--rows", type=int, default=625_000, help="of the clicks")
    parser.add_argument("--kinds", nargs="+", default=["logistic"], help="for clicks and flights")
    parser.add_argument("--iterations", nargs="+", type=int, default=[100], help="Spark's maxIter")
    o = parser.parse_args()
    with tempfile.TemporaryDirectory() as work:
        commands[o.command](o, Path(work))


if __name__ == "__main__":
    main()
