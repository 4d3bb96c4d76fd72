#!/usr/bin/env python3
"""Compares the time of Classifier.fit on dense rows with that of `parley train` on the same rows as Parquet.

It needs the package and pandas. All ways run in turn, and the command begins each time with an empty cache.
With --one-row it measures the latency of predictions instead.
"""

import argparse
import os
import platform
import re
import statistics
import subprocess
import sysconfig
import tempfile
import time
import timeit
from functools import partial
from pathlib import Path

import numpy as np
import pandas as pd

import parley


def processor() -> str:
    info = Path("/proc/cpuinfo")
    found = re.search(r"model name\s*: (.*)", info.read_text()) if info.exists() else None
    return found[1] if found else platform.machine()


def command(folder: Path) -> None:
    binary = Path(sysconfig.get_path("scripts"), "parley")
    cache = tempfile.mkdtemp(dir=folder)
    subprocess.run(
        [binary, "train", folder / "job.yaml", "--force", "--data-dir", cache], check=True, capture_output=True
    )


def one_row(X: np.ndarray, frame: pd.DataFrame, y: np.ndarray) -> None:
    of_array, of_frame = parley.Classifier().fit(X, y), parley.Classifier().fit(frame, y)
    forms = {"NumPy": (of_array, X[:1]), "pandas": (of_frame, frame[:1]), "dict": (of_frame, frame.iloc[0].to_dict())}
    for form, (fitted, row) in forms.items():
        for method in (fitted.predict, fitted.decision_function, fitted.model_.predict):
            seconds = statistics.median(timeit.repeat(partial(method, row), number=1, repeat=300))
            print(f"{form:8} {method.__qualname__:30} {1000 * seconds:.2f} ms")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rows", type=int, default=1_000_000)
    parser.add_argument("--columns", type=int, default=50)
    parser.add_argument("--turns", type=int, default=5)
    parser.add_argument("--one-row", action="store_true")
    options = parser.parse_args()

    random = np.random.default_rng(0)
    X = random.normal(size=(options.rows, options.columns))
    y = (X @ random.normal(size=options.columns) + random.logistic(size=options.rows) > 0).astype(int)
    frame = pd.DataFrame(X).add_prefix("x")
    if options.one_row:
        one_row(X, frame, y)
        return
    of_array, of_frame = parley.Classifier(), parley.Classifier()

    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        frame.assign(label=y).to_parquet(folder / "rows.parquet")
        (folder / "job.yaml").write_text("data: rows.parquet\nmodel: logistic\noutput: out\n")
        ways = {
            "command": lambda: command(folder),
            "NumPy": lambda: of_array.fit(X, y),
            "pandas": lambda: of_frame.fit(frame, y),
        }
        seconds: dict[str, list[float]] = {way: [] for way in ways}
        for _ in range(options.turns):
            for way, fit in ways.items():
                began = time.perf_counter()
                fit()
                seconds[way].append(time.perf_counter() - began)
        models = {"command": parley.Model(folder / "out"), "NumPy": of_array.model_, "pandas": of_frame.model_}

    print(f"{options.rows} rows, {options.columns} columns, {os.cpu_count()} cores of {processor()}")
    for way, times in seconds.items():
        median, model = statistics.median(times), models[way]
        print(
            f"{way:8} {median:6.2f} s ({min(times):.2f} to {max(times):.2f})",
            f"{median / statistics.median(seconds['command']):.2f} of the command",
            f"logloss {model.info['metrics']['train']['logloss']:.4f}",
            f"SHA-256 {model.sha256[:12]}",
            sep="   ",
        )


if __name__ == "__main__":
    main()
