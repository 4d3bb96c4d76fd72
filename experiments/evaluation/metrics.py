"""Compares every metric of parley evaluate with scikit-learn's, on the output of parley predict."""

import io
import itertools
import sys
import tempfile
from collections import defaultdict
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
from common import evaluate, parley, settings, table, train, write
from sklearn import metrics as sk
from sklearn.datasets import dump_svmlight_file

Metrics = dict[str, float]
MODELS: list[tuple[str, dict[str, Any]]] = [
    ("binary", {"kind": "logistic"}),
    ("binary", {"kind": "fm", "loss": "logistic"}),
    ("binary", {"kind": "mlp", "loss": "logistic"}),
    ("number", {"kind": "linear"}),
    ("number", {"kind": "wide_deep", "loss": "mse"}),
    ("count", {"kind": "poisson"}),
    ("classes", {"kind": "softmax"}),
    ("classes", {"kind": "mlp", "loss": "softmax"}),
]


def ranks(y: Any, score: Any, predicted: Any, w: Any) -> Metrics:
    m = {"accuracy": sk.accuracy_score(y, predicted), "mean_label": np.average(y, weights=w)}
    for name, function in [("precision", sk.precision_score), ("recall", sk.recall_score), ("f1", sk.f1_score)]:
        m[name] = function(y, predicted, zero_division=np.nan)
    if 0 < y.sum() < len(y):
        m |= {"auc": sk.roc_auc_score(y, score), "pr_auc": sk.average_precision_score(y, score)}
    if w is not None:
        m["weighted_accuracy"] = sk.accuracy_score(y, predicted, sample_weight=w)
        if 0 < w @ y < w.sum():
            m["weighted_auc"] = sk.roc_auc_score(y, score, sample_weight=w)
            m["weighted_pr_auc"] = sk.average_precision_score(y, score, sample_weight=w)
    return m


def expected(task: str, rows: pd.DataFrame, p: Any, weighted: bool, threshold: float = 0.5) -> Metrics:
    y, w = rows.y.to_numpy(), rows.w.to_numpy() if weighted else None
    if task == "classes":
        classes = np.array(["low", "mid", "top"])
        best = classes[p.argmax(1)]
        scores = sk.precision_recall_fscore_support(y, best, average="macro", zero_division=0)
        m = dict(zip(["precision", "recall", "f1"], scores[:3], strict=True), accuracy=sk.accuracy_score(y, best))
        if weighted:
            m["weighted_accuracy"] = sk.accuracy_score(y, best, sample_weight=w)
        return m | {"logloss": sk.log_loss(y, p / p.sum(1, keepdims=True), sample_weight=w, labels=classes)}
    m = {"mean_prediction": np.average(p, weights=w), "mean_label": np.average(y, weights=w)}
    if task == "binary":
        m["logloss"] = sk.log_loss(y, p, sample_weight=w, labels=[0, 1])
        m["ece"] = np.abs(np.bincount(np.searchsorted(np.arange(1, 10) / 10, p), y - p)).sum() / len(y)
        return m | ranks(y, p, p > threshold, w)
    m["mae"] = sk.mean_absolute_error(y, p, sample_weight=w)
    if task == "number":
        m["mse"] = sk.mean_squared_error(y, p, sample_weight=w)
        return m | {"rmse": m["mse"] ** 0.5, "r2": sk.r2_score(y, p, sample_weight=w)}
    e = rows.e.to_numpy()
    share = e if w is None else e * w
    m["poisson_deviance"] = sk.mean_poisson_deviance(y / e, p / e, sample_weight=share)
    return m | {"d2": sk.d2_tweedie_score(y / e, p / e, sample_weight=share, power=1)}


errors: dict[str, list[float]] = defaultdict(list)
failures: list[str] = []


def compare(case: str, got: Metrics, want: Metrics) -> None:
    want = {name: x for name, x in want.items() if np.isfinite(x)}
    if got.keys() != want.keys():
        failures.append(f"{case}: only one side has {got.keys() ^ want.keys()}")
    for name in got.keys() & want.keys():
        errors[name].append(abs(got[name] - want[name]) / max(1, abs(want[name])))
        if errors[name][-1] > 1e-6:
            failures.append(f"{case}: {name} is {got[name]}, not {want[name]}")


def predict(model: Path, path: Path, *flags: str) -> Any:
    return np.loadtxt(io.StringIO(parley("predict", model, path, *flags)))


def tables(scratch: Path, rng: np.random.Generator) -> None:
    formats = itertools.cycle([".csv", ".parquet", ".jsonl"])
    for (task, spec), weighted, ties in itertools.product(MODELS, [False, True], [False, True]):
        more = ({"weight": "w"} if weighted else {}) | ({"exposure": "e"} if task == "count" else {})
        training = write(table(rng, 2000, task, ties=ties), scratch / "train.csv")
        model = train(scratch / "model", settings(training, more), spec)
        tests = {"plain": table(rng, 3000, task, ties=ties)}
        if task == "binary":
            tests["rare"] = table(rng, 20000, task, ties=ties, bias=-7)
            tests |= {f"only {y}": tests["plain"][tests["plain"].y == y] for y in (0, 1)}
        for name, rows in tests.items():
            case = f"{spec} {weighted=} {ties=} {name}"
            path = write(rows, (scratch / "test").with_suffix(next(formats)))
            p = predict(model, path, *["--probabilities"] * (task == "classes"))
            threshold = 0.3 if name == "rare" else 0.5
            got = evaluate(model, path, "--by", "city", *["--threshold", threshold] * (task == "binary"))
            compare(case, got["metrics"], expected(task, rows, p, weighted, threshold))
            assert got["rows"] == len(rows) == sum(s["rows"] for s in got["segments"])
            for s in got["segments"]:
                own = (rows.city == s["value"]).to_numpy()
                compare(f"{case} {s['value']}", s["metrics"], expected(task, rows[own], p[own], weighted, threshold))


def sparse(scratch: Path, rng: np.random.Generator, kind: str, rows: int) -> None:
    """Checks libsvm data by the margins of the exported weights."""
    for name, n in [("train", 2000), ("test", rows)]:
        frame = table(rng, n, "binary")
        x, y = frame[["a", "b", "noise"]].to_numpy(), frame.y.to_numpy()
        dump_svmlight_file(x, 2 * y - 1, str(scratch / f"{name}.svm"), zero_based=False)
    model = train(scratch / "model", {"train": str(scratch / "train.svm")}, {"kind": kind})
    parley("model", "export", model, "--to", "npz", "--out", scratch / f"{kind}.npz")
    tensors = np.load(scratch / f"{kind}.npz")
    margin = (x.astype("f4").astype(float) @ tensors["weights"].astype(float) + tensors["bias"]).astype("f4")
    got, want = evaluate(model, scratch / "test.svm"), ranks(y, margin, margin > 0, None)
    if kind == "hinge":
        compare(kind, got["metrics"], want | {"hinge_loss": sk.hinge_loss(y, margin.astype(float))})
    for name, bound in got.get("error_bounds", {}).items():
        error = abs(got["metrics"][name] - want[name])
        print(f"{rows} rows: {name} is off by {error:.1e}, and its bound is {bound:.1e}")
        if error > bound:
            failures.append(f"{name} is beyond its bound")


def main() -> None:
    rng = np.random.default_rng(1)
    with tempfile.TemporaryDirectory() as scratch:
        tables(Path(scratch), rng)
        sparse(Path(scratch), rng, "hinge", 5000)
        sparse(Path(scratch), rng, "logistic", 2_500_000)
    for name, all_errors in sorted(errors.items()):
        print(f"{name:18} {len(all_errors):4} cases, largest error {max(all_errors):.1e}")
    sys.exit("\n".join(failures) or None)


if __name__ == "__main__":
    main()
