"""The variance that the topics of LSI explain, by the definitions of scikit-learn, and the units of its columns."""

import os
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import Any

import numpy as np
import scipy.sparse
from numpy.typing import NDArray
from sklearn.utils.sparsefuncs import mean_variance_axis

from ._corpus import Corpus
from ._errors import ParleyError, warn
from ._matrix import BATCH_VALUES
from ._model import Model
from ._train import Run


@dataclass
class Variance:
    """The variance of the training rows along each topic, and its sum over all columns."""

    rows: float  # their total weight
    of_topics: NDArray[np.float64]
    total: float


class Moments:
    """The mean of each column of a matrix that arrives in parts, and the sum of the squared deviations from it."""

    def __init__(self, parts: Iterable[Any]) -> None:
        self.rows = 0
        self.mean: Any = 0.0
        self.squares: Any = 0.0
        for part in parts:
            self.add(part)

    def add(self, part: Any) -> None:
        """Add the rows of an array or a CSR matrix."""
        mean, variance = mean_variance_axis(part, 0) if scipy.sparse.issparse(part) else (part.mean(0), part.var(0))
        rows, step = part.shape[0], mean - self.mean
        share = rows / (self.rows + rows)
        self.squares += rows * variance + self.rows * share * step**2
        self.mean += share * step
        self.rows += rows


def variance_of(run: Run, rows: Any, earlier: Variance | None = None) -> Variance | None:
    """Return the variance of a job's training rows, or None if the arguments do not determine it.

    `rows` may be None. `earlier` is the variance before an update of a centered model.
    """
    section = run.model.info["job"]["model"]
    if section.get("init") and earlier is None:
        return None
    squares = run.model._arrays["singular_values"].astype(float) ** 2
    if section.get("center") and earlier is None:
        weight = float(run.model._arrays["rows"][0])
        # The mean uses up one row. If the weights are too small to be counts, that is a row of average weight.
        divisor = weight - min(1, weight / max(2, run.report["rows"]))
        return Variance(weight, squares / divisor, squares.sum() / divisor / run.metrics["train"]["explained"])
    features = _features(run.model, rows)
    columns = Moments(_parts(run.model, features))
    count = columns.rows
    data = run.model.info["job"]["data"]
    if count != run.report["rows"] or data.get("holdout") or data.get("weight"):  # These moments are not weighted.
        return None
    if earlier is None:
        # Only the training rows give the singular values.
        total = columns.squares.sum()
        if not _is_close((total + count * columns.mean @ columns.mean) * run.metrics["train"]["explained"], squares):
            return None
        # A squared singular value is the sum of the squares along its topic, so the rows need not be projected, unless
        # their mean makes up nearly all of it. The file of a path may have changed, which its projections show.
        components = run.model._arrays["components"].astype(float)
        of_mean = count * (components @ columns.mean) ** 2
        of_topics = squares - of_mean
        if (projected := (of_mean > 0.9 * squares) | isinstance(rows, str | os.PathLike)).any():
            vectors = np.ascontiguousarray(components[projected].T)
            of_topics[projected] = Moments(part @ vectors for part in _parts(run.model, features)).squares
        same = _is_close((of_topics + of_mean).sum(), squares)
        return Variance(count, of_topics / count, total / count) if same else None
    # The mean of all rows lies between those of the earlier and the new ones, so the earlier mean is not needed.
    arrays = run.model._arrays
    step, both = columns.mean - arrays.get("feature_mean", arrays["mean"]), earlier.rows + count
    total = earlier.total * (earlier.rows - 1) + columns.squares.sum() + step @ step * count * both / earlier.rows
    return Variance(both, squares / (both - 1), total / (both - 1))


def _is_close(total: float, squares: NDArray[np.float64]) -> bool:
    return bool(np.isclose(total, squares.sum(), rtol=1e-3, atol=0))


def _features(model: Model, rows: Any) -> Any:
    """Return the features of rows as a matrix or a corpus, or None if some rows are bad, or cannot be read."""
    if rows is None or isinstance(rows, Corpus):
        return rows
    data = model.info["job"]["data"]
    if model.takes_tables or not hasattr(rows, "shape") or data.keys() & {"text", "hash"} or data.get("scale", 1) != 1:
        try:
            return model.features(rows)
        except ParleyError:
            return None
    return rows


def _parts(model: Model, rows: Any) -> Iterator[Any]:
    """Yield the result of `_features` in parts, as float64."""
    if rows is None:
        return
    if isinstance(rows, Corpus):
        yield from (part.astype(float) for part in model._features_in_parts(rows))
        return
    step = max(1, BATCH_VALUES * rows.shape[0] // max(rows.size, 16 * rows.shape[0], 1))
    for first in range(0, rows.shape[0], step):
        part = rows[first : first + step].astype(float)
        if scipy.sparse.issparse(part):
            part.sum_duplicates()
        yield part


def warn_of_rounding(matrix: NDArray[Any]) -> None:
    """Warn of a column whose values are so close together, for their size, that float32 can hardly tell them apart."""
    if matrix.dtype.kind not in "iuf" or np.can_cast(matrix.dtype, np.float32):
        return
    least, most = matrix.min(axis=0).astype(float), matrix.max(axis=0).astype(float)
    for j in np.flatnonzero((most - least < 2.0**-16 * abs(least)) & (most - least > 2.0**-42 * abs(least))):
        if (matrix[:, j].astype(np.float32) != matrix[:, j]).any():
            warn(f"column {j} of X varies too little around {least[j]:g} for 32-bit floats: subtract its mean first")
            return
