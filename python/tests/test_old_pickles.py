"""Estimators that an earlier release has pickled give the results that they gave there.

To add a release, install it and run `python test_old_pickles.py RELEASE`, where RELEASE is such as 0.6.0.
"""

import pickle
import sys
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
from sklearn.base import clone

import parley

PICKLES = Path(__file__).parent / "pickles"
DATA = Path(__file__).parents[2] / "test/process/testdata/conformance"


def cases():
    """Return by name an estimator, its rows and its labels."""
    table = pd.read_csv(DATA / "table.csv")
    mixed = table[["a", "b", "city"]]
    numbers = table[["years", "price", "visits", "amount"]].abs()
    gaps = numbers.assign(price=numbers.price.mask(numbers.index % 7 == 3), sold=table.sold == 1)
    documents = pd.read_csv(DATA / "documents.csv").text.fillna("").tolist()
    return {
        "classifier": (parley.Classifier(), mixed, table.grade),
        "trees": (parley.Regressor(n_estimators=10, num_leaves=4), mixed, table.price),
        "lsi-text": (parley.LSI(3), documents, None),
        "lsi-matrix": (parley.LSI(2), numbers.to_numpy(), None),
        "lsi-frame": (parley.LSI(3, center=True), gaps, None),
        "nmf-text": (parley.NMF(3), documents, None),
        "nmf-matrix": (parley.NMF(2), numbers.to_numpy(), None),
        "lda": (parley.LDA(3), documents, None),
        "als": (parley.ALS(4, l2=8, alpha=1, user="user", item="item"), pd.read_csv(DATA / "events.csv"), None),
    }


def results(estimator, X):
    """Return the estimator's outputs for some rows, and its fitted arrays, as plain lists."""
    if isinstance(estimator, parley.ALS):
        return {"recommend": estimator.recommend(X.user[0], 5).score.tolist()}
    methods = [name for name in ["predict", "predict_proba", "transform"] if hasattr(estimator, name)]
    arrays = [name for name in ["components_", "singular_values_", "coef_"] if hasattr(estimator, name)]
    found = {name: getattr(estimator, name)(X[:10]) for name in methods}
    found |= {name: getattr(estimator, name) for name in arrays}
    return {name: np.asarray(values).tolist() for name, values in found.items()}


@pytest.mark.parametrize("path", sorted(PICKLES.glob("*/*.pkl")), ids=lambda path: f"{path.parent.name}-{path.stem}")
def test_a_pickle_gives_the_same_results(path):
    estimator, expected = pickle.loads(path.read_bytes())
    found = results(estimator, cases()[path.stem][1])
    predictions = expected.pop("predict", None)
    if predictions and isinstance(predictions[0], float):  # These releases have read the digits of a float32.
        predictions = np.float32(predictions).tolist()
    assert predictions == found.get("predict")
    for name, values in expected.items():
        np.testing.assert_allclose(found[name], values, rtol=1e-6, err_msg=name)
    assert clone(estimator).get_params() == estimator.get_params()


if __name__ == "__main__":
    folder = PICKLES / sys.argv[1]
    folder.mkdir(parents=True, exist_ok=True)
    for name, (estimator, X, y) in cases().items():
        estimator.fit(X, y)
        (folder / f"{name}.pkl").write_bytes(pickle.dumps((estimator, results(estimator, X))))
