"""Seeded tables with columns of all types, nulls, long runs and extreme values."""

import functools
import math
import random
import struct
import uuid
from collections.abc import Callable
from dataclasses import dataclass
from decimal import Decimal
from typing import Any, Literal

import pyarrow as pa

Kind = Literal["bool", "exact", "float", "text", "bytes", "time", "unread"]
DAY = 86_400 * 10**9
FIRST_DAY, LAST_DAY = -719_162, 2_932_896  # 0001-01-01 and 9999-12-31


@dataclass(frozen=True)
class Type:
    """A type of column. Values of times count `unit` nanoseconds since 1970."""

    arrow: pa.DataType
    kind: Kind
    draw: Callable[[random.Random], Any]
    extremes: list[Any]
    unit: int = 1


def integer(arrow: pa.DataType) -> Type:
    bits, signed = arrow.bit_width, pa.types.is_signed_integer(arrow)
    low = -(2 ** (bits - 1)) if signed else 0
    high = low + 2**bits - 1
    edges = [low, high, low + 1, high - 1, 0, 1, -1, 2**31, 10**15 + 1, 2**53, 2**53 + 1, -(2**53) - 1]
    return Type(arrow, "exact", lambda r: r.randint(low, high) >> r.choice([0, 0, bits // 2]), within(edges, low, high))


def within(values: list[int], low: int, high: int) -> list[int]:
    return [v for v in values if low <= v <= high]


def floating(arrow: pa.DataType, code: str, largest: float, smallest: float) -> Type:
    def draw(r: random.Random) -> Any:
        if r.random() < 0.5:
            return struct.unpack(code, r.randbytes(arrow.bit_width // 8))[0]
        return struct.unpack(code, struct.pack(code, round(r.gauss(0, 100), r.randrange(5))))[0]

    return Type(arrow, "float", draw, [0.0, -0.0, 1.0, largest, -largest, smallest, math.inf, -math.inf, math.nan])


def decimal(arrow: pa.DataType) -> Type:
    most = 10**arrow.precision - 1

    def scaled(n: int) -> Decimal:
        return Decimal(f"{n}e-{arrow.scale}")

    edges = within([most, -most, 0, 1, -1, 127, 128, -128, -129, 2**63, -(2**63) - 1], -most, most)
    return Type(arrow, "exact", lambda r: scaled(r.randint(-most, most) // 10 ** r.randrange(9)), [*map(scaled, edges)])


def instant(arrow: pa.DataType, unit: int, step: int = 1) -> Type:
    low, high = max(FIRST_DAY * DAY // unit, -(2**63) + 1), min((LAST_DAY + 1) * DAY // unit, 2**63) - step
    edges = within([low, high, 0, step, -step, -141_428 * DAY // unit, 106_752 * DAY // unit], low, high)
    return Type(arrow, "time", lambda r: r.randint(-(10**18), 3 * 10**18) // unit // step * step, edges, unit)


def word(r: random.Random) -> str:
    return r.choice(["", "a common prefix/"]) + "".join(r.choices("abcdefgh é語🙂", k=r.randrange(1, 12))).strip()


WORDS = ["", " ", " both ", "a,b", "a;b", 'say "hi"', '"', "two\nlines", "cr\r\nlf", "tab\t", "back\\", '\\"', "\\n"]
WORDS += ["null", "NaN", "NA", "true", "007", "1e5", "2020-01-01", "\u2028", "\x01", "\ufeffmark", "'", "long " * 150]
BYTES = [b"", b"\xff", b"\x00\xff\x00", b"text", bytes(range(256))]


def unread(arrow: pa.DataType, *values: Any) -> Type:
    return Type(arrow, "unread", lambda r: r.choice(values), list(values))


TYPES = {
    "bool": Type(pa.bool_(), "bool", lambda r: r.random() < 0.5, [True, False]),
    **{f"{u}int{n}": integer(pa.type_for_alias(f"{u}int{n}")) for u in ["", "u"] for n in [8, 16, 32, 64]},
    "float16": floating(pa.float16(), "e", 65504.0, 2.0**-24),
    "float32": floating(pa.float32(), "f", (2 - 2.0**-23) * 2.0**127, 2.0**-149),
    "float64": floating(pa.float64(), "d", 1.7976931348623157e308, 5e-324),
    **{f"decimal{p}_{s}": decimal(pa.decimal128(p, s)) for p, s in [(9, 2), (15, 0), (18, 4), (20, 0), (38, 10)]},
    "small_decimal32": decimal(pa.decimal32(7, 7)),
    "small_decimal64": decimal(pa.decimal64(16, 3)),
    "wide_decimal": decimal(pa.decimal256(65, 30)),
    "string": Type(pa.string(), "text", word, WORDS),
    "large_string": Type(pa.large_string(), "text", word, WORDS),
    "string_view": Type(pa.string_view(), "text", word, WORDS),
    "category": Type(pa.dictionary(pa.int32(), pa.string()), "text", word, WORDS),
    "binary": Type(pa.binary(), "bytes", lambda r: r.randbytes(r.randrange(20)) + b"\xff", BYTES),
    "fixed_binary": Type(pa.binary(5), "bytes", lambda r: r.randbytes(4) + b"\xff", [b"\xff" * 5, b"\0\0\0\0\xff"]),
    "uuid": Type(pa.uuid(), "bytes", lambda r: r.randbytes(15) + b"\xff", [uuid.UUID(int=2**128 - 1).bytes]),
    "date32": instant(pa.date32(), DAY),
    "date64": instant(pa.date64(), 10**6, DAY // 10**6),
    **{f"timestamp_{u}": instant(pa.timestamp(u), 1000**i) for i, u in enumerate(["ns", "us", "ms", "s"])},
    "timestamp_utc": instant(pa.timestamp("us", "UTC"), 1000),
    "timestamp_zone": instant(pa.timestamp("us", "Asia/Kolkata"), 1000),
    "nothing": Type(pa.null(), "text", lambda _: None, [None]),
    "clock": unread(pa.time64("us"), 0, 86_399_999_999),
    "list": unread(pa.list_(pa.bool_()), [], [True] * 20, [None, False]),
    "struct": unread(pa.struct({"a": pa.int32(), "b": pa.string()}), {"a": 1, "b": None}, {"a": None, "b": "x"}),
}

# Around the sizes of bytes, miniblocks, blocks, batches and pages.
SMALL = [1, 2, 7, 8, 9, 17, 31, 33, 64, 65, 127, 129, 130, 257, 505, 1025]
LARGE = [2049, 8193, 20_001, 100_000]


@dataclass(frozen=True)
class Table:
    """Values by the name of their type. The column `id` numbers the rows, so that no row is empty."""

    seed: int
    rows: int
    columns: dict[str, list[Any]]

    @functools.cached_property
    def arrays(self) -> dict[str, pa.Array]:
        ids = pa.array(range(self.rows), pa.int32())
        return {"id": ids} | {name: pa.array(values, TYPES[name].arrow) for name, values in self.columns.items()}

    def arrow(self, names: list[str]) -> pa.Table:
        """Return some columns. In half of the tables, those without nulls are declared as required."""
        arrays = {name: self.arrays[name] for name in ["id", *names]}
        fields = [pa.field(name, a.type, a.null_count > 0 or self.seed % 2 == 0) for name, a in arrays.items()]
        return pa.table(list(arrays.values()), pa.schema(fields))


def in_runs(r: random.Random, rows: int, draw: Callable[[], Any]) -> list[Any]:
    values: list[Any] = []
    while len(values) < rows:
        values += [draw()] * r.choice([1, 1, 3, 8, 9, 15, 70, 1 + rows // 4])
    return values[:rows]


def column(r: random.Random, of: Type, rows: int) -> list[Any]:
    share = r.choice([0, 0, 0.1, 1])

    def draw() -> Any:
        return r.choice(of.extremes) if r.random() < share else of.draw(r)

    match r.choice(["random", "random", "runs", "runs", "few", "sorted", "constant"]):
        case "runs":
            values = in_runs(r, rows, draw)
        case "few":
            values = r.choices([draw() for _ in range(r.choice([2, 5, 300]))], k=rows)
        case "constant":
            values = [draw()] * rows
        case "sorted" if of.kind != "unread" and of.extremes != [None]:
            values = sorted(draw() for _ in range(rows))
        case _:
            values = [draw() for _ in range(rows)]
    missing = r.choice([0, 0, 0, 0.02, 0.3, 0.3, 0.5, 0.9, 1])
    if r.random() < 0.5:
        nulls = in_runs(r, rows, lambda: r.random() < missing)
    else:
        nulls = [r.random() < missing for _ in values]
    return [None if null else v for v, null in zip(values, nulls, strict=True)]


def table(seed: int) -> Table:
    """Every sixth table is large, and has booleans and a few other types. The others have all types."""
    r = random.Random(seed)
    rows, names = SMALL[(seed - seed // 6) % len(SMALL)], list(TYPES)
    if seed % 6 == 5:
        rows, names = LARGE[seed // 6 % len(LARGE)], ["bool", *r.sample(names[1:], 3), "int32", "string"]
    return Table(seed, rows, {name: column(r, TYPES[name], rows) for name in names})
