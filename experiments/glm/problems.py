"""Seeded GLM problems of many shapes and units, and the commands that train on them."""

import argparse
import json
import subprocess
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
import statsmodels.api as sm
from numpy.typing import NDArray
from sklearn.linear_model import TweedieRegressor

Array = NDArray[np.float64]
FAMILIES = ("linear", "logistic", "poisson", "gamma", "tweedie")


@dataclass
class Problem:
    """A table with the job that describes it, and the same columns without units for the reference."""

    table: pd.DataFrame
    model: dict[str, Any]
    data: dict[str, Any] = field(default_factory=lambda: {"label": "y"})
    # The treatment-coded design is (raw - centers) / scales, by Parley's names.
    design: dict[str, Array] = field(default_factory=dict)
    centers: dict[str, float] = field(default_factory=dict)
    scales: dict[str, float] = field(default_factory=dict)
    unit: float = 1.0  # of the label
    traits: list[str] = field(default_factory=list)

    @property
    def matrix(self) -> Array:
        return np.column_stack(list(self.design.values()))

    @property
    def weights(self) -> Array:
        return np.asarray(self.table.get("w", np.ones(len(self.table))), dtype=float)

    @property
    def offset(self) -> Array:
        """The offset together with the logarithm of the exposure."""
        zeros = np.zeros(len(self.table))
        return np.asarray(self.table.get("o", zeros) + np.log(self.table.get("e", zeros + 1)))

    def family(self) -> Any:
        log, f = sm.families.links.Log(), sm.families
        if self.model["kind"] == "tweedie":
            return f.Tweedie(log, var_power=self.model["power"])
        all_ = {"linear": f.Gaussian(), "logistic": f.Binomial(), "poisson": f.Poisson(), "gamma": f.Gamma(log)}
        return all_[self.model["kind"]]

    def start(self) -> Array | None:
        """Return scikit-learn's estimates for gamma and Tweedie, where statsmodels may diverge from its own start."""
        if self.model["kind"] not in ("gamma", "tweedie"):
            return None
        power, offset = self.model.get("power", 2), self.offset - self.offset.mean()
        rates, weights = self.table["y"] / self.unit / np.exp(offset), self.weights * np.exp((2 - power) * offset)
        glm = TweedieRegressor(power=power, alpha=0, link="log", solver="newton-cholesky", tol=1e-10)
        glm.fit(self.matrix[:, 1:], rates, weights)
        return np.asarray(np.r_[glm.intercept_ + np.log(self.unit) - self.offset.mean(), glm.coef_])

    def reference(self) -> Any:
        """Return the GLM of statsmodels on the rows that have a weight."""
        keep = self.weights > 0
        y = self.table["y"].to_numpy(float)[keep]
        return sm.GLM(y, self.matrix[keep], self.family(), offset=self.offset[keep], var_weights=self.weights[keep])


def _numbers(rng: np.random.Generator, p: Problem, n: int, columns: int) -> None:
    shared, counted = rng.normal(size=n) * rng.choice([0, 0, 1, 30]), p.weights > 0
    for j in range(columns):
        name, shape = f"x{j}", rng.choice(["normal", "skewed", "year", "timestamp"], p=[0.5, 0.2, 0.15, 0.15])
        z = (rng.normal(size=n) + shared) / np.sqrt(1 + shared.var())
        if shape == "year":
            x = np.round(2020 + 3 * rng.normal(size=n))
        elif shape == "timestamp":
            x = 1.7e9 + 0.5 + np.round(z * rng.choice([60, 3e4, 3e7]))
        else:
            x = (np.exp(z / 2) if shape == "skewed" else z) * 10.0 ** rng.choice([-6, 0, 0, 3, 9])
        absent = rng.random(n) < (0.15 if n >= 400 and rng.random() < 0.25 else 0)
        p.table[name] = np.where(absent, np.nan, x)
        p.centers[name], p.scales[name] = x[counted & ~absent].mean(), x.std()
        p.design[name] = np.where(absent, 0, (x - p.centers[name]) / p.scales[name])
        if absent.any():
            p.design[f"{name} missing"] = absent.astype(float)
        p.data["features"].append({"numeric": name} | ({"transform": ["standardize"]} if rng.random() < 0.3 else {}))


def _categories(rng: np.random.Generator, p: Problem, n: int, listed: bool) -> None:
    for j in range(rng.integers(3) if n >= 400 else 0):
        name, levels = f"c{j}", min(int(rng.choice([2, 5, 30])), n // 130)
        cells = pd.Series(rng.choice([f"v{k:02}" for k in range(levels)], n))
        if rng.random() < 0.3:
            cells[rng.random(n) < 0.2] = None
        p.table[name], named = cells, cells.fillna("(missing)")
        feature = {"category": name}
        reference = named[p.weights > 0].value_counts().sort_index().idxmax()
        if listed and p.model.get("inference") and rng.random() < 0.3:
            reference = feature["reference"] = "v01"
        p.design |= {f"{name}={v}": (named == v).to_numpy(float) for v in sorted(set(named)) if v != reference}
        p.data["features"].append(feature)


def labels(rng: np.random.Generator, model: dict[str, Any], margin: Array, dispersion: float) -> Array:
    """Draw the labels of a family for some margins."""
    n, mean = len(margin), np.exp(margin)
    match model["kind"]:
        case "linear":
            return np.asarray(margin + np.sqrt(dispersion) * rng.normal(size=n))
        case "logistic":
            return np.asarray(rng.random(n) < mean / (1 + mean), dtype=float)
        case "poisson":
            return np.asarray(rng.poisson(mean), dtype=float)
        case "gamma":
            return np.asarray(rng.gamma(1 / dispersion, mean * dispersion))
        case "tweedie":
            power = model["power"]
            events = rng.poisson(mean ** (2 - power) / (dispersion * (2 - power)))
            return np.asarray(
                rng.gamma(events * (2 - power) / (power - 1), dispersion * (power - 1) * mean ** (power - 1))
            )
    return margin


def _quantile_labels(rng: np.random.Generator, p: Problem, margin: Array) -> Array:
    n, noise = len(margin), str(rng.choice(["normal", "slight", "cauchy", "lognormal", "zeros", "integers"]))
    p.traits.append(noise)
    z = rng.normal(size=n)
    shapes: dict[str, Array] = {
        "normal": margin + z,
        "slight": margin + 1e-3 * z,
        "cauchy": margin + rng.standard_cauchy(n),
        "lognormal": np.exp(margin + 2 * z),
        "zeros": np.maximum(margin - np.quantile(margin + z, 0.6) + z, 0),
        "integers": np.round(2 * margin + z),
    }
    return shapes[noise]


def draw(seed: int, kind: str, sizes: tuple[int, ...], inference: bool) -> Problem:
    """Return the problem of a seed."""
    rng = np.random.default_rng(seed)
    n, model = int(rng.choice(sizes)), {"kind": kind} | ({"inference": True} if inference else {})
    p = Problem(pd.DataFrame(index=range(n)), model, design={"bias": np.ones(n)}, traits=[f"{n} rows"])
    if kind == "tweedie":
        p.model["power"] = float(rng.choice([1.1, 1.5, 1.8]))
    if kind == "quantile":
        p.model["quantile"] = float(rng.choice([0.02, 0.25, 0.5, 0.5, 0.9, 0.99]))
    if rng.random() < 0.5:
        p.table["w"] = rng.lognormal(0, 0.5, n) * rng.choice([1, 1, 1e-3, 1e4]) * (rng.random(n) > rng.choice([0, 0.1]))
        p.data["weight"] = "w"
    listed, p.data["features"] = rng.random() < 0.5, []
    _numbers(rng, p, n, min(int(rng.choice([1, 3, 8, 25])), n // 40))
    _categories(rng, p, n, listed)
    if not listed:
        del p.data["features"]
    strength = rng.choice([0.3, 1, 1 if kind in ("logistic", "poisson", "tweedie") else 2])
    margin = p.matrix @ rng.normal(size=len(p.design)) * strength / np.sqrt(len(p.design))
    identity = kind in ("linear", "quantile")
    p.unit = float(rng.choice([1, 1, 1e-6, 1e9])) if kind not in ("logistic", "poisson") else 1
    if rng.random() < 0.5:
        offset = rng.normal(size=n) / 2
        margin, p.data["offset"] = margin + offset, "o"
        p.table["o"] = offset * p.unit if identity else offset + rng.choice([0, 5])
    if kind in ("poisson", "gamma", "tweedie") and rng.random() < 0.5:
        exposure = rng.uniform(0.3, 2, n)
        margin, p.data["exposure"] = margin + np.log(exposure), "e"
        p.table["e"] = exposure * rng.choice([1, 365])
    dispersion = float(rng.choice([0.01, 1, 2]))
    y = _quantile_labels(rng, p, margin) if kind == "quantile" else labels(rng, p.model, margin, dispersion)
    p.table["y"] = y * p.unit
    p.traits += [f"{len(p.design)} parameters", f"unit {p.unit:g}", *(key for key in p.data if key != "label")]
    p.traits += [f"{key} {p.model[key]}" for key in ("power", "quantile") if key in p.model]
    return p


class Parley:
    """Runs the command in a directory."""

    def __init__(self, binary: Path, directory: Path) -> None:
        self.binary, self.directory = binary.resolve(), directory

    def run(self, *arguments: str) -> str:
        done = subprocess.run(
            [self.binary, *arguments], cwd=self.directory, capture_output=True, text=True, check=False
        )
        if done.returncode != 0:
            raise RuntimeError(done.stderr[-600:])
        return done.stdout

    def train(self, table: pd.DataFrame, data: dict[str, Any], model: dict[str, Any], *more: str) -> dict[str, Any]:
        """Train into the directory out, and return the report."""
        table.to_parquet(self.directory / "train.parquet")
        job = {"data": data | {"train": "train.parquet"}, "model": model, "output": "out"}
        (self.directory / "job.yaml").write_text(json.dumps(job))
        self.run("train", "job.yaml", "--force", "run.checkpoint=off", *more)
        return dict(json.loads((self.directory / "out/report.json").read_text()))

    def predict(self, rows: str = "train.parquet") -> Array:
        return np.array(self.run("predict", "out", rows).split(), dtype=float)

    def summary(self, *flags: str) -> dict[str, Any]:
        return dict(json.loads(self.run("model", "summary", "out", "--json", *flags)))


def arguments(description: str | None, count: int) -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=description)
    parser.add_argument("--parley", type=Path, default=Path("bin/parley"))
    parser.add_argument("--first", type=int, default=0, help="the first seed")
    parser.add_argument("--count", type=int, default=count, help="the number of seeds")
    parser.add_argument("--verbose", action="store_true", help="also list the problems that pass")
    return parser.parse_args()
