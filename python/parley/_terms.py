"""Matches tokens and the ids of a dictionary with the columns of a topic model."""

import json
import numbers
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pyarrow as pa
import pyarrow.csv

from ._corpus import Corpus, Form, Parts
from ._errors import InputError, warn

# A line of a vocabulary cannot be empty, or have control characters or blanks at its ends. Such tokens are written as
# JSON strings. So are those that look like one, which keeps all lines distinct.
NEEDS_QUOTES = re.compile(r'[\x00-\x1f\x7f\ud800-\udfff\ufeff]|^ | $|^$|^".*"$')
# Each id up to the largest takes a column of the model. More unused ones than this are taken for a mistake.
MAX_UNUSED_IDS = 1 << 22
NOT_TRAINED_ON_TEXT = (
    "the documents are strings, but the model was not trained on strings: pass a list with a list of tokens, "
    "a bag of words or a row for each document, as in training"
)


def line_of(token: str) -> str:
    """Return a token as a line of a vocabulary."""
    return json.dumps(token) if NEEDS_QUOTES.search(token) else token


def lines_of(dictionary: Any, name: str) -> list[str]:
    """Return the vocabulary of a mapping from ids to words, with a line for each id. `name` is that of the argument."""
    if not isinstance(dictionary, Mapping) or not dictionary:
        raise InputError(f"{name} must be a gensim Dictionary, or a dict from ids to words, and not empty")
    words = dict(dictionary.items())
    for number, word in words.items():
        if not isinstance(number, numbers.Integral) or int(number) < 0 or not isinstance(word, str):
            raise InputError(f"{name} must map ids from 0 to words, but it maps {number!r:.60} to {word!r:.60}")
    if len(set(words.values())) < len(words):
        first = {word: number for number, word in reversed(words.items())}
        repeated = next(word for number, word in words.items() if first[word] != number)
        raise InputError(f"{name} has several ids for the word {repeated!r}: words must be unique")
    width = _width_for(max(words), len(words))
    return [line_of(words[number]) if number in words else _unused(number) for number in range(width)]


def _unused(number: int) -> str:
    """Return the line of an id without a word. No token has it, since this text would not get quotes."""
    return f'"unused id {number}"'


def _width_for(largest: int, count: int) -> int:
    if largest - count > MAX_UNUSED_IDS:
        raise InputError(f"the largest id is {largest}, but there are only {count} ids: number them from 0")
    return int(largest) + 1


@dataclass
class Vocabulary:
    """What the columns of a model of sparse rows stand for."""

    columns: int
    #: The term of each column, as `line_of` writes it, or None if the columns have only numbers.
    lines: Sequence[str] | None
    #: Whether the columns are the ids of the user's dictionary. They are not if tokens were numbered in training.
    has_ids: bool = True
    #: Whether the user has weighted the training rows, which cannot be repeated for tokens.
    weighted: bool = False

    def __post_init__(self) -> None:
        self._column_of = {line: column for column, line in enumerate(self.lines or ())}

    def check(self, corpus: Corpus) -> None:
        """Reject documents in a form that the model would misread."""
        if corpus.form is Form.TEXTS:
            raise InputError(NOT_TRAINED_ON_TEXT)
        if corpus.form is Form.BAGS and not self.has_ids:
            raise InputError(
                "the model was trained on lists of tokens without a dictionary, so it does not know the ids of these "
                "bags of words: pass lists of tokens, or train with id2word"
            )
        if corpus.form is Form.TOKENS and self.lines is None:
            raise InputError(
                "the model has no words for its columns, so it cannot read tokens: "
                "pass rows in the form of the training data, or train on bags of words with id2word"
            )
        if corpus.form is Form.TOKENS and self.weighted:
            raise InputError(
                "the model was trained on weighted bags of words, and cannot weight tokens in the same way: "
                "pass such bags, as in tfidf[corpus]"
            )

    def rows_of(self, corpus: Corpus) -> Parts:
        """Return the rows of documents. Tokens that the vocabulary lacks are left out, as in a text."""
        self.check(corpus)
        if corpus.form is Form.TOKENS:
            return corpus.matrix([self._column_of.get(line_of(token), -1) for token in corpus.terms], self.columns)
        columns = [int(number) if number < self.columns else -1 for number in corpus.terms]
        if unknown := columns.count(-1):
            warn(f"{unknown} ids of the bags of words are ignored, since the model's last id is {self.columns - 1}")
        return corpus.matrix(columns, self.columns)

    def lacks(self, token: str) -> bool:
        """Report whether a token has no column."""
        return line_of(token) not in self._column_of


def vocabulary_for(corpus: Corpus, id2word: Any, earlier: Vocabulary | None) -> Vocabulary:
    """Return the columns for training on tokens or bags. In an update, the `earlier` ones keep their places."""
    if not corpus.terms:
        raise InputError("all documents are empty, so they have no topics")
    if earlier:
        earlier.check(corpus)
    weighted = corpus.weighted or bool(earlier and earlier.weighted)
    known = list(earlier.lines) if earlier and earlier.lines is not None else None
    if id2word is not None:
        lines = lines_of(id2word, "id2word")
        if known is not None and lines[: len(known)] != known:
            raise InputError(
                "id2word gives other ids to the model's words than before: "
                "between updates, only add words to the dictionary, and do not filter or compactify it"
            )
    elif earlier and corpus.form is Form.TOKENS:
        lines = [*(known or ()), *(line_of(token) for token in corpus.terms if earlier.lacks(token))]
    elif corpus.form is Form.TOKENS:
        lines = [line_of(token) for token in corpus.terms]
    elif known is not None:
        lines = known
    else:
        before = earlier.columns if earlier else 0
        width = _width_for(max(corpus.terms), max(before, len(corpus.terms)))
        return Vocabulary(max(before, width), None, weighted=weighted)
    vocabulary = Vocabulary(len(lines), lines, id2word is not None or corpus.form is Form.BAGS, weighted)
    _check_coverage(corpus, vocabulary)
    return vocabulary


def _check_coverage(corpus: Corpus, vocabulary: Vocabulary) -> None:
    """Reject ids that the dictionary lacks. Tokens that it lacks were probably filtered out on purpose."""
    if corpus.form is Form.TOKENS:
        if lacking := list(filter(vocabulary.lacks, corpus.terms)):
            count = f"{len(lacking)} of {len(corpus.terms)}"
            warn(f"{count} distinct tokens are left out, since id2word lacks them, such as {lacking[0]!r}")
        return
    lines = vocabulary.lines or ()
    for number in map(int, corpus.terms):
        if number >= len(lines) or lines[number] == _unused(number):
            raise InputError(f"the bags of words have the id {number}, which has no word: pass their own id2word")


def _write_matrix_market(path: str, rows: Parts, columns: int) -> None:
    def header(entries: int) -> bytes:  # It has a fixed length, since the entries are counted while they are written.
        return f"%%MatrixMarket matrix coordinate real general\n{len(rows)} {columns} {entries:<18}\n".encode()

    options = pyarrow.csv.WriteOptions(include_header=False, delimiter=" ")
    first_row = 1
    entries = 0
    with open(path, "wb") as file:
        file.write(header(0))
        for part in rows.read():
            cells = part.values.tocoo()
            table = pa.table({"row": cells.row + first_row, "column": cells.col + 1, "value": cells.data})
            pyarrow.csv.write_csv(table, file, options)
            first_row += len(part)
            entries += cells.nnz
        file.seek(0)
        file.write(header(entries))


@dataclass
class Bags:
    """Tokens or bags of words as the training data of a job."""

    corpus: Corpus
    vocabulary: Vocabulary

    def write(self, directory: Path) -> dict[str, str]:
        """Write the files of the data, and return the keys of its source. An Arrow file could have no vocabulary."""
        source = {"path": str(directory / "train.mtx"), "format": "matrix-market"}
        _write_matrix_market(source["path"], self.vocabulary.rows_of(self.corpus), self.vocabulary.columns)
        if self.vocabulary.lines is not None:
            source["vocab"] = str(directory / "terms.txt")
            Path(source["vocab"]).write_bytes("".join(f"{line}\n" for line in self.vocabulary.lines).encode())
        return source
