"""Tests aggregated, dated and explicitly penalized problems. See README.md."""

import json
import sys
import tempfile
import time
from collections.abc import Callable
from dataclasses import dataclass
from fnmatch import fnmatch
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
from scipy.special import expit, softmax, xlogy
from sklearn.linear_model import LinearRegression, LogisticRegression, PoissonRegressor, Ridge
from threadpoolctl import threadpool_limits

import command
from rows import Array

# The model of each learner, and the family of its labels. A drafted job has no model of ours.
LEARNERS: dict[str, tuple[dict[str, Any], str]] = {
    **{kind: ({"kind": kind}, kind) for kind in ("linear", "logistic", "poisson", "softmax", "hinge", "gamma")},
    "tweedie": ({"kind": "tweedie", "power": 1.5}, "poisson"),
    "quantile": ({"kind": "quantile", "quantile": 0.8}, "quantile"),
    "gam": ({"kind": "logistic", "gam": True}, "logistic"),
    "gam_linear": ({"kind": "linear", "gam": True}, "linear"),
    **{kind: ({"kind": kind, "loss": "logistic"}, "logistic") for kind in ("fm", "mlp", "wide_deep")},
    "fm_linear": ({"kind": "fm", "loss": "squared"}, "linear"),
    "draft": ({}, "logistic"),
}
SERIES = ["level", "trend", "season", "break"]
PENALIZED = ["linear", "logistic", "poisson", "quantile", "fm_linear", "fm"]
SEEDS = 4
QUICK = ["aggregated/logistic/0", "penalized/linear/0"]
TEST_ROWS = 30_000


@dataclass(frozen=True)
class Runner:
    parley: str
    folder: Path

    def predict(self, train: Any, test: Any, model: dict[str, Any], data: dict[str, Any]) -> Array:
        """Train a model on a table, or the drafted job if the model is empty, and predict another table."""
        folder = Path(tempfile.mkdtemp(dir=self.folder))
        rows, new, job, run = (str(folder / name) for name in ("train.csv", "test.csv", "job.yaml", "run"))
        train.to_csv(rows, index=False)
        test.to_csv(new, index=False)
        text = json.dumps({"data": {"train": rows, **data}, "model": model})
        Path(job).write_text(text if model else command.call([self.parley, "data", "profile", rows, "--job"]))
        command.call([self.parley, "train", job, f"output={run}", "--data-dir", str(folder)])
        flags = ["--probabilities"] if model.get("kind") == "softmax" else []
        return np.loadtxt(command.call([self.parley, "predict", run, new, *flags]).splitlines())


def labels(random: np.random.Generator, family: str, margin: Array) -> Array:
    """Return labels with few distinct values, so that rows repeat."""
    match family:
        case "logistic" | "hinge":
            return np.asarray(random.binomial(1, expit(1.5 * margin - 0.5)))
        case "softmax":
            return np.asarray(random.multinomial(1, softmax(np.outer(margin, [-1, 0, 1]), axis=1)).argmax(axis=1))
        case "poisson":
            return np.asarray(random.poisson(np.exp(0.6 * margin)))
        case "gamma":
            return np.asarray(np.ceil(random.gamma(3, np.exp(0.5 * margin))))
    return np.round(2 * (margin + random.normal(size=len(margin))))


def loss(family: str, y: Array, predicted: Array) -> float:
    match family:
        case "logistic":
            return -float(np.mean(np.log(np.maximum(np.where(y == 1, predicted, 1 - predicted), 1e-9))))
        case "softmax":
            return -float(np.mean(np.log(predicted[np.arange(len(y)), y])))
        case "hinge":
            return float(np.mean(y != np.round(predicted)))
        case "poisson":
            return float(np.mean(predicted - xlogy(y, predicted)))
        case "gamma":
            return float(np.mean(y / predicted + np.log(predicted)))
        case "quantile":
            return float(np.mean((y - predicted) * (0.8 - (y < predicted))))
    return float(np.mean((y - predicted) ** 2))


def shortfall(family: str, y: Array, predicted: Array, reference: Array) -> float:
    """Return by how much a loss exceeds that of a reference, as a share of the latter's gain over the null model."""
    null = np.full(len(y), np.quantile(y, 0.8) if family == "quantile" else y.mean())
    if family == "softmax":
        null = np.tile(np.bincount(y) / len(y), (len(y), 1))
    theirs = loss(family, y, reference)
    return (loss(family, y, predicted) - theirs) / (loss(family, y, null) - theirs)


def aggregated(runner: Runner, learner: str, seed: int) -> tuple[bool, str]:
    """Compare a GROUP BY table with its single rows."""
    (model, family), random = LEARNERS[learner], np.random.default_rng([seed, 3])
    rows, levels = [(10_000, 4), (30_000, 60), (20_000, 12), (700_000, 30)][seed % 4]
    count, frequency = rows + TEST_ROWS, 1 / np.arange(1, levels + 1) ** 1.5
    a, b = random.choice(levels, count, p=frequency / frequency.sum()), random.integers(3, size=count)
    x = random.binomial(8, 0.4, count)
    margin = random.normal(size=levels)[a] + np.sin(x) + 0.3 * (b - 1) * (x - 1)
    table = pd.DataFrame({"a": np.char.add("a", a.astype(str)), "b": np.array(list("uvw"))[b], "x": x})
    table["y"] = labels(random, family, (margin - margin.mean()) / margin.std())
    train, test = table[:rows], table[rows:]
    grouped = train.groupby(list(table)).size().reset_index(name="n")
    data = {"holdout": 0.1} if seed % 4 == 2 else {}
    ours = runner.predict(grouped, test, model, {**data, "weight": "n"})
    off = shortfall(family, test["y"].to_numpy(), ours, runner.predict(train, test, model, data))
    return abs(off) <= 0.01, f"{len(grouped)} rows for {rows}: {off:+.2%} of the gain"


def dated(runner: Runner, series: str, seed: int) -> tuple[bool, str]:
    """Compare the drafted job on the last fifth of a series with least squares on the true terms."""
    random = np.random.default_rng([seed, 4])
    day = np.sort(random.integers(random.integers(900, 2500), size=4000))
    x, past = random.normal(size=len(day)), day < 0.8 * day[-1]
    terms = {"level": 0 * day, "trend": day / 500, "season": np.sin(day / 58.13), "break": day > 0.4 * day[-1]}
    weather = np.convolve(random.normal(size=day[-1] + 7), np.ones(7) / 7, "valid")[day]
    y = 10.0 ** random.integers(5) * (20 + x + 2 * terms[series] + weather + random.normal(size=len(day)))
    table = pd.DataFrame({"date": np.datetime64("2015-03-01") + day, "x": x, "y": y})
    design = np.column_stack([x, terms[series]])
    reference = LinearRegression().fit(design[past], y[past]).predict(design[~past])
    ours = runner.predict(table[past], table[~past], {}, {})
    ratio = (loss("linear", y[~past], ours) / loss("linear", y[~past], reference)) ** 0.5
    return ratio <= 1.15, f"{ratio:.3f} times the RMSE of the reference"


def penalized(runner: Runner, learner: str, seed: int) -> tuple[bool, str]:
    """Compare an explicit l2 with scikit-learn, or a tiny one with none, on columns and labels with units."""
    (model, family), random = LEARNERS[learner], np.random.default_rng([seed, 5])
    rows, l2 = 3000, 10.0 ** int(random.integers(-6, 0))
    causes = random.normal(size=(3 * rows, 4))
    y = labels(random, family, causes @ [0.7, -0.5, 0.4, 0])
    if family in ("linear", "quantile"):
        y = (y + 10) * [1e5, 1][seed % 2]
    X = causes * 10.0 ** random.integers(3, size=4) + [0, 2000, 0, 0]
    table = pd.DataFrame(X, columns=list("abcd")).assign(y=y)
    train, test, data = table[:rows], table[rows:], {"features": [{"numeric": name} for name in "abcd"]}
    estimator: Any = {
        "linear": Ridge(alpha=l2 * rows),
        "logistic": LogisticRegression(alpha=l2 * rows, solver="newton-cholesky"),
        "poisson": PoissonRegressor(alpha=l2, solver="newton-cholesky"),
    }.get(learner)
    if estimator is None:
        l2, reference = 1e-12, runner.predict(train, test, {**model, "l2": 0}, data)
    else:
        estimator.fit(X[:rows], y[:rows])
        reference = estimator.predict_proba(X[rows:])[:, 1] if family == "logistic" else estimator.predict(X[rows:])
    off = shortfall(family, y[rows:], runner.predict(train, test, {**model, "l2": l2}, data), reference)
    return abs(off) <= 0.01, f"l2 {l2:g}: {off:+.2%} of the gain"


def main() -> int:
    parser = command.options(__doc__)
    parser.add_argument("--first", type=int, default=0, help="the first seed, for other problems")
    options = parser.parse_args()
    groups: dict[Callable[[Runner, str, int], tuple[bool, str]], list[str]]
    groups = {aggregated: list(LEARNERS), dated: SERIES, penalized: PENALIZED}
    seeds, results = range(options.first, options.first + SEEDS), []
    for check, variant, seed in ((c, v, s) for s in seeds for c in groups for v in groups[c]):
        name, start = f"{check.__name__}/{variant}/{seed}", time.monotonic()
        if not options.all and not any(fnmatch(name, f"*{text}*") for text in options.only or QUICK):
            continue
        with tempfile.TemporaryDirectory(prefix="differential-") as scratch:
            try:
                passed, figure = check(Runner(options.parley, Path(scratch)), variant, seed)
            except command.FailedError as error:
                passed, figure = False, str(error)
        results.append(passed)
        if not passed or options.verbose:
            print(f"{name} {'ok' if passed else 'FAILED'}: {figure} [{time.monotonic() - start:.1f} s]", flush=True)
    print(f"{len(results) - sum(results)} of {len(results)} cases failed")
    return int(not results or not all(results))


if __name__ == "__main__":
    with threadpool_limits(1):
        sys.exit(main())
