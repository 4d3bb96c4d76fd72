"""Finds the columns of a table that hold vectors."""

from collections.abc import Iterable

import numpy as np
import pyarrow as pa

from ._table import content_of_type

# The command measures the first lists that have as many elements. Each list counts for at most 100.
MEASURED_ELEMENTS = 100_000


def vector_columns(table: pa.Table, names: Iterable[str]) -> list[str]:
    """Return those of the named columns that a draft takes for vectors: lists of numbers, nearly all of one length."""
    return [name for name in names if _elements(table[name].type) == "numbers" and _is_even(table[name])]


def _elements(of: pa.DataType) -> str | None:
    return content_of_type(of.value_type) if content_of_type(of) == "lists" else None


def _is_even(column: pa.ChunkedArray) -> bool:
    import pyarrow.compute as pc  # It takes long to import, and few tables need it.

    lengths = pc.list_value_length(column).drop_null().to_numpy()
    lengths = lengths[lengths > 0][:MEASURED_ELEMENTS]
    counted = np.minimum(lengths, 100)
    lengths = lengths[np.cumsum(counted) - counted < MEASURED_ELEMENTS]
    counts = np.bincount(lengths, minlength=1)
    seen, others = np.flatnonzero(counts), len(lengths) - counts.max()
    mixed = len(seen) == 2 and others >= 10 and 2 < seen[0] < seen[1] - 1  # as from two models
    return bool(mixed or (len(seen) > 0 and 500 * others <= len(lengths) * min(int(counts.argmax()) - 1, 25)))
