"""Compares the holdout loss that parley train reports with the loss on fresh rows, on generated problems.

python3 experiments/validation/holdout.py PARLEY [PROBLEMS [KIND...]]
"""

import csv
import datetime
import json
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import numpy as np
from numpy.typing import NDArray

Floats = NDArray[np.floating]
Ints = NDArray[np.integer]

# For each kind: the model section of its job, its label column, and the metric that is compared.
KINDS = {
    "logistic": ("{kind: logistic}", "binary", "logloss"),
    "hinge": ("{kind: hinge}", "binary", "accuracy"),
    "softmax": ("{kind: softmax}", "class", "logloss"),
    "linear": ("{kind: linear}", "number", "mse"),
    "quantile": ("{kind: quantile, quantile: 0.7}", "number", "pinball_loss"),
    "poisson": ("{kind: poisson}", "count", "poisson_deviance"),
    "gamma": ("{kind: gamma}", "amount", "gamma_deviance"),
    "tweedie": ("{kind: tweedie, power: 1.5}", "claim", "tweedie_deviance"),
    "additive": ("{kind: logistic, gam: true}", "binary", "logloss"),
    "gbdt": ("{kind: gbdt}", "binary", "logloss"),
    "fm": ("{kind: fm}", "binary", "logloss"),
    "mlp": ("{kind: mlp}", "binary", "logloss"),
    "wide_deep": ("{kind: wide_deep}", "binary", "logloss"),
}
SHAPES = ["categories", "terms", "crosses", "groups", "times"]
FRESH_ROWS, HOLDOUT, DAYS = 6000, 0.25, 400


class Problem:
    """A distribution of rows whose labels depend on values that occur only once or twice in the training data."""

    def __init__(self, seed: int) -> None:
        self.random = np.random.default_rng(seed)
        self.shape = SHAPES[seed % len(SHAPES)]
        self.rows = int(self.random.integers(1000, 3000))
        self.values = int(self.rows * self.random.uniform(0.3, 1.2))
        self.effects = self.random.normal(0, self.random.uniform(1, 2.5), self.values)
        self.fold = int(self.random.integers(4)) if self.shape != "times" else 0

    def write(self, path: Path, rows: int, first_day: int) -> tuple[dict[str, Floats], Ints]:
        """Writes new rows, and returns their labels by column and the independent cluster of each row."""
        r = self.random
        value, x = r.integers(self.values, size=rows), r.normal(size=rows)
        day = r.integers(first_day, DAYS, size=rows)
        cluster = np.arange(rows) // (4 if self.shape == "groups" else 1)
        margin = self.effects[value] + 0.5 * x
        if self.shape == "groups":
            margin += r.normal(size=rows)[cluster]
        if self.shape == "times":
            margin += day / DAYS - 0.5
        mean, noisy = np.exp(margin / 3), margin + r.logistic(size=rows)
        labels: dict[str, Floats] = {
            "binary": 1.0 * (noisy > 0),
            "class": 1.0 * np.digitize(noisy, [-1, 1]),
            "number": margin + r.normal(size=rows),
            "count": 1.0 * r.poisson(2 * mean),
            "amount": r.gamma(4, mean / 4),
            "claim": r.poisson(mean) * r.gamma(4, 0.25, size=rows),
        }
        columns = {
            "x": x,
            "shop": [f"s{v}" for v in value],
            "text": [f"common{r.integers(20)} rare{v} other{r.integers(self.values)}" for v in value],
            "a": [f"a{v % 40}" for v in value],
            "b": [f"b{v // 40}" for v in value],
            "customer": [f"{path.stem}{c}" for c in cluster],
            "day": [datetime.date(2024, 1, 1) + datetime.timedelta(int(d)) for d in day],
            **labels,
        }
        with path.open("w", newline="") as f:
            csv.writer(f).writerows([list(columns), *zip(*columns.values(), strict=True)])
        return labels, cluster

    def data_keys(self, kind: str) -> str:
        """Returns the keys of the job's data section that make features and hold out rows."""
        shop = "{numeric: x}, {category: shop, min_count: 2}"
        if self.shape == "terms" and kind != "gbdt":  # trees take no text
            return "features: [{numeric: x}], text: {field: text, min_df: 2}"
        if self.shape == "crosses":
            return "features: [{numeric: x}, {category: a}, {cross: [a, b], min_count: 2}]"
        if self.shape == "groups":
            return f"features: [{shop}], split: {{group: customer}}"
        if self.shape == "times":
            return f"features: [{shop}, {{time: day, parts: [weekday, trend]}}], split: {{time: day}}"
        return f"features: [{shop}]"


def row_losses(metric: str, y: Floats, p: Floats) -> Floats:
    """Returns the loss of each row, given its label and its prediction."""
    losses: Floats
    if p.ndim == 2:
        losses = -np.log(p[np.arange(len(y)), y.astype(int)])
    elif metric == "logloss":
        losses = -np.log(np.maximum(1e-15, np.where(y > 0, p, 1 - p)))
    elif metric == "accuracy":  # hinge predicts classes
        losses = 1.0 * (y == p)
    elif metric == "mse":
        losses = (y - p) ** 2
    elif metric == "pinball_loss":
        losses = np.maximum(0.7 * (y - p), 0.3 * (p - y))
    elif metric == "poisson_deviance":
        losses = 2 * (y * np.log(np.maximum(y, 1e-300) / p) - y + p)
    elif metric == "gamma_deviance":
        losses = 2 * (np.log(p / y) + y / p - 1)
    else:
        losses = 4 * (y / np.sqrt(p) + np.sqrt(p) - 2 * np.sqrt(y))
    return losses


def run(*command: str | Path) -> str:
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        sys.exit(f"{command}: {done.stderr}")
    return done.stdout


def measure(parley: str, seed: int, kinds: list[str]) -> list[tuple[float, float]]:
    """Returns for each kind the holdout loss minus that of fresh rows: in standard errors, and as a share."""
    problem, results = Problem(seed), []
    with tempfile.TemporaryDirectory() as name:
        work = Path(name)
        problem.write(work / "train.csv", problem.rows, 0)
        first_day = round(DAYS * (1 - HOLDOUT)) if problem.shape == "times" else 0
        labels, cluster = problem.write(work / "fresh.csv", FRESH_ROWS, first_day)
        for kind in kinds:
            model, label, metric = KINDS[kind]
            data = (
                f"train: train.csv, label: {label}, holdout: {HOLDOUT}, fold: {problem.fold}, {problem.data_keys(kind)}"
            )
            (work / "job.yaml").write_text(f"{{data: {{{data}}}, model: {model}, output: {kind}}}")
            reported = json.loads(run(parley, "train", work / "job.yaml", "--json"))["metrics"]["holdout"][metric]
            options = ["--probabilities"] if kind == "softmax" else []
            lines = run(parley, "predict", work / kind, work / "fresh.csv", *options).splitlines()
            predictions = np.loadtxt([line.replace(",", " ") for line in lines[-FRESH_ROWS:]])
            losses = row_losses(metric, labels[label], predictions)
            means = np.bincount(cluster, losses) / np.bincount(cluster)
            held_clusters = len(means) * HOLDOUT * problem.rows / FRESH_ROWS
            error = means.std() * np.sqrt(1 / held_clusters + 1 / len(means))
            results.append(((reported - losses.mean()) / error, reported / losses.mean() - 1))
    return results


def main() -> None:
    parley, problems = sys.argv[1], int(sys.argv[2]) if len(sys.argv) > 2 else 60
    kinds = sys.argv[3:] or list(KINDS)
    with ThreadPoolExecutor(2) as pool:
        results = np.array(list(pool.map(lambda seed: measure(parley, seed, kinds), range(problems))))
    print("| kind | mean z | root mean square of z | lowest z | highest z | mean difference |\n" + "| --- " * 6 + "|")
    for i, kind in enumerate(kinds):
        z, share = results[:, i, 0], results[:, i, 1]
        spread = np.sqrt(np.mean(z**2))
        print(f"| {kind} | {z.mean():.2f} | {spread:.2f} | {z.min():.1f} | {z.max():.1f} | {share.mean():.1%} |")
    # Without a leak each z is standard normal, so the mean of n of them has the standard deviation 1 / sqrt(n).
    sys.exit(int(np.abs(results[:, :, 0].mean(axis=0)).max() > 3.5 / np.sqrt(problems)))


if __name__ == "__main__":
    main()
