"""Scores the test rows with Parley, and with LightGBM and the exported model, each as a whole process.

python scoring.py [NAME...]

It uses the models of speed.py, and trains those that are missing. The differences are the largest of all predictions,
and of the SHAP values of the first rows.
"""

import os
import subprocess
import sys
from typing import Any

import numpy as np
import pandas as pd

from datasets import prepare
from speed import PARLEY, THREADS, measure

EXPLAINED_ROWS = 100


def load(directory: str) -> Any:
    sys.modules["sklearn"] = None  # type: ignore[assignment]  # LightGBM would import it, which takes a second
    return __import__("lightgbm").Booster(model_file=f"{directory}/export.txt")


def inputs(booster: Any, frame: Any) -> Any:
    infos = booster.dump_model(num_iteration=1)["feature_infos"]
    return frame[booster.feature_name()].astype({name: "category" for name, info in infos.items() if info["values"]})


def score(directory: str) -> None:
    booster, frame = load(directory), pd.read_parquet(f"{directory}/test.parquet")
    predictions = booster.predict(inputs(booster, frame), num_threads=THREADS) * frame.get("exposure", 1)
    pd.DataFrame({"prediction": predictions}).to_parquet(f"{directory}/lightgbm.parquet")


def predict_command(directory: str, rows: str) -> list[str]:
    out = f"--out={directory}/parley.parquet"
    return [PARLEY, "predict", f"{directory}/parley", f"{directory}/{rows}", out]


def shap_difference(directory: str) -> float:
    booster, frame = load(directory), pd.read_parquet(f"{directory}/test.parquet")[:EXPLAINED_ROWS]
    frame.to_parquet(f"{directory}/first.parquet")
    names = booster.feature_name()
    measure([*predict_command(directory, "first.parquet"), f"--explain={len(names)}"])
    scores = pd.read_parquet(f"{directory}/parley.parquet")
    order = scores.filter(like="feature").map(names.index).to_numpy()
    theirs = np.take_along_axis(booster.predict(inputs(booster, frame), pred_contrib=True), order, 1)
    return float(np.abs(theirs - scores.filter(like="contribution").to_numpy()).max())


def main(names: list[str]) -> None:
    print("table\ttool\tseconds\tcpu_seconds\tmegabytes\tdifference\tshap_difference")
    for name in names:
        directory = prepare(name)
        if not os.path.exists(f"{directory}/parley"):
            measure([PARLEY, "train", f"{directory}/job.yaml"])
        export = [PARLEY, "model", "export", f"{directory}/parley", "--to=lightgbm", f"--out={directory}/export.txt"]
        subprocess.run(export, check=True)
        print(name, "parley", measure(predict_command(directory, "test.parquet")), sep="\t", flush=True)
        figures = measure([sys.executable, __file__, "score", directory])
        ours, theirs = (pd.read_parquet(f"{directory}/{tool}.parquet").prediction for tool in ("parley", "lightgbm"))
        differences = f"{(ours - theirs).abs().max(skipna=False):.1e}\t{shap_difference(directory):.1e}"
        print(name, "lightgbm", figures, differences, sep="\t", flush=True)


if __name__ == "__main__":
    if sys.argv[1:2] == ["score"]:
        score(sys.argv[2])
    else:
        main(sys.argv[1:] or ["flights", "tenth"])
