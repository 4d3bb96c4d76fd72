"""Models that are too large for the exact Hessian reach scikit-learn's optimum, in few passes."""

import json
from pathlib import Path

import numpy as np
import pytest
from scipy import sparse
from sklearn import linear_model
from sklearn.datasets import dump_svmlight_file
from sklearn.metrics import log_loss

L2 = 1e-4


def problem(rows):
    """Return correlated numbers in their own units, nested categories with unused ids, and three margins."""
    random = np.random.default_rng(3)
    numbers = random.normal(size=(rows, 1)) + 0.3 * random.normal(size=(rows, 4))
    category = (random.random(rows) ** 2 * 2500).astype(int)
    onehot = [sparse.csr_matrix((np.ones(rows), (np.arange(rows), c))) for c in (category % 20, 3 * category)]
    X = sparse.hstack([np.round(numbers * [0.01, 1, 1, 3] + [0, 0, 2, 0], 4), *onehot], format="csr")
    return X, X @ random.normal(scale=0.4, size=(X.shape[1], 3)), random


def train(command, X, y, **model):
    dump_svmlight_file(X, y, "rows.svm", zero_based=False)
    Path("job.yaml").write_text(json.dumps({"data": "rows.svm", "model": model, "output": "out"}))
    report = json.loads(command("train", "job.yaml", "--json").stdout)
    assert report["epochs"] <= 25
    return report["objective"]


@pytest.mark.parametrize(("kind", "classes"), [("logistic", 2), ("softmax", 3)])
def test_l2(command, kind, classes):
    X, margins, random = problem(8000)
    y = (margins + random.gumbel(size=margins.shape))[:, :classes].argmax(axis=1)
    peer = linear_model.LogisticRegression(alpha=L2 * len(y), solver="newton-cg", tol=1e-8).fit(X, y)
    optimum = log_loss(y, peer.predict_proba(X)) + L2 / 2 * (peer.coef_**2).sum()
    assert train(command, X, y, kind=kind, l2=L2) == pytest.approx(optimum, rel=1e-4)


def test_l1(command, long_run):
    X, margins, random = problem(90_000)
    y = np.round(100 * (margins[:, 0] + random.normal(size=len(margins))))
    optimum = 5412.8049  # scikit-learn takes ten times as long as the job
    if long_run:
        peer = linear_model.Lasso(alpha=0.01, tol=1e-6).fit(X, y)
        optimum = ((peer.predict(X) - y) ** 2).mean() / 2 + 0.01 * abs(peer.coef_).sum()
    assert train(command, X, y, kind="linear", l1=0.01) == pytest.approx(optimum, rel=1e-4)
