"""The SHAP values of trees by input column, in the layout of LightGBM's pred_contrib."""

from collections.abc import Mapping, Sequence
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ._errors import InputError
from ._model import Model, _table_from

# What joins the names of a cross's parts.
CROSS = "\N{MULTIPLICATION SIGN}"


def contributions(model: Model, rows: Any, columns: Sequence[str]) -> NDArray[np.float64]:
    """Return a value for each of `columns` and then the base value, and that for each of more than two classes.

    The features that are derived from a column are summed into it. The columns of a cross get equal shares.
    """
    if model.kind != "gbdt":
        raise InputError(
            f'pred_contrib is for boosted trees, but the model is of kind {model.kind}: fit with kind="gbdt", '
            "or use model_.predict_table(X, explain=N)"
        )
    with model._on_disk() as scratch:
        source = model._source(rows, scratch)
        table = _table_from(scratch, "predict", "--shap", "--max-bad-rows=0", scratch, "--", source)
    names = table.column_names
    first = next(j for j, name in enumerate(names) if name.startswith("shap_"))
    bases = [j for j, name in enumerate(names) if name.startswith("expected")]
    values = np.column_stack([column.to_numpy() for column in table.columns[first : bases[-1] + 1]])
    if not model.takes_tables:
        return values
    prefix = "shap" + names[bases[0]].removeprefix("expected") + "_"  # It has the first class, if there are several.
    inputs, places = _inputs_by_feature(model._inputs.recipe), {name: j for j, name in enumerate(columns)}
    blocks = values.reshape(len(values), len(bases), -1)
    sums = np.zeros((len(values), len(bases), len(columns) + 1))
    sums[:, :, -1] = blocks[:, :, -1]
    for j, name in enumerate(names[first : bases[0]]):
        feature = name.removeprefix(prefix)
        parts = inputs.get(feature, [feature])
        for part in parts:
            sums[:, :, _place_of(part, places)] += blocks[:, :, j] / len(parts)
    return sums.reshape(len(values), -1)


def _inputs_by_feature(recipe: Mapping[str, Any]) -> dict[str, list[str]]:
    """Return the input columns of the categorical features, the crosses and the offset, by their names."""
    inputs = {f"{recipe['offset']} (offset)": [recipe["offset"]]} if "offset" in recipe else {}
    for feature in recipe["features"]:
        if feature["kind"] == "category":
            numbers = [feature["slope"], *feature.get("factors", [])] if "slope" in feature else []
            parts = feature.get("parts", [])
            name = CROSS.join(numbers + [part["name"] for part in parts])
            inputs[name] = numbers + [part.get("column", part["name"]) for part in parts]
    return inputs


def _place_of(part: str, places: Mapping[str, int]) -> int:
    """Return the place of the column that has this name, or that a name such as sold.trend or vector.7 belongs to."""
    name = part
    while name not in places:
        if "." not in name:
            raise InputError(f"pred_contrib: the model's feature {part!r} is not among the feature columns of X")
        name = name.rpartition(".")[0]
    return places[name]
