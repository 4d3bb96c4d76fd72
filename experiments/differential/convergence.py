"""Checks that a job on ill-conditioned data either reaches its optimum or warns that it has not converged.

The objective of each saved model is recomputed in float64, and a naive solver continues from that model.
"""

import itertools
import json
import sys
import tempfile
import zlib
from collections import Counter, defaultdict
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import numpy as np
from scipy.optimize import nnls
from scipy.special import expit, logit, xlogy

from command import FailedError, call, options
from rows import Array

SHAPES = ("plain", "scales", "twins", "row")
# The share of its objective that a model may be above the reference. The factorizations are not convex, so that a
# solver which goes on may leave a plateau.
CONVEX_LIMIT, FACTOR_LIMIT = 0.01, 0.05


@dataclass(frozen=True)
class Outcome:
    report: dict[str, Any]
    objective: float  # of the saved model
    optimum: float  # what the reference reaches from there
    misreport: float  # the relative error of the loss in the report


@dataclass(frozen=True)
class Run:
    parley: str
    folder: Path

    def write(self, form: str, x: Array, y: Array) -> dict[str, Any]:
        """Write rows as csv or libsvm, and return the section `data` of a job that takes them as they are."""
        path, names = self.folder / f"rows.{form}", [f"x{j}" for j in range(x.shape[1])]
        if form == "csv":
            np.savetxt(path, np.column_stack([y, x]), "%.9g", ",", header=",".join(["y", *names]), comments="")
            return {"train": str(path), "label": "y", "features": [{"numeric": name} for name in names]}
        np.savetxt(path, np.column_stack([y, x]), ["%.9g", *(f"{j + 1}:%.9g" for j in range(len(names)))])
        return {"train": str(path)}

    def train(self, **job: object) -> dict[str, Any]:
        path = self.folder / "job.yaml"
        path.write_text(json.dumps(job | {"output": str(self.folder / "run")}))
        return dict(json.loads(call([self.parley, "train", str(path), "--json", "--data-dir", str(self.folder)])))

    def saved(self, file: str) -> bytes:
        return (self.folder / "run" / "model" / file).read_bytes()

    def tensor(self, name: str, file: str = "params") -> Array:
        data = self.saved(f"{file}.safetensors")
        start = 8 + int.from_bytes(data[:8], "little")
        about = json.loads(data[8:start])[name]
        first, end = about["data_offsets"]
        return np.frombuffer(data[start + first : start + end], "<f4").reshape(about["shape"]).astype(float)


def single(x: Array) -> Array:
    return x.astype(np.float32).astype(float)


def distort(x: Array, shape: str, random: np.random.Generator) -> Array:
    """Return an ill-conditioned matrix. Except with a huge row, its columns span the same space as before."""
    x = x.copy()
    if shape == "scales":
        x *= random.permutation(np.logspace(-3, 3, x.shape[1])) * random.choice([1, 1000])
    elif shape == "twins":
        x[:, 1:6:2] = x[:, 0:6:2] + 10 ** random.uniform(-5, -2) * x[:, 1:6:2]
    elif shape in ("row", "label"):
        x[random.integers(len(x))] *= 10 ** random.uniform(3, 6)
    return single(x)


def derive(kind: str, margins: Array, y: Array) -> tuple[float, Array, Array]:
    """Return half the mean deviance, and each row's first and second derivative."""
    if kind == "linear":
        return float(np.mean((margins - y) ** 2) / 2), margins - y, np.ones_like(y)
    if kind == "logistic":
        loss = np.logaddexp(0, (1 - 2 * y) * margins)
        return float(loss.mean()), expit(margins) - y, expit(margins) * expit(-margins)
    mean = np.exp(np.minimum(margins, 500))
    return float(np.mean(mean - y * margins + xlogy(y, y) - y)), mean - y, mean


def descend(kind: str, x: Array, y: Array, margins: Array, w: Array, l2: Array) -> tuple[float, float]:
    """Return the objective before and after Newton's method, from the weights w, which have these margins."""
    x, w, l2 = np.column_stack([x, np.ones(len(x))]), np.append(w, 0), np.append(l2, 0)
    start = best = derive(kind, margins, y)[0] + l2 @ w**2 / 2
    for _ in range(60):
        _, first, second = derive(kind, margins, y)
        rows = np.vstack([x * np.sqrt(second / len(x))[:, None], np.diag(np.sqrt(l2 + 1e-30))])
        root: Array = np.asarray(np.linalg.qr(rows, "r"))
        step = -np.linalg.solve(root, np.linalg.solve(root.T, x.T @ first / len(x) + l2 * w))
        for _ in range(50):
            value = derive(kind, margins + x @ step, y)[0] + l2 @ (w + step) ** 2 / 2
            if value < best:
                best, margins, w = value, margins + x @ step, w + step
                break
            step /= 2
        else:
            break
    return float(start), float(best)


def supervised(run: Run, random: np.random.Generator, case: list[str]) -> Outcome:
    solver, shape, kind, form, penalty = case
    rows, columns = int(random.choice([500, 2000])), int(random.choice([6, 12, 30]))
    z = random.normal(size=(rows, columns))
    truth = z @ random.normal(size=columns) / np.sqrt(columns) + np.cos(2 * z[:, 0]) / 2
    labels = {
        "linear": truth + 0.3 * random.normal(size=len(z)),
        "logistic": random.binomial(1, expit(2 * truth)),
        "poisson": random.poisson(np.exp(truth)),
    }
    x, y = distort(z, shape, random), single(np.asarray(labels[kind]))
    if shape == "label":  # the label of the huge row is huge too
        y = single(y * x[:, 0] / z[:, 0])
    data = run.write(form, x, y)
    model: dict[str, object] = {"kind": kind} if penalty == "auto" else {"kind": kind, "l2": float(penalty)}
    if solver == "gam":
        report = run.train(data=data, model=model | {"gam": True})
    elif solver == "newton":  # the default at this size
        report = run.train(data=data, model=model)
    else:
        report = run.train(data=data, model=model, optimizer={"kind": solver})
    w = run.tensor("weights")[-x.shape[1] :]
    margins = x @ w + run.tensor("bias")
    if penalty == "auto":  # the chosen penalty is for standardized columns
        l2 = next(d["value"] for d in report["decisions"] if d.get("key") == "model.l2") * x.var(axis=0)
    else:
        l2 = np.full(len(w), float(penalty))
    if solver == "gam":  # the reference only changes the slopes of the curves, which are flat beyond their knots
        means = np.loadtxt(call([run.parley, "predict", str(run.folder / "run"), data["train"]]).split())
        margins = means if kind == "linear" else (logit if kind == "logistic" else np.log)(means + 1e-99).clip(-50, 50)
        for axis in json.loads(run.saved("model.json"))["job"]["model"]["basis"].get("axes") or []:
            j = axis["first"] - report["columns"]
            x[:, j] = x[:, j].clip(axis["knots"][0], axis["knots"][-1])
    metric, times = {"linear": ("mse", 2), "logistic": ("logloss", 1), "poisson": ("poisson_deviance", 2)}[kind]
    misreport = report["metrics"]["train"][metric] / (times * derive(kind, margins, y)[0]) - 1
    return Outcome(report, *descend(kind, x, y, margins, w, l2), misreport)


def nonnegative(h: Array, x: Array, l2: float) -> Array:
    """Return the W >= 0 that minimizes |X - WH|² + l2·|W|²."""
    q, r = np.linalg.qr(np.vstack([h.T, np.sqrt(l2) * np.eye(len(h))]))
    return np.array([nnls(r, b, maxiter=1000)[0] for b in x @ q[: h.shape[1]]])


def nmf(run: Run, random: np.random.Generator, case: list[str]) -> Outcome:
    n, m, k, l2 = 200, 30, int(random.choice([3, 5, 8])), float(case[2])
    x = random.gamma(0.5, size=(n, k)) @ random.gamma(0.5, size=(k, m)) + random.gamma(0.5, size=(n, m))
    x = distort(x, case[1], random)
    report = run.train(data=run.write("libsvm", x, np.zeros(n)), model={"kind": "nmf", "topics": k, "l2": l2})
    h, objectives = run.tensor("topics")[:, -m:], []
    for _ in range(50):
        w = nonnegative(h, x, m * l2)
        objectives.append((np.sum((x - w @ h) ** 2) + l2 * (m * np.sum(w**2) + n * np.sum(h**2))) / (2 * n))
        h = nonnegative(w.T, x.T, n * l2).T
    return Outcome(report, objectives[0], min(objectives), report["objective"] / objectives[0] - 1)


def als(run: Run, random: np.random.Generator, case: list[str]) -> Outcome:
    n, m, k, l2 = 200, 60, int(random.choice([4, 8, 16])), float(case[2])
    rates = random.gamma(0.3, size=(n, 5)) @ random.gamma(0.3, size=(5, m)) / 2
    weights = distort(random.poisson(rates).astype(float), case[1], random)
    path = run.folder / "events.csv"
    path.write_text("user,item,w\n" + "".join(f"u{u},i{i},{weights[u, i]:.9g}\n" for u, i in np.argwhere(weights)))
    data = {"train": str(path), "user": "user", "item": "item", "weight": "w"}
    report = run.train(data=data, model={"kind": "als", "rank": k, "l2": l2, "alpha": 1})
    ids = json.loads(run.saved("transform.json"))
    weights = weights[np.ix_(*([int(name[1:]) for name in ids[side]] for side in ("users", "items")))]

    def solve(other: Array, w: Array) -> Array:
        matrices = (other.T * (1 + w)[:, None, :]) @ other + l2 * np.eye(k)
        return np.asarray(np.linalg.solve(matrices, (((1 + w) * (w > 0)) @ other)[..., None])[..., 0], float)

    users, items, objectives = run.tensor("factors", "users"), run.tensor("factors"), []
    for _ in range(50):
        loss = np.sum((1 + weights) * ((weights > 0) - users @ items.T) ** 2)
        objectives.append(loss + l2 * (np.sum(users**2) + np.sum(items**2)))
        users = solve(items, weights)
        items = solve(users, weights.T)
    misreport = report["objective"] * report["rows"] / objectives[0] - 1
    return Outcome(report, objectives[0], min(objectives), misreport)


def cases() -> Iterator[tuple[str, ...]]:
    solvers, kinds, penalties = ("newton", "quasi_newton"), ("linear", "logistic", "poisson"), ("auto", "0", "1e-4")
    yield from itertools.product(solvers, SHAPES, kinds, ["libsvm"], penalties)
    # In a table, preprocessing would replace the values of a huge row.
    yield from itertools.product([*solvers, "gam"], ("scales", "twins"), kinds, ["csv"], ["0"])
    yield from itertools.product(solvers, ["label"], ["linear"], ["libsvm"], penalties)
    yield from itertools.product(["lbfgs"], SHAPES, kinds, ["libsvm"], ("0", "1e-4"))
    yield from itertools.product(["gam"], SHAPES, kinds, ["libsvm"], ["0"])
    yield "gam", "label", "linear", "libsvm", "0"
    yield from itertools.product(["nmf"], SHAPES, ("0", "1e-3"))
    yield from itertools.product(["als"], SHAPES, ("0.1", "5"))


def check(parley: str, name: str) -> tuple[str, str]:
    """Return the verdict on a case, and its figures."""
    case = name.split("/")[:-1]
    fit = {"nmf": nmf, "als": als}.get(case[0], supervised)
    with tempfile.TemporaryDirectory(prefix="convergence-") as folder:
        try:
            o = fit(Run(parley, Path(folder)), np.random.default_rng(zlib.crc32(name.encode())), case)
        except FailedError as error:
            return "FAILS", str(error)
    excess, codes = o.objective / o.optimum - 1, [w["code"] for w in o.report.get("warnings", [])]
    figures = f"excess {excess:.2g}, report off by {o.misreport:.1g}, {o.report['epochs']} passes {' '.join(codes)}"
    reached = excess <= (CONVEX_LIMIT if fit is supervised else FACTOR_LIMIT)
    if "not_converged" not in codes:
        return "converges" if reached and abs(o.misreport) <= CONVEX_LIMIT else "FAILS", figures
    if case[1] == "plain":
        return "FAILS", figures
    return "warns within the limit" if reached else "warns", figures


def main() -> int:
    parser = options(__doc__)
    parser.add_argument("--first", type=int, default=0, help="the first seed")
    args = parser.parse_args()
    verdicts = defaultdict[str, Counter[str]](Counter)
    for case, seed in itertools.product(cases(), range(args.first, args.first + (4 if args.all else 1))):
        name = "/".join([*case, str(seed)])
        if args.only and not any(text in f"/{name}" for text in args.only):
            continue
        verdict, figures = check(args.parley, name)
        verdicts[case[0]][verdict] += 1
        if verdict == "FAILS" or args.verbose:
            print(f"{name} {verdict}: {figures}", flush=True)
    for solver, counts in verdicts.items():
        print(solver, dict(counts))
    return int(any(counts["FAILS"] for counts in verdicts.values()))


if __name__ == "__main__":
    sys.exit(main())
