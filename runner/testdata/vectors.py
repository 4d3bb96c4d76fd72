"""Writes vectors.parquet, which has rows for internal/testing/testmodel. It needs pyarrow."""

import pathlib

import pyarrow as pa
import pyarrow.parquet as pq

ROWS = range(100)
columns = {
    "user": [f"u{i % 5}" for i in ROWS],
    "item": [i % 7 for i in ROWS],
    "history": [[1, i % 3] for i in ROWS],
    "x": [[0.5, float(i % 4), 1.0] for i in ROWS],
    "click": [float(i % 2) for i in ROWS],
    "unused": list(ROWS),
}
pq.write_table(pa.table(columns), pathlib.Path(__file__).with_suffix(".parquet"))
