"""The tables that `parley predict` and `parley transform` write."""

import importlib.util
import sys
from collections.abc import Sequence
from typing import Any

import pyarrow as pa

from ._errors import InputError
from ._table import is_frame, is_polars, is_table, table_of


def check_keep(rows: Any, keep: Sequence[str]) -> None:
    """Reject columns that rows in memory do not have."""
    names = list(rows.columns if is_frame(rows) else table_of(rows).column_names) if is_table(rows) else []
    for name in keep:
        if name not in names:
            raise InputError(f"keep: the rows have no column {name!r}: the columns are {names}")


def result_like(rows: Any, keep: Sequence[str], scores: pa.Table) -> Any:
    """Return the columns `keep` of rows in memory and then the scores, as the same kind of table as the rows."""
    if clash := set(keep) & set(scores.column_names):
        raise InputError(f"keep: the result has a column {clash.pop()!r} already: rename it in the rows, or omit it")
    if is_frame(rows):
        kept = rows[list(keep)].reset_index(drop=True)
        return kept.join(frame_of(scores)).set_axis(rows.index)
    if is_polars(rows):
        polars = sys.modules["polars"]
        return polars.DataFrame([*(rows[name] for name in keep), *polars.from_arrow(scores)])
    if not is_table(rows):
        return frame_of(scores)
    kept = table_of(rows).select(list(keep))
    return pa.table(kept.columns + scores.columns, names=[*keep, *scores.column_names])


def frame_of(table: pa.Table) -> Any:
    """Return a table as a data frame if pandas is installed. Integers stay integers where some are missing."""
    if importlib.util.find_spec("pandas") is None:
        return table
    frame = table.to_pandas()
    for name, column in zip(table.column_names, table.columns, strict=True):
        if pa.types.is_integer(column.type) and column.null_count:
            nullable = sys.modules["pandas"].api.types.pandas_dtype(str(column.type).title().replace("Ui", "UI"))
            frame[name] = column.to_pandas(types_mapper={column.type: nullable}.get)
    return frame
