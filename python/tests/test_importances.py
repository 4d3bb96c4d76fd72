"""feature_importances_ has one share for each column of X."""

import pickle

import numpy as np
import pandas as pd
import pytest
from numpy.testing import assert_allclose
from sklearn.inspection import permutation_importance

from parley import Regressor


@pytest.mark.parametrize("form", [np.asarray, lambda X: pd.DataFrame(X, columns=list("edcba"))])
def test_permutation(matrix, form):
    X, y = form(matrix[0] * [100, 1, 1, 1, 0.01]), matrix[1]
    fitted = Regressor().fit(X, y, sample_weight=np.ones(300))
    assert not hasattr(pickle.loads(pickle.dumps(fitted)), "feature_importances_")  # A pickle has no rows.
    theirs = permutation_importance(fitted, X, y, scoring="neg_root_mean_squared_error", random_state=0)
    assert_allclose(fitted.feature_importances_, theirs.importances_mean / theirs.importances_mean.sum(), atol=0.04)


def test_effects_are_summed_by_column(homes):
    fitted = pickle.loads(
        pickle.dumps(Regressor(gam=True, interactions=0).fit(homes[0], homes[1] + np.arange(600) % 3))
    )
    effects = pd.DataFrame(fitted.model_.effects())
    wanted = effects.importance.groupby(effects.name.str.split(".").str[0]).sum()[homes[0].columns]
    assert_allclose(fitted.feature_importances_, wanted / wanted.sum())
