"""Reads the cells of Arrow arrays as the binary reads them for a custom model (internal/feature/modulewords.go).

The binary also knows notations such as 1.234,5 and 31/12/2025. These are errors here, and never read in another way.
"""

import ast
import contextlib
import datetime
import decimal
import json
import re
from collections.abc import Callable, Sequence
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc
from numpy.typing import NDArray

from ._table import content_of, content_of_type

# These are missing values among numbers, and ordinary ids (cell.MissingSpellings).
MISSING_SPELLINGS = frozenset(
    {"", "NA", "N/A", "n/a", "#N/A", "<NA>", "NaN", "nan", "?", "NULL", "null", "None", "-", r"\N", "na", "NAN"}
    | {"N.A.", "n.a.", "none", "NONE", "Null", "nil", "NaT", "#NA", "-nan", "-NaN", "--", ".", "(null)"}
)
NULL_ELEMENTS = frozenset({"null", "NULL", "None", "nan", "NaN", "<NA>"})
NUMBER = re.compile(r"[-+]?((\d+\.?\d*|\.\d+)(e[-+]?\d+)?|inf|infinity)", re.ASCII | re.IGNORECASE)
# Programs write 3 in one file and 3.0 in the next, which are the same id.
ZERO_FRACTION = re.compile(r"(-?\d+)\.0+", re.ASCII)
PADDED = re.compile(r"0\d+", re.ASCII)
QUOTED = r""""(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'"""
# These match an element of a list in brackets, with its separator. Spaces separate only in a list without commas.
ELEMENT_WITH_COMMAS = re.compile(rf"\s*(?:({QUOTED})\s*|([^,]*))(?:,|$)")
ELEMENT_WITH_SPACES = re.compile(rf"\s*(?:({QUOTED})|(\S+))")
SECONDS_PER_DAY = 86400


class BadCellError(Exception):
    """A cell has no value for the model. The text continues a sentence that begins with its column."""

    def __init__(self, position: int, text: str) -> None:
        super().__init__(text)
        self.position = position


def refuse(bad: NDArray[np.bool_], text: str) -> None:
    """Raise the error of the first bad cell, if there is one."""
    if bad.any():
        raise BadCellError(int(bad.argmax()), text)


def plain(column: Any) -> pa.Array:
    """Return a column as one array, without dictionary encoding and with a type for which Arrow has all kernels."""
    if isinstance(column, pa.ChunkedArray):
        return pa.concat_arrays([plain(chunk) for chunk in column.chunks or [pa.array([], column.type)]])
    if pa.types.is_dictionary(column.type):
        return plain(column.dictionary).take(column.indices)
    if content_of_type(column.type) == "text":
        return column.cast(pa.large_string())
    if column.type in (pa.binary(), pa.large_binary()):
        try:
            return column.cast(pa.large_string())
        except pa.ArrowInvalid:  # The binary reads bytes that are not text as hexadecimal digits.
            return pa.array([cell and cell.hex() for cell in column.to_pylist()], pa.large_string())
    return column.cast(pa.float32()) if pa.types.is_float16(column.type) else column


def map_distinct(cells: pa.Array, convert: Callable[[Any], Any], dtype: type) -> NDArray[Any]:
    """Convert each distinct value once. `convert` gets None for a null, and raises ValueError for a bad value."""
    if pa.types.is_null(cells.type):
        cells = cells.cast(pa.string())
    coded = cells.dictionary_encode(null_encoding="encode")
    codes = coded.indices.to_numpy()
    results: NDArray[Any] = np.empty(len(coded.dictionary), dtype)
    for code, value in enumerate(coded.dictionary.to_pylist()):
        try:
            results[code] = convert(value)
        except ValueError as error:
            raise BadCellError(int(np.argmax(codes == code)), f"is {value!r}, {error}") from None
    return np.asarray(results[codes])


def without_markers(cells: pa.Array, markers: Sequence[str]) -> pa.Array:
    """Return cells in which those that data.missing lists are null. Numbers match by value."""
    if not markers or content_of(cells) not in ("text", "numbers"):
        return cells
    codes = {float(text) for text in markers if NUMBER.fullmatch(text) and not PADDED.fullmatch(text)}
    with np.errstate(over="ignore"):
        codes |= {float(np.float32(code)) for code in codes if not code.is_integer() or abs(code) >= 1e15}

    def is_marker(text: str | None) -> bool:
        if text is None or text in markers:
            return True
        return bool(NUMBER.fullmatch(text)) and not PADDED.fullmatch(text) and float(text) in codes

    if content_of(cells) == "text":
        marked = map_distinct(cells, is_marker, bool)
    else:
        marked = np.isin(numbers_of(cells), list(codes))
    return pc.if_else(pa.array(marked), pa.scalar(None, cells.type), cells)


def numbers_of(cells: pa.Array) -> NDArray[np.float64]:
    """Return numbers, with NaN for missing ones."""
    if content_of(cells) is None:
        return np.full(len(cells), np.nan)
    if content_of(cells) == "text":
        return map_distinct(cells, _number, np.float64)
    if content_of(cells) not in ("numbers", "bool"):
        raise BadCellError(0, f"has the type {cells.type}, but the model gets numbers from it: convert it")
    return np.asarray(cells.cast(pa.float64(), safe=False).to_numpy(zero_copy_only=False))


def _number(text: str | None) -> float:
    if text is None or (text := text.strip()) in MISSING_SPELLINGS:
        return np.nan
    if text.lower() in ("false", "true"):
        return float(text.lower() == "true")
    if not NUMBER.fullmatch(text):
        raise ValueError("which is not a plain number: convert the column to numbers")
    return float(text)


def integers_of(cells: pa.Array) -> tuple[NDArray[np.int64], NDArray[np.bool_]]:
    """Return integers, and which of them are missing. These are 0."""
    numbers = numbers_of(cells)
    missing = np.isnan(numbers)
    refuse(~missing & (numbers != np.trunc(numbers)), "is not an integer, as the values of the training data are")
    if pa.types.is_signed_integer(cells.type):
        return np.asarray(cells.fill_null(0).to_numpy(), np.int64), missing
    if content_of(cells) is None:
        return np.zeros(len(cells), np.int64), missing
    return map_distinct(cells, _integer, np.int64), missing


def _integer(value: Any) -> int:
    """Convert a whole number without the detour through a float, which would round a large one."""
    if isinstance(value, str):
        digits = re.fullmatch(r"\s*([-+]?\d+)(\.0+)?\s*", value)
        value = int(digits[1]) if digits else _number(value)
    if value is None or value != value:
        return 0
    if not -(2**63) <= value < 2**63:
        raise ValueError("which is beyond the range of 64-bit integers")
    return int(value)


def days_of(cells: pa.Array, zones: Sequence[str]) -> NDArray[np.float64]:
    """Return times as the days since 1970 on their local clock, in whole seconds.

    A time whose offset from UTC fits none of the `zones` of the training data is converted to the first.
    """
    if content_of(cells) is None:
        return np.full(len(cells), np.nan)
    if content_of(cells) == "text":
        with contextlib.suppress(pa.ArrowInvalid):
            cells = cells.cast(pa.timestamp("us"))
    if content_of(cells) not in ("times", "times with a zone"):
        raise BadCellError(0, "is not a time like 2025-12-31 23:59:00: convert the column to datetimes")
    if content_of(cells) == "times":
        return _days(cells)
    try:
        own, *trained = (
            _days(pc.local_timestamp(cells.cast(pa.timestamp(cells.type.unit, zone))))
            for zone in [cells.type.tz, *zones]
        )
    except pa.ArrowInvalid as error:
        raise BadCellError(0, f"has a time zone that cannot be applied ({error}): pass local times") from None
    return np.where(np.any(np.equal(trained, own), axis=0), own, trained[0]) if trained else own


def _days(local: pa.Array) -> NDArray[np.float64]:
    times = local.to_numpy(zero_copy_only=False).astype("datetime64[s]")
    days: NDArray[np.float64] = times.astype(np.int64) / SECONDS_PER_DAY
    return np.where(np.isnat(times), np.nan, days)


def id_of(value: Any) -> str:
    """Return the spelling of an id in a dictionary. It is empty for a missing one."""
    if value is None or value != value:
        return ""
    if isinstance(value, bool):
        return str(value).lower()
    if isinstance(value, float) and abs(value) <= 2**53:
        return str(int(value)) if value.is_integer() else repr(value)
    if type(value) is datetime.date:
        return f"{value}T00:00:00Z"
    if not isinstance(value, int | str | decimal.Decimal):
        raise ValueError("which is no id: convert the column to strings or integers, spelled as in training")
    whole = ZERO_FRACTION.fullmatch(str(value))
    return whole[1] if whole else str(value)


def lists_of(cells: pa.Array, separator: str = "") -> tuple[pa.Array, NDArray[np.int64]]:
    """Return the elements of all lists, and the length of each list. It is -1 for a missing one."""
    if content_of(cells) is None:
        return pa.nulls(0), np.full(len(cells), -1)
    if content_of(cells) == "text":
        cells = pa.array(
            map_distinct(cells, lambda text: _list(text, separator), object), pa.large_list(pa.large_string())
        )
    if content_of_type(cells.type) != "lists":  # A single value is a list of one.
        return cells.drop_null(), np.where(cells.is_null().to_numpy(zero_copy_only=False), -1, 1)
    return plain(cells.flatten()), np.asarray(pc.list_value_length(cells).fill_null(-1).to_numpy(), np.int64)


def _list(text: str | None, separator: str) -> list[str | None] | None:
    """Parse a list as JSON, Python, NumPy or PostgreSQL write it, or one with bars or its column's separator."""
    if text is None or not (text := text.strip()):
        return None
    ends = text[0] + text[-1]
    if separator == "," and ends in ("()", "{}"):
        ends = "[]"
    if separator and ends != "[]" and (separator in text or not ("|" in text or ends == "{}")):
        return [element.strip() for element in text.split(separator.strip() or None)]
    if ends not in ("[]", "{}"):
        if text[0] == "[":
            raise ValueError('which is not a list: write it as [1, 2], ["a", "b"] or a|b')
        return [element.strip() for element in text.split("|")]
    inner = text[1:-1].strip()
    pattern = ELEMENT_WITH_COMMAS if "," in inner else ELEMENT_WITH_SPACES
    return [_element(found[1], found[2]) for found in pattern.finditer(inner) if found[0]]


def _element(quoted: str | None, bare: str) -> str | None:
    if quoted:
        with contextlib.suppress(ValueError):
            return str(json.loads(quoted))
        with contextlib.suppress(SyntaxError):
            return str(ast.literal_eval(quoted))
    elif numpy_scalar := re.fullmatch(r"np\.\w+\((.*)\)", bare := bare.strip()):
        bare = numpy_scalar[1].strip("'\"")
    if quoted or bare == "..." or bare.startswith(("[", "{", "'", '"')):
        raise ValueError("which is not a list of numbers or strings: pass the column as lists")
    return None if bare in NULL_ELEMENTS else bare
