"""Turns the arguments eval_set, eval_metric, eval_sample_weight and eval_group of fit into job keys."""

import os
from collections.abc import Mapping
from typing import Any

import numpy as np
import pyarrow as pa

from ._boosting import has_trees
from ._curves import job_metric, metrics_of
from ._errors import InputError
from ._labels import checked_labels, group_ids
from ._matrix import Matrix, numbers_of
from ._table import column_of, is_documents, is_table, table_of

# A job measures these in each iteration only with run.curve: full, or without a decision threshold.
COSTLY_METRICS = {"auc", "accuracy", "error", "precision", "recall", "f1"}


class Validation:
    """The validation rows of a fit, which become data.test. `X` is None if there are none."""

    def __init__(self, eval_set: Any, metric: Any, weights: Any, group: Any = None) -> None:
        self.X, self._y = _pair_of(eval_set)
        self._weights, self._group = _only(weights), _only(group)
        self.metrics = metrics_of(metric)
        for name, value in ("eval_sample_weight", self._weights), ("eval_group", self._group):
            if value is not None and self.X is None:
                raise InputError(f"{name} describes the rows of eval_set: pass eval_set=[(X, y)] too")

    def add_metrics(self, keys: dict[str, Any], drafted: bool) -> None:
        """Make a job measure the metrics. The first one decides early stopping. A draft holds out rows by itself."""
        if not self.metrics:
            return
        if not drafted and not any(key.startswith(("data.test", "data.holdout")) for key in keys):
            raise InputError("eval_metric needs validation rows: pass eval_set=[(X, y)], or set holdout")
        if any(key.startswith("run.stop.") for key in keys):
            keys.setdefault("run.stop.metric", job_metric(self.metrics[0]))
        if has_trees(keys) and COSTLY_METRICS.intersection(self.metrics):
            keys.setdefault("run.curve", "full")

    def path(self, keys: Mapping[str, Any]) -> dict[str, Any]:
        """Return data.test for a job that trains on files."""
        given = {"data.label.column": self._y, "data.weight.column": self._weights, "data.group": self._group}
        same = all(value is None or (isinstance(value, str) and value == keys.get(key)) for key, value in given.items())
        if not isinstance(self.X, str | os.PathLike) or not same:
            raise InputError("X is a path, so pass a path with the same columns, as in [(path, y)]")
        return {"path": self.X}

    def like_training(self, rows: Any, keys: Mapping[str, Any], classes: Mapping[Any, Any] | None) -> Any:
        """Return data.test in the form of data.train. `rows` is the validated `X`, and `classes` recodes the labels."""
        if isinstance(rows, str | os.PathLike):
            raise InputError("X is in memory, so pass rows in memory too, not a path")
        if is_documents(rows):
            field = keys["data.train"].column_names[0]
            rows = pa.table({field: column_of(field, rows)})
        rows = table_of(rows) if is_table(rows) else Matrix(rows)
        labels = _labels_of(_cells(rows, self._y), len(rows), classes)
        weights = _cells(rows, self._weights, keys.get("data.weight.column"))
        if weights is not None:
            weights = numbers_of("values of eval_sample_weight", weights, len(rows))
        if isinstance(keys["data.train"], Matrix):
            return Matrix(rows.values, labels, weights)
        added = {keys["data.label.column"]: labels}
        if "data.weight.column" in keys:
            added[keys["data.weight.column"]] = np.ones(len(rows)) if weights is None else weights
        elif weights is not None:
            raise InputError("eval_sample_weight needs sample_weight too, which may be all 1")
        if name := keys.get("data.group"):
            added[name] = group_ids(_cells(rows, self._group, name), len(rows), "eval_group")
        table = rows.table() if isinstance(rows, Matrix) else rows
        columns = dict(zip(table.column_names, table.columns, strict=True))
        return pa.table(columns | {name: column_of(name, cells) for name, cells in added.items()})


def _pair_of(eval_set: Any) -> tuple[Any, Any]:
    """Return X and y of [(X, y)] or of a lone (X, y)."""
    lone = isinstance(eval_set, tuple) and len(eval_set) == 2 and not isinstance(eval_set[0], tuple)
    pairs = [eval_set] if lone else [] if eval_set is None else eval_set
    if not isinstance(pairs, list | tuple) or any(not isinstance(p, list | tuple) or len(p) != 2 for p in pairs):
        raise InputError("eval_set must be a list with one pair of rows and labels: [(X, y)]")
    if len(pairs) > 1:
        raise InputError(
            f"eval_set has {len(pairs)} pairs, but Parley takes one: keep the validation rows. "
            "run_.events() has the training loss of each iteration, and model_.evaluate measures other rows"
        )
    return (pairs[0][0], pairs[0][1]) if pairs else (None, None)


def _only(values: Any) -> Any:
    """Return the item of a list that has one for each pair of eval_set. The item may be given without the list."""
    wrapped = isinstance(values, list | tuple) and len(values) == 1 and not isinstance(values[0], int | float)
    return values[0] if wrapped else values


def _cells(rows: Any, given: Any, default: str | None = None) -> Any:
    """Return an argument, or the column that it names. For None that is the column `default`, if the rows have it."""
    names = getattr(rows, "column_names", [])
    if given is None and default in names:
        given = default
    if not isinstance(given, str):
        return given
    if given not in names:
        raise InputError(f"X has no column {given!r}")
    return rows[given].to_pylist()


def _labels_of(y: Any, rows: int, classes: Mapping[Any, Any] | None) -> Any:
    y = checked_labels(y)
    if len(y) != rows:
        raise InputError(f"X has {rows} rows, but y has {len(y)}")
    if not classes:
        return numbers_of("labels", y, rows)
    found, codes = np.unique(y, return_inverse=True)
    if unknown := [name for name in found if name not in classes]:
        raise InputError(f"y has the class {unknown[0]}, which the training rows lack: split with stratify=y")
    return np.array([classes[name] for name in found])[codes]
