"""peers.py TOOL FOLDER trains another tool on FOLDER/train, and prints its log loss on FOLDER/test.parquet."""

import sys
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd


def features_of(rows: pd.DataFrame) -> Any:
    """Returns a matrix. Vectors of length 1 are scaled so that their elements have a variance near 1."""
    if "embedding" not in rows:
        return pd.get_dummies(rows, dtype=np.float32)
    vectors = np.stack(list(rows.pop("embedding")))
    scale = np.sqrt(np.square(vectors[:1000]).mean())
    return np.hstack([vectors / scale, pd.get_dummies(rows, dtype=np.float32)])


def estimator_probabilities(tool: str, train: pd.DataFrame, test: pd.DataFrame) -> Any:
    if tool == "LightGBM":
        from lightgbm import LGBMClassifier

        model: Any = LGBMClassifier(n_estimators=30, num_leaves=48, n_jobs=1, verbose=-1)
    else:
        from sklearn.linear_model import LogisticRegression

        model = LogisticRegression(max_iter=500)
    labels, truth = train.pop("y"), test.pop("y")
    model.fit(features_of(train), labels)
    return model.predict_proba(features_of(test))[np.arange(len(test)), np.searchsorted(model.classes_, truth)]


def fasttext_probabilities(train: pd.DataFrame, test: pd.DataFrame) -> list[float]:
    import fasttext

    text = train.columns.drop("y")[0]
    Path("train.txt").write_text("\n".join("__label__" + train["y"] + " " + train[text]))
    model = fasttext.train_supervised("train.txt", lr=0.5, thread=1, verbose=0)
    predicted = (model.f.predict(line + "\n", -1, 1e-5, "strict") for line in test[text])
    rows = zip(predicted, test["y"], strict=True)
    return [sum(p for p, name in row if name == f"__label__{y}") or 1e-5 for row, y in rows]


def main(tool: str, folder: str) -> None:
    train, test = (pd.read_parquet(f"{folder}/{name}", use_threads=False) for name in ("train", "test.parquet"))
    right = fasttext_probabilities(train, test) if tool == "fastText" else estimator_probabilities(tool, train, test)
    print(f"{-np.log(right).mean():.4f}")


if __name__ == "__main__":
    main(*sys.argv[1:])
