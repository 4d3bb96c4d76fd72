"""A table of many types, and checks that other programs read the same from its scores as from the table itself."""

import datetime
import decimal
import os
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.csv
import pyarrow.parquet

from cluster import Failed
from data import PART_ROWS

ROWS = 20_000
# The columns that a csv file keeps with their types.
TEXT = ["id", "int64", "double", "bool", "date", "local"]


def write_inputs(work: Path) -> list[str]:
    """Writes typed.parquet and text.csv, and returns the columns to keep. All but id have missing values."""
    random = np.random.default_rng(0)

    def column(values: Any, of: pa.DataType) -> pa.Array:
        return pa.array(values, of, mask=random.random(ROWS) < 0.1)

    longs = random.integers(-(2**63), 2**63, ROWS)
    longs[: ROWS // 2] >>= 10  # a float64 holds these
    micros = random.integers(-(10**15), 4 * 10**15, ROWS)
    kept = {
        "id": pa.array(f"{i:03}" for i in range(ROWS)),
        "int64": column(longs, pa.int64()),
        "uint64": column(longs.view(np.uint64), pa.uint64()),
        "int16": column(longs.astype(np.int16), pa.int16()),
        "double": column(random.normal(size=ROWS), pa.float64()),
        "float": column(random.normal(size=ROWS).astype(np.float32), pa.float32()),
        "bool": column(longs > 0, pa.bool_()),
        "cents": column([decimal.Decimal(int(x) >> 30).scaleb(-2) for x in longs], pa.decimal128(12, 2)),
        "decimal": column([decimal.Decimal(int(x) * 1234567).scaleb(-10) for x in longs], pa.decimal128(38, 10)),
        "date": column([datetime.date.max - datetime.timedelta(150 * i) for i in range(ROWS)], pa.date32()),
        "local": column(micros, pa.timestamp("us")),
        "oslo": column(micros // 1000, pa.timestamp("ms", "Europe/Oslo")),
        "text": column(random.choice(["", "NA", 'a,"b"\n', " Tromsø "], ROWS).tolist(), pa.string()),
        "bytes": column([random.bytes(4) for _ in range(ROWS)], pa.binary()),
    }
    x = random.normal(size=ROWS)
    table = pa.table(kept | {"x": x, "y": (x > random.normal(size=ROWS)).astype(int)})
    pyarrow.parquet.write_table(table, work / "typed.parquet", row_group_size=7001)
    pyarrow.csv.write_csv(table.select([*TEXT, "x"]), work / "text.csv")
    return list(kept)


def write_narrow(path: Path, rows: int) -> str:
    """Writes one Parquet file with a label, a number and a category, in row groups of PART_ROWS."""
    numbers = np.random.default_rng(0).integers(1000, size=PART_ROWS)
    group = pa.table({"label": numbers % 2, "i1": numbers, "c1": (numbers % 97).astype(str)})
    with pyarrow.parquet.ParquetWriter(path, group.schema) as writer:
        for _ in range(-(-rows // PART_ROWS)):
            writer.write_table(group)
    return str(path)


def count(path: Path) -> int:
    return int(pyarrow.parquet.ParquetFile(path).metadata.num_rows)


def outputs(names: list[str]) -> list[tuple[str, list[str]]]:
    return [("scores.parquet", names), ("scores", names), ("text.parquet", TEXT)]


def check_pandas(work: Path, names: list[str]) -> None:
    import pandas as pd

    for backend in ({}, {"dtype_backend": "pyarrow"}):
        want = pd.read_parquet(work / "typed.parquet", **backend)
        pd.testing.assert_frame_equal(pd.read_feather(work / "scores.arrow", **backend)[names], want[names])
        for name, columns in outputs(names):
            pd.testing.assert_frame_equal(
                pd.read_parquet(work / name, **backend)[columns], want[columns], check_exact=True
            )


def check_duckdb(work: Path, names: list[str]) -> None:
    import duckdb

    def read(name: str, columns: list[str]) -> tuple[Any, pa.Table]:
        path = work / name / "*.parquet" if (work / name).is_dir() else work / name
        rows = duckdb.read_parquet(str(path)).select(*(f'"{column}"' for column in columns))
        return rows.types, pa.table(rows)

    for name, columns in outputs(names):
        if read(name, columns) != read("typed.parquet", columns):
            raise Failed(f"DuckDB reads other types or values from {name}")


def check_spark(work: Path, names: list[str]) -> None:
    os.environ["SPARK_LOCAL_IP"] = "127.0.0.1"
    from pyspark.sql import SparkSession

    settings = {"driver.host": "127.0.0.1", "ui.enabled": "false", "sql.shuffle.partitions": "1"}
    spark = (
        SparkSession.builder.master("local[1]").config(map={f"spark.{k}": v for k, v in settings.items()}).getOrCreate()
    )
    try:
        for name, columns in outputs(names):
            got, want = (spark.read.parquet(str(work / path)).select(*columns) for path in (name, "typed.parquet"))
            if got.schema != want.schema or got.count() != ROWS or not want.exceptAll(got).isEmpty():
                raise Failed(f"Spark reads other types or values from {name}")
    finally:
        spark.stop()


CHECKS = {"pandas": check_pandas, "duckdb": check_duckdb, "spark": check_spark}
