"""Test losses as expectations over the true distribution of each label.

Sampled test labels would add noise: at a base rate of 1e-4, millions of rows could not tell 97% from 100%.
"""

import numpy as np
from scipy.special import kl_div, xlogy
from scipy.stats import poisson

from rows import Array, Rows


def excess(kind: str, truth: Array, predicted: Array) -> float:
    """Return by how much the mean deviance of predictions exceeds that of the truth. Hinge has the error rate."""
    if kind == "linear":
        return float(np.mean((truth - predicted) ** 2))
    if kind == "hinge":
        return float(np.mean(truth.max(axis=1) - truth[np.arange(len(truth)), predicted.argmax(axis=1)]))
    # A probability that is printed as 1 leaves the other class no more than this.
    least = 1e-30 if kind == "poisson" else 2**-25
    return 2 * float(kl_div(truth, np.maximum(predicted, least)).sum()) / len(truth)


def irreducible(kind: str, truth: Array) -> float:
    """Return the mean deviance of the truth itself, for rows in plain units."""
    if kind == "linear":
        return 1
    if kind == "hinge":
        return float(np.mean(1 - truth.max(axis=1)))
    if kind == "poisson":
        counts = np.arange(60)[:, None]
        exact = 2 * (poisson.pmf(counts, truth) * kl_div(counts, truth)).sum(axis=0)
        return float(np.where(truth < 20, exact, 1).mean())
    return -2 * float(xlogy(truth, truth).sum()) / len(truth)


def mean_label(rows: Rows) -> Array:
    """Return the weighted mean of the labels, or the share of each class."""
    labels = rows.label if rows.truth.ndim == 1 else np.eye(rows.truth.shape[1])[rows.label]
    return np.asarray(np.average(labels, axis=0, weights=rows.weight))


def null_model(train: Rows, test: Rows) -> Array:
    """Return the predictions of the model that has only a bias."""
    if train.exposure is not None and test.exposure is not None:
        return np.asarray(mean_label(train) / np.average(train.exposure, weights=train.weight) * test.exposure)
    return np.broadcast_to(mean_label(train), test.truth.shape)
