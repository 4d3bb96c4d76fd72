#!/usr/bin/env python3
"""Compares jobs that say nothing but model.kind with scikit-learn's defaults, with the best of a
search over penalties and passes, and with a constant. Writes results.tsv beside itself.

    compare.py DATA [SET...]
    compare.py --kinds [--only fm,mlp,wide_deep,epochs] DATA [SET...]

With --kinds it compares fm, mlp, wide_deep and the linear kind with run.epochs=10 with the default linear
model, and writes kinds.tsv.

DATA and the sets are explained in README.md. PARLEY names the binary (default: parley). Sets that are in
the file already are left as they are, unless they are named.
"""
import argparse
import csv
import json
import os
import subprocess
import sys
import tempfile
from typing import Any

import numpy as np
import scipy.sparse as sp  # type: ignore[import-untyped]
from sets import SETS, Set
from sklearn.linear_model import LogisticRegression, PoissonRegressor, Ridge  # type: ignore[import-untyped]

HERE = os.path.dirname(os.path.abspath(__file__))
PARLEY = os.path.abspath(p) if os.path.exists(p := os.environ.get("PARLEY", "parley")) else p
METRIC = {"logistic": "logloss", "softmax": "logloss", "linear": "mse", "poisson": "poisson_deviance"}
EPOCHS = "1 2 5 20"
NEWTON = ["optimizer.kind=newton", "run.tolerance=0.01", "run.epochs=200"]
COLUMNS = ["set", "kind", "parts", "metric", "constant", "scikit-learn", "best", "by", "parley", "lost", "passes", "cpu"]
KINDS = ["fm", "mlp", "wide_deep", "epochs"]
KIND_COLUMNS = ["set", "metric", "linear", *(f"{kind}{suffix}" for kind in KINDS for suffix in ("", " %", " cpu"))]


def job(s: Set, part: tuple[str, str], folder: str) -> str:
    """Writes the job of a set, which has nothing but the kind of its model."""
    data: dict[str, Any] = {"train": {"path": part[0]} | s.data.get("train", {}), "test": {"path": part[1]} | s.data.get("test", {})}
    data |= {key: value for key, value in s.data.items() if key not in data}
    data["test"] |= {"format": f} if (f := data["train"].get("format")) else {}
    path = f"{folder}/job.yaml"
    with open(path, "w") as f:
        json.dump({"data": data, "model": {"kind": s.kind}, "output": f"{folder}/out"}, f)
    return path


def parley(*args: str) -> str:
    done = subprocess.run((PARLEY, *args), capture_output=True, text=True)
    if done.returncode:
        sys.exit(f"{' '.join(args)}: {done.stderr}")
    return done.stdout


def train(s: Set, part: tuple[str, str], folder: str, *keys: str) -> tuple[float, int, float]:
    """Returns the metric on the rows that are measured on, the passes and the seconds of processor."""
    before = os.times()
    report = json.loads(parley("train", job(s, part, folder), "--json", "--force", "run.checkpoint=off", *keys))
    after = os.times()
    spent = after.children_user + after.children_system - before.children_user - before.children_system
    return report["metrics"]["test"][METRIC[s.kind]], report["epochs"], spent


def matrix(folder: str, rows: str, s: Set) -> tuple[Any, Any, Any]:
    """Returns the features that Parley makes of rows, their labels and exposure."""
    options = [f"--format={f}"] if (f := s.data.get("train", {}).get("format")) else []
    parley("data", "convert", rows, f"{folder}/rows.npz", "--model", f"{folder}/out", "--force", *options)
    z = np.load(f"{folder}/rows.npz")
    x = sp.csr_matrix((z["data"], z["indices"], z["indptr"]), shape=z["shape"]).astype(np.float64)
    return x, z["labels"].astype(np.float64), z["exposure"].astype(np.float64) if "exposure" in z else np.ones(len(z["labels"]))


def loss(s: Set, predicted: Any, labels: Any, classes: Any, exposure: Any) -> float:
    """Returns the metric of predictions."""
    if s.kind == "linear":
        return float(np.mean((predicted - labels) ** 2))
    if s.kind == "poisson":
        mean = predicted * exposure
        return float(2 * np.mean(mean - labels + np.where(labels > 0, labels * np.log(np.maximum(labels, 1) / mean), 0)) / np.mean(exposure))
    return float(-np.mean(np.log(np.maximum(predicted[np.arange(len(labels)), np.searchsorted(classes, labels)], 1e-300))))


def others(s: Set, part: tuple[str, str], folder: str) -> tuple[float, float]:
    """Returns the metric of a constant, and of scikit-learn with its defaults."""
    if s.name == "mnist":  # its labels are in files of their own
        return float(np.log(10)), float("nan")
    x, y, e = matrix(folder, part[0], s)
    tx, ty, te = matrix(folder, part[1], s)
    width = max(x.shape[1], tx.shape[1])
    x.resize(x.shape[0], width)
    tx.resize(tx.shape[0], width)
    classes, counts = np.unique(y, return_counts=True)
    if s.kind == "linear":
        constant, model = np.full(len(ty), y.mean()), Ridge().fit(x, y)
        return loss(s, constant, ty, classes, te), loss(s, model.predict(tx), ty, classes, te)
    if s.kind == "poisson":
        constant, model = np.full(len(ty), y.sum() / e.sum()), PoissonRegressor().fit(x, y / e, sample_weight=e)
        return loss(s, constant, ty, classes, te), loss(s, model.predict(tx), ty, classes, te)
    shares = loss(s, np.tile(counts / len(y), (len(ty), 1)), ty, classes, te)
    if x.shape[0] * width * len(classes) > 5e9:
        return shares, float("nan")  # takes very long
    return shares, loss(s, LogisticRegression().fit(x, y).predict_proba(tx), ty, classes, te)


def compare(name: str, data: str, work: str) -> dict[str, object]:
    """Returns the line of a set: the means over its parts."""
    s = SETS[name](data, work)
    runs = np.array([train(s, part, work) for part in s.parts])
    beside = np.array([(train(s, part, work, "run.epochs=1"), others(s, part, work))[1] for part in s.parts])
    search = [["run.epochs=" + n] for n in EPOCHS.split()] + [[*NEWTON, "model.l2=" + x] for x in s.penalties.split()]
    found = [(float(np.mean([train(s, part, work, *keys)[0] for part in s.parts])), " ".join(keys)) for keys in search]
    (metric, passes, spent), (constant, sklearn), (best, by) = runs.mean(0), beside.mean(0), min(x for x in found if x[0] == x[0])
    values = [name, s.kind, len(s.parts), METRIC[s.kind], constant, sklearn, best, by, metric, (metric - best) / (constant - best), passes, spent]
    return dict(zip(COLUMNS, [f"{v:.5g}" if isinstance(v, float) else v for v in values]))


def compare_kinds(name: str, data: str, work: str, kinds: list[str]) -> dict[str, object]:
    """Returns the test loss of other kinds, and by how many percent it is above that of the default linear model."""
    s = SETS[name](data, work)
    linear = float(np.mean([train(s, part, work)[0] for part in s.parts]))
    line: dict[str, object] = {"set": name, "metric": METRIC[s.kind], "linear": f"{linear:.5g}"}
    for kind in kinds:
        if s.kind == "poisson" and kind != "epochs":  # the other kinds take no exposure
            continue
        key = "run.epochs=10" if kind == "epochs" else f"model.kind={kind}"
        metric, _, spent = np.mean([train(s, part, work, key) for part in s.parts], axis=0)
        line |= {kind: f"{metric:.5g}", f"{kind} %": f"{100 * (metric / linear - 1):+.1f}", f"{kind} cpu": f"{spent:.1f}"}
    return line


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--kinds", action="store_true")
    parser.add_argument("--only", type=lambda text: text.split(","), default=KINDS)
    parser.add_argument("data")
    parser.add_argument("sets", nargs="*")
    args = parser.parse_args()
    path, columns = (f"{HERE}/kinds.tsv", KIND_COLUMNS) if args.kinds else (f"{HERE}/results.tsv", COLUMNS)
    lines: dict[str, dict[str, Any]] = {}
    if os.path.exists(path):
        with open(path) as f:
            lines = {line["set"]: line for line in csv.DictReader(f, delimiter="\t")}
    with tempfile.TemporaryDirectory() as work:
        for name in args.sets or [n for n in SETS if n not in lines]:
            line = compare_kinds(name, args.data, work, args.only) if args.kinds else compare(name, args.data, work)
            lines[name] = lines.get(name, {}) | line
            print(*(f"{key}={value}" for key, value in line.items()), sep="\t", flush=True)
            with open(path, "w", newline="") as f:
                out = csv.DictWriter(f, columns, delimiter="\t", lineterminator="\n")
                out.writeheader()
                out.writerows(lines[n] for n in SETS if n in lines)


if __name__ == "__main__":
    main()
