"""Generates tables, documents and events of any shape. All labels are in the column y."""

from pathlib import Path

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc
import pyarrow.parquet
from numpy.typing import NDArray

GROUPS = 20  # of the users and the items


def skewed(random: np.random.Generator, values: int, size: int) -> NDArray[np.int64]:
    """Draws numbers below a limit, the small ones more often."""
    return (values * np.square(random.random(size))).astype(np.int64)


def named(prefix: str, numbers: NDArray[np.int64]) -> pa.Array:
    return pc.binary_join_element_wise(prefix, pa.array(numbers).cast(pa.string()), "")


def table(rows: int, columns: int = 10, classes: int = 2, categories: int = 10, vector: int = 0) -> pa.Table:
    """Returns numbers, a category and perhaps a vector. Each class has its own means, and prefers some categories."""
    random = np.random.default_rng(1)
    category, width = skewed(random, categories, rows), columns + vector
    label = np.where(random.random(rows) < 0.5, category % classes, random.integers(classes, size=rows))
    numbers = random.standard_normal((width, rows), dtype=np.float32)
    shared = random.standard_normal(rows, dtype=np.float32)
    for column in numbers:
        column += random.normal(0, np.sqrt(2 * np.log(classes) / width), classes)[label] + random.normal() * shared
    cells = {"y": named("c", label), "kind": named("k", category)} | {f"x{j}": numbers[j] for j in range(columns)}
    if vector:  # as in a real embedding, its variance falls by a power law from one direction to the next
        mixing = random.standard_normal((vector, vector)) / np.arange(1, vector + 1)[:, None] ** 0.6
        mixed = numbers[columns:].T @ mixing.astype(np.float32)
        cells["embedding"] = pa.FixedSizeListArray.from_arrays(mixed.ravel(), vector)
    return pa.table(cells)


def documents(rows: int, terms: int = 10_000, length: int = 20, classes: int = 10) -> pa.Table:
    """Returns texts in which a third of the words are typical of the class."""
    random = np.random.default_rng(2)
    label, words = random.integers(classes, size=rows), skewed(random, terms, rows * length)
    words = np.where(random.random(len(words)) < 1 / 3, words - words % classes + label.repeat(length), words)
    letters = random.integers(ord("a"), ord("z"), (terms + classes, 8), dtype=np.uint8)
    letters[:, -1] = ord(" ")
    texts = letters[words].reshape(-1).view(f"S{8 * length}")
    return pa.table({"y": named("c", label), "text": pa.array(texts).cast(pa.string())})


def events(rows: int, users: int = 10_000, items: int = 1000) -> pa.Table:
    """Returns events in which users mostly choose items of their own group."""
    random = np.random.default_rng(3)
    user, item = skewed(random, users, rows), skewed(random, items, rows)
    item = np.where(random.random(rows) < 0.7, item - item % GROUPS + user % GROUPS, item)
    return pa.table({"user": named("u", user), "item": named("i", item)})


def write(rows: pa.Table, folder: Path, files: int = 1) -> list[Path]:
    folder.mkdir(parents=True)
    paths, size = [folder / f"{i:06}.parquet" for i in range(files)], -(-len(rows) // files)
    for i, path in enumerate(paths):
        pyarrow.parquet.write_table(rows.slice(i * size, size), path)
    return paths
