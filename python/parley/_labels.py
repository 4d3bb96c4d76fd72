"""Validates the labels and groups of training and validation rows."""

from typing import Any

import numpy as np
from sklearn.utils import assert_all_finite, column_or_1d

from ._errors import InputError
from ._matrix import reject_masked
from ._table import collected, column_of


def checked_labels(y: Any) -> Any:
    """Return labels as an array without missing values."""
    reject_masked(y)
    y = column_or_1d(collected(y), warn=True)
    if y.dtype == object and column_of("y", y).null_count:
        raise InputError("y has missing values (None or NaN): drop these rows")
    assert_all_finite(y, input_name="y")
    return y


def group_ids(group: Any, rows: int, name: str = "group") -> Any:
    """Return the id of each row's group, given these ids or the sizes of consecutive groups."""
    if group is None:
        raise InputError(f"a ranking needs the group of each row: pass {name}, with a column name, ids or sizes")
    if len(group) == rows:
        return column_of("group", group)
    sizes = np.asarray(group)
    if sizes.dtype.kind not in "iuf" or (sizes < 0).any() or (sizes % 1).any() or sizes.sum() != rows:
        raise InputError(f"{name} has {len(sizes)} values: pass an id for each of {rows} rows, or sizes with that sum")
    return np.repeat(np.arange(len(sizes)), sizes.astype(int))
