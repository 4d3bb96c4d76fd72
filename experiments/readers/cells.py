"""Reads csv and JSON lines without Parley, and compares Parley's cells with what was written."""

import bz2
import datetime
import gzip
import json
import math
import re
from decimal import Decimal, InvalidOperation
from pathlib import Path
from typing import Any

import pyarrow as pa

from tables import DAY, TYPES, Table

Cells = dict[str, list[str | None]]

# A cell and what ends it. Spark writes a quote within quotes as \", and all others as "".
CELL = re.compile(r'(?:"((?:[^"]|"")*+)"|([^,\n]*+))(,|\n)')
SPARK_CELL = re.compile(r'(?:"((?:[^"\\]|\\.)*+)"|([^,\n]*+))(,|\n)', re.DOTALL)
TIME = re.compile(r"(\d+)-(\d\d)-(\d\d)(?:[T ](\d\d):(\d\d):(\d\d)(?:\.(\d+))?)?(?:Z|([+-])(\d\d):(\d\d)(?::(\d\d))?)?")


def text_of(path: Path) -> str:
    data = path.read_bytes()
    match path.suffix:
        case ".gz":
            data = gzip.decompress(data)
        case ".bz2":
            data = bz2.decompress(data)
        case ".zst":
            data = pa.input_stream(path).read()
    return data.decode()


def of_csv(text: str, spark: bool = False) -> Cells:
    """Return the cells as docs/formats/csv.md defines them: without quotes they lose their outer spaces."""
    rows: list[list[str | None]] = [[]]
    for cell in (SPARK_CELL if spark else CELL).finditer(text):
        quoted, plain, end = cell.groups()
        if quoted is None:
            rows[-1].append(plain.strip(" ") or None)
        else:
            rows[-1].append(re.sub(r'\\(["\\])', r"\1", quoted) if spark else quoted.replace('""', '"'))
        if end == "\n":
            rows.append([])
    return {str(column[0]): list(column[1:]) for column in zip(*rows[:-1], strict=True)}


def of_jsonl(text: str) -> Cells:
    """Return the cells as docs/formats/jsonl.md defines them: numbers as they are written, and NaN as null."""
    constants = {"NaN": None, "Infinity": "Infinity", "-Infinity": "-Infinity"}
    decoder = json.JSONDecoder(parse_int=str, parse_float=str, parse_constant=constants.get)
    rows = [decoder.decode(line) for line in text.split("\n") if line]
    names = dict.fromkeys(name for row in rows for name in row)
    return {name: [json.dumps(v) if isinstance(v := row.get(name), bool) else v for row in rows] for name in names}


def nanoseconds(cell: str) -> int:
    found = TIME.fullmatch(cell)
    if not found:
        raise ValueError(cell)
    year, month, day, hours, minutes, seconds = (int(part or 0) for part in found.groups()[:6])
    cycles, year = divmod(year, 400)  # the calendar repeats, and Python has no years 0 and 10000
    days = (datetime.date(2000 + year, month, day) - datetime.date(1970, 1, 1)).days + (cycles - 5) * 146_097
    offset = sum(int(part or 0) * unit for part, unit in zip(found.groups()[8:], [3600, 60, 1], strict=True))
    seconds += 3600 * hours + 60 * minutes + (offset if found[8] == "-" else -offset)
    return days * DAY + seconds * 10**9 + int((found[7] or "").ljust(9, "0"))


def is_same(name: str, value: Any, cell: str | None, nan_is_null: bool) -> bool:
    """Say whether a cell stands for exactly this value of a column."""
    of = TYPES[name]
    if of.kind == "float" and value is not None and math.isnan(value):
        return cell == (None if nan_is_null else "NaN")
    if value is None or cell is None:
        return value is cell
    try:
        match of.kind:
            case "bool":
                return cell == ("true" if value else "false")
            case "exact":
                return bool(Decimal(cell) == value)
            case "float":
                return bool(float(cell) == value)
            case "time":
                return bool(nanoseconds(cell) == value * of.unit)
            case "bytes":
                return cell in (value.hex(), "\\x" + value.hex()) or cell.encode() == value
    except ValueError, InvalidOperation:
        return False
    return bool(cell == value)


def differences(table: Table, names: list[str], got: Cells, nan_is_null: bool) -> list[str]:
    """Compare Parley's cells of a typed file with the table, and return the first difference of each column."""
    if list(got) != ["id", *names] or got["id"] != [str(row) for row in range(table.rows)]:
        return [f"other columns or rows: {list(got)}, {len(got.get('id', []))} rows"]
    found = []
    for name in names:
        for row, (value, cell) in enumerate(zip(table.columns[name], got[name], strict=True)):
            if not is_same(name, value, cell, nan_is_null):
                found.append(f"{name}, row {row + 1}: {cell!r:.80}, but {value!r:.80} was written")
                break
    return found


def text_differences(path: Path, got: Cells) -> list[str]:
    """Compare Parley's cells of a text file with those in the file, whose writer may have rounded the values."""
    text = text_of(path)
    want = of_jsonl(text) if ".jsonl" in path.suffixes else of_csv(text, spark=path.name.startswith("spark"))
    if set(got) != set(want) or len(got["id"]) != len(want["id"]):
        return [f"other columns or rows: {list(got)}, {len(got.get('id', []))} rows"]
    found = []
    for name in want:
        for row, (cell, written) in enumerate(zip(got[name], want[name], strict=True)):
            if cell != written:
                found.append(f"{name}, row {row + 1}: {cell!r:.80}, but the file has {written!r:.80}")
                break
    return found
