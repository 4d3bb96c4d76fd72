"""Rows with named columns, as Arrow tables."""

import collections
import sys
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow as pa

from ._errors import InputError

# The command holds one record batch in memory at a time.
BATCH_ROWS = 65536


def is_table(rows: Any) -> bool:
    """Report whether rows have columns with names: those of pandas, or of any Arrow-compatible object."""
    if is_frame(rows):
        # A frame that only wraps an array of numbers is a matrix, as it is to scikit-learn.
        return any(isinstance(name, str) for name in rows.columns) or any(t.kind not in "biuf" for t in rows.dtypes)
    return hasattr(rows, "__arrow_c_stream__") and hasattr(rows, "schema")


def is_documents(rows: Any) -> bool:
    """Report whether rows are a list, an array or a series of strings."""
    if isinstance(rows, pa.Array | pa.ChunkedArray):
        return content_of(rows) == "text"
    flat = isinstance(rows, list | tuple) or len(getattr(rows, "shape", ())) == 1
    return flat and any(isinstance(row, str) for row in rows)


def is_frame(rows: Any) -> bool:
    pandas = sys.modules.get("pandas")
    return pandas is not None and isinstance(rows, pandas.DataFrame)


def table_of(rows: Any) -> pa.Table:
    """Convert a table to Arrow, without the index of a data frame."""
    if is_frame(rows):
        rows = pa.table([column_of(name, cells) for name, cells in rows.items()], [str(name) for name in rows.columns])
    table = pa.table(rows)
    for name, count in collections.Counter(table.column_names).items():
        if count > 1:
            raise InputError(f"{count} columns are called {name!r}: column names must be unique")
    return table.drop_columns([name for name in table.column_names if name.startswith("__index_level_")])


def column_of(name: object, cells: Any) -> Any:
    """Return cells as an Arrow array, in which None, NaN and the NA of pandas are missing."""
    if isinstance(cells, pa.Array | pa.ChunkedArray):
        return cells
    try:
        return pa.array(np.asarray(cells) if hasattr(cells, "sparse") else cells, from_pandas=True)
    except (pa.ArrowException, TypeError, OverflowError) as error:
        raise InputError(f"column {name!r}: {error}: convert it to a single type, such as str or float") from None


def content_of(column: Any) -> str | None:
    """Describe the logical type of a column, or return None if all its values are missing."""
    of = column.type.value_type if pa.types.is_dictionary(column.type) else column.type
    if column.null_count == len(column):
        return None
    if pa.types.is_integer(of) or pa.types.is_floating(of) or pa.types.is_decimal(of):
        return "numbers"
    if pa.types.is_timestamp(of) or pa.types.is_date(of):
        return "times with a zone" if getattr(of, "tz", None) else "times"
    return "text" if of in (pa.string(), pa.large_string(), pa.string_view()) else str(of)


def with_column(table: pa.Table, name: str, cells: Any) -> tuple[pa.Table, str]:
    """Add a column, and return its name too. It gets a suffix if the table already has that name."""
    while name in table.column_names:
        name += "_"
    return table.append_column(name, column_of(name, cells)), name


def write_table(path: Path, table: pa.Table) -> None:
    """Write an Arrow stream."""
    columns = [_as_strings(column) if pa.types.is_dictionary(column.type) else column for column in table.columns]
    table = pa.table(columns, names=table.column_names, metadata=table.schema.metadata)
    with pa.OSFile(str(path), "wb") as file, pa.ipc.new_stream(file, table.schema) as writer:
        writer.write_table(table, max_chunksize=BATCH_ROWS)


def _as_strings(column: pa.ChunkedArray) -> pa.ChunkedArray:
    """Return a categorical column as text. Otherwise numeric categories would become a numeric feature."""
    if content_of(column) in ("text", "times", "times with a zone"):
        return column
    chunks = [pa.array(map(_name, c.dictionary.to_pylist()), pa.large_string()).take(c.indices) for c in column.chunks]
    return pa.chunked_array(chunks, pa.large_string())


def _name(category: object) -> str | None:
    """Format a category as the binary formats such a value in a column that is not categorical."""
    if isinstance(category, bool):
        return str(category).lower()
    if isinstance(category, float) and category.is_integer():
        return str(int(category))
    return None if category is None else str(category)
