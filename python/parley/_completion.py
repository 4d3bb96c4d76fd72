"""Document completion for a fitted LDA. It follows Evaluate of method/lda, which only runs as part of a job."""

import itertools
from typing import Any

import numpy as np

FOLD_IN_STEPS = 50


def complete(counts: Any, topics: Any, alpha: Any) -> tuple[float, float]:
    """Predict half of the tokens of each row from the others. Return their log-likelihood and their number.

    `counts` is a CSR matrix, and `topics` has the probabilities of its columns, with the shape (topics, terms).
    """
    counts, by_term = counts.sorted_indices(), np.ascontiguousarray(topics.T, dtype=float)
    log_likelihood = tokens = 0.0
    for start, end in itertools.pairwise(counts.indptr):
        row, probabilities = counts.data[start:end].astype(float), by_term[counts.indices[start:end]]
        held = _held_out(row)
        observed, theta = row - held, np.ones(len(alpha)) + alpha
        for _ in range(FOLD_IN_STEPS):
            theta = theta * ((observed / (probabilities @ theta)) @ probabilities) + alpha
        log_likelihood += held @ np.log(probabilities @ theta / theta.sum())
        tokens += held.sum()
    return float(log_likelihood), float(tokens)


def _held_out(row: Any) -> Any:
    """Return the counts of every second token, in the order of the columns. A fractional count is halved."""
    whole = row == np.floor(row)
    return np.where(whole, np.diff(np.cumsum(row * whole) // 2, prepend=0), row / 2)
