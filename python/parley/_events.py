"""Converts events and ids for a model that recommends."""

import os
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc
import scipy.sparse

from ._errors import InputError
from ._scratch import StrPath
from ._table import column_of, is_table, table_of, write_table


def events_of(events: Any, user: str, item: str, weight: str | None) -> pa.Table | StrPath:
    """Return events as a table or a path. The ids of a sparse matrix are its row and column numbers."""
    if isinstance(events, str | os.PathLike):
        return events
    if is_table(events):
        return table_of(events)
    if not scipy.sparse.issparse(events) or events.ndim != 2:
        raise InputError("events must be a table, a path, or a SciPy sparse matrix of users by items")
    cells = events.tocoo()
    if (bad := np.flatnonzero(~np.isfinite(cells.data) | (cells.data < 0))).size:
        value, row, column = cells.data[bad[0]], cells.row[bad[0]], cells.col[bad[0]]
        raise InputError(f"the matrix has {value} in row {row}, column {column}: weights must be finite and at least 0")
    table = pa.table({user: cells.row, item: cells.col, weight or "weight": cells.data.astype(float)})
    return table.filter(cells.data > 0)


def events_for(data: Mapping[str, Any], events: Any) -> pa.Table | StrPath:
    """Return events with the columns that the `data` section of a trained job names."""
    return events_of(events, data["user"], data["item"], data.get("weight", {}).get("column"))


def with_new_users(events: pa.Table, user: str) -> pa.Table:
    """Pad the row numbers of a matrix with zeros. Its row 0 is not the user 0 of the training data."""
    padded = pc.utf8_lpad(events[user].cast(pa.string()), 40, "0")
    return events.drop_columns(user).append_column(user, padded)


def ids_of(ids: Any, name: str) -> pa.Table | StrPath:
    """Return one id or several as a table. A string is an id, so only a path object names a file."""
    if isinstance(ids, os.PathLike):
        return ids
    if is_table(ids):
        return table_of(ids)
    return pa.table({name: column_of(name, [ids] if np.isscalar(ids) else ids)})


def stored(rows: pa.Table | StrPath, file: Path) -> str:
    """Return the path of rows. A table is written to `file`."""
    if not isinstance(rows, pa.Table):
        return os.fspath(rows)
    write_table(file, rows)
    return str(file)


def id_type(rows: pa.Table | StrPath, name: str) -> pa.DataType:
    """Return the type in which a column's ids are given back. The command writes all ids as strings."""
    if not isinstance(rows, pa.Table) or name not in rows.column_names:
        return pa.string()
    of = rows[name].type
    of = of.value_type if pa.types.is_dictionary(of) else of
    return of if pa.types.is_integer(of) or pa.types.is_floating(of) else pa.string()
