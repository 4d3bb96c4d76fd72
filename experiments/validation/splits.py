"""Checks data.split and where against the same selections made with pandas.

    python experiments/validation/splits.py PARLEY [CASES]

Each case is a seeded table, written as csv, jsonl and Parquet. The script exits with 1 if a check fails.
"""

import json
import math
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd

FORMATS = ("csv", "jsonl", "parquet")


def table(rng: np.random.Generator) -> pd.DataFrame:
    """Returns unsorted rows whose columns drift with time, so that a leak changes the preprocessing."""
    n = int(rng.choice([60, 700, 9000, 80_000], p=[0.3, 0.3, 0.3, 0.1]))
    steps = int(rng.choice([12, 400, 10**9]))
    step = rng.integers(0, steps, n)
    age = step / steps
    x = (rng.normal(size=n) + 3 * age).round(3)
    df = pd.DataFrame(
        {
            "row": [f"r{i}" for i in range(n)],
            "x": np.where(rng.random(n) < 0.1, np.nan, x),
            "city": [f"c'{k}" for k in (rng.integers(0, 6, n) + 4 * age).astype(int)],
            "user": [f"u{k}" for k in rng.zipf(1.3, n) % max(12, n // 8)],
            "y": (rng.random(n) < 1 / (1 + np.exp(1.5 - x))).astype(int),
        }
    )
    if rng.random() < 0.5:
        df["t"] = (step - steps // 2) * float(rng.choice([1, 0.25]))
    else:
        unit = {12: 86_400_000, 400: 3_600_000}.get(steps, 1)
        df["t"] = pd.Timestamp("2023-11-01") + pd.to_timedelta(step * unit, unit="ms")
    if rng.random() < 0.4:
        df.loc[rng.random(n) < 0.05, ["t", "user"]] = None
    return df


def write(df: pd.DataFrame, path: Path) -> str:
    if path.suffix == ".csv":
        df.to_csv(path, index=False)
    elif path.suffix == ".jsonl":
        df.to_json(path, orient="records", lines=True, date_format="iso")
    else:
        df.to_parquet(path, index=False, row_group_size=2500)
    return str(path)


def with_path(data: dict[str, Any], path: str) -> dict[str, Any]:
    return {**data, "train": {**data.get("train", {}), "path": path}}


class Checker:
    def __init__(self, parley: str, directory: Path) -> None:
        self.parley, self.dir, self.checks, self.failures = parley, directory, 0, 0

    def expect(self, what: str, got: object, want: object) -> None:
        self.checks += 1
        if got != want:
            self.failures += 1
            print(f"FAIL {what}: got {got}, want {want}")

    def train(self, data: dict[str, Any], model: dict[str, Any] | None = None) -> dict[str, Any]:
        """Returns report.json, with the model's transform and vocabulary."""
        job = {"data": data, "model": model or {"kind": "logistic"}, "output": "out", "run": {"checkpoint": "off"}}
        (self.dir / "job.yaml").write_text(json.dumps(job))
        done = subprocess.run(
            [self.parley, "train", str(self.dir / "job.yaml"), "--force"], capture_output=True, text=True, check=False
        )
        if done.returncode:
            sys.exit(f"{job}\n{done.stderr}")
        out = self.dir / "out"
        report: dict[str, Any] = json.loads((out / "report.json").read_text())
        report["transform"] = json.loads((out / "model/transform.json").read_text())
        report["vocabulary"] = (out / "model/vocabulary.txt").read_text().splitlines()
        return report

    def in_all_formats(
        self, df: pd.DataFrame, data: dict[str, Any], model: dict[str, Any] | None = None
    ) -> dict[str, Any]:
        reports = [self.train(with_path(data, write(df, self.dir / f"all.{suffix}")), model) for suffix in FORMATS]
        self.expect("one model in all formats", len({r["model_sha256"] for r in reports}), 1)
        return reports[0]

    def by_time(self, df: pd.DataFrame, holdout: float) -> None:
        later = df.t.value_counts().sort_index(ascending=False).cumsum()
        distance = (later - math.ceil(holdout * len(df) - 1e-9)).abs()
        held = df.t >= distance[distance == distance.min()].index[-1]
        features = [
            {"numeric": "x", "transform": ["standardize"]},
            {"numeric": "x", "bins": 4},
            {"category": ["city", "user"]},
        ]
        model = {"kind": "logistic", "l2": 0.01, "class_weight": "balanced"}
        split = {"holdout": holdout, "split": {"time": "t"}, "features": features}
        got = self.in_all_formats(df, split, model)
        files = {"train": write(df[~held], self.dir / "a.csv"), "test": write(df[held], self.dir / "b.csv")}
        want = self.train({**files, "features": features}, model)
        self.expect(
            "rows by time", (got["split"]["train_rows"], got["split"]["holdout_rows"]), ((~held).sum(), held.sum())
        )
        self.expect("preprocessing by time", got["transform"], want["transform"])
        for name, value in want["metrics"]["test"].items():
            self.expect(f"{name} by time", abs(got["metrics"]["holdout"][name] - value) < 1e-5, True)

    def by_group(self, df: pd.DataFrame, folds: int) -> None:
        """Finds the training rows of each fold in the vocabulary, which has a category for each of them."""
        times_held = pd.Series(0, index=df.index)
        for fold in range(folds):
            split = {"holdout": 1 / folds, "fold": fold, "split": {"group": "user"}, "features": [{"category": "row"}]}
            model = {"kind": "logistic", "l2": 0.1}
            got = (
                self.in_all_formats(df, split, model)
                if fold == 0
                else self.train(with_path(split, str(self.dir / "all.parquet")), model)
            )
            held = ~("row=" + df.row).isin(got["vocabulary"])
            self.expect("groups on both sides", int((held.groupby(df.user, dropna=False).nunique() > 1).sum()), 0)
            self.expect("rows by group", got["split"]["holdout_rows"], held.sum())
            times_held += held
        self.expect("each row is in one fold", set(times_held), {1})

    def where(self, df: pd.DataFrame, rng: np.random.Generator) -> None:
        middle = df.t.dropna().sort_values().iloc[len(df) // 3]
        time = f"'{middle}'" if isinstance(middle, pd.Timestamp) else middle
        condition, kept = [
            (f"t >= {time} and city != 'c''3'", (df.t >= middle) & (df.city != "c'3")),
            ("not x between 1 and 1.5", (df.x < 1) | (df.x > 1.5)),
            (
                f"x is null or user in ('u1', 'u2') or t < {time}",
                df.x.isna() | df.user.isin(["u1", "u2"]) | (df.t < middle),
            ),
        ][rng.integers(3)]
        features = [{"numeric": "x"}, {"category": "city"}]
        got = self.in_all_formats(df, {"train": {"where": condition}, "features": features})
        want = self.train({"train": write(df[kept], self.dir / "a.csv"), "features": features})
        self.expect(f"model where {condition}", got["model_sha256"], want["model_sha256"])
        self.expect(f"rows where {condition}", got.get("filtered_rows", {}).get("train", 0), (~kept).sum())


def main() -> None:
    cases = int(sys.argv[2]) if len(sys.argv) > 2 else 20
    with tempfile.TemporaryDirectory() as directory:
        checker = Checker(sys.argv[1], Path(directory))
        for seed in range(cases):
            rng = np.random.default_rng(seed)
            df = table(rng)
            print(
                f"case {seed}: {len(df)} rows, {df.t.nunique()} times of type {df.t.dtype}, {df.user.nunique()} groups",
                flush=True,
            )
            checker.by_time(df, float(rng.choice([0.1, 0.2, 0.37])))
            checker.by_group(df, int(rng.choice([2, 3, 5])))
            checker.where(df, rng)
    print(f"{checker.checks} checks, {checker.failures} failed")
    sys.exit(checker.failures > 0)


if __name__ == "__main__":
    main()
