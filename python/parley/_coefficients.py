"""The weights of a linear model in the units of the raw columns."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ._inputs import input_columns
from ._model import Model


@dataclass(frozen=True)
class Coefficients:
    """`weights` has a row for each output and a column for each feature. `names` is None for unnamed ones."""

    weights: NDArray[np.float64]
    bias: NDArray[np.float64]
    names: list[str] | None


def coefficients(model: Model, columns: Sequence[str]) -> Coefficients:
    """Return the coefficients of a model. `columns` are those of its training table, if known.

    A non-linear model raises AttributeError, so that `hasattr(estimator, "coef_")` is false.
    """
    tensors = {tensor["name"] for tensor in model.info["tensors"]}
    if "effects" in tensors:
        raise AttributeError("an additive model has curves instead of coefficients: see model_.effects()")
    if tensors != {"weights", "bias"}:
        raise AttributeError(f"a model of kind {model.kind} is not linear: see model_.arrays()")
    arrays = model._arrays
    weights, bias = np.atleast_2d(arrays["weights"]).astype(float), arrays["bias"].astype(float)
    names = arrays["names"].tolist() if "names" in arrays else None
    if not model.takes_tables:
        return Coefficients(weights, bias, names)
    if names is None:
        raise AttributeError(
            "hashed features share their weights, so columns have no coefficients: see model_.arrays()"
        )
    factor, offset = _standardization(model._transform, names)
    used = input_columns(model._inputs.recipe) | {*model._inputs.texts, *model._inputs.recipe.get("vectors", ())}
    if (column := model._inputs.recipe.get("offset")) and column not in used:
        names[-1], used = column, used | {column}  # with the coefficient 1
    return _by_columns(Coefficients(weights * factor, bias + weights @ offset, names), columns, used)


def _standardization(transform: Mapping[str, Any], names: list[str]) -> tuple[NDArray[Any], NDArray[Any]]:
    """Return the factor and the offset that turn each raw value, or its logarithm, into the model's feature."""
    factor, offset, at = np.ones(len(names)), np.zeros(len(names)), 0
    for feature, block in zip(transform["recipe"].get("features", []), transform.get("blocks", []), strict=True):
        if feature["kind"] != "numeric":
            continue
        name = feature["column"] + (".trend" if feature.get("trend") else "")
        at = names.index(name, at)  # Terms come last, so one that is spelled like a column is not found.
        if not feature.get("logs"):
            factor[at] = feature["scale"]
        if feature.get("standardize"):
            factor[at] /= block["deviation"]
            offset[at] = -block.get("mean", 0) / block["deviation"]
        if block.get("constant"):
            factor[at] = offset[at] = 0
        at += 1
    return factor, offset


def _by_columns(found: Coefficients, columns: Sequence[str], used: set[str]) -> Coefficients:
    """Give unused columns the coefficient 0, and keep the order of the table if each column has one coefficient.

    scikit-learn's feature selection maps coefficient j to column j whenever their counts agree.
    """
    unused = [name for name in columns if name not in used]
    names, weights = [*(found.names or []), *unused], np.pad(found.weights, [(0, 0), (0, len(unused))])
    if sorted(names) == sorted(columns):
        position = {name: j for j, name in enumerate(names)}
        names, weights = list(columns), weights[:, [position[name] for name in columns]]
    return Coefficients(weights, found.bias, names)
