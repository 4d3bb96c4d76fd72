#!/usr/bin/env python3
"""Trains each set with one key set, and prints the share of the default job's gain over a constant that is left.

    settings.py [--also KEY=VALUE] DATA [SET...]

With --also, the default job and all others get a further key, such as run.epochs=1. DATA is explained in README.md.
PARLEY names the binary (default: parley). The exit code is 1 if a job fails, if one has less than 80% of the gain and
no warning, or if more than a tenth have less.
"""

import argparse
import json
import subprocess
import sys
import tempfile
from collections.abc import Callable

from sets import SETS, Set, write

from compare import METRIC, PARLEY, job

OPTIMIZERS = ["adagrad", "sgd", "momentum", "adam", "ftrl", "newton", "quasi_newton", "lbfgs"]
KEYS = [
    *(f"optimizer.kind={name}" for name in OPTIMIZERS),
    "model.l1=1e-5",
    "model.l1=1e-4",
    "model.l2=1e-4",
    "model.l2=1e-3",
    "run.batch=32",
    "run.batch=1024",
]
ENOUGH = 0.8


def bikes(data: str, work: str) -> Set:
    """Every fifth hour is measured on. The columns that add up to the label are left out."""
    text = subprocess.run(
        ["zstd", "-dc", f"{data}/counts/bike_hour.csv.zst"], capture_output=True, text=True, check=True
    )
    header, *rows = (line.split(",") for line in text.stdout.splitlines())
    train = write(f"{work}/bikes-train.csv", header, (row for i, row in enumerate(rows) if i % 5))
    test = write(f"{work}/bikes-test.csv", header, rows[::5])
    ignored = [{"ignore": name} for name in ("instant", "casual", "registered")]
    return Set("bike_hour", "linear", [(train, test)], {"label": {"column": "cnt"}, "features": ignored})


ALL: dict[str, Callable[[str, str], Set]] = SETS | {"bike_hour": bikes}


def train(s: Set, folder: str, *keys: str) -> tuple[float, bool] | None:
    """Returns the test loss and whether the job warns of its settings, or None if it fails."""
    command = [PARLEY, "train", job(s, s.parts[0], folder), "--json", "--force", "run.checkpoint=off", *keys]
    done = subprocess.run(command, capture_output=True, text=True)
    if done.returncode:
        return None
    report = json.loads(done.stdout)
    codes = {warning["code"] for warning in report.get("warnings") or []}
    return report["metrics"]["test"][METRIC[s.kind]], "poor_settings" in codes


def shares(s: Set, folder: str, also: list[str]) -> list[tuple[float, bool] | None]:
    """Returns the share of the gain for each key, and whether the job warns. It is None for a job that fails."""
    usual, constant = train(s, folder, *also), train(s, folder, "model.l1=1e9")  # that penalty leaves only the bias
    if usual is None or constant is None:
        sys.exit(f"{s.name}: the default job has failed")
    results = [train(s, folder, *also, key) for key in KEYS]
    return [r and ((constant[0] - r[0]) / (constant[0] - usual[0]), r[1]) for r in results]


def cell(result: tuple[float, bool] | None) -> str:
    if result is None:
        return "fails"
    return f"{result[0]:.0%}" + (", warns" if result[1] else "")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--also", action="append", default=[])
    parser.add_argument("data")
    parser.add_argument("sets", nargs="*", default=["a9a", "rcv1_small", "bike_hour", "criteo10k"])
    args = parser.parse_args()
    with tempfile.TemporaryDirectory() as work:
        columns = [shares(ALL[name](args.data, work), work, args.also) for name in args.sets]
    print("| key |", " | ".join(args.sets), "|")
    print("| --- " * (1 + len(args.sets)) + "|")
    for key, row in zip(KEYS, zip(*columns, strict=True), strict=True):
        print(f"| `{key}` |", " | ".join(map(cell, row)), "|")
    results = [result for column in columns for result in column]
    short = [result for result in results if result is None or result[0] < ENOUGH]
    silent = [result for result in short if result is None or not result[1]]
    print(f"\n{len(short)} of {len(results)} jobs fall short, and {len(silent)} of them fail or do not warn.")
    sys.exit(1 if silent or 10 * len(short) > len(results) else 0)


if __name__ == "__main__":
    main()
