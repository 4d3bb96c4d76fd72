"""Documents in the forms that gensim uses: token lists, bags of words, and iterables that can be read only once."""

import array
import collections
import itertools
import math
import numbers
import os
import pickle
import tempfile
import weakref
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from enum import Enum
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow as pa
import scipy.sparse
from numpy.typing import NDArray

from ._errors import InputError
from ._matrix import TOO_LARGE, Matrix
from ._table import ARRAYS, content_of, is_table, opened, write_table

# A part of a corpus ends with the document that reaches one of these limits. Its size counts characters or terms.
PART_ROWS = 16384
PART_SIZE = 1 << 20
# The parts of a larger corpus go to a temporary file.
MEMORY_BYTES = 16 << 20
# SciPy and the child process number columns with 32 bits.
MAX_ID = 2**31 - 2


class Form(Enum):
    """What the documents of a corpus are."""

    TEXTS = "a string"
    TOKENS = "a list of tokens"
    BAGS = "a bag of words"


@dataclass
class Parts:
    """Rows that are read in parts, since they may not fit in memory."""

    rows: int
    read: Callable[[], Iterator[pa.Table | Matrix]]

    def __len__(self) -> int:
        return self.rows

    def write(self, to: Path | pa.NativeFile, zero_based: bool = False) -> None:
        """Write an Arrow stream."""
        streams = (_stream_of(part, zero_based) for part in self.read())
        first = next(streams)
        with opened(to) as file, pa.ipc.new_stream(file, first.schema) as writer:
            for batch in itertools.chain(first, itertools.chain.from_iterable(streams)):
                writer.write_batch(batch)


def _stream_of(part: pa.Table | Matrix, zero_based: bool) -> pa.RecordBatchReader:
    stream = pa.BufferOutputStream()
    if isinstance(part, Matrix):
        part.write(stream, zero_based)
    else:
        write_table(stream, part)
    return pa.ipc.open_stream(stream.getvalue())


def as_corpus(rows: Any) -> Any:
    """Read token lists, bags of words or an iterable of documents into a Corpus. Return other rows as they are."""
    if isinstance(rows, ARRAYS):
        return as_corpus(rows.to_pylist()) if content_of(rows) == "lists" else rows
    if isinstance(rows, str | bytes | os.PathLike | Mapping) or not isinstance(rows, Iterable) or is_table(rows):
        return rows
    if len(getattr(rows, "shape", [0])) != 1:
        return rows
    if isinstance(rows, set | frozenset):
        raise InputError("a set has no order, so its documents cannot be matched with the results: pass a list")
    if isinstance(rows, list | tuple) or hasattr(rows, "__array__"):
        return Corpus(rows) if any(map(_may_have_terms, rows)) else rows
    return as_corpus(list(rows)) if isinstance(rows, Sequence) else Corpus(rows)


def _may_have_terms(row: Any) -> bool:
    """Tell a list of tokens or a bag of words from a string, and from a row of a matrix."""
    if isinstance(row, Iterator):
        return True
    if not _is_collection(row):
        return False
    return all(isinstance(first, str | tuple | list | np.ndarray) for first in itertools.islice(row, 1))


def _is_collection(document: Any) -> bool:
    flat = isinstance(document, str | bytes | Mapping) or getattr(document, "shape", None) == ()
    return isinstance(document, Iterable) and not flat


class Corpus:
    """Documents that have been read once and validated. They can then be read again, a part at a time."""

    def __init__(self, documents: Iterable[Any]) -> None:
        self.rows = 0
        #: The form of all documents. It is None if all are empty lists or missing, which suits any model.
        self.form: Form | None = None
        #: The distinct tokens or ids, with their columns in the stored parts. They are in the order of their first
        #: documents, and sorted within each, so tokens have the ids that gensim's Dictionary would give them.
        self.terms: dict[Any, int] = {}
        #: Whether some value of a bag is not a count.
        self.weighted = False
        #: Whether some value of a bag is negative.
        self.negative = False
        self._file = tempfile.SpooledTemporaryFile(MEMORY_BYTES)  # noqa: SIM115 (it lives as long as the corpus)
        weakref.finalize(self, self._file.close)
        self._starts: list[int] = []  # of the parts in the file
        part = _Part()
        for document in documents:
            self._add(document, part)
            self.rows += 1
            if len(part.texts) >= PART_ROWS or part.size >= PART_SIZE:
                self._store(part)
                part = _Part()
        if self.rows == 0:
            raise InputError("there are no documents: if they come from a generator, it may have been read already")
        if part.texts:
            self._store(part)

    def texts(self, column: str) -> Parts:
        """Return strings as a table with one column."""
        return Parts(self.rows, lambda: (part.table(column) for part in self._parts()))

    def matrix(self, columns: Sequence[int], width: int) -> Parts:
        """Return tokens or bags as a matrix. `columns` has the column of each of `terms`, or -1 to leave it out."""
        column_of = np.array(columns, np.int64)
        return Parts(self.rows, lambda: (part.matrix(column_of, width) for part in self._parts()))

    def _add(self, document: Any, part: _Part) -> None:
        if isinstance(document, str):
            self._expect(Form.TEXTS)
            part.add(text=document)
            return
        items = self._items_of(document)
        if not items:
            part.add()
            return
        self._expect(Form.TOKENS if isinstance(items[0], str) else Form.BAGS)
        try:
            terms, values = _counted(items) if self.form is Form.TOKENS else _unzipped(items)
            new = {term for term in terms if term not in self.terms}
        except TypeError, ValueError:
            raise self._unsuitable(items) from None
        if not all(map(_is_token if self.form is Form.TOKENS else _is_id, new)):
            raise self._unsuitable(items)
        for term in sorted(new):
            self.terms[term] = len(self.terms)
        part.add(terms=[self.terms[term] for term in terms], values=values)

    def _items_of(self, document: Any) -> list[Any]:
        """Return the tokens or pairs of a document. A missing one has none, like a missing cell of text."""
        if _is_collection(document):
            return list(document)
        missing = isinstance(document, float) and math.isnan(document)
        if document is None or missing or type(document).__name__ == "NAType":
            return []
        raise InputError(
            f"document {self.rows} is of type {type(document).__name__}: "
            "pass a string, a list of tokens or a list of (id, count) pairs for each document"
        )

    def _expect(self, form: Form) -> None:
        if self.form not in (None, form):
            raise InputError(
                f"document {self.rows} is not {self.form.value}, as those before it are: pass all in the same form"
            )
        self.form = form

    def _unsuitable(self, items: list[Any]) -> InputError:
        if self.form is Form.TOKENS:
            item = next(item for item in items if not _is_token(item))
            return InputError(f"document {self.rows} has {item!r:.60} among its tokens: all must be strings")
        item = next((item for item in items if not _is_pair(item)), items)
        return InputError(
            f"document {self.rows} has {item!r:.60}, which is neither a token nor a pair of an id and a count: pass "
            "strings, or pairs of an integer from 0 and a finite number. Rows of numbers must be a matrix"
        )

    def _store(self, part: _Part) -> None:
        values = np.asarray(part.values)
        self.weighted |= bool((values % 1).any())
        self.negative |= bool((values < 0).any())
        self._starts.append(self._file.tell())
        pickle.dump(part, self._file)

    def _parts(self) -> Iterator[_Part]:
        for start in self._starts:
            self._file.seek(start)
            yield pickle.load(self._file)


class _Part:
    """Consecutive documents. Each has a text or None, and a row of a CSR matrix, which is empty for a text."""

    def __init__(self) -> None:
        self.size = 0
        self.texts: list[str | None] = []
        self.offsets = array.array("q", [0])
        self.terms = array.array("i")
        self.values = array.array("f")

    def add(self, text: str | None = None, terms: Sequence[int] = (), values: Iterable[float] = ()) -> None:
        self.size += len(text or terms)
        self.texts.append(text)
        self.terms.extend(terms)
        self.values.extend(values)
        self.offsets.append(len(self.terms))

    def table(self, column: str) -> pa.Table:
        return pa.table({column: pa.array(self.texts, pa.string())})

    def matrix(self, column_of: NDArray[np.int64], width: int) -> Matrix:
        rows = np.repeat(np.arange(len(self.texts)), np.diff(self.offsets))
        columns = column_of[np.asarray(self.terms)]
        known = columns >= 0
        entries = np.asarray(self.values)[known], (rows[known], columns[known])
        return Matrix(scipy.sparse.csr_matrix(entries, (len(self.texts), width)))


def _counted(tokens: list[Any]) -> tuple[Iterable[Any], Iterable[float]]:
    counts = collections.Counter(tokens)
    return counts.keys(), counts.values()


def _unzipped(pairs: list[Any]) -> tuple[Iterable[Any], Iterable[float]]:
    ids, values = zip(*pairs, strict=True)
    if not all(abs(value) < TOO_LARGE for value in values):
        raise ValueError
    return ids, values


def _is_token(token: Any) -> bool:
    return isinstance(token, str)


def _is_id(number: Any) -> bool:
    return isinstance(number, numbers.Real) and 0 <= float(number) <= MAX_ID and float(number).is_integer()


def _is_pair(item: Any) -> bool:
    try:
        ids, _ = _unzipped([item])
    except TypeError, ValueError:
        return False
    return all(map(_is_id, ids))
