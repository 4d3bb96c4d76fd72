"""The ways in which pyarrow, pandas, Polars, DuckDB and Spark write a table."""

import functools
import itertools
import os
import random
import shutil
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import duckdb
import pandas as pd
import polars as pl
import pyarrow as pa
import pyarrow.compute as pc
import pyarrow.csv
import pyarrow.parquet as pq

from tables import TYPES


@dataclass(frozen=True)
class Writer:
    """A library with settings. `write` draws the settings that are not in `options`, such as the size of pages."""

    library: str
    suffix: str
    options: dict[str, Any]
    write: Callable[[pa.Table, Path, dict[str, Any], random.Random], None]
    lacks: set[str] = field(default_factory=set)  # types that it cannot write, or not without loss

    @property
    def name(self) -> str:
        return "-".join([self.library, *map(str, self.options.values())]).lower() + self.suffix


def each(library: str, suffix: str, write: Any, lacks: set[str], **options: list[Any]) -> Iterator[Writer]:
    for values in itertools.product(*options.values()):
        yield Writer(library, suffix, dict(zip(options, values, strict=True)), write, lacks)


RARE = {"float16", "small_decimal32", "small_decimal64", "wide_decimal", "date64", "uuid", "fixed_binary"}
NOT_TEXT = RARE | {"string_view", *(name for name, t in TYPES.items() if t.kind in ("bytes", "unread"))}
BOOLEANS = {"BOOLEAN"}
INTEGERS = {"INT32", "INT64"}
FLOATS = {"FLOAT", "DOUBLE"}
ENCODINGS = {  # and the physical types that can have them
    "PLAIN": BOOLEANS | INTEGERS | FLOATS | {"BYTE_ARRAY", "FIXED_LEN_BYTE_ARRAY"},
    "RLE": BOOLEANS,
    "DELTA_BINARY_PACKED": INTEGERS,
    "DELTA_LENGTH_BYTE_ARRAY": {"BYTE_ARRAY"},
    "DELTA_BYTE_ARRAY": {"BYTE_ARRAY", "FIXED_LEN_BYTE_ARRAY"},
    "BYTE_STREAM_SPLIT": INTEGERS | FLOATS | {"FIXED_LEN_BYTE_ARRAY"},
}


def pyarrow_parquet(t: pa.Table, path: Path, options: dict[str, Any], r: random.Random) -> None:
    options = dict(options)
    encoding = options.pop("encoding")
    if encoding != "default":
        options |= {
            "data_page_size": r.choice([None, 64, 4096]),
            "write_batch_size": r.choice([None, 13, 100]),
            "row_group_size": r.choice([None, 1 + len(t) // 3]),
            "dictionary_pagesize_limit": r.choice([None, 200]),
            "use_dictionary": encoding == "dictionary",
        }
        for flag in ["write_statistics", "write_page_checksum", "write_page_index", "store_decimal_as_integer"]:
            options[flag] = r.random() < 0.5
        options["store_schema"] = r.random() < 0.7
    if encoding in ENCODINGS:
        pq.write_table(t.slice(0, 0), path, **options)
        leaves = pq.ParquetFile(path).schema
        options["column_encoding"] = {c.path: encoding for c in leaves if c.physical_type in ENCODINGS[encoding]}
    pq.write_table(t, path, **options)


def pyarrow_ipc(t: pa.Table, path: Path, options: dict[str, Any], r: random.Random) -> None:
    if options["layout"] == "runs":
        for name in {"bool", "int32", "float64", "string"} & set(t.column_names):
            t = t.set_column(t.column_names.index(name), name, pc.run_end_encode(t[name]))
    settings = pa.ipc.IpcWriteOptions(compression=options["compression"], use_legacy_format=options["layout"] == "old")
    new = pa.ipc.new_file if options["container"] == "file" else pa.ipc.new_stream
    with new(path, t.schema, options=settings) as out:
        out.write_table(t, max_chunksize=r.choice([None, 1 + len(t) // 3]))


def pyarrow_csv(t: pa.Table, path: Path, options: dict[str, Any], _: random.Random) -> None:
    pyarrow.csv.write_csv(t, path, pyarrow.csv.WriteOptions(**options))


def by_pandas(method: str, **fixed: Any) -> Any:
    def write(t: pa.Table, path: Path, options: dict[str, Any], _: random.Random) -> None:
        getattr(frame(t), method)(path, **options, **fixed)

    return write


def frame(t: pa.Table) -> pd.DataFrame:
    """Return a data frame with nullable integers and booleans. Its floats are NumPy's, so NaN is null."""
    names = [f"{u}Int{n}" for u in ["", "U"] for n in [8, 16, 32, 64]]
    dtypes = {pa.type_for_alias(name.lower()): pd.api.types.pandas_dtype(name) for name in names}
    return t.to_pandas(types_mapper=(dtypes | {pa.bool_(): pd.BooleanDtype()}).get)


def by_polars(method: str) -> Any:
    def write(t: pa.Table, path: Path, options: dict[str, Any], r: random.Random) -> None:
        if "compat_level" in options:
            options = options | {"compat_level": getattr(pl.CompatLevel, options["compat_level"])()}
        if method == "write_parquet" and r.random() < 0.5:
            options = options | {"data_page_size": 256, "row_group_size": 1 + len(t) // 2}
        getattr(pl.DataFrame(t), method)(path, **options)

    return write


@functools.cache
def duck() -> duckdb.DuckDBPyConnection:
    return duckdb.connect(config={"threads": 1, "autoinstall_known_extensions": False})


def by_duckdb(t: pa.Table, path: Path, options: dict[str, Any], _: random.Random) -> None:
    duck().register("t", t)
    duck().execute(f"copy t to '{path}' ({', '.join(f'{key} {value!r}' for key, value in options.items())})")


@functools.cache
def spark() -> Any:
    os.environ["SPARK_LOCAL_IP"] = "127.0.0.1"
    from pyspark.sql import SparkSession

    builder = SparkSession.builder.master("local[1]")
    for key, value in {
        "driver.host": "127.0.0.1",
        "driver.bindAddress": "127.0.0.1",
        "driver.extraJavaOptions": "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC",
        "ui.enabled": "false",
        "ui.showConsoleProgress": "false",
        "sql.codegen.wholeStage": "false",
        "sql.session.timeZone": "UTC",
    }.items():
        builder = builder.config("spark." + key, value)
    return builder.getOrCreate()


def by_spark(t: pa.Table, path: Path, options: dict[str, Any], r: random.Random) -> None:
    source, folder = path.with_name("spark-input"), path.with_name("spark-output")
    pq.write_table(t, source, use_dictionary=False, column_encoding="PLAIN", store_schema=False)
    spark().conf.set("spark.sql.parquet.outputTimestampType", r.choice(["INT96", "TIMESTAMP_MICROS"]))
    spark().conf.set("spark.sql.parquet.writeLegacyFormat", r.choice(["true", "false"]))
    rows = spark().read.parquet(str(source)).coalesce(1)
    rows.write.save(
        str(folder), mode="overwrite", header=True, **{"parquet.page.size": r.choice([512, 2**20])}, **options
    )
    next(folder.glob("part-*")).rename(path)
    shutil.rmtree(folder)
    source.unlink()


def of_pyarrow() -> Iterator[Writer]:
    yield from each(
        "pyarrow", ".parquet", pyarrow_parquet, set(),
        encoding=["default", "dictionary", *ENCODINGS], data_page_version=["1.0", "2.0"],
        compression=["none", "snappy", "gzip", "brotli", "lz4", "zstd"],
    )  # fmt: skip
    yield from each(
        "pyarrow-int96", ".parquet", pyarrow_parquet, set(),
        encoding=["dictionary", "default"], use_deprecated_int96_timestamps=[True], version=["1.0", "2.4"],
    )  # fmt: skip
    yield from each(
        "pyarrow", ".arrow", pyarrow_ipc, set(),
        container=["file", "stream"], layout=["usual", "old", "runs"], compression=[None, "lz4", "zstd"],
    )  # fmt: skip
    yield from each("pyarrow", ".csv", pyarrow_csv, NOT_TEXT, quoting_style=["needed", "all_valid"])


def of_pandas() -> Iterator[Writer]:
    lacks = RARE | {"string_view", "timestamp_zone", "struct"}
    codecs = [None, "snappy", "gzip", "brotli", "lz4", "zstd"]
    yield from each("pandas", ".parquet", by_pandas("to_parquet"), lacks, engine=["pyarrow"], compression=codecs)
    simple = lacks | {"date32", "clock", "list", "nothing", "timestamp_s", *(n for n in TYPES if "decimal" in n)}
    yield from each("pandas", ".parquet", by_pandas("to_parquet"), simple, engine=["fastparquet"], compression=codecs)
    yield from each("pandas", ".arrow", by_pandas("to_feather"), lacks, compression=["uncompressed", "lz4", "zstd"])
    for packed in ["", ".gz", ".bz2", ".xz", ".zip", ".zst"]:
        yield from each("pandas", ".csv" + packed, by_pandas("to_csv", index=False), NOT_TEXT | lacks)
    lines = by_pandas("to_json", orient="records", lines=True, date_format="iso")
    yield from each("pandas", ".jsonl", lines, NOT_TEXT | simple, force_ascii=[True, False])


def of_polars() -> Iterator[Writer]:
    lacks = {"wide_decimal", "small_decimal32", "small_decimal64", "uuid"}
    codecs = ["uncompressed", "snappy", "gzip", "brotli", "lz4", "zstd"]
    yield from each("polars", ".parquet", by_polars("write_parquet"), lacks, compression=codecs)
    for library, method in [("polars", "write_ipc"), ("polars-stream", "write_ipc_stream")]:
        yield from each(
            library, ".arrow", by_polars(method), lacks,
            compression=["uncompressed", "lz4", "zstd"], compat_level=["newest", "oldest"],
        )  # fmt: skip
    yield from each("polars", ".csv", by_polars("write_csv"), NOT_TEXT, quote_style=["necessary", "non_numeric"])
    yield from each("polars", ".jsonl", by_polars("write_ndjson"), NOT_TEXT)


def of_duckdb() -> Iterator[Writer]:
    lacks = {"float16", "wide_decimal"}
    yield from each(
        "duckdb", ".parquet", by_duckdb, lacks,
        parquet_version=["v1", "v2"], dictionary_size_limit=[0, 10_000],
        compression=["uncompressed", "snappy", "gzip", "brotli", "lz4_raw", "zstd"],
    )  # fmt: skip
    for packed in ["", ".gz", ".zst"]:
        yield from each("duckdb", ".csv" + packed, by_duckdb, NOT_TEXT, format=["csv"])
        yield from each("duckdb", ".jsonl" + packed, by_duckdb, NOT_TEXT, format=["json"])


def of_spark() -> Iterator[Writer]:
    lacks = RARE | {"timestamp_ns", "clock", "nothing", "string_view"}
    options: dict[str, list[Any]] = {"parquet.writer.version": ["v1", "v2"], "parquet.enable.dictionary": [True, False]}
    codecs = ["none", "snappy", "gzip", "lz4", "lz4_raw", "zstd"]  # Brotli and LZO need more than Spark comes with
    yield from each("spark", ".parquet", by_spark, lacks, format=["parquet"], compression=codecs, **options)
    for packed, codec in [("", "none"), (".gz", "gzip"), (".bz2", "bzip2")]:
        yield from each("spark", ".csv" + packed, by_spark, NOT_TEXT | lacks, format=["csv"], compression=[codec])
        yield from each("spark", ".jsonl" + packed, by_spark, NOT_TEXT | lacks, format=["json"], compression=[codec])


WRITERS = [*of_pyarrow(), *of_pandas(), *of_polars(), *of_duckdb(), *of_spark()]
