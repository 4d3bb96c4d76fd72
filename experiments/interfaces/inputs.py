"""Generates the inputs of measure.py, and describes one comparison."""

import functools
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

import numpy as np
import pandas as pd
import scipy.sparse


@dataclass
class Case:
    """A feature through one interface, and the same work by the tool that a user would otherwise take."""

    feature: str
    interface: str
    form: str
    rows: int
    own: Callable[[], object]
    peer_name: str
    peer: Callable[[], object]


class Inputs:
    """Seeded data sets with a number of rows."""

    def __init__(self, rows: int, columns: int = 40) -> None:
        self.rows = rows
        self.random = np.random.default_rng(3)
        scales = np.linspace(2, 0.5, columns, dtype=np.float32)
        x = self.random.standard_normal((rows, columns), dtype=np.float32) * scales
        self.matrix: Any = x
        self.amount: Any = x[:, :10].sum(1) / 3 + x[:, 0] * x[:, 1] / 3 + self.random.logistic(size=rows)
        self.label: Any = self.amount > 0
        self.classes: Any = np.digitize(self.amount, [-2, 0, 2])
        self.counts: Any = self.random.poisson(np.exp(x[:, :3].sum(1) / 6))

    @functools.cached_property
    def frame(self) -> Any:
        """The matrix as a data frame."""
        return pd.DataFrame(self.matrix).add_prefix("x")

    @functools.cached_property
    def mixed(self) -> Any:
        """A frame of 15 numbers and a category."""
        shops = self.random.integers(50, size=self.rows).astype(str)
        return self.frame.iloc[:, :15].assign(shop=pd.Categorical(shops))

    @functools.cached_property
    def words(self) -> Any:
        """The counts of 30 words in each row, out of 20,000 that follow Zipf's law."""
        size = 30 * self.rows
        at = np.repeat(np.arange(self.rows), 30), (20_000 ** self.random.random(size)).astype(int)
        return scipy.sparse.csr_matrix((np.ones(size, np.float32), at), (self.rows, 20_000))

    @functools.cached_property
    def word_label(self) -> Any:
        """A label that depends on the words."""
        return self.words @ self.random.standard_normal(20_000) + self.amount > 0

    @functools.cached_property
    def events(self) -> Any:
        """A matrix of users and items, with about one event for each row of the other data sets."""
        users = self.random.integers(self.rows // 25, size=self.rows)
        items = (users % 20 * 97 + (self.rows / 50) ** self.random.random(self.rows)).astype(int)
        return scipy.sparse.csr_matrix((np.ones(self.rows, np.float32), (users, items)))
