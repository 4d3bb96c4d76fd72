import numpy as np
import pytest

import parley


def test_intervals(matrix):
    X, y = matrix
    fitted = parley.Regressor(holdout=0.5).fit(X, y)
    bounds = fitted.predict_interval(X, 0.8)
    assert np.mean((bounds[:, 0] <= y) & (y <= bounds[:, 1])) == pytest.approx(0.8, abs=0.06)
    # So many rows go to the command, and not to the child process.
    np.testing.assert_array_equal(fitted.predict_interval(np.tile(X, (4, 1)), 0.8)[:300], bounds)
    np.testing.assert_allclose(fitted.model_.predict_table(X, interval=0.8)[["lower", "upper"]], bounds, rtol=1e-6)
    with pytest.raises(parley.InputError, match=r"data\.holdout"):
        parley.Regressor().fit(X, y).predict_interval(X)
