"""Counts how often the intervals of parley evaluate --against cover the true difference.

The truth is the difference on a large population. Each trial draws rows from it, with replacement.
"""

import sys
import tempfile
from collections import Counter
from pathlib import Path

import numpy as np
from common import evaluate, settings, table, train, write

CASES = [("binary", "logistic"), ("number", "linear"), ("count", "poisson")]


def main(trials: int = 1000, rows: int = 1000) -> None:
    rng = np.random.default_rng(2)
    with tempfile.TemporaryDirectory() as name:
        scratch = Path(name)
        for task, kind in CASES:
            more = {"weight": "w"} | ({"exposure": "e"} if task == "count" else {})
            training = write(table(rng, 3000, task), scratch / "train.csv")
            full = train(scratch / "full", settings(training, more), {"kind": kind})
            small = train(scratch / "small", settings(training, more, ["a", "city"]), {"kind": kind})
            population = table(rng, 200_000, task)
            truth = evaluate(full, write(population, scratch / "all.csv"), "--against", small)["against"]["differences"]
            header, *lines = (scratch / "all.csv").read_text().splitlines(keepends=True)
            covered: Counter[str] = Counter()
            for _ in range(trials):
                (scratch / "some.csv").write_text(header + "".join(lines[i] for i in rng.choice(len(lines), rows)))
                found = evaluate(full, scratch / "some.csv", "--against", small)["against"]["differences"]
                for metric, d in found.items():
                    covered[metric] += d["low"] <= truth[metric]["difference"] <= d["high"]
            print(kind, ", ".join(f"{metric} {n / trials:.1%}" for metric, n in covered.items()), flush=True)


if __name__ == "__main__":
    main(*map(int, sys.argv[1:]))
