"""Rows with numbered columns, as the sparse or dense rows of docs/formats/arrow.md."""

import functools
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow as pa
import scipy.sparse
from sklearn.utils import assert_all_finite, check_array

from ._errors import InputError
from ._predictor import Part
from ._table import is_frame, is_table, opened, table_of_cells

# A matrix is converted in parts of about this many values, to avoid a second full copy.
BATCH_VALUES = 1 << 19
# It goes to the child process in smaller ones, which stay in the processor's cache.
PART_VALUES = 1 << 17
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
        """Validate a user's matrix and labels. Without `allow_nan`, its values are checked when they are written."""
        reject_masked(rows)
        try:
            if (values := plain_row(rows, allow_nan)) is None:
                finite = "allow-nan" if allow_nan else False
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
        sparse = scipy.sparse.issparse(self.values)
        schema = _schema(columns, sparse, zero_based, "weight" in beside, precise)
        with opened(to) as file, pa.ipc.new_stream(file, schema) as writer:
            for part in self._slices(BATCH_VALUES):
                if sparse:
                    offsets, indices, values = _nonzeros(self.values, part)
                    lists = (indices if zero_based else indices + 1, values)
                    arrays = [pa.LargeListArray.from_arrays(offsets.astype(np.int64), cells) for cells in lists]
                else:
                    arrays = [pa.FixedSizeListArray.from_arrays(_singles(self.values[part]).ravel(), columns)]
                arrays += [pa.array(cells[part], schema.field(name).type, safe=False) for name, cells in beside.items()]
                writer.write_batch(pa.RecordBatch.from_arrays(arrays, schema=schema))

    def parts(self) -> Iterator[Part]:
        """Yield the rows for the child process, which checks their values. Dense ones are not copied."""
        for part in self._slices(PART_VALUES):
            rows = part.stop - part.start
            if scipy.sparse.issparse(self.values):
                yield Part("sparse", rows, _nonzeros(self.values, part))
            elif abs(self.values.strides[0]) < abs(self.values.strides[1]):
                yield Part("columns", rows, [self.values[part].T])
            else:
                yield Part("rows", rows, [self.values[part]])

    def _slices(self, values: int) -> Iterator[slice]:
        """Divide the rows into runs that have so many values on average."""
        rows = len(self)
        step = max(1, values * rows // max(1, rows, self.values.size))
        return (slice(first, min(first + step, rows)) for first in range(0, rows, step))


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
def _schema(columns: int, sparse: bool, zero_based: bool, weighted: bool, precise_labels: bool) -> pa.Schema:
    fields = {"values": pa.list_(pa.float32(), columns)}
    if sparse:
        fields = {"indices": pa.large_list(pa.uint32()), "values": pa.large_list(pa.float32())}
    fields["label"] = pa.float64() if precise_labels else pa.float32()
    if weighted:
        fields["weight"] = pa.float32()
    return pa.schema(fields, {"parley.columns": str(columns), "parley.zero_based": str(zero_based).lower()})


def _needs_float64(labels: Any) -> bool:
    """Report whether float32 would merge class codes, or lose much of the spread of the labels."""
    return labels.size > 0 and bool(np.abs(labels).max() >= min(2**24, 1000 * np.ptp(labels) or 2**24))


def _singles(values: Any) -> Any:
    """Return an array as contiguous float32, which the binary can use."""
    singles = np.ascontiguousarray(values, np.float32)
    if singles.size == 0 or -TOO_LARGE < singles.min() <= singles.max() < TOO_LARGE:
        return singles
    try:
        assert_all_finite(values)
    except ValueError as error:
        raise InputError(str(error)) from None
    raise InputError(
        f"the matrix has values of magnitude {TOO_LARGE:g} or more, which Parley treats as invalid: scale them"
    )


def _nonzeros(matrix: Any, rows: slice) -> tuple[Any, Any, Any]:
    """Return the offsets, the ascending columns and the values of some rows of a CSR matrix, without stored zeros."""
    offsets = matrix.indptr[rows.start : rows.stop + 1]
    stored = slice(offsets[0], offsets[-1])
    columns, values = matrix.indices[stored], _singles(matrix.data[stored])
    if not matrix.has_canonical_format or (values == 0).any():
        part = matrix[rows].astype(np.float32)
        part.sum_duplicates()
        part.eliminate_zeros()
        offsets, columns, values = part.indptr, part.indices, _singles(part.data)
    # A view reads the usual int32 as unsigned without a copy.
    columns = np.ascontiguousarray(columns.view(np.uint32) if columns.dtype == np.int32 else columns, np.uint32)
    return (offsets - offsets[0]).astype(np.uint32), columns, values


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
