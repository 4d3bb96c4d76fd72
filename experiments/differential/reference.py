"""The reference models. They get the rows in plain units, as after a StandardScaler."""

import warnings
from typing import Any

import numpy as np
from sklearn.linear_model import LogisticRegression, PoissonRegressor, Ridge
from sklearn.metrics import hinge_loss
from sklearn.svm import LinearSVC
from statsmodels.genmod import families
from statsmodels.genmod.generalized_linear_model import GLM

from deviance import excess
from rows import Array, Rows

FAMILIES = {"linear": families.Gaussian, "logistic": families.Binomial, "poisson": families.Poisson}
FOLDS = 3


def events(kind: str, rows: Rows) -> int:
    """Return the number of rows of the rarest class, with a count above 0, or with any number."""
    label = rows.label if rows.weight is None else rows.label[rows.weight > 0]
    if rows.truth.ndim == 2:
        return int(np.bincount(label, minlength=rows.truth.shape[1]).min())
    return int(np.count_nonzero(label)) if kind == "poisson" else len(label)


def predict(kind: str, train: Rows, test: Rows) -> tuple[str, Array]:
    """Return the name of the reference and its predictions: statsmodels where no regularization is needed."""
    if train.weight is not None:
        train = train.take(train.weight > 0)
    with warnings.catch_warnings():
        warnings.simplefilter("ignore")  # Collinear columns and weak penalties make the solvers warn.
        common_levels = train.levels <= 10 or len(train.label) >= 100_000
        if kind in FAMILIES and common_levels and events(kind, train) >= 25 * (1 + train.matrix().shape[1]):
            return "statsmodels", unregularized(kind, train, test)
        return "scikit-learn", cross_validated(kind, train, test)


def unregularized(kind: str, train: Rows, test: Rows) -> Array:
    def design(rows: Rows) -> Array:
        return np.hstack([np.ones((len(rows.label), 1)), rows.matrix().toarray()])

    model = GLM(train.label, design(train), FAMILIES[kind](), exposure=train.exposure, var_weights=train.weight)
    mean: Array = model.fit(wls_method="pinv", tol=1e-4).predict(design(test), exposure=test.exposure)
    return np.column_stack([1 - mean, mean]) if kind == "logistic" else mean


def cross_validated(kind: str, train: Rows, test: Rows) -> Array:
    """Choose the L2 regularization strength by stratified folds, and fit all rows with it."""
    strengths = [1e3, 100, 10, 1] if kind == "hinge" else [1e5, 1e3, 100, 30, 10, 3, 1, 0.3, 0.03, 1e-3]
    if kind == "poisson":
        strengths = [1e7, *strengths]
    fold = np.argsort(np.argsort(train.label, kind="stable")) % FOLDS
    parts = [(Learner(kind, train.take(fold != k)), train.take(fold == k)) for k in range(FOLDS)]
    losses: list[float] = []
    for strength in strengths:
        losses.append(sum(learner.fit(strength).loss(held) for learner, held in parts))
        if losses[-1] > 1.02 * min(losses):  # It overfits, and weaker penalties are the slowest to fit.
            break
    return Learner(kind, train).fit(strengths[int(np.nanargmin(losses))]).predict(test)


class Learner:
    """An estimator of scikit-learn on fixed rows. Each fit starts from the one before."""

    def __init__(self, kind: str, rows: Rows) -> None:
        self.kind, self.X, self.y = kind, design_matrix(rows), rows.label
        self.weight = np.ones(len(self.y)) if rows.weight is None else rows.weight / rows.weight.mean()
        if rows.exposure is not None:
            self.y, self.weight = self.y / rows.exposure, self.weight * rows.exposure
        classes = rows.truth.shape[1] if kind == "softmax" else 1
        solver = "newton-cholesky" if self.X.shape[1] * classes <= 100 else "newton-cg"
        self.estimator: Any = {
            "linear": Ridge(solver="cholesky" if isinstance(self.X, np.ndarray) else "sparse_cg", tol=1e-7),
            "poisson": PoissonRegressor(solver="newton-cholesky", warm_start=True, tol=1e-7),
            "hinge": LinearSVC(loss="hinge", intercept_scaling=3, max_iter=500, tol=0.03, random_state=0),
        }.get(kind, LogisticRegression(solver=solver, warm_start=True, tol=1e-6))

    def fit(self, strength: float) -> Learner:
        """Minimize the sum of the losses plus strength/2 times the squared norm of the coefficients."""
        if self.kind in ("linear", "poisson"):
            self.estimator.alpha = strength / (self.weight.sum() if self.kind == "poisson" else 1)
        else:
            self.estimator.C = 1 / strength
        self.estimator.fit(self.X, self.y, sample_weight=self.weight)
        return self

    def predict(self, rows: Rows) -> Array:
        X = design_matrix(rows)
        if rows.truth.ndim == 1:
            return np.asarray(self.estimator.predict(X) * (1 if rows.exposure is None else rows.exposure))
        if self.kind == "hinge":
            return np.asarray(np.eye(2)[self.estimator.predict(X)])
        return np.asarray(self.estimator.predict_proba(X))

    def loss(self, rows: Rows) -> float:
        if self.kind == "hinge":
            return float(hinge_loss(rows.label, self.estimator.decision_function(design_matrix(rows))))
        observed = rows.label if rows.truth.ndim == 1 else np.eye(rows.truth.shape[1])[rows.label]
        return excess(self.kind, observed, self.predict(rows))


def design_matrix(rows: Rows) -> Any:
    return rows.matrix() if rows.categories.size else rows.numbers
