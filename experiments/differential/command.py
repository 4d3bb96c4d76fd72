"""Trains and predicts with the command `parley`."""

import argparse
import json
import shutil
import subprocess
import tempfile
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

import numpy as np

from rows import Array

TIMEOUT = 300


class FailedError(Exception):
    """The command failed, or printed something other than a prediction for each row."""


@dataclass(frozen=True)
class Result:
    test: Array  # a mean for each row, or a row of probabilities; hinge gives its class the probability 1
    train: Array
    warnings: list[str]


def options(description: str | None) -> argparse.ArgumentParser:
    """Return a parser with the flags that all tests have."""
    parser = argparse.ArgumentParser(description=description)
    parser.add_argument("--parley", default=shutil.which("parley") or "bin/parley", help="the binary to test")
    parser.add_argument("--all", action="store_true", help="run all cases, not the quick subset")
    parser.add_argument("--only", type=lambda text: text.split(","), help="run these cases, separated by commas")
    parser.add_argument("--verbose", action="store_true", help="also list the cases that pass")
    return parser


def fit(parley: str, folder: Path, kind: str, truth: Array, rows: int, overrides: Sequence[str] = ()) -> Result:
    """Run the job in a folder on its `rows` rows. The labels are those of `kind`, and `truth` is of the test rows."""
    with tempfile.TemporaryDirectory(prefix="differential-") as scratch:
        model = f"{scratch}/run"
        train = [parley, "train", str(folder / "job.yaml"), *overrides, f"output={model}", "--data-dir", scratch]
        report = json.loads(call([*train, "--json"]))
        flags = ["--probabilities"] if kind == "softmax" else []
        printed = call([parley, "predict", model, str(folder / "rows"), *flags])
    predicted = np.loadtxt(printed.splitlines(), ndmin=1)
    if kind in ("logistic", "hinge"):
        predicted = np.column_stack([1 - predicted, predicted])
    if predicted.shape != (len(truth) + rows, *truth.shape[1:]) or not np.isfinite(predicted).all():
        raise FailedError(f"the predictions have the shape {predicted.shape}, or are not finite")
    warnings = [f"{warning['code']}: {warning['message']}" for warning in report.get("warnings", [])]
    return Result(predicted[: len(truth)], predicted[len(truth) :], warnings)


def call(arguments: list[str]) -> str:
    try:
        done = subprocess.run(arguments, capture_output=True, text=True, timeout=TIMEOUT)
    except subprocess.TimeoutExpired:
        raise FailedError(f"{arguments[1]} took more than {TIMEOUT} s") from None
    if done.returncode:
        raise FailedError(f"{arguments[1]} exited with {done.returncode}: {' '.join(done.stderr.splitlines()[-1:])}")
    return done.stdout
