"""Translates LightGBM's parameters, and its conventions for their values, to job keys."""

import numbers
from collections.abc import Mapping, Sequence
from typing import Any

import numpy as np

from ._errors import InputError

# The job key of each parameter that has LightGBM's name.
LIGHTGBM_KEYS = {
    "n_estimators": "model.trees",
    "learning_rate": "optimizer.rate",
    "num_leaves": "model.leaves",
    "max_depth": "model.depth",
    "min_child_samples": "model.min_rows",
    "subsample": "model.row_fraction",
    "colsample_bytree": "model.column_fraction",
    "reg_lambda": "model.l2",
    "early_stopping_rounds": "run.stop.patience",
    "monotone_constraints": "model.monotone",
}
# The parameters that make the model boosted trees, unless a kind other than auto is given.
TREE_PARAMETERS = (*LIGHTGBM_KEYS, "trees", "leaves", "depth", "min_rows")
# Those of them that other kinds take too.
SHARED = ("learning_rate", "early_stopping_rounds")
# What other kinds have in place of the rest.
INSTEAD = {"n_estimators": "epochs", "reg_lambda": "l2", "monotone_constraints": "monotone in features"}
# The largest value of model.depth.
MAX_DEPTH = 64


def has_trees(keys: Mapping[str, Any]) -> bool:
    """Report whether a job, or the draft with these keys, is sure to train trees."""
    return keys.get("model.kind") == "gbdt" or "model.trees" in keys


def check_other_kind(given: Mapping[str, Any], kind: str) -> None:
    """Reject the tree parameters that a kind without trees cannot honor."""
    for name in given:
        if name not in SHARED:
            advice = f"use {INSTEAD[name]}" if name in INSTEAD else "remove it"
            raise InputError(f'{name} is for boosted trees, but the kind is {kind!r}: set kind="gbdt", or {advice}')


def boosting_keys(given: Mapping[str, Any], columns: Sequence[str]) -> dict[str, Any]:
    """Return the job keys of the given tree parameters. `columns` names those of X, and is empty for a path."""
    values = {name: _whole(value) for name, value in given.items() if name in LIGHTGBM_KEYS}
    if isinstance(depth := values.get("max_depth"), int) and not 0 < depth <= MAX_DEPTH:
        values["max_depth"] = MAX_DEPTH  # In LightGBM, 0 and less mean no limit.
    if isinstance(rounds := values.get("early_stopping_rounds"), int) and rounds <= 0:
        del values["early_stopping_rounds"]
    if isinstance(rows := values.get("min_child_samples"), int) and rows == 0:
        values["min_child_samples"] = 1  # No leaf is empty anyway.
    if "monotone_constraints" in values:
        values["monotone_constraints"] = _directions(values["monotone_constraints"], columns) or None
    return {LIGHTGBM_KEYS[name]: value for name, value in values.items() if value is not None}


def _whole(value: Any) -> Any:
    """Convert a whole number to an int. Searches draw values such as np.float64(31), which a job refuses as a count."""
    number = isinstance(value, int | float | np.integer | np.floating) and not isinstance(value, bool)
    return int(value) if number and float(value).is_integer() else value


def _directions(constraints: Any, columns: Sequence[str]) -> dict[str, str]:
    """Return model.monotone for a list with 1, -1 or 0 for each column, or a dict by names or positions."""
    if not isinstance(constraints, Mapping):
        if not columns:
            raise InputError('monotone_constraints: with a path, pass a dict by column, such as {"price": -1}')
        if np.shape(constraints) != (len(columns),):
            raise InputError(
                f"monotone_constraints must be a list with 1, -1 or 0 for each of the {len(columns)} columns of X, "
                f"or a dict by column, not {constraints!r}"
            )
        constraints = dict(zip(columns, constraints, strict=True))
    directions = {}
    for column, sign in constraints.items():
        name = str(column)
        if name not in columns and isinstance(column, numbers.Integral) and 0 <= int(column) < len(columns):
            name = columns[int(column)]
        if columns and name not in columns:
            raise InputError(f"monotone_constraints: X has no column {column!r}")
        if sign not in (1, -1, 0):
            raise InputError(f"monotone_constraints: {column!r} has {sign!r}: use 1 (increasing), -1 (decreasing) or 0")
        if sign:
            directions[name] = "increasing" if sign == 1 else "decreasing"
    return directions
