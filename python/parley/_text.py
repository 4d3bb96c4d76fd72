"""Finds the columns of a table that hold documents."""

import json
from collections.abc import Sequence

import pyarrow as pa

from . import _command
from ._scratch import scratch_directory
from ._table import STRINGS, sample_positions, take_rows, write_table

SAMPLE_ROWS = 20_000


def text_columns(table: pa.Table, names: Sequence[str]) -> list[str]:
    """Return those of the named columns that `parley data profile` takes for text."""
    strings = table.select([name for name in names if table[name].type in STRINGS])
    if not strings.num_columns or not strings.num_rows:
        return []
    sample = take_rows(strings, sample_positions(len(strings), SAMPLE_ROWS))
    if not any(map(_may_be_text, sample.columns)):
        return []
    with scratch_directory() as scratch:
        write_table(scratch / "train.arrow", sample)
        profile = _command.run("data", "profile", "--json", scratch / "train.arrow", on_warning=lambda _: None)
    columns = json.loads(profile)["columns"]
    if len(names) == 1 and columns[0]["type"] == "id" and columns[0].get("texts", {}).get("mean_words", 0) >= 2:
        return list(names)  # Short documents look like ids, but nothing else could be learned from.
    return [column["name"] for column in columns if column["type"] == "text"]


def _may_be_text(column: pa.ChunkedArray) -> bool:
    """Rule out short values that are often repeated, which spares most tables the command."""
    values = column.drop_null()
    return bool(len(values.unique()) > len(values) / 10 or values.nbytes > 40 * len(values))
