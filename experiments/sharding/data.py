"""Generated data. Every file is written once into the caller's directory, and reused by later runs."""

import functools
import gzip
import io
import os
import shutil
import subprocess
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

import numpy as np
import pyarrow as pa
import pyarrow.csv
import pyarrow.parquet

ROOT = Path(__file__).resolve().parents[2]
CATEGORIES = [f"c{i}" for i in range(1, 27)]
COLUMNS = ["label", *(f"i{i}" for i in range(1, 14)), *CATEGORIES]
PART_ROWS = 62_500
# The subdirectory and the suffix of each format.
FORMATS = {"libsvm": ("svm", "svm"), "parquet": ("pq", "parquet"), "tsv.gz": ("tsv", "tsv.gz")}
# The distinct terms that each document adds to the vocabulary.
NEW_TERMS = 10


@dataclass(frozen=True)
class Dataset:
    format: str
    files: list[Path]
    rows: int

    @property
    def size(self) -> int:
        return sum(f.stat().st_size for f in self.files)

    def link(self, directory: Path) -> str:
        """Creates a directory with exactly these files, and returns its path."""
        directory.mkdir()
        for f in self.files:
            try:
                os.link(f, directory / f.name)
            except OSError:  # another file system
                shutil.copy(f, directory)
        return str(directory)


def parts(directory: Path, suffix: str, count: int, content: Callable[[int], bytes]) -> list[Path]:
    """Returns the first parts in a directory, and generates those that are missing."""
    files = [directory / f"part-{i:02}.{suffix}" for i in range(count)]
    for i, f in enumerate(files):
        if not f.exists():
            directory.mkdir(parents=True, exist_ok=True)
            partial = directory / ".partial"
            partial.write_bytes(content(i))
            partial.rename(f)
    return files


def parquet(table: pa.Table) -> bytes:
    out = io.BytesIO()
    pyarrow.parquet.write_table(table, out)
    return out.getvalue()


def click_part(format: str, rows: int, number: int) -> bytes:
    command = ["go", "-C", str(ROOT / "tools"), "run", "./clicks", "-format", "libsvm" if format == "libsvm" else "tsv"]
    text = subprocess.check_output([*command, "-from", str(number * rows), "-to", str((number + 1) * rows)])
    if format == "libsvm":
        return text
    if format == "tsv.gz":
        return gzip.compress(text, compresslevel=1, mtime=0)
    return parquet(click_table(text))


def click_table(text: bytes) -> pa.Table:
    """Parses the tsv output of tools/clicks."""
    types = {name: pa.string() if name in CATEGORIES else pa.int64() for name in COLUMNS}
    return pyarrow.csv.read_csv(
        io.BytesIO(text),
        pyarrow.csv.ReadOptions(column_names=COLUMNS),
        pyarrow.csv.ParseOptions(delimiter="\t"),
        pyarrow.csv.ConvertOptions(column_types=types),
    )


def clicks(root: Path, format: str, rows: int, part_rows: int) -> Dataset:
    """The first rows of tools/clicks, rounded up to whole parts."""
    if part_rows != PART_ROWS:
        root /= f"parts-of-{part_rows}"
    directory, suffix = FORMATS[format]
    count = -(-rows // part_rows)
    files = parts(root / directory, suffix, count, functools.partial(click_part, format, part_rows))
    return Dataset(format, files, count * part_rows)


def narrow(root: Path, count: int, part_rows: int) -> Dataset:
    """Parquet files with a label, two numeric and two categorical columns."""

    def content(number: int) -> bytes:
        random = np.random.default_rng(number)
        x, y = random.integers(100, size=(2, part_rows))
        a, b = random.integers(1000, size=(2, part_rows))
        label = (x - y) / 50 + a % 3 - b % 2 + random.logistic(size=part_rows) > 0
        names = pa.array([f"k{i}" for i in range(1000)])
        return parquet(pa.table({"label": label.astype(int), "x": x, "y": y, "a": names.take(a), "b": names.take(b)}))

    return Dataset("parquet", parts(root / f"narrow-{part_rows}", "parquet", count, content), count * part_rows)


def documents(root: Path, terms: int) -> Dataset:
    """Parquet files of documents, each with ten terms of its own and ten of 1,000 common ones."""
    part_rows = min(10_000, max(1, terms // NEW_TERMS))

    def content(number: int) -> bytes:
        common = np.random.default_rng(number).integers(1000, size=(part_rows, 10))
        texts = [
            " ".join([*(f"w{w}" for w in words), *(f"t{row * NEW_TERMS + k}" for k in range(NEW_TERMS))])
            for row, words in enumerate(common.tolist(), number * part_rows)
        ]
        return parquet(pa.table({"label": (common.mean(axis=1) > 500).astype(int), "text": texts}))

    count = -(-terms // (NEW_TERMS * part_rows))
    return Dataset("parquet", parts(root / f"documents-{part_rows}", "parquet", count, content), count * part_rows)
