"""Puts tables into Postgres with pyarrow, pandas and Polars, all of which use the ADBC driver for it."""

import random
from pathlib import Path
from typing import Any

import polars as pl
import pyarrow as pa

from tables import TYPES
from writers import RARE, Writer, each, frame

# Postgres has no unsigned integers and no nanoseconds, and the driver refuses the others.
LACKS = (RARE - {"wide_decimal"}) | {"timestamp_ns", "nothing", "string_view"}
LACKS |= {name for name, t in TYPES.items() if t.kind == "unread" or name.startswith("uint")}


def table_name(path: Path) -> str:
    return f"readers_{path.parent.name}_{path.stem}".replace("-", "_")


def write(t: pa.Table, path: Path, options: dict[str, Any], _: random.Random) -> None:
    from adbc_driver_postgresql import dbapi

    name = table_name(path)
    with dbapi.connect(options["url"], autocommit=True) as connection, connection.cursor() as cursor:
        if path.name.startswith("pandas"):
            frame(t).to_sql(name, connection, if_exists="replace", index=False)
        elif path.name.startswith("polars"):
            pl.DataFrame(t).write_database(name, connection, if_table_exists="replace", engine="adbc")
        else:
            cursor.adbc_ingest(name, t, mode="replace")
        if options["numeric"] == "declared":  # the driver makes numeric without digits
            for f in filter(lambda f: pa.types.is_decimal(f.type), t.schema):
                cursor.execute(f"alter table {name} alter {f.name} type numeric({f.type.precision}, {f.type.scale})")
    path.touch()


def writers(url: str) -> list[Writer]:
    def to_server(t: pa.Table, path: Path, options: dict[str, Any], r: random.Random) -> None:
        write(t, path, options | {"url": url}, r)

    decimals = {name for name in TYPES if "decimal" in name}  # objects to pandas, which have no type if all are null
    return [
        *each("pyarrow", ".postgres", to_server, LACKS, numeric=["free", "declared"]),
        *each("pandas", ".postgres", to_server, LACKS | decimals | {"timestamp_zone"}, numeric=["free"]),
        *each("polars", ".postgres", to_server, LACKS | {"wide_decimal", "category"}, numeric=["declared"]),
    ]
