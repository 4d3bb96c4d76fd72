"""Generates the tables of the experiment, and converts them for other tools."""

import subprocess
from collections.abc import Callable
from pathlib import Path

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc
import pyarrow.csv
import pyarrow.parquet

from data import ROOT, click_table

FILE_ROWS, TEST_ROWS = 1_000_000, 300_000
# The first test row of each table, which is also its largest number of training rows.
TEST_FROM = {"clicks": 99_000_000, "narrow": 1_000_000_000}
NARROW_CATEGORIES = {"device": 8, "country": 200, "site": 5000}


def clicks(first: int, rows: int) -> pa.Table:
    command = ["go", "-C", str(ROOT / "tools"), "run", "./clicks", "-format", "tsv", "-seed", "41"]
    return click_table(subprocess.check_output([*command, "-from", str(first), "-to", str(first + rows)]))


def narrow(first: int, rows: int) -> pa.Table:
    """Returns two numbers, three skewed categories, and a label that follows a logistic model of them."""
    weights, random = np.random.default_rng(0), np.random.default_rng([1, first])
    age = random.integers(18, 80, rows, dtype=np.int32)
    price = np.round(20 * random.standard_exponential(rows), 1)
    columns, margin = {"age": age, "price": price}, 0.02 * (age - 70) - 0.02 * price
    for name, size in NARROW_CATEGORIES.items():
        codes = (size * np.square(random.random(rows))).astype(np.int32)
        columns[name] = pa.DictionaryArray.from_arrays(codes, [f"{name}-{i}" for i in range(size)])
        margin += weights.normal(0, 0.5, size)[codes]
    return pa.table({"label": (random.logistic(size=rows) < margin).astype(np.int32)} | columns)


def generate(root: Path, name: str, rows: int) -> tuple[list[Path], Path]:
    """Returns the training files and the test file of a table, and writes those that are missing."""
    if not 0 < rows <= TEST_FROM[name]:
        raise SystemExit(f"--rows must be from 1 to {TEST_FROM[name]} for the table {name}")
    make: Callable[[int, int], pa.Table] = {"clicks": clicks, "narrow": narrow}[name]
    (root / name).mkdir(parents=True, exist_ok=True)

    def file(first: int, count: int) -> Path:
        path, partial = root / name / f"{first:010}-{count}.parquet", root / name / ".partial"
        if not path.exists():
            pyarrow.parquet.write_table(make(first, count), partial, store_schema=False)  # categories are strings
            partial.rename(path)
        return path

    train = [file(first, min(FILE_ROWS, rows - first)) for first in range(0, rows, FILE_ROWS)]
    return train, file(TEST_FROM[name], TEST_ROWS)


def write_tsv(source: Path, to: Path) -> Path:
    options = pyarrow.csv.WriteOptions(include_header=False, delimiter="\t", quoting_style="none")
    table = pyarrow.parquet.read_table(source)
    with to.open("wb") as out:
        out.write(("\t".join(table.column_names) + "\n").encode())
        pyarrow.csv.write_csv(table, out, options)
    return to


def write_vw(sources: list[Path], to: Path) -> Path:
    """Writes the rows for Vowpal Wabbit. It gets each number x as sign(x) log(1 + |x|), as is usual for counts."""
    options = pyarrow.csv.WriteOptions(include_header=False, delimiter="\t", quoting_style="none")
    with to.open("wb") as out:
        for table in map(pyarrow.parquet.read_table, sources):
            words = [pc.if_else(pc.equal(table["label"], 1), "1 |", "-1 |")]
            for name in table.drop_columns("label").column_names:
                values, separator = table[name], "="
                if not pa.types.is_string(values.type):
                    logarithms = pc.multiply(pc.sign(values), pc.log1p(pc.abs(values)))
                    values, separator = pc.round(logarithms, 3).cast(pa.string()), ":"
                words.append(pc.binary_join_element_wise(name, values, separator))
            lines = pc.binary_join_element_wise(*words, " ", null_handling="skip")
            pyarrow.csv.write_csv(pa.table({"line": lines}), out, options)
    return to
