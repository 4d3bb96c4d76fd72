"""Trains CatBoost on one thread and saves the model. It is a process of its own, so that it is timed like Parley.

python fit_catboost.py DIRECTORY KIND SETTINGS_AS_JSON
"""

import json
import sys
from typing import Any

import catboost  # type: ignore[import-not-found,import-untyped,unused-ignore]
import pandas as pd


def read(path: str, categorical: list[str] | None = None) -> tuple[Any, Any, list[str]]:
    """Returns the features, the labels and the categorical columns: by default, those that are not numbers."""
    x = pd.read_csv(path, low_memory=False)
    y = x.pop("y")
    if categorical is None:
        categorical = list(x.select_dtypes(exclude="number"))
    x[categorical] = x[categorical].astype("string").fillna("")
    return x, y, categorical


def main(directory: str, kind: str, settings: str) -> None:
    x, y, categorical = read(f"{directory}/train.csv")
    estimator = catboost.CatBoostRegressor if kind == "linear" else catboost.CatBoostClassifier
    model = estimator(thread_count=1, verbose=False, allow_writing_files=False, **json.loads(settings))
    model.fit(x, y, cat_features=categorical).save_model(f"{directory}/catboost.cbm")


def predict(directory: str, kind: str) -> tuple[Any, Any, Any]:
    """Returns the test labels, the saved model's predictions for them, and its classes."""
    model = catboost.CatBoost().load_model(f"{directory}/catboost.cbm")
    x, y, _ = read(f"{directory}/test.csv", [model.feature_names_[i] for i in model.get_cat_feature_indices()])
    output = "RawFormulaVal" if kind == "linear" else "Probability"
    return y.to_numpy(), model.predict(x, prediction_type=output, thread_count=1), model.classes_


if __name__ == "__main__":
    main(*sys.argv[1:])
