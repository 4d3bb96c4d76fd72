"""What sets one generated problem apart from another, and how a seed draws it."""

from dataclasses import asdict, dataclass

import numpy as np

KINDS = ["linear", "logistic", "poisson", "softmax", "hinge"]
TABLES = ["csv", "tsv", "jsonl", "parquet", "arrow"]
FORMATS = [*TABLES, "libsvm", "vw"]
UNITS = [1e-6, 1e-3, 1e3, 1e6, 1e9]


@dataclass(frozen=True)
class Traits:
    """The recipe of a problem. The label follows a generalized linear model of all columns."""

    seed: int
    kind: str
    format: str
    rows: int
    numeric: int = 0
    sparse: int = 0  # numeric columns that are 0 in 95% of the rows
    categorical: int = 0
    levels: int = 0  # of each categorical column
    classes: int = 0
    signal: float = 1  # standard deviation of the true margin; the noise of a numeric label has 1
    rate: float = 0  # mean count, or share of the rarest class
    collinear: str = "none"  # correlated, duplicate, sum, or difference: the signal is in that of two close columns
    column_unit: float | str = 1  # "mixed" gives each column a unit of its own
    column_offset: float = 0  # in standard deviations
    label_unit: float = 1
    label_offset: float = 0  # in standard deviations
    weights: str = "none"  # lognormal, counts, or zeros: a fifth of the rows have weight 0 and a wrong label
    weight_unit: float = 1
    exposure_unit: float = 0  # 0 for no exposure

    @property
    def columns(self) -> int:
        return self.numeric + self.sparse + self.categorical * self.levels

    def __str__(self) -> str:
        plain = asdict(Traits(self.seed, self.kind, self.format, 0))
        special = {name: value for name, value in asdict(self).items() if value != plain[name]}
        return " ".join([self.kind, self.format, *(f"{name}={short(value)}" for name, value in special.items())])

    def groups(self) -> list[str]:
        """Return the groups under which a summary counts this problem."""
        optional = {
            "rows < 1000": self.rows < 1000,
            "rows >= 100000": self.rows >= 100_000,
            "columns >= 100": self.columns >= 100,
            "sparse columns": self.sparse > 0,
            "categorical columns": self.categorical > 0,
            "no signal": self.signal == 0,
            "base rate <= 0.01": 0 < self.rate <= 0.01,
            "column units": self.column_unit != 1,
            "column offsets": self.column_offset != 0,
            "label unit": self.label_unit != 1,
            "label offset": self.label_offset != 0,
            "weights": self.weights != "none",
            "exposure": self.exposure_unit != 0,
            f"collinear {self.collinear}": self.collinear != "none",
        }
        return [f"kind {self.kind}", f"format {self.format}", *(name for name, has in optional.items() if has)]


def short(value: object) -> str:
    return f"{value:g}" if isinstance(value, float) else str(value)


class Dice:
    def __init__(self, seed: int) -> None:
        self.random = np.random.default_rng([seed, 0])

    def pick[T](self, *values: T) -> T:
        return values[self.random.integers(len(values))]

    def between(self, low: int, high: int) -> int:
        """Return an integer whose logarithm is uniform."""
        return round(float(np.exp(self.random.uniform(np.log(low), np.log(max(low, high))))))

    def unit(self) -> float:
        return self.pick(1.0, self.pick(*UNITS))


def draw(seed: int) -> Traits:
    """Return the traits of a problem. Any 35 seeds in a row have each kind in each format."""
    dice = Dice(seed)
    kind, format_ = KINDS[seed % len(KINDS)], FORMATS[seed % len(FORMATS)]
    rows = draw_rows(dice, seed)
    numeric, sparse, categorical, levels = draw_columns(dice, rows)
    weights = dice.pick("none", "none", "none", "lognormal", "counts", "zeros") if format_ != "libsvm" else "none"
    column_units: list[float | str] = [dice.unit(), dice.unit(), "mixed"]
    return Traits(
        seed,
        kind,
        format_,
        rows,
        numeric,
        sparse,
        categorical,
        levels,
        classes={"logistic": 2, "hinge": 2, "softmax": dice.pick(3, 3, 4, 6)}.get(kind, 0),
        signal=draw_signal(dice, kind),
        rate=draw_rate(dice, kind, rows),
        collinear=dice.pick("none", dice.pick("correlated", "duplicate", "sum", "difference"))
        if numeric > 2
        else "none",
        column_unit=dice.pick(*column_units) if numeric + sparse else 1,
        column_offset=dice.pick(0, 0, 0, 3, 100, 10_000) if numeric else 0,
        label_unit={"linear": dice.unit(), "poisson": dice.pick(1, dice.unit())}.get(kind, 1),
        label_offset=dice.pick(0, 0, 3, 100, 10_000) if kind == "linear" else 0,
        weights=weights,
        weight_unit=dice.unit() if weights != "none" else 1,
        exposure_unit=dice.pick(0, dice.unit(), dice.unit()) if kind == "poisson" and format_ in TABLES else 0,
    )


def draw_rows(dice: Dice, seed: int) -> int:
    # Large problems take most of the time. The periods are prime, so that they meet each kind and format.
    if seed % 101 == 86:
        return 1_000_000
    if seed % 37 == 36:
        return dice.between(100_000, 300_000)
    return dice.pick(50, *[dice.between(50, 1000)] * 5, *[dice.between(1000, 30_000)] * 18)


def draw_columns(dice: Dice, rows: int) -> tuple[int, int, int, int]:
    """Return the numbers of numeric, sparse and categorical columns, and of levels."""
    if rows >= 100_000:
        return dice.between(2, 4), 0, *dice.pick((0, 0), (1, 5))
    most = min(300, 300_000 // rows)
    few, levels = dice.between(1, 12), dice.between(2, 100)
    return dice.pick(
        (few, 0, 0, 0),
        (dice.between(3, 12), 0, 0, 0),
        (dice.between(10, most), 0, 0, 0),
        (few, 0, dice.between(1, 4), levels),
        (0, 0, dice.between(1, 5), levels),
        (0, dice.between(10, min(300, 3 * most)), 0, 0),
        (few, dice.between(2, most), dice.between(1, 3), dice.between(2, 20)),
    )


def draw_signal(dice: Dice, kind: str) -> float:
    usual = {"linear": (0.3, 1.0, 2.0, 7.0), "poisson": (0.3, 0.7, 1.0), "hinge": (2.0, 3.0, 6.0)}
    return dice.pick(0.0, *[dice.pick(*usual.get(kind, (0.7, 1.5, 2.0, 4.0)))] * 19)


def draw_rate(dice: Dice, kind: str, rows: int) -> float:
    if kind == "linear":
        return 0
    rates = {
        "logistic": [0.5, 0.3, 0.1, 0.02, 0.005, 1e-3, 1e-4],
        "poisson": [1000.0, 20.0, 1.0, 0.1, 0.01, 1e-3, 1e-4],
        "softmax": [0.15, 0.15, 0.05, 0.01, 1e-3],
        "hinge": [0.5, 0.5, 0.3, 0.1, 0.02],
    }[kind]
    possible = [rate for rate in rates if rate * rows >= 7]
    return possible[-1] if rows >= 100_000 else dice.pick(*possible)
