"""Compares one pass over a stream with the default job on the same file."""

import csv
import json
import math
import random
from pathlib import Path

from rig import Rig, check

ROWS, TEST_ROWS, NUMBERS, ITEMS, SITES = 80_000, 20_000, 8, 2000, 12
# The label of each kind, and its loss.
KINDS = {
    "logistic": ("binary", "logloss"),
    "linear": ("number", "mse"),
    "poisson": ("count", "poisson_deviance"),
    "softmax": ("classes", "logloss"),
    "fm": ("pairs", "logloss"),
    "wide_deep": ("pairs", "logloss"),
}


def label(kind: str, margins: list[float], pairs: float, rng: random.Random) -> float:
    if kind == "classes":
        return rng.choices(range(len(margins)), [math.exp(m) for m in margins])[0]
    if kind == "number":
        return round(100 * (margins[0] + rng.gauss(0, 1)), 2)
    if kind == "count":
        count, time = 0, rng.expovariate(1)
        while time < math.exp(0.4 * margins[0]):
            count, time = count + 1, time + rng.expovariate(1)
        return count
    return int(rng.random() < 1 / (1 + math.exp(-margins[0] - (kind == "pairs") * pairs)))


def write_table(path: Path, kind: str, rows: int) -> None:
    """Writes rows with correlated numeric columns, and two categorical ones, of which the items follow Zipf's law."""
    rng, model = random.Random(rows), random.Random(0)
    outputs = 5 if kind == "classes" else 1
    weights = [[model.gauss(0, 0.5) for _ in range(NUMBERS + ITEMS + SITES)] for _ in range(outputs)]
    with open(path, "w", newline="") as file:
        writer = csv.writer(file)
        writer.writerow([*(f"x{i}" for i in range(NUMBERS)), "item", "site", "y"])
        for item in rng.choices(range(ITEMS), [1 / (i + 1) for i in range(ITEMS)], k=rows):
            common, site = rng.gauss(0, 0.7), rng.randrange(SITES)
            x = [round(common + rng.gauss(0, 1), 3) for _ in range(NUMBERS)]
            margins = [
                sum(a * b for a, b in zip(w, x, strict=False)) + w[NUMBERS + item] + w[NUMBERS + ITEMS + site]
                for w in weights
            ]
            pairs = 0.5 * x[0] * x[1] + (site % 2 - 0.5) * x[2]
            writer.writerow([*x, f"i{item}", f"s{site}", label(kind, margins, pairs, rng)])


def losses(r: Rig) -> None:
    for kind, (labels, metric) in KINDS.items():
        write_table(r.dir / "train.csv", labels, ROWS)
        write_table(r.dir / "test.csv", labels, TEST_ROWS)
        found = []
        for name, run in {"stream": {"run": {"until": "now"}}, "file": {}}.items():
            job = {"data": {"train": "train.csv", "test": "test.csv"}, "model": kind, "output": f"{kind}-{name}", **run}
            (r.dir / "job.yaml").write_text(json.dumps(job))
            found.append(json.loads(r.parley("train", r.dir / "job.yaml", "--json").stdout)["metrics"]["test"][metric])
        stream, file = found
        check(stream <= 1.01 * file, f"{kind}: {metric} {stream:.5g}, from a file {file:.5g}: {stream / file - 1:+.1%}")
