"""Trains the drafted job on dated rows, and measures its RMSE on the rows that follow."""

import argparse
import subprocess
import tempfile
from pathlib import Path
from typing import Any

import lightgbm  # type: ignore[import-not-found,unused-ignore]
import numpy as np
import pandas as pd
from numpy.typing import NDArray

FAMILIES = ("level", "trending", "seasonal", "breaks")


def parley(args: argparse.Namespace, past: Any, future: Any) -> Any:
    """Returns the predictions of the drafted job."""
    with tempfile.TemporaryDirectory() as folder:

        def run(*words: str) -> str:
            return subprocess.run([args.parley, *words], cwd=folder, capture_output=True, text=True, check=True).stdout

        past.to_csv(Path(folder, "past.csv"), index=False)
        future.to_csv(Path(folder, "future.csv"), index=False)
        run("train", "past.csv", "--label", "y", "output=model", "run.checkpoint=off", *args.set)
        return np.array(run("predict", "model", "future.csv").split(), dtype=float)


def boosted(past: Any, future: Any) -> Any:
    """Returns the predictions of LightGBM's defaults, with the hour, weekday and month."""

    def features(rows: Any) -> Any:
        date = rows.date.dt
        parts = {"hour": date.hour, "weekday": date.day_of_week, "month": date.month}
        return rows.drop(columns=["y", "date"]).assign(**parts)

    return lightgbm.LGBMRegressor(verbose=-1, n_jobs=1).fit(features(past), past.y).predict(features(future))


def errors(args: argparse.Namespace, rows: Any, cut: int) -> dict[str, float]:
    past, future = rows[:cut], rows[cut:]
    predictions = {"parley": parley(args, past, future), "lightgbm": boosted(past, future), "constant": past.y.mean()}
    return {name: rmse(future.y, p) for name, p in predictions.items()}


def rmse(labels: Any, predictions: Any) -> float:
    return float(np.sqrt(np.mean((labels - predictions) ** 2)))


def pm25(args: argparse.Namespace) -> None:
    raw = pd.read_csv(args.pm25, dtype={"cbwd": "category"}).dropna().rename(columns={"pm2.5": "y"})
    parts = ["year", "month", "day", "hour"]
    rows = raw.drop(columns=["No", *parts]).assign(date=pd.to_datetime(raw[parts]))
    table = pd.DataFrame({share: errors(args, rows, int(share * len(rows))) for share in args.cuts}).T
    print(table.assign(ratio=table.parley / table.lightgbm).round(2))


def generate(seed: int) -> tuple[Any, Any]:
    """Returns rows with spells of up to three weeks, and the means that knowing all but the spells gives."""
    random, family = np.random.default_rng(seed), FAMILIES[seed % 4]
    days, daily = [(120, 24), (360, 6), (730, 4), (1100, 1), (1460, 2), (2900, 1)][
        random.integers(2 if family == "seasonal" else 0, 6)
    ]
    n = days * daily
    day, share = np.arange(n) / daily, np.arange(n) / n
    memory = np.exp(-1 / (daily * min(days / 50, int(random.choice([1, 5, 20])))))
    size = random.uniform(0.1, 0.6)
    spells = random.normal(size=n) * size
    for i in range(1, n):
        spells[i] = memory * spells[i - 1] + np.sqrt(1 - memory**2) * spells[i]
    x, change = random.normal(size=n).round(2), random.choice([-1, 1]) * random.uniform(1, 3)
    margin = random.choice([0, 0.3]) * x
    if family == "trending" or (family == "seasonal" and random.random() < 0.5):
        margin += change * share
    if family == "seasonal":
        margin += random.uniform(0.3, 1) * np.sin(2 * np.pi * (day / 365.25 + random.random()))
    if family == "breaks":
        at = random.uniform(0.15, 0.6)
        margin += change / 2 * (share > at if random.random() < 0.7 else np.minimum(share / at, 1))
    y: NDArray[Any]
    if random.random() < 0.5:
        y, mean = random.poisson(20 * np.exp(margin + spells)), 20 * np.exp(margin + size**2 / 2)
    else:
        y, mean = (100 + 20 * (margin + spells) + random.normal(size=n) * 5).round(2), 100 + 20 * margin
    dates = pd.Timestamp("2015-01-01") + pd.to_timedelta(day + random.integers(365), unit="D").round("h")
    return pd.DataFrame({"date": dates, "x": x, "y": y}), mean


def series(args: argparse.Namespace) -> None:
    results = {}
    for seed in range(args.seed, args.seed + args.series):
        rows, mean = generate(seed)
        cut = len(rows) * 3 // 4
        results[FAMILIES[seed % 4], seed] = errors(args, rows, cut) | {"oracle": rmse(rows.y[cut:], mean[cut:])}
    table = pd.DataFrame(results).T.sort_index()
    ratios = table.drop(columns="parley").rdiv(table.parley, axis=0)
    print("Parley's RMSE divided by that of:", ratios.round(2).to_string(), sep="\n")
    print(ratios.groupby(level=0).agg(["median", "mean", "max"]).round(2).to_string())


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--parley", default="parley", help="a command, or an absolute path")
    parser.add_argument("--pm25", help="the csv file of UCI's Beijing PM2.5 data")
    parser.add_argument("--cuts", type=float, nargs="+", default=[0.5, 0.6, 0.7, 0.8], help="its training shares")
    parser.add_argument("--series", type=int, default=100)
    parser.add_argument("--seed", type=int, default=3000, help="that of the first series")
    parser.add_argument("--set", nargs="*", default=[], help="overrides of the drafted job")
    args = parser.parse_args()
    if args.pm25:
        pm25(args)
    if args.series:
        series(args)


if __name__ == "__main__":
    main()
