"""Writes an Avro file for each codec by fastavro, with the same records: pip install fastavro cramjam backports.zstd.

The fields have numbers as Iceberg gives them. TestEach says what the records are.
"""

from pathlib import Path
from typing import Any

import fastavro


def field(number: int, name: str, kind: Any) -> dict[str, Any]:
    return {"name": name, "type": kind, "field-id": number}


part = {"type": "record", "name": "r102", "fields": [field(1000, "day", ["null", {"type": "int", "logicalType": "date"}])]}
pair = {"type": "record", "name": "pair", "fields": [field(117, "key", "int"), field(118, "value", "long")]}
schema = {
    "type": "record",
    "name": "entry",
    "fields": [
        field(0, "status", "int"),
        field(3, "sequence", ["null", "long"]),
        field(100, "path", "string"),
        field(102, "partition", part),
        field(104, "share", "double"),
        field(108, "sizes", ["null", {"type": "array", "items": pair}]),
        field(131, "key", {"type": "fixed", "name": "four", "size": 4}),
        field(135, "ids", ["null", {"type": "array", "items": "int", "element-id": 136}]),
        field(140, "again", ["null", "r102"]),
        field(141, "there", "boolean"),
        {"name": "unnumbered", "type": {"type": "map", "values": "float"}},
    ],
}
records = [
    {
        "status": i % 3,
        "sequence": None if i % 2 else -i * 10**12,
        "path": f"data/ü{i}.parquet",
        "partition": {"day": None if i == 4 else i},
        "share": i / 4,
        "sizes": [{"key": 1, "value": i}, {"key": 2, "value": 2**40}],
        "key": bytes([i, 0, 0, 255]),
        "ids": list(range(i)) or None,
        "again": {"day": 7} if i == 1 else None,
        "there": i == 2,
        "unnumbered": {"a": 1.5},
    }
    for i in range(5)
]
for codec in ["null", "deflate", "snappy", "zstandard"]:
    with Path(__file__).with_name(f"{codec}.avro").open("wb") as file:
        fastavro.writer(file, schema, records, codec=codec, sync_interval=200)
