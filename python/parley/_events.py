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


def events_of_user(data: Mapping[str, Any], user: Any, items: Any) -> pa.Table:
    """Return an event of the weight 1 for one user and each of some items."""
    users = ids_of(user, data["user"])
    lists_ids = not (is_table(items) or scipy.sparse.issparse(items) or isinstance(items, os.PathLike))
    if not (lists_ids and isinstance(users, pa.Table) and users.shape == (1, 1)):
        raise InputError("give new_items as the ids of items for one user, or as a table of events without users")
    ids = column_of(data["item"], [items] if np.isscalar(items) else items)
    events = pa.table({data["user"]: pa.repeat(users[0][0], len(ids)), data["item"]: ids})
    weight = data.get("weight", {})
    if "column" in weight and "map" not in weight:  # The command would warn that the column is missing.
        events = events.append_column(weight["column"], pa.repeat(1, len(ids)))
    return events


def item_filters(column: str, candidates: Any, items: Any, exclude: Any) -> dict[str, pa.Table | StrPath]:
    """Return the lists of items that limit the recommendations, by their flags of `parley recommend`."""
    if candidates is not None and items is not None:
        raise InputError("items is another name for candidates: give one of them")
    lists = {"items": items if candidates is None else candidates, "exclude": exclude}
    return {flag: ids_of(ids, column) for flag, ids in lists.items() if ids is not None}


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
