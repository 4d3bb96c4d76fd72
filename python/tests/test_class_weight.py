"""Class weights are given by the classes of y, whatever labels the model gets for them."""

import numpy as np
import pytest

import parley


def test_class_weight_names_the_classes_of_y():
    X, y = np.array([[0.0], [0.0], [1.0], [1.0]] * 5), ["no", "yes"] * 10
    model = parley.Classifier(l2=0.1, model={"class_weight": {"yes": 3}}).fit(X, y)
    assert model.predict_proba(X)[:, 1] == pytest.approx(0.75, abs=0.01)
    with pytest.raises(ValueError, match="no class 1"):
        parley.Classifier(model={"class_weight": {1: 3}}).fit(X, y)
