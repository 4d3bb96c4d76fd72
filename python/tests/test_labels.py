"""Labels that float32 cannot hold."""

import numpy as np

import parley


def test_an_array_of_labels_far_from_zero() -> None:
    rows = np.random.default_rng(0).normal(size=(100, 2))
    labels = 1e9 + 3 * rows[:, 0] + rows[:, 1]
    model = parley.Regressor().fit(rows, labels)
    assert np.abs(model.predict(rows) - labels).max() < 0.1
    assert abs(model.intercept_ - 1e9) < 0.1
