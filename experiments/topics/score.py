"""The quality of topics, computed in the same way for every tool. README.md defines the measures."""

import itertools
from typing import Any

import numpy as np

from corpus import Counts

FOLD_IN_STEPS, ALPHA_SUM = 50, 5
UNIFORM_SHARE = 1e-6
TOP_TERMS = 10


def perplexity(topics: Any, test: Counts) -> float:
    """Document completion. `topics` has a row of non-negative weights for each topic."""
    k, terms = topics.shape
    by_term = np.array(topics.T, float, order="C")
    by_term *= (1 - UNIFORM_SHARE) / by_term.sum(axis=0)
    by_term += UNIFORM_SHARE / terms
    test = test.sorted_indices()
    loss = tokens = 0.0
    for start, end in itertools.pairwise(test.indptr):
        counts, probabilities = test.data[start:end], by_term[test.indices[start:end]]
        held = np.diff(np.cumsum(counts) // 2, prepend=0)
        seen = counts > held
        observed, of_observed = (counts - held)[seen], probabilities[seen]
        theta = np.ones(k)  # Its scale has no effect on a step.
        for _ in range(FOLD_IN_STEPS):
            theta = theta * ((observed / (of_observed @ theta)) @ of_observed) + ALPHA_SUM / k
        loss -= held @ np.log(probabilities @ theta / theta.sum())
        tokens += held.sum()
    return float(np.exp(loss / tokens))


def npmi(topics: Any, train: Counts) -> float:
    """The mean over all topics and all pairs of their top terms."""
    occurs, pairs = (train > 0).astype(float).tocsc(), np.triu_indices(TOP_TERMS, 1)
    values = []
    for topic in topics:
        top = occurs[:, np.argsort(-topic, kind="stable")[:TOP_TERMS]]
        shares = (top.T @ top).toarray() / train.shape[0]
        joint, independent = shares[pairs], np.outer(shares.diagonal(), shares.diagonal())[pairs]
        with np.errstate(divide="ignore", invalid="ignore"):
            values.append(np.select([joint == 0, joint == 1], [-1, 1], np.log(independent) / np.log(joint) - 1))
    return float(np.mean(values))


def frobenius_error(matrix: Any, vectors: Any, topics: Any) -> float:
    """‖X - WH‖, without forming WH."""
    w, h = vectors.astype(float), topics.astype(float)
    return float(np.sqrt(matrix.power(2).sum() - 2 * np.vdot(w, matrix @ h.T) + np.vdot(w.T @ w, h @ h.T)))
