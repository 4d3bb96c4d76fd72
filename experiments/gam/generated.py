"""Generated tables of odd shapes. Each function returns a frame whose label is the column y."""

from typing import Any

import numpy as np
import pandas as pd
from sklearn import datasets

from tables import Table

ROWS = 6000


def frame(x: Any, y: Any, **more: Any) -> Any:
    return pd.DataFrame(np.round(x, 5)).add_prefix("x").assign(**more, y=y)


def draw(columns: int, rows: int = ROWS) -> tuple[Any, Any, Any]:
    """Returns a generator, normal columns, and a margin with two curves and a pair."""
    random = np.random.default_rng(columns)
    x = random.normal(size=(rows, columns))
    return random, x, np.sin(2 * x[:, 0]) + np.abs(x[:, 1]) - 0.8 + x[:, 2] * (x[:, 3] > 0)


def coin(random: Any, margin: Any) -> Any:
    return (random.logistic(size=len(margin)) < margin).astype(int)


def heavy_features() -> Any:
    random, x, margin = draw(6)
    return frame(np.sinh(3 * x), margin + random.normal(size=ROWS) / 2)


def heavy_noise() -> Any:
    random, x, margin = draw(7)
    return frame(x, margin + random.standard_t(2.5, size=ROWS) / 2)


def lognormal() -> Any:
    random, x, margin = draw(8)
    return frame(x, np.exp(10 + (margin + x[:, 4] + x[:, 5] + random.normal(size=ROWS) / 2) / 3))


def missing() -> Any:
    random, x, margin = draw(9)
    gone = random.random(x.shape) < 0.5
    return frame(np.where(gone, np.nan, x), coin(random, 2 * margin + 2 * (gone[:, 4] & gone[:, 5])))


def many_categories() -> Any:
    random, x, margin = draw(4, 15_000)
    shop, item = random.zipf(1.3, len(x)) % 3000, random.integers(300, size=len(x))
    margin += random.normal(size=3000)[shop] + random.normal(size=300)[item] * x[:, 0]
    names = {"shop": [f"s{i}" for i in shop], "item": [f"i{i}" for i in item]}
    return frame(x, margin + random.normal(size=len(x)) / 2, **names)


def numeric_codes() -> Any:
    random, x, margin = draw(5, 15_000)
    code = random.integers(150, size=len(x))
    return frame(x, margin + random.normal(size=150)[code] + random.normal(size=len(x)) / 2, code=code)


def demand() -> Any:
    random, x, _ = draw(4, 12_000)
    when = pd.date_range("2023-01-01", periods=len(x), freq="h")
    hour, weekend = when.hour.to_numpy(), when.day_of_week.to_numpy() > 4
    peaks = np.where(weekend, np.exp(-((hour - 14) ** 2) / 20), np.isin(hour, (8, 17, 18)) * 1.5)
    margin = 2 + 1.5 * peaks - x[:, 0] ** 2 / 6 + np.sin(when.day_of_year.to_numpy() / 58) / 2
    return frame(x, random.poisson(np.exp(margin)), when=when)


def exposure() -> Any:
    random, x, margin = draw(6, 20_000)
    years = random.uniform(0.01, 1, len(x))
    return frame(x, random.poisson(years * np.exp(margin / 2 - 1.5)), years=years)


def redundant() -> Any:
    random, x, margin = draw(5)
    copies = np.hstack([x, x, 1000 * x + 5, x + random.normal(size=x.shape) / 50, np.ones((ROWS, 2))])
    return frame(copies, margin + random.normal(size=ROWS) / 2, same="a")


def wide() -> Any:
    random, x, margin = draw(300, 3000)
    return frame(x[:, ::-1], margin + random.normal(size=len(x)) / 2)


def rare() -> Any:
    random, x, margin = draw(8, 30_000)
    return frame(x, coin(random, 1.5 * margin - 6))


def steps() -> Any:
    random, x, _ = draw(6)
    y = 3.0 * ((x[:, 0] > 0.3) & (x[:, 1] < -0.2)) + 2 * (x[:, 2] > 1) - 2 * ((x[:, 3] > 0) ^ (x[:, 4] > 0.5))
    return frame(x, y + random.normal(size=ROWS) / 3)


def straight() -> Any:
    random, x, _ = draw(12, 2000)
    return frame(np.exp(x), np.exp(x) @ random.normal(size=12) + random.normal(size=len(x)))


def clusters(classes: int) -> Any:
    return frame(*datasets.make_classification(ROWS, n_informative=5, n_classes=classes, random_state=1))


GENERATED = {
    f.__name__: Table("linear", f)
    for f in (heavy_features, heavy_noise, lognormal, many_categories, numeric_codes, redundant, wide, steps, straight)
} | {
    "missing": Table("logistic", missing),
    "rare": Table("logistic", rare),
    "demand": Table("poisson", demand, time="when"),
    "exposure": Table("poisson", exposure, exposure="years"),
    "friedman1": Table("linear", lambda: frame(*datasets.make_friedman1(ROWS, noise=1, random_state=1))),
    "friedman2": Table("linear", lambda: frame(*datasets.make_friedman2(ROWS, noise=100, random_state=1))),
    "friedman3": Table("linear", lambda: frame(*datasets.make_friedman3(ROWS, noise=0.1, random_state=1))),
    "hastie": Table("logistic", lambda: frame(*datasets.make_hastie_10_2(ROWS, random_state=1))),
    "clusters": Table("logistic", lambda: clusters(2)),
    "clusters4": Table("softmax", lambda: clusters(4)),
}
