"""Seeded tables and jobs for sql.py, which cover all feature steps that SQL can compute."""

from dataclasses import dataclass
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd

QUOTED = 'it\'s "q" \\ %s $1'
LONG = "a_name_that_is_longer_than_the_63_bytes_which_postgres_keeps_of_an_identifier"
NAMES = [
    "O'Hare",
    'say "hi"',
    "back\\slash",
    "Zürich",
    "東京",
    "a,b",
    "NA",
    "",
    "'); --",
    "{x}",
    "null",
    "two\nlines",
    "A",
    "a",
]
KINDS = ["logistic", "linear", "softmax", "poisson", "hinge"]


@dataclass
class Case:
    name: str
    train: pd.DataFrame
    test: pd.DataFrame
    suffix: str  # of the files that parley reads
    data: dict[str, Any]
    model: dict[str, Any]


def rows(rng: np.random.Generator, n: int, new: bool) -> pd.DataFrame:
    """Returns typed columns. New rows have unseen categories, later times and extreme numbers."""
    seconds = rng.integers(0, (900 if new else 600) * 86400, (3, n))
    start = pd.Timestamp("2022-01-01")
    when = [pd.Series(start + pd.to_timedelta(s, unit="s")) for s in seconds]
    names = [*NAMES, "unseen", "Zu\u0308rich"] if new else NAMES
    df = pd.DataFrame(
        {
            "x": rng.normal(size=n) * np.where(new & (rng.random(n) < 0.02), 1e4, 1),
            QUOTED: rng.lognormal(size=n).round(2) + 0.01,
            LONG: 1e7 + rng.normal(size=n).round(3) * 100,
            "single": rng.normal(size=n).astype(np.float32),
            "Order": rng.integers(-3, 9 + 3 * new, n),
            "city": rng.choice(np.array(names, dtype=object), n),
            "shop_id": rng.integers(0, 4000 + 500 * new, n).astype(float),
            "size": rng.choice([0.5, 1, 1.25, 2e-5, 3], n),
            "flag": rng.random(n) < 0.4,
            "at": when[0] + pd.to_timedelta(rng.integers(0, 1000, n), unit="ms"),
            "zoned": when[1].dt.tz_localize("UTC").dt.tz_convert("America/New_York"),
            "day": when[2].dt.date,
            "price": [f"${v:,.2f}" if v > 0 else f"(${-v:,.2f})" for v in rng.normal(900, 900, n)],
            "betrag": [f"{v:,.1f} €".translate(str.maketrans(",.", ".,")) for v in rng.normal(900, 900, n)],
            "share": [f"{v:.1f}%" for v in rng.uniform(0, 100, n)],
            "written": when[2].dt.strftime("%d/%m/%Y %I:%M %p"),
            "worded": when[1].dt.strftime("%a, %d %b %Y %H:%M:%S +0530"),
            "code": rng.choice([-999, 1, 2, 5.5], n),
            "years": rng.uniform(0.1, 2, n).round(3),
        }
    )
    df["month"] = when[0].dt.to_period("M").dt.start_time.dt.date
    if not new:
        df.loc[0, "x"] = 1e12  # an outlier, for which the mean is imputed
    for name in df.columns.drop(["Order", "flag", "years"]):
        df.loc[rng.random(n) < 0.07, name] = None
    return df


FEATURES: list[dict[str, Any]] = [
    {"numeric": "x", "transform": ["standardize"]},
    {"numeric": QUOTED, "scale": 0.5, "transform": ["log", "standardize"]},
    {"numeric": "years", "transform": ["log1p"]},
    {"numeric": [LONG, "single", "price", "betrag", "share", "code"]},
    {"numeric": QUOTED, "bins": 40},
    {"category": ["city", "shop_id", "Order", "size", "flag", "month"], "min_count": 2},
    {"time": "at", "parts": ["hour", "weekday", "week", "month", "day", "minute", "year", "trend"]},
    {"time": ["zoned", "written", "worded"], "parts": ["hour", "weekday", "trend"]},
    {"cross": ["city", "flag"]},
    {"cross": ["Order", "at.weekday", "size"], "min_count": 9},
    {"cross": [QUOTED, "flag"]},
]


def generated(seed: int) -> Case:
    rng = np.random.default_rng(seed)
    train, test, kind = rows(rng, 6000, False), rows(rng, 1500, True), KINDS[seed % 5]
    signal = (
        train.x.clip(-3, 3).fillna(1)
        + train.Order / 4
        + train.city.str.len().fillna(0) / 4
        + rng.normal(size=len(train))
    )
    signal += np.sin(train.zoned.dt.hour.fillna(0)) + (train[LONG].fillna(1e7) - 1e7) / 200
    data: dict[str, Any] = {"label": "y", "missing": ["-999"]}
    model: dict[str, Any] = {"kind": kind}
    if kind in ("logistic", "hinge"):
        train["y"] = np.where(signal > 2, "it's so", "no") if seed % 2 else (signal > 2).astype(int)
        model |= {"threshold": "f1"} if seed % 4 else {}
    elif kind == "softmax":
        train["y"] = pd.cut(
            signal, [-99, 1, 2, 3, 99], labels=["low", "Low", "o'k", "top"] if seed % 2 else [2, 3, 5, 7]
        ).astype(object)
        model["multi_class"] = "ovr" if seed % 3 == 0 else "multinomial"
    else:
        train["y"] = rng.poisson(np.exp(signal / 4) * train.years)
    if kind == "poisson":
        data["exposure"] = "years"
    if kind == "logistic":
        data["negative_rate"] = 0.2
    if seed % 3 != 1:
        data["features"] = [f for f in FEATURES if kind != "poisson" or f.get("numeric") != "years"]
    return Case(f"generated {seed}", train, test, ["csv", "parquet"][seed // 2 % 2], data, model)


def notations() -> Case:
    """Months, quarters and weeks in all spellings, durations, limits, and codes whose zeros differ in the new rows."""
    rng, n = np.random.default_rng(0), 3000
    days = pd.Timestamp("1949-01-01") + pd.to_timedelta(rng.integers(0, 28_000, n), unit="D")
    spellings = ["%Y-%m", "%Y/%-m", "%Y%m", "%Y%m.0", "%YM%m", "%Ym%-m", "%Y %b", "%Y-%B", "%m/%Y", "%m.%Y", "%B, %Y"]
    spellings += ["%b. %Y", "%b%Y", "%b-%y", "%YQ{}", "%Y-q{}", "Q{} %Y", "%G-W%V", "%Gw%-V", "W%V/%G", "%Y-%m-%d"]
    seconds, level, code = rng.integers(5, 9000, n), rng.lognormal(size=n), rng.integers(1, 40, n) * 397
    df = pd.DataFrame(
        {
            "period": [d.strftime(rng.choice(spellings)).format(d.quarter) for d in days],
            "took": [
                f"{s // 3600}:{s // 60 % 60:02}:{s % 60:02}".removeprefix("0:") + ".25" * (s % 2) for s in seconds
            ],
            "level": ["<0.5" if x < 0.5 else "≥ 5" if x > 5 else f"{x:.2f}" for x in level],
            "wert": ["<=0,5" if x < 0.5 else f"{x:.2f}".replace(".", ",") for x in rng.lognormal(size=n)],
            "zip": [f"{c:05}" for c in code],
            "plz": [str(c) for c in code[::-1]],
            "y": days.year / 10 + days.month + seconds / 1000 + level + code % 7 + code[::-1] % 5,
        }
    )
    test = df[:1000].drop(columns="y")
    test = test.assign(zip=test.zip.str.lstrip("0"), plz=test.plz.str.zfill(5))
    features: list[dict[str, Any]] = [
        {"time": "period", "parts": ["month", "weekday", "trend"]},
        {"numeric": ["took", "level", "wert"]},
        {"category": ["zip", "plz"]},
        {"cross": ["zip", "plz"]},
    ]
    return Case("notations", df, test, "csv", {"label": "y", "features": features}, {"kind": "linear"})


def wide() -> Case:
    """More columns than a select list of PostgreSQL holds after their feature steps, and 30,000 categories."""
    rng = np.random.default_rng(0)
    df = pd.DataFrame(rng.normal(size=(3000, 300)).round(2), columns=[f"x{i}" for i in range(300)])
    df = pd.concat([df] * 10, ignore_index=True).assign(user=[f"u{i}" for i in range(30_000)], y=lambda d: d.x0 + d.x1)
    features = [{"numeric": "x*"}, {"category": "user"}]
    return Case(
        "wide", df, df[::100].drop(columns="y"), "parquet", {"features": features}, {"kind": "linear", "l2": 0.1}
    )


def real(directory: Path) -> list[Case]:
    flights = pd.read_csv(directory / "flights/flights-test.csv.gz", parse_dates=["date"])
    claims = pd.read_csv(directory / "freMTPL2/freMTPL2freq.csv.gz")
    routes = [
        {"numeric": "distance", "bins": 20},
        {"time": "date", "parts": ["hour", "weekday"]},
        {"cross": ["origin", "destination"]},
    ]
    delayed = {"label": {"column": "delay", "above": 15}, "features": routes}
    counts = {"label": "ClaimNb", "exposure": "Exposure", "features": [{"ignore": "IDpol"}]}
    return [
        Case("flights", flights[:400_000:8], flights[400_000::5], "csv", delayed, {"kind": "logistic"}),
        Case("freMTPL2", claims[::10], claims[1::30], "csv", counts, {"kind": "poisson"}),
    ]
