"""Rows with named columns, as Arrow tables."""

import collections
import contextlib
import functools
import sys
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow as pa

from ._errors import InputError

# The command holds one record batch in memory at a time.
BATCH_ROWS = 65536
BATCH_CELLS = 1 << 20
STRINGS = (pa.string(), pa.large_string(), pa.string_view())
STRING_VIEW = pa.string_view().id
CONTENTS = {of.id: "text" for of in STRINGS} | {pa.float64().id: "numbers", pa.int64().id: "numbers"}
CONTENTS[pa.bool_().id] = "bool"
ARRAYS = (pa.Array, pa.ChunkedArray)
CELL_TYPES: dict[type, pa.DataType] = {
    kind: pa.from_numpy_dtype(kind) for kind in (float, int, bool, str, np.float64, np.int64, np.bool_)
}
UNITS_PER_DAY = {"s": 86400, "ms": 86400e3, "us": 86400e6, "ns": 86400e9}


def is_table(rows: Any) -> bool:
    """Report whether rows have columns with names: a data frame, dicts, or any Arrow-compatible object."""
    if isinstance(rows, pa.Table | np.ndarray):
        return isinstance(rows, pa.Table)
    if is_frame(rows):
        # A frame that only wraps an array of numbers is a matrix, as it is to scikit-learn.
        return any(isinstance(name, str) for name in rows.columns) or any(t.kind not in "biuf" for t in rows.dtypes)
    return is_polars(rows) or is_dicts(rows) or (hasattr(rows, "__arrow_c_stream__") and hasattr(rows, "schema"))


def is_dicts(rows: Any) -> bool:
    """Report whether rows are a dict of cells or of columns, or a list of dicts."""
    if isinstance(rows, list | tuple):
        return len(rows) > 0 and all(isinstance(row, Mapping) for row in rows)
    return isinstance(rows, Mapping) and not hasattr(rows, "shape")  # SciPy's dok_array is a dict too.


def is_documents(rows: Any) -> bool:
    """Report whether rows are a list, an array or a series of strings."""
    if isinstance(rows, ARRAYS):
        return content_of(rows) == "text"
    flat = isinstance(rows, list | tuple) or len(getattr(rows, "shape", ())) == 1
    return flat and any(isinstance(row, str) for row in rows)


def is_frame(rows: Any) -> bool:
    pandas = sys.modules.get("pandas")
    return pandas is not None and isinstance(rows, pandas.DataFrame)


def is_polars(rows: Any) -> bool:
    polars = sys.modules.get("polars")
    return polars is not None and isinstance(rows, polars.DataFrame | polars.LazyFrame)


def collected(rows: Any) -> Any:
    """Run the query of a lazy Polars frame. Other rows are returned as they are."""
    return rows.collect() if is_polars(rows) and hasattr(rows, "collect") else rows


def table_of(rows: Any) -> pa.Table:
    """Convert a table to Arrow, without the index of a data frame."""
    if isinstance(rows, pa.Table):
        table = rows
    elif is_frame(rows):
        table = _from_frame(rows)
    elif is_polars(rows):
        table = collected(rows).to_arrow()
    elif is_dicts(rows):
        table = _from_dicts(rows)
    else:
        table = pa.table(rows)
    names, _ = fields_of(table)
    if len(set(names)) < len(names):
        name, count = collections.Counter(names).most_common(1)[0]
        raise InputError(f"{count} columns are called {name!r}: column names must be unique")
    index = [name for name in names if name.startswith("__index_level_")]
    return table.drop_columns(index) if index else table


class _FieldCache:
    """Remembers the last schema. Arrow makes an object for each field, which takes longer than predicting a row."""

    _last: tuple[pa.Schema, tuple[str, ...], tuple[pa.DataType, ...]] = (pa.schema([]), (), ())

    def fields_of(self, table: pa.Table) -> tuple[tuple[str, ...], tuple[pa.DataType, ...]]:
        """Return the names and the types of a table's columns."""
        schema, last = table.schema, self._last  # Other threads may replace it.
        if not schema.equals(last[0]):
            self._last = last = (schema, tuple(schema.names), tuple(schema.types))
        return last[1:]


fields_of = _FieldCache().fields_of


def _from_frame(frame: Any) -> pa.Table:
    names, columns = frame.columns.tolist(), _frame_columns(frame)
    if len(frame) != 1:
        return _from_columns(names, columns)
    return _from_row(names, list(map(_plain_cell, columns)), columns)


def _frame_columns(frame: Any) -> list[Any]:
    """Return the columns of a pandas frame, as arrays where possible: 20 Series take longer than a prediction."""
    if not hasattr(frame, "_iter_column_arrays"):  # It is private, and has no public equivalent.
        return [cells for _, cells in frame.items()]
    columns = list(frame._iter_column_arrays())
    for j, cells in enumerate(columns):
        if not (isinstance(cells, np.ndarray) or hasattr(cells, "__arrow_array__") or hasattr(cells, "categories")):
            columns[j] = np.asarray(cells) if isinstance(cells.dtype, np.dtype) else frame.iloc[:, j]
    return columns


def _plain_cell(cells: Any) -> Any:
    """Return the first cell of a pandas column, or None if the column's type matters, as for numeric categories."""
    if type(cells) is np.ndarray:
        return cells[0]
    if hasattr(cells, "iloc") or cells.dtype.kind != "O":
        return None
    cell = cells[0]
    return cell if isinstance(cell, str) else None


def table_of_cells(names: Sequence[str], cells: Any) -> pa.Table:
    """Convert a two-dimensional array."""
    return _from_row(names, list(cells[0])) if len(cells) == 1 else _from_columns(names, list(cells.T))


def _from_dicts(rows: Any) -> pa.Table:
    if not isinstance(rows, Mapping):
        names = list(dict.fromkeys(name for row in rows for name in row))
        return _from_columns(names, [[row.get(name) for row in rows] for name in names])
    if not rows:
        raise InputError("the dict is empty: give a value or None for each column")
    if not all(hasattr(cells, "__len__") and not isinstance(cells, str | bytes) for cells in rows.values()):
        return _from_row(list(rows), list(rows.values()))
    if any(isinstance(cells, Mapping) for cells in rows.values()) or len(set(map(len, rows.values()))) > 1:
        raise InputError("a dict must have one value for each column, or lists of equal length")
    return _from_columns(list(rows), list(rows.values()))


def _from_row(names: Sequence[object], cells: Sequence[Any], columns: Sequence[Any] = ()) -> pa.Table:
    """Convert one row. Cells of CELL_TYPES take a single call. For the others, `columns` are used if they are given."""
    columns = columns or [[cell] for cell in cells]
    plain = tuple(cell if type(cell) in CELL_TYPES else None for cell in cells)
    row_type = _row_type(tuple(map(str, names)), tuple(map(type, plain)))
    try:
        row = pa.array([plain], row_type, from_pandas=True)
    except pa.ArrowException, OverflowError:  # It does not name the column.
        return _from_columns(names, columns)
    if all(cell is not None for cell in plain):
        return pa.Table.from_struct_array(row)
    return _from_columns(names, [columns[j] if cell is None else row.field(j) for j, cell in enumerate(plain)])


@functools.lru_cache
def _row_type(names: tuple[str, ...], kinds: tuple[type, ...]) -> pa.StructType:
    return pa.struct([(name, CELL_TYPES.get(kind, pa.null())) for name, kind in zip(names, kinds, strict=True)])


def _from_columns(names: Sequence[object], columns: Sequence[Any]) -> pa.Table:
    return pa.Table.from_arrays(list(map(column_of, names, columns, strict=True)), list(map(str, names)))


def size_of(rows: Any) -> int:
    """Return the bytes of a table or Matrix."""
    try:
        return int(rows.nbytes)
    except pa.ArrowException:  # Some versions cannot measure string views.
        return int(rows.get_total_buffer_size())


def sample_positions(rows: int, most: int) -> Any:
    """Return the ascending positions of a reproducible random sample."""
    return np.sort(np.random.default_rng(0).choice(rows, min(rows, most), replace=False))


def take_rows(table: pa.Table, positions: Any) -> pa.Table:
    """Copy some rows. Table.take would first join the chunks of each column, and it lacks kernels for some types."""
    columns = {}
    for name, column in zip(table.column_names, table.columns, strict=True):
        of = pa.large_string() if column.type == pa.string_view() else column.type
        chunks, first = [], 0
        with contextlib.suppress(pa.ArrowNotImplementedError):  # No model reads such a column.
            for chunk in column.chunks:
                start, end = np.searchsorted(positions, [first, first + len(chunk)])
                chunks.append((chunk if chunk.type == of else chunk.cast(of)).take(positions[start:end] - first))
                first += len(chunk)
            columns[name] = pa.chunked_array(chunks, of)
    return pa.table(columns)


def slice_rows(table: pa.Table, first: int, count: int) -> pa.Table:
    """Return consecutive rows as one batch, without the texts of other rows, which dictionaries and views keep."""
    part = table.slice(first, count)
    for i, (name, of) in enumerate(zip(*fields_of(table), strict=True)):
        if isinstance(of, pa.DictionaryType):
            chunks = [_decoded(chunk) for chunk in part[i].chunks]
            part = part.set_column(i, name, pa.chunked_array(chunks))
        elif of.id == STRING_VIEW:
            part = part.set_column(i, name, part[i].cast(pa.large_string()))
    return part.combine_chunks()


def _decoded(chunk: pa.DictionaryArray) -> pa.Array:
    values = chunk.dictionary
    return (values.cast(pa.large_string()) if values.type.id == STRING_VIEW else values).take(chunk.indices)


def column_of(name: object, cells: Any) -> Any:
    """Return cells as an Arrow array, in which None, NaN and the NA of pandas are missing."""
    if isinstance(cells, ARRAYS):
        return cells
    try:
        if type(cells) is np.ndarray and cells.dtype.kind == "f" and not np.isnan(cells).any():
            return pa.array(cells)  # Arrow's own search for NaN takes ten times as long.
        return pa.array(np.asarray(cells) if hasattr(cells, "sparse") else cells, from_pandas=True)
    except (pa.ArrowException, TypeError, OverflowError) as error:
        raise InputError(f"column {name!r}: {error}: convert it to a single type, such as str or float") from None


def content_of(column: Any) -> str | None:
    """Describe the logical type of a column, or return None if all its values are missing."""
    return None if column.null_count == len(column) else content_of_type(column.type)


def content_of_type(of: pa.DataType) -> str:
    """Describe the logical type of a column with values."""
    if content := CONTENTS.get(of.id):
        return content
    if pa.types.is_dictionary(of):
        return content_of_type(of.value_type)
    if pa.types.is_integer(of) or pa.types.is_floating(of) or pa.types.is_decimal(of):
        return "numbers"
    if pa.types.is_timestamp(of) or pa.types.is_date(of):
        return "times with a zone" if getattr(of, "tz", None) else "times"
    if pa.types.is_list(of) or pa.types.is_large_list(of) or pa.types.is_fixed_size_list(of):
        return "lists"
    return "durations" if pa.types.is_duration(of) else str(of)


def with_column(table: pa.Table, name: str, cells: Any) -> tuple[pa.Table, str]:
    """Add a column, and return its name too. It gets a suffix if the table already has that name."""
    while name in table.column_names:
        name += "_"
    return table.append_column(name, column_of(name, cells)), name


def write_table(to: Path | pa.NativeFile, table: pa.Table, durations: bool = True) -> None:
    """Write the `readable` form of a table as an Arrow stream."""
    table, rows = readable(table, durations), BATCH_ROWS
    while rows > 1024 and rows * table.num_columns > BATCH_CELLS:
        rows //= 2
    with opened(to) as file, pa.ipc.new_stream(file, table.schema) as writer:
        writer.write_table(table, max_chunksize=rows)


def readable(table: pa.Table, durations: bool) -> pa.Table:
    """Convert categories to text. With `durations` these become days: the command does not read their type."""
    names, types = fields_of(table)
    columns = {}
    for i, of in enumerate(types):
        if isinstance(of, pa.DictionaryType):
            columns[i] = _as_strings(table[i])
        elif durations and isinstance(of, pa.DurationType):
            columns[i] = column_of(i, table[i].cast(pa.int64()).to_numpy() / UNITS_PER_DAY[of.unit])
    if columns:
        arrays = [columns.get(i, column) for i, column in enumerate(table.columns)]
        table = pa.Table.from_arrays(arrays, names, metadata=table.schema.metadata)
    return table


def opened(to: Path | pa.NativeFile) -> Any:
    """Return a context manager that creates a file, or passes an open one through."""
    return pa.OSFile(str(to), "wb") if isinstance(to, Path) else contextlib.nullcontext(to)


def _as_strings(column: pa.ChunkedArray) -> Any:
    """Return a categorical column with strings as its categories. The command takes other values for what they are."""
    if len(column) == 1 and content_of(column) in ("text", "numbers", "bool"):  # Its dictionary may be large.
        return pa.array([_name(column[0].as_py())], pa.large_string())
    if content_of(column) in ("text", "times", "times with a zone"):
        return column
    chunks = [pa.array(map(_name, c.dictionary.to_pylist()), pa.large_string()).take(c.indices) for c in column.chunks]
    return pa.chunked_array(chunks, pa.large_string()).dictionary_encode()


def _name(category: object) -> str | None:
    """Format a category as the binary formats such a value in a column that is not categorical."""
    if isinstance(category, bool):
        return str(category).lower()
    if isinstance(category, float) and category.is_integer():
        return str(int(category))
    return None if category is None else str(category)
