#!/usr/bin/env python3
"""Retrains a module on ten periods of MovieLens while it is served, beside PyTorch. README.md describes the method."""

import argparse
import contextlib
import itertools
import json
import os
import subprocess
import sys
import tempfile
import threading
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
import torch
from sklearn.metrics import roc_auc_score

from likes import Likes

HERE = Path(__file__).resolve().parent
DAYS, DAY_ROWS, EPOCHS, BATCH, RATE = 10, 5000, 2, 250, 0.01
NODES = 3
REJECTED = 4  # the exit code
JOB = {
    "name": "likes",
    "data": {"train": "today.parquet", "holdout": 0.2, "refit": True},
    "model": {
        "kind": "custom",
        "torch": f"{HERE}/likes.py:Likes",
        "tables": {"users": "user", "items": "item"},
        "targets": {"logit": {"label": "liked", "kind": "logistic"}},
    },
    "optimizer": {"kind": "adam", "rate": RATE, "schedule": "constant"},
    "run": {"epochs": EPOCHS, "batch": BATCH, "workers": 1, "publish": {"require": "auc>=0.65"}},
    "output": "likes",
}


def periods(path: Path) -> list[Any]:
    """Returns the first ratings, and then those of each day."""
    rows = pd.read_csv(path, sep="\t", names=["user", "item", "rating", "at"]).sort_values("at", kind="stable")
    rows = rows.assign(liked=(rows.rating >= 4).astype(int))
    first = len(rows) - DAYS * DAY_ROWS
    return [rows[:first], *(rows[begin : begin + DAY_ROWS] for begin in range(first, len(rows), DAY_ROWS))]


def aucs_of_pytorch(days: list[Any]) -> list[float]:
    """Continues one module from day to day, and returns its AUC on each next day."""
    torch.manual_seed(1)
    module = Likes(1 + max(day.user.max() for day in days), 1 + max(day.item.max() for day in days))
    tensors = [[torch.tensor(day[name].to_numpy()) for name in ("user", "item", "liked")] for day in days]
    aucs = []
    for (user, item, liked), (*inputs, labels) in itertools.pairwise(tensors):
        optimizer = torch.optim.SparseAdam(list(module.parameters()), RATE)
        for _ in range(EPOCHS):
            for rows in torch.randperm(len(user)).split(BATCH):
                optimizer.zero_grad()
                module.loss(module(user[rows], item[rows]), liked[rows]).backward()
                optimizer.step()
        aucs.append(float(roc_auc_score(labels, module(*inputs)["logit"].detach())))
    return aucs


def train(parley: str, rows: Any, *keys: str, code: int = 0) -> None:
    rows.to_parquet("today.parquet")
    done = subprocess.run([parley, "train", "job.yaml", *keys], capture_output=True, text=True, check=False)
    assert done.returncode == code, done.stderr


def auc_of(parley: str, rows: Any) -> float:
    rows.to_parquet("next.parquet")
    command = [parley, "evaluate", "likes", "next.parquet", "--allow-exec", "--json"]
    return float(json.loads(subprocess.check_output(command, stderr=subprocess.DEVNULL))["metrics"]["auc"])


def ask_until(stop: threading.Event, address: str) -> list[str]:
    """Returns the version that has answered each request. None may fail."""
    body = json.dumps({"instances": [{"user": 1, "item": 50}]}).encode()
    versions = []
    while not stop.wait(0.01):
        with urllib.request.urlopen(f"http://{address}/v1/models/likes:predict", body) as response:
            versions.append(response.headers["Parley-Model-Version"])
    return versions


def aucs_of_parley(parley: str, days: list[Any]) -> list[float]:
    Path("job.yaml").write_text(json.dumps(JOB))
    train(parley, days[0])
    aucs = [auc_of(parley, days[1])]
    command = [parley, "serve", "likes", "--allow-exec", "--watch", "1s", "--http", "127.0.0.1:0", "--log", "warn"]
    stop = threading.Event()
    with subprocess.Popen(command, stdout=subprocess.PIPE) as server, ThreadPoolExecutor() as pool:
        try:
            assert server.stdout
            answers = pool.submit(ask_until, stop, json.loads(server.stdout.readline())["http"])
            for today, tomorrow in itertools.pairwise(days[1:]):
                train(parley, today, "model.init=likes")
                aucs.append(auc_of(parley, tomorrow))
            shuffled = days[-1].assign(liked=np.random.default_rng(1).permutation(days[-1].liked))
            train(parley, shuffled, "model.init=likes", code=REJECTED)
            stop.set()
            print(f"{len(set(answers.result()))} versions have answered {len(answers.result())} requests.")
        finally:
            stop.set()
            server.terminate()
    return aucs


def check_hashes_on_nodes(parley: str, days: list[Any]) -> None:
    """Repeats all days on three nodes, which must end with the model of one process."""
    with contextlib.ExitStack() as stack:
        addresses: list[str] = []
        for number in range(NODES):
            command = [parley, "agent", "--bind", "127.0.0.1:0", "--allow-exec", "--log", "error"]
            command += ["--roles", "ps,trainer", "--join", addresses[0]] if number else ["--all-nodes"]
            node = stack.enter_context(subprocess.Popen(command, stdout=subprocess.PIPE))
            stack.callback(node.terminate)
            assert node.stdout
            addresses.append(json.loads(node.stdout.readline())["bind"])
        for number, today in enumerate(days[:-1]):
            start = ["model.init=spread"] if number else []
            train(parley, today, "output=spread", "--cluster", addresses[0], *start)
    reports = (Path(f"{output}/versions/{DAYS}/report.json") for output in ("likes", "spread"))
    alone, spread = (json.loads(path.read_text()) for path in reports)
    assert (spread["model_sha256"], spread["utilization"]["nodes"]) == (alone["model_sha256"], NODES)
    print(f"The last version has the same hash on {NODES} nodes.")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary", type=Path, help="the program parley")
    parser.add_argument("ratings", type=Path, help="u.data of MovieLens 100k")
    options = parser.parse_args()
    parley, days = str(options.binary.resolve()), periods(options.ratings)
    os.environ["PARLEY_PYTHON"] = sys.executable
    with tempfile.TemporaryDirectory() as work, contextlib.chdir(work):
        aucs = pd.DataFrame({"Parley": aucs_of_parley(parley, days), "PyTorch": aucs_of_pytorch(days)})
        check_hashes_on_nodes(parley, days)
    print(aucs.round(4), aucs.mean().round(4), sep="\n")


if __name__ == "__main__":
    main()
