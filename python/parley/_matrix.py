"""Rows with numbered columns, as the sparse rows of docs/formats/arrow.md."""

import functools
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow as pa
import scipy.sparse
from sklearn.utils import check_array

from ._errors import InputError
from ._table import is_frame, is_table, opened, table_of_cells

# A matrix is converted in parts of about this many values, to avoid a second full copy.
BATCH_VALUES = 1 << 19
# In sparse rows, the binary treats values of this magnitude as 0.
TOO_LARGE = 1e15


@dataclass
class Matrix:
    """A NumPy array or CSR matrix, with a label and a weight for each row. Only its `table` can hold NaN."""

    values: Any
    labels: Any = None
    weights: Any = None

    @classmethod
    def of(cls, rows: Any, labels: Any = None, allow_nan: bool = False) -> Matrix:
        """Validate a user's matrix and labels."""
        reject_masked(rows)
        try:
            if (values := plain_row(rows, allow_nan)) is None:
                finite = "allow-nan" if allow_nan else True
                values = check_array(rows, accept_sparse="csr", ensure_min_samples=0, ensure_all_finite=finite)
        except (TypeError, ValueError) as error:
            raise InputError(str(error)) from None
        return cls(values, None if labels is None else numbers_of("labels", labels, values.shape[0]))

    def __len__(self) -> int:
        return int(self.values.shape[0])

    @property
    def nbytes(self) -> int:
        """The size of the stored values and their indices."""
        return 8 * int(self.values.size)

    def take(self, positions: Any) -> Matrix:
        """Copy some rows."""
        return Matrix(*(None if all_ is None else all_[positions] for all_ in (self.values, self.labels, self.weights)))

    def table(self) -> pa.Table:
        """Return the values as a table, in which NaN is a missing value."""
        values = self.values.toarray() if scipy.sparse.issparse(self.values) else self.values
        return table_of_cells(column_names(values.shape[1]), values.astype(float, copy=False))

    def write(self, to: Path | pa.NativeFile, zero_based: bool = False) -> None:
        """Write an Arrow stream.

        Feature ids start at 1 by default, as in most libsvm files. A model of the matrix then reads
        such files correctly, and rejects a file with the id 0 instead of shifting its columns.
        """
        rows, columns = self.values.shape
        beside = {"label": np.zeros(rows, np.float32) if self.labels is None else self.labels}
        if self.weights is not None:
            beside["weight"] = self.weights
        precise = self.labels is not None and _needs_float64(self.labels)
        schema = _schema(columns, zero_based, "weight" in beside, precise)
        step = max(1, BATCH_VALUES * rows // max(1, rows, self.values.size))
        with opened(to) as file, pa.ipc.new_stream(file, schema) as writer:
            for first in range(0, rows, step):
                part = slice(first, first + step)
                offsets, indices, values = _nonzeros(self.values if rows <= step else self.values[part])
                offsets = pa.array(offsets)
                ids = indices if zero_based else indices + 1
                arrays = [pa.LargeListArray.from_arrays(offsets, pa.array(cells)) for cells in (ids, values)]
                arrays += [pa.array(cells[part], schema.field(name).type, safe=False) for name, cells in beside.items()]
                writer.write_batch(pa.RecordBatch.from_arrays(arrays, schema=schema))


def column_names(count: int) -> list[str]:
    """Return the names that scikit-learn gives to the columns of a matrix."""
    return [f"x{j}" for j in range(count)]


def plain_row(rows: Any, allow_nan: bool) -> Any:
    """Return a matrix of one row if it is plainly valid, or None. check_array takes as long as a prediction."""
    if (isinstance(rows, list) or (is_frame(rows) and not is_table(rows))) and len(rows) == 1:
        rows = np.asarray(rows)
    sparse = scipy.sparse.issparse(rows) and rows.format == "csr"
    if not (sparse or type(rows) is np.ndarray) or rows.shape[:-1] != (1,) or rows.dtype.kind not in "biuf":
        return None
    values = rows.data if sparse else rows
    valid = ~np.isinf(values) if allow_nan else np.isfinite(values)
    return rows if rows.shape[1] and valid.all() else None


@functools.lru_cache
def _schema(columns: int, zero_based: bool, weighted: bool, precise_labels: bool) -> pa.Schema:
    fields = {"indices": pa.large_list(pa.uint32()), "values": pa.large_list(pa.float32())}
    fields["label"] = pa.float64() if precise_labels else pa.float32()
    if weighted:
        fields["weight"] = pa.float32()
    return pa.schema(fields, {"parley.columns": str(columns), "parley.zero_based": str(zero_based).lower()})


def _needs_float64(labels: Any) -> bool:
    """Report whether float32 would merge class codes, or lose much of the spread of the labels."""
    return labels.size > 0 and bool(np.abs(labels).max() >= min(2**24, 1000 * np.ptp(labels) or 2**24))


def _nonzeros(part: Any) -> tuple[Any, Any, Any]:
    """Return the offsets of rows, the columns and the values. They are the same for dense and sparse input."""
    part = part.astype(np.float32)
    if sparse := scipy.sparse.issparse(part):
        part.sum_duplicates()
    if part.size and np.abs(part.data if sparse else part).max() >= TOO_LARGE:
        raise InputError(
            f"the matrix has values of magnitude {TOO_LARGE:g} or more, which Parley treats as invalid: scale them"
        )
    if sparse:
        part.eliminate_zeros()
        return part.indptr.astype(np.int64), part.indices.astype(np.uint32), part.data
    if len(part) == 1:
        indices = part[0].nonzero()[0]
        return np.array([0, len(indices)], np.int64), indices.astype(np.uint32), part[0, indices]
    there = part != 0
    columns = np.broadcast_to(np.arange(part.shape[1], dtype=np.uint32), part.shape)
    return np.append(0, there.sum(axis=1).cumsum()), columns[there], part[there]


def numbers_of(what: str, cells: Any, rows: int) -> Any:
    """Return the cells as an array with one finite number per row."""
    try:
        numbers = np.asarray(cells, dtype=np.float64)
    except (TypeError, ValueError) as error:
        raise InputError(f"the {what} must be numbers: {error}") from None
    if numbers.shape != (rows,):
        raise InputError(f"the {what} have shape {numbers.shape}, but there are {rows} rows: pass one per row")
    if not np.isfinite(numbers).all():
        raise InputError(f"the {what} must be finite, but some are NaN or inf")
    return numbers


def reject_masked(rows: Any) -> None:
    """Reject masked cells, whose hidden values would count as data."""
    if isinstance(rows, np.ma.MaskedArray) and rows.mask.any():
        raise InputError("masked arrays are not supported: fill them, or pass a table, which allows missing values")
