"""Class weights are given by the classes of y, whatever labels the model gets for them."""

import numpy as np
import pytest
from sklearn.linear_model import LogisticRegression
from sklearn.utils.class_weight import compute_class_weight

import parley


def test_class_weight_names_the_classes_of_y():
    X, y = np.array([[0.0], [0.0], [1.0], [1.0]] * 5), ["no", "yes"] * 10
    model = parley.Classifier(l2=0.1, model={"class_weight": {"yes": 3}}).fit(X, y)
    assert model.predict_proba(X)[:, 1] == pytest.approx(0.75, abs=0.01)
    with pytest.raises(ValueError, match="no class 1"):
        parley.Classifier(model={"class_weight": {1: 3}}).fit(X, y)


@pytest.mark.parametrize(("class_weight", "cuts"), [("balanced", [2]), ("balanced", [0, 2]), ({0: 0.5, 2: 4}, [0, 2])])
def test_class_weight_as_in_scikit_learn(matrix, class_weight, cuts):
    X, y = matrix[0], np.digitize(matrix[1], cuts)
    weight = 1 + np.arange(300) % 3 * y
    total = weight @ compute_class_weight(class_weight, classes=np.unique(y), y=y, sample_weight=weight)[y]
    theirs = LogisticRegression(C=1 / (0.01 * total), class_weight=class_weight, tol=1e-10).fit(X, y, weight)
    ours = parley.Classifier(l2=0.01, tolerance=1e-6, class_weight=class_weight).fit(X, y, weight)
    assert ours.predict_proba(X) == pytest.approx(theirs.predict_proba(X), abs=1e-4)
