"""Writes oracle.json: a Gaussian process of scikit-learn, and its expected improvement by quadrature."""

import json
from pathlib import Path

import numpy as np
from scipy import stats
from sklearn.gaussian_process import GaussianProcessRegressor
from sklearn.gaussian_process.kernels import Matern

rng = np.random.default_rng(1)
points, queries = rng.random((9, 2)).round(2), rng.random((6, 2)).round(2)
losses = np.exp(3 * points[:, 0] + np.sin(5 * points[:, 1])).round(2)
normalized = stats.zscore(np.log1p((losses - losses.min()) / (np.median(losses) - losses.min())))
scales, noise = [0.3, 0.7], 0.1
process = GaussianProcessRegressor(Matern(scales, nu=2.5), alpha=noise, optimizer=None).fit(points, normalized)
best = process.predict(points).min()

oracle = {
    "points": points.tolist(),
    "losses": losses.tolist(),
    "scales": scales,
    "noise": noise,
    "likelihood": process.log_marginal_likelihood() + len(points) / 2 * np.log(2 * np.pi),
    "queries": [
        {"at": at.tolist(), "want": [mean, deviation, stats.norm(best - mean, deviation).expect(lb=0)]}
        for at, mean, deviation in zip(queries, *process.predict(queries, return_std=True), strict=True)
    ],
}
Path("oracle.json").write_text(json.dumps(oracle) + "\n")
