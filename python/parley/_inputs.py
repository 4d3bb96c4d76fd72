"""Converts rows in memory to the form that a model reads."""

import os
import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pyarrow as pa

from ._corpus import Corpus, Form, Parts
from ._errors import InputError, warn
from ._matrix import Matrix
from ._predictor import REQUEST_PARTS, Part
from ._scratch import StrPath
from ._table import (
    column_of,
    content_of,
    fields_of,
    is_documents,
    is_table,
    readable,
    size_of,
    slice_rows,
    table_of,
    write_table,
)
from ._terms import NOT_TRAINED_ON_TEXT, Vocabulary

NEEDS_TABLE = "the model matches columns by name: pass a data frame, an Arrow table, a dict or a path"
# A table goes to the child process in parts of at most this size. Each takes half a millisecond beyond its rows.
MAX_ROWS = 32768
MAX_BYTES = 4 << 20
# Measuring a column takes longer than copying a part of it, but the size of these types is known.
FIXED_WIDTH = {of.id for of in (pa.float32(), pa.float64(), pa.int8(), pa.int16(), pa.int32(), pa.int64(), pa.bool_())}
# The command warns of an input that is empty in more rows than these.
FEW_ROWS = 1024


@dataclass
class Rows:
    """Validated rows in memory."""

    data: pa.Table | Matrix | Parts
    zero_based: bool
    durations: bool  # whether the model reads them

    def __len__(self) -> int:
        return len(self.data)

    def write(self, to: Path | pa.NativeFile) -> None:
        """Write an Arrow stream."""
        if isinstance(self.data, Matrix | Parts):
            self.data.write(to, self.zero_based)
        else:
            write_table(to, self.data, self.durations)

    def parts(self) -> Iterator[Part]:
        """Yield the rows for the child process."""
        if isinstance(self.data, Parts):
            for part in self.data.read():
                yield from Rows(part, self.zero_based, self.durations).parts()
        elif isinstance(self.data, Matrix):
            yield from self.data.parts()
        else:
            whole = readable(self.data, self.durations)
            for table in _divided(whole, min(MAX_ROWS, max(len(whole) // REQUEST_PARTS + 1, MAX_ROWS // 4))):
                yield Part("table", len(table), [table])


def _divided(table: pa.Table, rows: int) -> Iterator[pa.Table]:
    """Yield parts of at most so many rows. Neither their numbers nor their other cells exceed MAX_BYTES, or one row."""
    if len(table) == 1:
        yield table
        return
    types = fields_of(table)[1]
    variable = [i for i, of in enumerate(types) if of.id not in FIXED_WIDTH]
    row_bytes = sum(of.bit_width for of in types if of.id in FIXED_WIDTH) // 8
    rows = max(1, min(rows, MAX_BYTES // max(1, row_bytes)))
    for first in range(0, len(table), rows):
        part = slice_rows(table, first, rows)
        if variable and size_of(part.select(variable)) > MAX_BYTES:
            yield from _divided(part, (len(part) + 1) // 2)
        else:
            yield part


def source_of(rows: Rows | StrPath, scratch: Path) -> StrPath:
    """Return the path of rows for the command. Those in memory are written to `scratch`."""
    if not isinstance(rows, Rows):
        return rows
    rows.write(scratch / "rows.arrow")
    return scratch / "rows.arrow"


class Inputs:
    """What a model reads, according to its model.json and transform.json."""

    def __init__(self, info: Mapping[str, Any], transform: Mapping[str, Any]) -> None:
        self._info, self._sparse = info, transform.get("sparse")
        self.recipe: dict[str, Any] = transform["recipe"]
        named = self.recipe.get("text", [])
        #: The text columns.
        self.texts: list[str] = [named] if isinstance(named, str) else list(named)
        # The width of the matrix that the training table stood for, or 0.
        self._width = 0 if self.texts else _width_of(self.recipe)

    def convert(self, rows: Any) -> Rows | StrPath:
        """Validate rows in memory. A path is returned as it is."""
        if isinstance(rows, str | os.PathLike):
            return rows
        # Durations become days, as in training from memory. Files hold them in other units.
        durations = self._info["job"]["data"]["train"].get("format") == "arrow"
        return Rows(self._matrix(rows) if self._sparse else self._table(rows), self._info["zero_based"], durations)

    def convert_corpus(self, corpus: Corpus, vocabulary: Vocabulary) -> Rows:
        """Validate the documents for a topic model."""
        if self._sparse:
            self._check_numbered()
            if corpus.weighted and self._info["job"]["data"].get("text"):
                warn("the bags of words have weights, but the model weights counts itself: pass the counts")
            return Rows(vocabulary.rows_of(corpus), self._info["zero_based"], False)
        if len(self.texts) != 1:
            raise InputError(NEEDS_TABLE)
        if corpus.form not in (Form.TEXTS, None):
            raise InputError(
                f"each document is {corpus.form.value}, but the model was trained on strings, which it splits into "
                "terms by its own rules: pass strings, or train on documents of this form"
            )
        return Rows(corpus.texts(self.texts[0]), self._info["zero_based"], False)

    def lacks_column(self, rows: Rows) -> bool:
        """Report whether an input is empty in all of many rows. Only the command warns of that."""
        if len(rows) <= FEW_ROWS or isinstance(table := rows.data, Matrix | Parts):
            return False
        inputs = input_columns(self.recipe).union(self.texts)
        return any(_is_empty(table[name]) for name in table.column_names if name in inputs)

    def _table(self, rows: Any) -> pa.Table:
        if is_table(rows):
            return table_of(rows)
        if len(self.texts) == 1 and is_documents(rows):
            return pa.table({self.texts[0]: column_of(self.texts[0], rows)})
        if not self._width and (names := self._matrix_columns()):
            return _checked(Matrix.of(rows, allow_nan=True), len(names)).table().rename_columns(names)
        if not self._width:
            raise InputError(NEEDS_TABLE)
        matrix = Matrix.of(rows, allow_nan=True)
        drafted = self._info["job"].get("selection") or self._info["job"]["data"].get("refit")
        # A draft may have left the last columns out of the features.
        return _checked(matrix, max(self._width, matrix.values.shape[1]) if drafted else self._width).table()

    def _matrix_columns(self) -> list[str] | None:
        """Return the columns of the training table, if a topic model has decomposed it as a matrix of numbers."""
        features, names = self.recipe.get("features", []), self._info.get("table_columns")
        is_matrix = not self.texts and [feature.get("column") for feature in features] == names
        return names if is_matrix and self._info["job"]["model"].get("topics") else None

    def _check_numbered(self) -> None:
        data = self._info["job"]["data"]
        if data.get("hash") or data["train"]["format"] == "vw":
            raise InputError("the model hashes feature names, which a matrix does not have: pass a path")

    def _matrix(self, rows: Any) -> Matrix:
        self._check_numbered()
        if self._info["job"]["model"].get("topics") and is_documents(rows):
            raise InputError(NOT_TRAINED_ON_TEXT)
        if self._info["job"]["model"].get("topics") and self._info["columns"] != 2 and _is_one_bag(rows):
            raise InputError("this is a single bag of words: pass a list of documents, such as [bag]")
        if is_table(rows):
            raise InputError("the model's columns have no names: pass a matrix with the columns in training order")
        return _checked(Matrix.of(rows), self._info["columns"])


def _is_one_bag(rows: Any) -> bool:
    return isinstance(rows, list) and len(rows) > 0 and all(isinstance(row, tuple) and len(row) == 2 for row in rows)


def _is_empty(column: pa.ChunkedArray) -> bool:
    """Report whether all cells are null, or all are NaN or blank. The first one usually decides it."""
    if column.null_count or content_of(column) not in ("text", "numbers"):
        return bool(column.null_count == len(column))
    return all(str(cell).strip() in ("", "nan") for cell in column)


def _width_of(recipe: Mapping[str, Any]) -> int:
    """Return the width of the narrowest matrix that has all columns of a model, or 0 unless they are named like x7."""
    found = [re.fullmatch(r"x(0|[1-9][0-9]{0,6})", name) for name in input_columns(recipe)]
    return max(int(match[1]) + 1 for match in found if match) if found and all(found) else 0


def input_columns(recipe: Mapping[str, Any]) -> set[str]:
    """Return the input columns of all features except text terms."""
    parts = [part for feature in recipe.get("features", []) for part in [feature, *feature.get("parts", [])]]
    return {part["column"] for part in parts if "column" in part}


def _checked(matrix: Matrix, columns: int) -> Matrix:
    if (given := matrix.values.shape[1]) != columns:
        raise InputError(f"the matrix has {given} columns, but the model has {columns}")
    return matrix
