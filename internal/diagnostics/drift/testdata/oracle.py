"""Writes oracle.json: Chernoff bounds of the G-test and the rank-sum test, from SciPy's statistics."""

import json
from pathlib import Path

import numpy as np
from scipy import optimize, stats


def case(training: list[int], new: list[int], categories: int = 0) -> dict[str, object]:
    m, n, bins = sum(training), sum(new), np.arange(len(new))
    g = stats.chi2_contingency([training, new], lambda_="log-likelihood")
    degrees = g.dof + 1.5 * max(0, categories - len(bins)) * n / (m + n)
    chernoff = optimize.minimize_scalar(lambda t: -t * g.statistic - degrees / 2 * np.log1p(-2 * t), bounds=(0, 0.5))
    p = np.exp(chernoff.fun)
    if not categories:
        u = stats.mannwhitneyu(bins.repeat(training), bins.repeat(new)).statistic
        p = min(p, 2 * np.exp(-((u - m * n / 2) ** 2) / (m * n * (m + n) / 12) / 2))
    return {"training": training, "new": new, "categories": categories, "p": p}


shifted = [2, 3, 4, 6, 7, 8, 10, 11]
cases = [
    case([50] * 8, shifted),
    case([40, 90, 40], [20, 0, 25]),
    case([50] * 8, shifted, 8),
    case([90, 50, 9], [9, 30, 9], 20),
]
Path("oracle.json").write_text(json.dumps(cases) + "\n")
