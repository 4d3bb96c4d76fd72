#!/usr/bin/env python3
"""Measures warm starts and early stopping on small nodes of the rack. README.md describes the method.

Run it as root, with a Python that has torch, pandas and pyarrow.
"""

import argparse
import contextlib
import json
import signal
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd

sys.path.append(str(Path(__file__).resolve().parents[1] / "speedup"))

import rack
import speedup

HERE = Path(__file__).resolve().parent
MODULE = {
    "kind": "custom",
    "torch": f"{HERE}/likes.py:Likes",
    "python": sys.executable,
    "tables": {"users": "user", "items": "item"},
}
NETWORK = {"kind": "mlp", "hidden": [32, 64], "l2": 0}
PATIENCE = 2
PAIRS = 3  # of runs, whose ratios show the noise of the machine


def write_likes(path: str, users: Any, seed: int) -> None:
    """Writes a row for each of the users, who like the items that suit their taste."""
    random = np.random.default_rng(seed)
    items = random.integers(500, size=len(users))
    liked = random.random(len(users)) < np.where((users + items) % 2, 0.7, 0.3) + np.where(items % 3, 0.1, -0.1)
    pd.DataFrame({"user": users, "item": items, "liked": liked.astype(int)}).to_parquet(path)


def write_job(**job: Any) -> str:
    path = Path("job.yaml").resolve()
    path.write_text(json.dumps(job))
    return str(path)


def train_on_rack(parley: Path, job: list[str], *options: str) -> rack.Outcome:
    outcome = rack.train(rack.parse_options([str(parley), "--allow-exec", *options, "--", *job]))
    if outcome.code != 0:
        sys.exit(f"error: the job has failed on the rack, with exit code {outcome.code}")
    return outcome


def large_table(parley: Path) -> None:
    """Continues a table of 614 MB, which grows to 717 MB, on nodes of 0.5 GiB, with old, new and absent users."""
    write_likes("first.parquet", np.arange(300_000), 1)
    write_likes("next.parquet", np.arange(250_000, 350_000), 2)
    job = write_job(
        data={"train": "first.parquet"},
        model=MODULE | {"args": {"width": 511}},
        optimizer={"kind": "sgd", "rate": 1},
        run={"epochs": 1, "batch": 512, "workers": 1},
    )
    subprocess.run([parley, "train", job, "output=first"], capture_output=True, check=True)
    keys = [job, f"data.train={Path.cwd()}/next.parquet", f"model.init={Path.cwd()}/first"]
    _, _, alone = speedup.train_alone(parley, keys)
    report = train_on_rack(parley, keys, "--nodes=8", "--gb=0.5").report
    if report["model_sha256"] != alone["model_sha256"]:
        sys.exit("error: the job has another hash on the rack than in one process")
    print("The hash is that of one process.")


def early_stopping(parley: Path) -> None:
    """Compares early stopping with a job that is given as many epochs as that has run."""
    write_likes("likes.parquet", np.random.default_rng(1).integers(5000, size=300_000), 1)
    features = [{"category": "user"}, {"category": "item"}]
    for model, data in (MODULE, {}), (NETWORK, {"label": "liked", "features": features}):
        job = write_job(
            data={"train": "likes.parquet", "holdout": 0.1, **data},
            model=model,
            optimizer={"kind": "adam", "rate": 0.0005, "schedule": "constant"},
            run={"epochs": 100, "batch": 256, "workers": 1, "ranges": 6},
        )
        stopping = [job, f"run.stop.patience={PATIENCE}"]
        _, _, stopped = speedup.train_alone(parley, stopping)
        ran = stopped["epochs"] + PATIENCE
        plain = [job, f"run.epochs={ran}"]
        print(f"{model['kind']}: epoch {stopped['epochs']} of {ran} is the best")
        pairs = [[speedup.train_alone(parley, keys)[0] for keys in (stopping, plain)] for _ in range(PAIRS)]
        ratios = sorted(round(first / second, 2) for first, second in pairs)
        print(f"  in one process: {ratios} times the processor time", flush=True)
        for replicas in "run.replicas=2", "run.replicas=1":
            kill = ["--nodes=2", f"--kill=2:epoch {ran - 1}:"]
            spread = [replicas, "run.max_trainers=2"]
            first, second = (train_on_rack(parley, keys + spread, *kill) for keys in (stopping, plain))
            if first.report["model_sha256"] != stopped["model_sha256"]:
                sys.exit("error: the job has another hash after the kill than in one process")
            print(f"  with a killed node and {replicas}: {first.processor / second.processor:.2f} times", flush=True)


def main() -> None:
    commands = {"large": large_table, "stopping": early_stopping}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary", type=Path, help="the program parley")
    parser.add_argument("command", choices=commands)
    options = parser.parse_args()
    parley = options.binary.resolve()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # so that the machines are removed
    with tempfile.TemporaryDirectory() as work, contextlib.chdir(work):
        commands[options.command](parley)


if __name__ == "__main__":
    main()
