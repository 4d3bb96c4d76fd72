"""Measures what outliers, changes of level and heavy tails do to a stream (README.md).

Each seed draws a problem: the format, the columns with their distributions and units, the noise and the optimizer.
"""

import argparse
import copy
import json
import os
import subprocess
import sys
import tempfile
from pathlib import Path

import numpy as np

HEAD, ROWS, TEST = 10_000, 40_000, 5_000
LINEAR = ["linear", "logistic", "hinge", "poisson", "gamma", "tweedie", "quantile", "softmax"]
MODELS = [(kind, kind) for kind in [*LINEAR, "lda"]]
MODELS += [("fm", loss) for loss in ("squared", "logistic", "softmax", "poisson")]
MODELS += [("wide_deep", loss) for loss in ("mse", "logistic", "softmax", "poisson")]
CLASSES = ("logistic", "hinge", "softmax")
METRICS = (
    "perplexity",
    "logloss",
    "hinge_loss",
    "pinball_loss",
    "poisson_deviance",
    "gamma_deviance",
    "tweedie_deviance",
    "mse",
)


class Problem:
    """The rows of a stream, followed by test rows. The columns are y, w (weight), e (exposure) and features."""

    def __init__(self, seed: int, heavy: bool) -> None:
        self.rng = rng = np.random.default_rng(seed)
        self.kind, self.loss = MODELS[seed % len(MODELS)]
        self.format = "libsvm" if self.kind == "lda" or rng.random() < 0.4 else "csv"
        self.optimizer = rng.choice(["", "", "", "sgd", "adam", "ftrl"]) if self.kind in LINEAR else ""
        self.columns: dict[str, np.ndarray] = {}
        n = ROWS + TEST
        if self.kind == "lda":
            counts = rng.poisson(15 * rng.dirichlet([0.2] * 4, n) @ rng.dirichlet([0.3] * 30, 4))
            self.columns = {f"x{i}": counts[:, i] * 1.0 for i in range(30)} | {"y": np.zeros(n)}
            return
        margin = np.zeros(n)
        width = rng.integers(2, 9)
        for i in range(width):
            x = self.feature(n, heavy)
            margin += rng.choice([-1, 1]) * np.clip((x - x.mean()) / x.std(), -6, 6) / width**0.5
            self.columns[f"x{i}"] = x * 10 ** rng.uniform(-3, 4)
        if self.format == "csv" and rng.random() < 0.5:
            self.columns["w"] = rng.lognormal(2, 1.5 if heavy else 0.5, n)
        if self.format == "csv" and self.loss == "poisson":
            self.columns["e"] = rng.uniform(0.1, 1, n)
        self.columns["y"] = self.label(margin, heavy) * 1.0

    def feature(self, n: int, heavy: bool) -> np.ndarray:
        rng = self.rng
        if heavy:
            shapes = [
                rng.lognormal(0, rng.uniform(1, 2), n),
                rng.standard_t(3, n),
                rng.pareto(2, n),
                rng.lognormal(0, 1, n) * (rng.random(n) < 0.02),
                rng.random(n) < 0.002,
            ]
        else:
            shapes = [
                rng.normal(0, 1, n),
                rng.normal(50, 5, n),
                rng.random(n),
                rng.lognormal(0, 0.6, n),
                rng.poisson(2, n),
                rng.exponential(1, n) * (rng.random(n) < 0.2),
                rng.random(n) < 0.7,
            ]
        return np.asarray(shapes[rng.integers(len(shapes))], dtype=float)

    def label(self, margin: np.ndarray, heavy: bool) -> np.ndarray:
        rng = self.rng
        n = len(margin)
        unit = 10 ** rng.uniform(-2, 3)
        mean = np.exp(margin / 2)
        size = rng.lognormal(0, 1.7, n) if heavy else rng.gamma(2, 0.5, n)
        if self.loss == "softmax":
            return np.asarray((np.outer(margin, [-2, 0, 2]) + rng.gumbel(size=(n, 3))).argmax(1))
        if self.loss in CLASSES:
            return np.asarray(margin * rng.uniform(1, 5) + rng.logistic(size=n) > rng.uniform(0, 3))
        if self.loss == "poisson":
            return np.asarray(
                rng.poisson(mean * self.columns.get("e", 1) * (0.005 * size if heavy else 10 ** rng.uniform(-1, 1)))
            )
        if self.loss == "gamma":
            return np.asarray(unit * mean * size)
        if self.loss == "tweedie":
            return np.asarray(unit * rng.poisson(mean * (0.03 if heavy else 0.3)) * size)
        noise = size if heavy else rng.normal(0, 10 ** rng.uniform(-1, 0), n)
        return np.asarray(unit * (margin + noise + rng.choice([0, 20])))

    def changed(self, name: str, rows: slice, factor: float, shift: float = 0) -> Problem:
        other = copy.copy(self)
        x = self.columns[name].copy()
        if rows.step:  # an outlier replaces a 0 too
            x[rows] = np.where(x[rows] == 0, x[x != 0][0], x[rows])
        x[rows] = x[rows] * factor + shift * x.std()
        other.columns = self.columns | {name: x}
        return other

    def text(self, rows: slice) -> str:
        table = np.column_stack(list(self.columns.values()))[rows].tolist()
        if self.format == "csv":
            line = ",".join(["%.7g"] * len(self.columns)) + "\n"
            return ",".join(self.columns) + "\n" + "".join(line % tuple(row) for row in table)
        return "".join(
            f"{y:.7g} " + " ".join(f"{i}:{x:.7g}" for i, x in enumerate(row, 1) if x) + "\n" for *row, y in table
        )

    def job(self) -> dict[str, object]:
        data: dict[str, object] = {"train": {"path": "in", "format": self.format}, "test": "test." + self.format}
        if self.format == "csv":
            data |= {
                key: name for key, name in (("label", "y"), ("weight", "w"), ("exposure", "e")) if name in self.columns
            }
        elif self.kind != "lda":
            data["hash"] = 10
        model: dict[str, object] = {"kind": self.kind}
        if self.kind == "lda":
            model["topics"] = 4
        elif self.kind != self.loss:
            model["loss"] = self.loss
        job: dict[str, object] = {"data": data, "model": model, "run": {"until": "now"}, "output": "out"}
        return job | ({"optimizer": {"kind": self.optimizer}} if self.optimizer else {})

    def train(self, first: str, second: str) -> tuple[float, int]:
        """Trains on the head with one binary, and continues with another. Returns the test loss and clipped rows."""
        with tempfile.TemporaryDirectory() as name:
            work = Path(name)
            (work / "in").mkdir()
            (work / "job.yaml").write_text(json.dumps(self.job()))
            (work / f"test.{self.format}").write_text(self.text(slice(ROWS, None)))
            for i, (binary, rows) in enumerate([(first, slice(HEAD)), (second, slice(HEAD, ROWS))]):
                (work / f"in/{i}.{self.format}").write_text(self.text(rows))
                options = [] if i else ["data.test=null"]
                done = subprocess.run([binary, "train", "job.yaml", *options], cwd=work, capture_output=True, text=True)
                if done.returncode:
                    print(binary, done.stderr.splitlines()[-1], file=sys.stderr)
                    return np.inf, 0
            report = json.loads((work / "out/report.json").read_text())
        metrics = report["metrics"]["test"]
        return next(metrics[name] for name in METRICS if name in metrics), report["stream"].get("clipped_rows", 0)


def outliers(p: Problem, first: str, parley: str) -> dict[str, tuple[float, int]]:
    """Returns the losses relative to the undisturbed run. An earlier release gets a clean head."""
    clean, clipped = p.train(first, parley)
    results = {"clean": (1.0, clipped)}
    start = 0 if first == parley else HEAD
    for name in ("x0", "y", "w", "e"):
        if name not in p.columns or (name == "y" and p.kind == "lda"):
            continue
        one = p.rng.integers(start, 2 * HEAD)
        for how, rows in (("once", slice(one, ROWS, ROWS)), ("often", slice(start + one % 1000, ROWS, 1000))):
            loss, clipped = p.changed(name, rows, 1e4).train(first, parley)
            results[f"{name} {how}"] = loss / clean, clipped
    return results


def levels(p: Problem) -> dict[str, Problem]:
    changes = {}
    for name in ["x0"] if p.loss in (*CLASSES, "lda") else ["x0", "y"]:
        factor, shift = [(2, 0), (10, 0), (100, 0), (1000, 0), (1, 30)][p.rng.integers(5)]
        changes[f"{name}*{factor}+{shift}sd"] = p.changed(name, slice(HEAD + 2000, None), factor, shift)
    return changes


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("study", choices=["outliers", "upgrade", "levels", "tails"])
    parser.add_argument("seeds", type=int, nargs=2, help="the first seed, and the one after the last")
    parser.add_argument("--old", help="a release without clipping, for all studies but outliers")
    args = parser.parse_args()
    parley = os.environ.get("PARLEY", "parley")
    for seed in range(*args.seeds):
        p = Problem(seed, args.study == "tails")
        results = {}
        if args.study in ("outliers", "upgrade"):
            results = outliers(p, args.old if args.study == "upgrade" else parley, parley)
        else:
            for name, q in (levels(p) if args.study == "levels" else {"heavy": p}).items():
                loss, clipped = q.train(parley, parley)
                results[name] = loss / q.train(args.old, args.old)[0], clipped
        cells = [f"{name} {ratio - 1:+.2%} ({clipped})" for name, (ratio, clipped) in results.items()]
        print(seed, p.kind, p.loss, p.format, p.optimizer, "|", " | ".join(cells), flush=True)


if __name__ == "__main__":
    main()
