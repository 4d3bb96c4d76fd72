"""Encodes the columns of a table as the inputs of a custom model, by its transform.json (docs/formats/model.md)."""

import base64
import functools
import json
from collections.abc import Mapping
from typing import Any

import numpy as np
import pyarrow as pa
from numpy.typing import NDArray

from . import _cells
from ._cells import BadCellError, refuse
from ._errors import InputError
from ._table import collected, content_of, is_frame, is_polars, is_table, table_of

# The rows of a table. The ids of its dictionary follow from FIRST_ID_ROW on.
PADDING_ROW, UNSEEN_ROW, FIRST_ID_ROW = range(3)
# With these values of data.read, a column has times.
TIME_NOTATIONS = ("time", "d/m/y", "m/d/y", "h:m:s", "period")


class Dictionary:
    """The known ids of some tables."""

    def __init__(self, saved: Mapping[str, Any]) -> None:
        self.tables: list[str] = saved["tables"]
        self.ids = [
            name if isinstance(name, str) else base64.b64decode(name["base64"]).decode(errors="surrogateescape")
            for name in saved.get("values") or []
        ]
        #: The ids that stand for padding.
        self.padding = ["", "0"] if saved.get("zero_pads") else [""]

    @functools.cached_property
    def _rows(self) -> dict[str, int]:
        return {name: row for row, name in enumerate(self.ids, FIRST_ID_ROW)} | dict.fromkeys(self.padding, PADDING_ROW)

    def rows_of(self, cells: pa.Array) -> NDArray[np.int64]:
        """Return the row of each id."""
        if content_of(cells) == "lists":
            raise BadCellError(0, "is a list, but the model has one id in each row")
        return _cells.map_distinct(cells, lambda value: self._rows.get(_cells.id_of(value), UNSEEN_ROW), np.int64)


class Encoder:
    """Makes the arrays that a model process gets for a table, but with the ids of whole tables."""

    def __init__(self, transform: bytes) -> None:
        saved = json.loads(transform)
        recipe = saved["recipe"]
        self._inputs: list[dict[str, Any]] = recipe["inputs"]
        self._dictionaries = [Dictionary(entry) for entry in saved.get("dictionaries", [])]
        self._markers: list[str] = recipe.get("missing", [])
        self._notations: dict[str, str] = recipe.get("read", {})
        self._zones: dict[str, list[str]] = recipe.get("zones", {})
        self._ranges = {rule["column"]: rule for rule in recipe.get("ranges", [])}
        features = zip(recipe.get("features", []), saved.get("blocks", []), strict=True)
        self._standardized = {feature["column"]: feature | fitted for feature, fitted in features}

    def ids(self, table: str) -> list[str | None]:
        """Return the id of each row of a table."""
        for dictionary in self._dictionaries:
            if table in dictionary.tables:
                return [None, None, *(None if name in dictionary.padding else name for name in dictionary.ids)]
        names = ", ".join(sorted(name for dictionary in self._dictionaries for name in dictionary.tables))
        raise InputError(f"the model has no table {table!r}: its model.tables has {names or 'none'}")

    def encode(self, rows: Any, for_loss: bool) -> dict[str, NDArray[Any]]:
        """Return an array for each input that the rows have."""
        inputs = [spec for spec in self._inputs if for_loss or not spec.get("loss_only")]
        table = _select(rows, {name.lower() for spec in inputs for name in [spec["name"], *_elements(spec)]})
        arrays = {}
        for spec in inputs:
            name = spec["name"]
            try:
                array = self._input(spec, table)
            except BadCellError as error:
                raise InputError(f"row {error.position + 1}: {name} {error}") from None
            if array is not None:
                arrays[name] = np.array(array, order="C")  # Arrow's memory is read-only, and may be the caller's.
        if not arrays:
            names = ", ".join(spec["name"] for spec in inputs)
            raise InputError(f"the table has none of the model's columns, which are {names}")
        return arrays

    def _input(self, spec: Mapping[str, Any], table: pa.Table) -> NDArray[Any] | None:
        cells = _column(table, spec["name"])
        if elements := _elements(spec):
            columns = [_column(table, name) for name in elements] if cells is None else _split(cells, len(elements))
            absent = [name for name, column in zip(elements, columns, strict=True) if column is None]
            if len(absent) == len(elements):
                return None
            if absent:
                raise InputError(f"the table has no column {absent[0]}, which is a part of the vector {spec['name']}")
            return np.stack([self._values(spec, *column) for column in zip(elements, columns, strict=True)], axis=1)
        if cells is None:
            return None
        return self._lists(spec, cells) if spec.get("list") else self._values(spec, spec["name"], cells)

    def _lists(self, spec: Mapping[str, Any], cells: pa.Array) -> NDArray[Any]:
        """Return the last elements of each list, padded on the left."""
        cells = _cells.without_markers(cells, self._markers)
        if spec["type"] != "id" and content_of(cells) == "text":
            cells = _cells.without_markers(cells, list(_cells.MISSING_SPELLINGS))
        elements, lengths = _cells.lists_of(cells, spec.get("separator", ""))
        lengths = lengths.clip(min=0)
        rows = np.repeat(np.arange(len(cells)), lengths)
        places = np.arange(len(rows)) - np.cumsum(lengths)[rows] + spec["length"]
        kept = places >= 0
        try:
            values = self._values(spec, spec["name"], elements.filter(kept))
        except BadCellError as error:
            raise BadCellError(int(rows[kept][error.position]), f"has an element that {error}") from None
        padded: NDArray[Any] = np.zeros((len(cells), spec["length"]), values.dtype)
        padded[rows[kept], places[kept]] = values
        return padded

    def _values(self, spec: Mapping[str, Any], column: str, cells: pa.Array) -> NDArray[Any]:
        """Encode cells that have one value each."""
        cells = _cells.without_markers(cells, self._markers)
        if rule := self._ranges.get(column):
            numbers = self._numbers(column, cells)
            outside = (numbers < rule["least"]) | (numbers > rule["most"])
            refuse(outside, f"is not between {rule['least']} and {rule['most']}, as data.quality.range requires")
        if spec["type"] == "id":
            return self._dictionaries[int(spec.get("dictionary", 0))].rows_of(cells)
        if spec["type"] == "integer":
            integers, missing = _cells.integers_of(cells)
            if not spec.get("list"):
                refuse(missing, "is missing, but the model gets it as an integer: fill it in")
            return integers
        numbers = self._numbers(column, cells)
        if feature := self._standardized.get(column):
            numbers = _standardize(numbers, feature)
        with np.errstate(over="ignore"):
            floats = numbers.astype(np.float32)
        refuse(np.isinf(floats) & np.isfinite(numbers), "is beyond the range of 32-bit floats")
        return floats

    def _numbers(self, column: str, cells: pa.Array) -> NDArray[np.float64]:
        notation = self._notations.get(column, "number")
        if notation not in ("number", "integer", "time") and content_of(cells) == "text":
            raise BadCellError(0, f"is text in the notation {notation}: convert the column to numbers or datetimes")
        if notation in TIME_NOTATIONS:
            return _cells.days_of(cells, self._zones.get(column, []))
        return _cells.numbers_of(cells)


def _standardize(numbers: NDArray[np.float64], feature: Mapping[str, Any]) -> NDArray[np.float64]:
    """Apply a numeric feature of data.features. A missing number gets the mean."""
    missing = np.isnan(numbers)
    if feature.get("refuse"):
        refuse(missing, "is missing: fill it in, or set missing: mean for the feature")
    numbers = numbers * feature["scale"]
    with np.errstate(all="ignore"):
        for step in feature.get("logs", []):
            numbers = np.log(numbers) if step == "log" else np.log1p(numbers)
    refuse(~missing & ~np.isfinite(numbers), "is not finite, or its logarithm is not, so it cannot be standardized")
    standardized: NDArray[np.float64] = (numbers - feature.get("mean", 0)) / feature["deviation"]
    return np.where(missing, 0, standardized)


def _elements(spec: Mapping[str, Any]) -> list[str]:
    """Return the names of the elements of an input that is a vector, or none."""
    return [] if spec.get("list") else [f"{spec['name']}.{i}" for i in range(spec.get("length", 0))]


def _split(cells: pa.Array, length: int) -> list[pa.Array]:
    """Return the elements of vectors as columns. Those of a missing vector are missing."""
    elements, lengths = _cells.lists_of(cells)
    missing = lengths < 0
    refuse(~missing & (lengths != length), f"is not a vector of length {length}")
    starts = (np.cumsum(~missing) - 1) * length
    return [elements.take(pa.array(starts + i, mask=missing)) for i in range(length)]


def _column(table: pa.Table, name: str) -> pa.Array | None:
    """Return the column of a name, or else the one whose name differs in case, as the commands do."""
    if table.schema.get_field_index(name) >= 0:
        return _cells.plain(table[name])
    alike = [other for other in table.column_names if other.lower() == name.lower()]
    if len(alike) > 1:
        raise InputError(f"the columns {alike[0]} and {alike[1]} both match {name}: rename one of them")
    return _cells.plain(table[alike[0]]) if alike else None


def _select(rows: Any, wanted: set[str]) -> pa.Table:
    """Convert the columns whose names are wanted in lower case. The others may have types that Arrow lacks."""
    if not is_table(rows):
        raise InputError(f"encode takes a data frame, an Arrow table or a dict of columns, not {type(rows).__name__}")
    if isinstance(rows, Mapping):
        columns = {name: _as_column(cells) for name, cells in rows.items() if str(name).lower() in wanted}
        return table_of(columns) if columns else pa.table({})
    if is_frame(rows):
        return table_of(rows.loc[:, [str(name).lower() in wanted for name in rows.columns]])
    if is_polars(rows):
        rows = collected(rows)
        return table_of(rows.select([name for name in rows.columns if name.lower() in wanted]))
    return table_of(rows)


def _as_column(cells: Any) -> Any:
    """Convert a tensor or a matrix to a form that Arrow takes."""
    if hasattr(cells, "detach"):
        cells = cells.detach().cpu().numpy()[()]
    if isinstance(cells, np.ndarray) and cells.ndim == 2:
        return pa.LargeListArray.from_arrays(np.arange(len(cells) + 1) * cells.shape[1], cells.ravel())
    return cells
