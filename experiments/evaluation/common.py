"""Generated tables, and the parley command."""

import json
import os
import subprocess
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd

FEATURES = ["a", "b", "noise", "city", "level"]
CITIES = ["Oslo", "Rome", "Lima", "Pune", "Kobe", "Cork"]


def parley(*args: object) -> str:
    command = [os.environ.get("PARLEY", "parley"), *map(str, args)]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    if done.returncode:
        raise RuntimeError(f"{' '.join(command)}: {done.stderr}")
    return done.stdout


def evaluate(*args: object) -> Any:
    return json.loads(parley("evaluate", *args, "--json"))


def train(output: Path, data: dict[str, Any], model: dict[str, Any]) -> Path:
    job = output.with_suffix(".yaml")
    job.write_text(json.dumps({"data": data, "model": model, "output": str(output)}))
    parley("train", job, "--force")
    return output


def table(rng: np.random.Generator, rows: int, task: str, *, ties: bool = False, bias: float = -0.5) -> pd.DataFrame:
    """Returns rows with the features, a label y, a weight w that is sometimes 0, and an exposure e."""
    a, b, noise = rng.normal(size=(3, rows))
    if ties:
        a, b, noise = np.sign(a), np.round(b), np.sign(noise)
    city = rng.choice(len(CITIES), rows, p=[0.35, 0.25, 0.2, 0.1, 0.07, 0.03])
    level = rng.poisson(0.4, rows)
    margin = bias + a + 0.5 * b + 0.3 * (city % 3 - 1) + 0.2 * level
    exposure = rng.uniform(0.2, 2, rows).round(2)
    labels: dict[str, Callable[[], Any]] = {
        "binary": lambda: (margin + rng.logistic(size=rows) > 0).astype(int),
        "number": lambda: (10 + 3 * margin + rng.normal(size=rows)).round(3),
        "count": lambda: rng.poisson(exposure * np.exp(margin / 2)),
        "classes": lambda: np.array(["low", "mid", "top"])[np.digitize(margin + rng.logistic(size=rows), [-1, 1])],
    }
    columns = [a.round(4), b.round(4), noise.round(4), np.array(CITIES)[city], level]
    frame = pd.DataFrame(dict(zip(FEATURES, columns, strict=True)))
    return frame.assign(y=labels[task](), w=rng.integers(0, 12, rows) / 4, e=exposure)


def write(frame: pd.DataFrame, path: Path) -> Path:
    if path.suffix == ".parquet":
        frame.to_parquet(path, index=False)
    elif path.suffix == ".jsonl":
        frame.to_json(path, orient="records", lines=True, date_format="iso")
    else:
        frame.to_csv(path, index=False)
    return path


def settings(path: Path, more: Mapping[str, object], features: list[str] = FEATURES) -> dict[str, Any]:
    """Returns the data section of a job."""
    unused = [c for c in [*FEATURES, "w", "e"] if c not in features and c not in more.values()]
    return {"train": str(path), "label": "y", "features": [{"ignore": c} for c in unused], **more}
