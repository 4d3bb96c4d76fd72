"""Generates the rows of a problem from its traits."""

from dataclasses import dataclass, replace
from typing import Any

import numpy as np
import scipy.sparse
from numpy.typing import NDArray
from scipy.special import softmax

from traits import UNITS, Traits

Array = NDArray[Any]


@dataclass(frozen=True)
class Rows:
    numbers: Array  # rows by columns: the numeric columns, then the sparse ones
    categories: Array  # rows by columns, each from 0 to levels - 1
    levels: int
    label: Array  # a number, or a class from 0
    truth: Array  # the true mean of each label; for classes, rows by classes of probabilities
    weight: Array | None
    exposure: Array | None

    def take(self, which: Array | slice) -> Rows:
        weight, exposure = (None if values is None else values[which] for values in (self.weight, self.exposure))
        numbers, categories = self.numbers[which], self.categories[which]
        return Rows(numbers, categories, self.levels, self.label[which], self.truth[which], weight, exposure)

    def matrix(self) -> Any:
        return encoded(self.numbers, self.categories, self.levels)


def encoded(numbers: Array, categories: Array, levels: int) -> Any:
    """Return the numbers and the one-hot categories as a sparse matrix."""
    one_hot = [scipy.sparse.identity(levels, format="csr")[column] for column in categories.T]
    return scipy.sparse.hstack([scipy.sparse.csr_matrix(numbers), *one_hot], format="csr")


def generate(traits: Traits) -> tuple[Rows, Rows]:
    """Return training and test rows in plain units: no offsets, and sizes near 1."""
    random = np.random.default_rng([traits.seed, 1])
    count = traits.rows + int(np.clip(100_000 // (1 + traits.numeric + traits.sparse), 1000, 4000))
    causes = np.hstack([dense(random, count, traits), sparse(random, count, traits.sparse)])
    frequency = 1 / np.arange(1, max(traits.levels, 1) + 1)
    categories = random.choice(len(frequency), (count, traits.categorical), p=frequency / frequency.sum())
    margin = margins(random, encoded(causes, categories, traits.levels), traits)
    exposure = random.lognormal(-0.5, 1, count) if traits.exposure_unit else None
    truth = means(margin, exposure, traits)
    weight = weights(random, count, traits.weights)
    label = labels(random, truth, traits)
    if weight is not None:
        label = np.where(weight > 0, label, label.max())
    rows = Rows(collinear(causes, traits), categories, traits.levels, label, truth, weight, exposure)
    return rows.take(slice(traits.rows)), rows.take(slice(traits.rows, None))


def dense(random: np.random.Generator, count: int, traits: Traits) -> Array:
    """Return columns with mean 0 and variance 1 that are normal, uniform, skewed or of two values."""
    columns = np.empty((count, traits.numeric))
    for j in range(traits.numeric):
        match random.integers(6):
            case 0:
                columns[:, j] = random.uniform(-(3**0.5), 3**0.5, count)
            case 1:
                columns[:, j] = random.exponential(size=count) - 1
            case 2:
                columns[:, j] = random.choice([-0.5, 2], count, p=[0.8, 0.2])
            case _:
                columns[:, j] = random.normal(size=count)
    if traits.collinear == "correlated":
        return 0.3 * columns + 0.95 * random.normal(size=(count, 1))
    return columns


def sparse(random: np.random.Generator, count: int, columns: int) -> Array:
    return random.uniform(0.2, 1.7, (count, columns)) * (random.random((count, columns)) < 0.05)


def collinear(causes: Array, traits: Traits) -> Array:
    """Return the columns that the learner sees. The margin is a linear function of them."""
    numbers = causes.copy()
    match traits.collinear:
        case "duplicate":
            numbers[:, 2] = causes[:, 0]
        case "sum":
            numbers[:, 2] = (causes[:, 0] + causes[:, 1]) / 2**0.5
        case "difference":
            numbers[:, 2] = causes[:, 0] + 0.02 * causes[:, 2]
    return numbers


def margins(random: np.random.Generator, causes: Any, traits: Traits) -> Array:
    """Return centered margins: one column, or one for each class of softmax."""
    effects = random.normal(size=(causes.shape[1], traits.classes if traits.kind == "softmax" else 1))
    effects[3:] *= random.random((len(effects[3:]), 1)) < 0.7
    if traits.collinear in ("duplicate", "sum"):
        effects[2] = 0
    margin: Array = causes @ effects
    margin -= margin.mean(axis=0)
    margin *= traits.signal / margin.std()
    # Without a bound, a few rows in the tail of a column would have nearly all counts.
    return margin / max(1, margin.max() / 4) if traits.kind == "poisson" else margin


def means(margin: Array, exposure: Array | None, traits: Traits) -> Array:
    if traits.kind == "linear":
        return margin[:, 0]
    if traits.kind == "poisson":
        mean: Array = np.exp(margin[:, 0]) * (1 if exposure is None else exposure)
        return mean * (traits.rate / float(mean.mean()))
    if traits.classes == 2:
        margin = np.hstack([np.zeros_like(margin), margin])
    others = traits.classes - 1
    shares, bias = np.array([(1 - traits.rate) / others] * others + [traits.rate]), np.zeros(traits.classes)
    for _ in range(50):
        bias += np.log(shares / softmax(margin[:20_000] + bias, axis=1).mean(axis=0))
    return np.asarray(softmax(margin + bias, axis=1))


def labels(random: np.random.Generator, truth: Array, traits: Traits) -> Array:
    if traits.kind == "linear":
        return truth + random.normal(size=len(truth))
    if traits.kind == "poisson":
        return random.poisson(truth)
    return np.asarray((random.random((len(truth), 1)) > truth.cumsum(axis=1)[:, :-1]).sum(axis=1))


def weights(random: np.random.Generator, count: int, style: str) -> Array | None:
    match style:
        case "lognormal":
            return random.lognormal(-0.25, 0.7, count)
        case "counts":
            return random.geometric(0.5, count)
        case "zeros":
            return (random.random(count) > 0.2).astype(float)
    return None


def in_units(rows: Rows, traits: Traits) -> Rows:
    """Return the rows with the units and offsets of the problem, as Parley gets them."""
    random, columns = np.random.default_rng([traits.seed, 2]), rows.numbers.shape[1]
    units = random.choice([1, *UNITS], columns) if traits.column_unit == "mixed" else float(traits.column_unit)
    offsets = traits.column_offset * random.uniform(0.5, 1, columns) * (np.arange(columns) < traits.numeric)
    rows = replace(rows, numbers=(rows.numbers + offsets) * units)
    if traits.label_unit != 1 or traits.label_offset:
        offset = traits.label_offset * float(np.hypot(traits.signal, 1))
        label, truth = ((values + offset) * traits.label_unit for values in (rows.label, rows.truth))
        rows = replace(rows, label=label, truth=truth)
    return replace(
        rows,
        weight=None if rows.weight is None else rows.weight * traits.weight_unit,
        exposure=None if rows.exposure is None else rows.exposure * traits.exposure_unit,
    )
