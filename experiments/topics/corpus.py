"""Bags of words in UCI's format: real ones, and ones that are drawn from planted topics."""

import math
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.csv
import scipy.sparse

from peers import read_counts

Counts = Any  # a CSR matrix with a row for each document


def load(data: Path, name: str) -> tuple[Counts, Counts]:
    """Returns the training and test documents of 20news or ap, with the terms of the training documents."""
    if name == "20news":
        train, test = (read_counts(data / f"20news/docword.20news-{part}.txt.gz") for part in ("train", "test"))
    else:
        documents = read_counts(data / "ap/docword.ap.txt.gz")
        held = np.arange(documents.shape[0]) % 10 == 9
        train, test = documents[~held], documents[held]
    known = frequent_terms(train, 1)
    return train[:, known], test[:, known]


def frequent_terms(counts: Counts, min_df: int) -> Any:
    return np.flatnonzero(counts.getnnz(axis=0) >= min_df)


def write(path: Path, parts: Iterable[Counts]) -> int:
    """Writes the documents of all parts as one docword file. Returns the number of tokens."""
    documents = terms = nonzeros = tokens = 0
    options = pyarrow.csv.WriteOptions(include_header=False, delimiter=" ")
    header = b"%12d\n%12d\n%12d\n"  # of a fixed size, so that it can be filled in last
    with path.open("wb") as file:
        file.write(header % (0, 0, 0))
        for part in parts:
            cells = part.sorted_indices().tocoo()
            table = pa.table({"document": documents + cells.row + 1, "term": cells.col + 1, "count": cells.data})
            pyarrow.csv.write_csv(table, file, options)
            documents, terms = documents + part.shape[0], part.shape[1]
            nonzeros, tokens = nonzeros + part.nnz, tokens + int(part.sum())
        file.seek(0)
        file.write(header % (documents, terms, nonzeros))
    return tokens


@dataclass(frozen=True)
class Zipf:
    """Ranks from 0 to n - 1: a Pareto distribution on [1, n + 1), rounded down."""

    n: int
    exponent: float

    def probabilities(self) -> Any:
        mass = np.diff(np.arange(1, self.n + 2) ** (1 - self.exponent))
        return mass / mass.sum()

    def draw(self, random: np.random.Generator, size: int | tuple[int, int]) -> Any:
        power = 1 - self.exponent
        x = (1 + random.random(size) * ((self.n + 1) ** power - 1)) ** (1 / power)
        return np.minimum(x.astype(np.int64), self.n) - 1


class Planted:
    """Known topics, and documents that are drawn from them. README.md describes the distribution."""

    BACKGROUND = 0.35  # the share of tokens that come from no topic
    MEAN_TOKENS = 19.5 + math.exp(4.3 + 0.7**2 / 2)
    PART_DOCUMENTS = 20_000

    def __init__(self, topics: int, terms: int, seed: int) -> None:
        self.terms, self.random = terms, np.random.default_rng(seed)
        self.popularity, self.background, self.ranks = Zipf(topics, 0.8), Zipf(terms, 1.07), Zipf(terms, 1.25)
        # A topic's term of rank r is (stride · r + offset) mod terms, which is a permutation for a coprime stride.
        self.strides = self.random.choice(np.flatnonzero(np.gcd(np.arange(terms), terms) == 1), topics)
        self.offsets = self.random.integers(terms, size=topics)

    def topics(self) -> Any:
        """Returns the probabilities of the terms in each topic, including the background."""
        topics = np.tile(self.BACKGROUND * self.background.probabilities(), (len(self.strides), 1))
        own = (1 - self.BACKGROUND) * self.ranks.probabilities()
        for topic, stride, offset in zip(topics, self.strides, self.offsets, strict=True):
            topic[(stride * np.arange(self.terms) + offset) % self.terms] += own
        return topics

    def parts(self, documents: int) -> Iterator[Counts]:
        for first in range(0, documents, self.PART_DOCUMENTS):
            yield self.draw(min(self.PART_DOCUMENTS, documents - first))

    def draw(self, documents: int) -> Counts:
        random = self.random
        lengths = 20 + random.lognormal(4.3, 0.7, documents).astype(np.int64)
        chosen = self.popularity.draw(random, (documents, 4))
        left = np.cumprod(1 - random.uniform(0.4, 0.9, (documents, 3)), axis=1)  # of the stick, after each topic
        rows = np.repeat(np.arange(documents), lengths)
        tokens = len(rows)
        topic = chosen[rows, (random.random((tokens, 1)) < left[rows]).sum(axis=1)]
        terms = (self.strides[topic] * self.ranks.draw(random, tokens) + self.offsets[topic]) % self.terms
        terms = np.where(random.random(tokens) < self.BACKGROUND, self.background.draw(random, tokens), terms)
        return scipy.sparse.csr_matrix((np.ones(tokens, np.int64), (rows, terms)), (documents, self.terms))
