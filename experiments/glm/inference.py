"""Compares parley model summary with statsmodels on generated problems. Exits with 1 if one differs."""

import sys
import tempfile
import warnings
from pathlib import Path
from typing import Any

import numpy as np
from problems import FAMILIES, Array, Parley, Problem, arguments, draw

# The largest differences that pass: estimates in standard errors, AIC absolute per 1,000 rows, the others relative.
LIMITS = {"estimate": 0.01, "std_error": 0.01, "robust": 0.01, "deviance": 1e-4, "null_deviance": 1e-4}
LIMITS |= {"dispersion": 1e-4, "aic": 0.05, "prediction": 1e-3}


def to_raw(p: Problem) -> Array:
    """Return the matrix that turns the reference's coefficients into those of the raw columns."""
    names = list(p.design)
    convert = np.diag([1 / p.scales.get(name, 1) for name in names])
    convert[0, 1:] = [-p.centers.get(name, 0) / p.scales.get(name, 1) for name in names[1:]]
    return convert


def column(summary: dict[str, Any], p: Problem, key: str) -> Array:
    found = {c["name"]: c[key] for c in summary["coefficients"]}
    if set(found) != set(p.design):
        raise RuntimeError(f"the coefficients differ in {set(found) ^ set(p.design)}")
    return np.array([found[name] for name in p.design])


def differences(p: Problem, parley: Parley) -> dict[str, float]:
    report = parley.train(p.table, p.data, p.model)
    if report["warnings"] and {w["code"] for w in report["warnings"]} - {"leakage"}:
        raise RuntimeError(report["warnings"])
    summary, convert, glm = parley.summary(), to_raw(p), p.reference()
    start, options = p.start(), {"tol": 1e-8, "tol_criterion": "params", "maxiter": 20}
    fit = glm.fit(start_params=start, **options)
    robust = p.reference().fit(start_params=fit.params, cov_type="HC0", **options)
    errors, robust_errors = (np.sqrt(np.diag(convert @ f.cov_params() @ convert.T)) for f in (fit, robust))
    mean = fit.predict(p.matrix, offset=p.offset)
    found = {
        "estimate": np.abs(column(summary, p, "estimate") - convert @ fit.params) / errors,
        "std_error": column(summary, p, "std_error") / errors - 1,
        "robust": column(parley.summary("--robust"), p, "std_error") / robust_errors - 1,
        "deviance": summary["deviance"] / fit.deviance - 1,
        "null_deviance": summary["null_deviance"] / null_deviance(glm, start is not None) - 1,
        "dispersion": summary["dispersion"] / fit.scale - 1,
        "aic": (summary["aic"] - fit.aic) / max(1, glm.var_weights.sum() / 1000) if np.isfinite(fit.aic) else 0,
        "prediction": (parley.predict() - mean) / (np.abs(mean) + np.abs(mean).mean()),
    }
    return {key: float(np.abs(x).max()) for key, x in found.items()}


def null_deviance(glm: Any, amounts: bool) -> float:
    start = [np.log(np.mean(glm.endog / np.exp(glm.offset)))] if amounts else None
    null = type(glm)(glm.endog, glm.exog[:, :1], glm.family, offset=glm.offset, var_weights=glm.var_weights)
    return float(null.fit(start_params=start, tol=1e-8, tol_criterion="params").deviance)


def main() -> int:
    args = arguments(__doc__, 100)
    warnings.simplefilter("ignore")
    worst, failed = dict.fromkeys(LIMITS, 0.0), 0
    with tempfile.TemporaryDirectory() as directory:
        for seed in range(args.first, args.first + args.count):
            kind = FAMILIES[seed % len(FAMILIES)]
            p = draw(seed, kind, (60, 400, 400, 3000, 3000, 20_000), inference=True)
            try:
                found = differences(p, Parley(args.parley, Path(directory)))
            except RuntimeError as error:
                faults = [str(error)]
            else:
                worst = {key: max(worst[key], x) for key, x in found.items()}
                faults = [f"{key} {x:.2g}" for key, x in found.items() if not x <= LIMITS[key]]
            failed += bool(faults)
            if faults or args.verbose:
                print(seed, kind, ", ".join(p.traits), "FAILS" if faults else "passes", *faults, flush=True)
    print(f"{failed} of {args.count} fail; largest differences:", *(f"{key} {x:.1e}" for key, x in worst.items()))
    return int(failed > 0)


if __name__ == "__main__":
    sys.exit(main())
