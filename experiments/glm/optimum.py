"""Checks that gamma, tweedie and quantile reach the optimum, with model.l2 0 and with nothing but the kind.

The references are scikit-learn's TweedieRegressor and QuantileRegressor. Exits with 1 if a problem fails.
"""

import sys
import tempfile
import warnings
from pathlib import Path

import numpy as np
from problems import Array, Parley, Problem, arguments, draw
from sklearn.linear_model import QuantileRegressor
from sklearn.metrics import mean_pinball_loss, mean_tweedie_deviance

KINDS = ("quantile", "gamma", "tweedie", "quantile")


def loss(p: Problem, predictions: Array) -> float:
    y, power = p.table["y"], p.model.get("power", 2)
    if p.model["kind"] == "quantile":
        return float(mean_pinball_loss(y, predictions, sample_weight=p.weights, alpha=p.model["quantile"]))
    return float(mean_tweedie_deviance(y, predictions, sample_weight=p.weights, power=power))


def best(p: Problem) -> Array:
    """Return the predictions of the reference."""
    if p.model["kind"] == "quantile":
        x, y = p.matrix[:, 1:], (p.table["y"] - p.offset) / p.unit
        fit = QuantileRegressor(quantile=p.model["quantile"], alpha=0, solver="highs-ipm")
        return np.asarray(fit.fit(x, y, p.weights / p.weights.mean()).predict(x) * p.unit + p.offset)
    return np.asarray(np.exp(p.matrix @ np.asarray(p.start()) + p.offset))


def check(p: Problem, parley: Parley) -> tuple[list[str], list[float], list[int]]:
    """Return the faults, the excess of the training loss without and with the default penalty, and the passes."""
    least, faults, excesses, passes = loss(p, best(p)), [], [], []
    floor = 1e-3 * p.unit if p.model["kind"] == "quantile" else 0  # for optima of 0
    # A penalty gives up about what the parameters gain by chance, which is more where few rows are informative.
    tail = min(q := p.model.get("quantile", 0.5), 1 - q)
    chance = len(p.design) / (len(p.table) * tail)
    for model, limit in ((p.model | {"l2": 0}, 1e-3), (p.model, 1e-3 + 2 * chance)):
        report = parley.train(p.table, p.data, model)
        reached = loss(p, parley.predict())
        excesses.append((reached - least) / max(least, floor))
        passes.append(report["epochs"])
        reported = next(x for key, x in report["metrics"]["train"].items() if key.endswith(("deviance", "loss")))
        if not excesses[-1] <= limit:
            faults.append(f"excess {excesses[-1]:.2g} with {model}")
        if not abs(reported - reached) <= 1e-4 * max(reached, floor):
            faults.append(f"the report has {reported}, not {reached}")
        faults += [w["message"] for w in report["warnings"] if w["code"] not in ("leakage", "missing_value_code")]
    return faults, excesses, passes


def main() -> int:
    args = arguments(__doc__, 100)
    warnings.simplefilter("ignore")
    failed, results = 0, dict[str, list[list[float]]]()
    with tempfile.TemporaryDirectory() as directory:
        for seed in range(args.first, args.first + args.count):
            kind = KINDS[seed % len(KINDS)]
            p = draw(seed, kind, (60, 400, 1000, 3000), inference=False)
            faults, excesses, passes = check(p, Parley(args.parley, Path(directory)))
            results.setdefault(kind, []).append([*excesses, *passes])
            failed += bool(faults)
            if faults or args.verbose:
                shown = [f"{x:.1e}" for x in excesses]
                print(seed, kind, ", ".join(p.traits), *shown, passes, "FAILS" if faults else "", *faults, flush=True)
    for kind, rows in results.items():
        most, median = np.max(rows, axis=0), np.median(rows, axis=0)
        print(f"{kind}: {len(rows)} problems; excess loss with l2 0 at most {most[0]:.1e}, in {median[2]:.0f} passes;")
        print(f"  by default {median[1]:.1e} in the median and at most {most[1]:.1e}, in {median[3]:.0f} passes")
    print(f"{failed} of {args.count} fail")
    return int(failed > 0)


if __name__ == "__main__":
    sys.exit(main())
