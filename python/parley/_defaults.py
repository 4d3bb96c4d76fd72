"""Settings for small data in memory, where those of the command give poor models."""

import math
from typing import Any

import numpy as np
import scipy.sparse

from ._errors import warn
from ._matrix import Matrix

# A job that has a key with such a beginning says how it is trained (docs/optimizers.md).
METHOD = (
    "optimizer",
    "run.epochs",
    "run.tolerance",
    "run.batch",
    "run.stop",
    "run.consistency",
    "run.wire",
    "model.l1",
    "model.init",
)
SMALL_ROWS, SMALL_COLUMNS = 100_000, 1000


def suit(keys: dict[str, Any], rows: int) -> None:
    """Add settings to the keys of a job of so many rows. Keys that are there stay as they are."""
    kind = keys["model.kind"]
    if kind in ("mlp", "wide_deep"):
        # The 5 epochs of the command are only a handful of steps on a small table.
        keys.setdefault("run.epochs", min(max(5, math.ceil(SMALL_ROWS / max(1, rows))), 1000))
    apart = _scales_apart(keys["data.train"])
    left_open = kind not in ("fm", "mlp", "wide_deep") and not any(key.startswith(METHOD) for key in keys)
    if left_open and rows < SMALL_ROWS and apart > 20:
        # The search for a penalty ends when the gradient has fallen to a hundredth. One large column makes
        # nearly all of the gradient, so the others would not be learned. This is C=1 of scikit-learn instead.
        keys["run.tolerance"] = 1e-7
        keys.setdefault("model.l2", 1 / rows)
    if apart > (10_000 if "run.tolerance" in keys else 1000):
        warn("columns of X are far from 0 or of very different sizes, so the model may be poor: use StandardScaler")


def _scales_apart(rows: Any) -> float:
    """Return the largest value in a sample of a matrix, divided by the least range of a column or by 1."""
    if not isinstance(rows, Matrix) or rows.values.shape[1] > SMALL_COLUMNS:
        return 0
    sample = rows.values[:: max(1, rows.values.shape[0] // 256)].astype(float)
    if scipy.sparse.issparse(sample):
        sample = sample.toarray()
    ranges = np.ptp(sample, axis=0)
    return float(np.abs(sample).max() / max(1, ranges[ranges > 0].min(initial=np.inf)))
