"""Checks the default model on generated tables: on noise, on few rows, and whether its printed loss is honest.

PYTHONPATH=../gam python generated_tables.py [--seeds 10]
"""

import argparse
import json
import tempfile
from typing import Any

import numpy as np
import pandas as pd

import tools

FRESH_ROWS = 10_000


def generate(seed: int, rows: int, strength: float, label: str) -> Any:
    """Returns numbers, small and large categories and titles. At the strength 0 the label depends on none of them."""
    random = np.random.default_rng(seed)
    x = random.normal(size=(rows, 6)).round(3)
    region, shop, words = (random.integers(n, size=size) for n, size in ((8, rows), (400, rows), (200, (rows, 3))))
    effects = random.normal(size=400)
    margin = strength * (x[:, 0] + np.sign(x[:, 1]) * x[:, 2] + effects[shop] + effects[words].sum(axis=1) / 2)
    labels = {
        "binary": (margin + random.logistic(size=rows) > 0.5).astype(int),
        "normal": (margin + random.normal(size=rows)).round(3),
        "skewed": (np.exp(margin / 3) * random.gamma(1.5, 10, size=rows) + 0.01).round(2),
    }
    titles = [" ".join(f"word{w}" for w in row) for row in words]
    frame = pd.DataFrame(x).add_prefix("x")
    return frame.assign(region=[f"r{i}" for i in region], shop=[f"s{i}" for i in shop], title=titles, y=labels[label])


def measure(frame: Any, label: str) -> dict[str, float]:
    """Returns the loss on fresh rows over that of a constant model, and the printed loss over that on fresh rows."""
    train, test, metric = frame[FRESH_ROWS:], frame[:FRESH_ROWS], "logloss" if label == "binary" else "rmse"
    with tempfile.TemporaryDirectory() as folder:
        tools.write(folder, train, test)
        report = json.loads(tools.run("train", f"{folder}/train.csv", "--label", "y", "--json", f"output={folder}/run"))
        fresh = json.loads(tools.run("evaluate", "--json", f"{folder}/run", f"{folder}/test.csv"))["metrics"][metric]
    errors = test.y - train.y.mean()
    constant = -np.log(1 - errors.abs()).mean() if label == "binary" else np.sqrt((errors**2).mean())
    return {"fresh / constant": fresh / constant, "printed / fresh": report["metrics"]["holdout"][metric] / fresh}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--seeds", type=int, default=10)
    parser.add_argument("--first", type=int, default=1000, help="the first seed")
    args = parser.parse_args()
    for rows, strength in ((100, 0), (2000, 0), (100, 0.5), (4000, 0.5)):
        results = {
            (label, seed): measure(generate(seed, FRESH_ROWS + rows, strength, label), label)
            for label in ("binary", "normal", "skewed")
            for seed in range(args.first, args.first + args.seeds)
        }
        table = pd.DataFrame(results).T
        worse = table["fresh / constant"][lambda ratio: ratio > 1.01]
        print(f"{rows} rows, strength {strength}: {len(worse)} of {len(table)} are over 1% worse than a constant")
        print(table.agg(["mean", "sem", "max"]).round(3).to_string(), worse.round(3).to_dict(), sep="\n", flush=True)


if __name__ == "__main__":
    main()
