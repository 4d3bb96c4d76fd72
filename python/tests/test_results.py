"""The estimators find what those of scikit-learn find."""

import numpy as np
import pandas as pd
import pytest
from numpy.testing import assert_allclose, assert_array_equal
from sklearn import datasets
from sklearn.decomposition import TruncatedSVD
from sklearn.feature_extraction.text import TfidfVectorizer
from sklearn.linear_model import Lasso, LogisticRegression, PoissonRegressor, Ridge
from sklearn.model_selection import train_test_split
from sklearn.svm import SVC

from parley import LSI, Classifier, InputError, Regressor


@pytest.mark.parametrize("cuts", [[0], [-1, 1]])
def test_logistic_with_weights(matrix, cuts):
    X, y, weight = matrix[0], np.digitize(matrix[1], cuts), np.arange(300) % 4
    ours = Classifier(l2=0.01, tolerance=1e-6).fit(X, y, sample_weight=weight)
    theirs = LogisticRegression(alpha=0.01 * weight.sum(), tol=1e-10).fit(X, y, sample_weight=weight)
    assert_allclose(ours.coef_, theirs.coef_, atol=1e-4)
    assert_allclose(ours.predict_proba(X), theirs.predict_proba(X), atol=1e-4)


def test_hinge(matrix):
    X, y = matrix[0], matrix[1] > 0
    ours = Classifier("hinge", l2=0.01, tolerance=1e-4).fit(X, y)
    theirs = SVC(kernel="linear", C=1 / 3, tol=1e-8).fit(X, y)
    # Parley rounds the corner of the loss, so the optimum is not quite the same.
    assert_allclose(ours.decision_function(X), theirs.decision_function(X), atol=0.15)
    assert_allclose(ours.intercept_, theirs.intercept_, atol=0.02)


@pytest.mark.parametrize(
    ("ours", "theirs"),
    [
        (Regressor(l2=0.1, tolerance=1e-6), Ridge(alpha=30)),
        (Regressor(l1=0.1, tolerance=1e-6), Lasso(alpha=0.1, tol=1e-10)),
        (Regressor("poisson", l2=0.1, tolerance=1e-6), PoissonRegressor(alpha=0.1, tol=1e-10)),
    ],
)
@pytest.mark.filterwarnings("ignore:with these settings the model underfits")  # The penalties are strong.
def test_regression(matrix, ours, theirs):
    X, y = matrix[0], matrix[1].clip(0).round()
    assert_allclose(ours.fit(X, y).coef_, theirs.fit(X, y).coef_, atol=1e-3)
    assert_allclose(ours.intercept_, theirs.intercept_, atol=1e-3)
    assert_allclose(ours.predict(X), theirs.predict(X), atol=1e-2)


def test_a_weight_counts_like_repeated_rows(matrix):
    (X, y), weight = matrix, np.arange(300) % 4
    estimator = Regressor(l2=0.1, tolerance=1e-6)
    repeated = estimator.fit(X.repeat(weight, axis=0), y.repeat(weight)).predict(X)
    assert_allclose(estimator.fit(X, y, weight).predict(X), repeated, atol=1e-4)
    assert_array_equal(estimator.predict(X), estimator.fit(X, y, weight=weight).predict(X))
    with pytest.raises(InputError, match="one of them"):
        estimator.fit(X, y, sample_weight=weight, weight=weight)


def test_defaults_do_not_depend_on_units(matrix):
    X, y = matrix[0][:100] + 1, matrix[1][:100]
    moved = X * [1, 1e6, 1e-6, 1, 1] + [2000, 0, 0, 0, 0]
    fitted = Regressor().fit(moved, y)
    assert_allclose(fitted.predict(moved), Regressor().fit(X, y).predict(X), atol=0.02)
    assert_allclose(moved @ fitted.coef_ + fitted.intercept_, fitted.predict(moved), atol=1e-3)


@pytest.mark.parametrize("as_frame", [False, True])
@pytest.mark.parametrize("load", [datasets.load_breast_cancer, datasets.load_wine])
def test_defaults_on_columns_of_very_different_sizes(load, as_frame):
    X, test, y, truth = train_test_split(*load(return_X_y=True, as_frame=as_frame), random_state=0)
    theirs = LogisticRegression(solver="newton-cg", max_iter=1000).fit(X, y)
    assert Classifier().fit(X, y).score(test, truth) > theirs.score(test, truth) - 0.03


@pytest.mark.parametrize("kind", ["fm", "mlp", "wide_deep"])
def test_kinds_that_learn_pairs(kind):
    X = pd.DataFrame(np.random.default_rng(0).choice(list("abc"), (1000, 2)), columns=["left", "right"])
    same = X.left == X.right
    assert Classifier(kind).fit(X, same).score(X, same) == 1
    assert Regressor(kind).fit(X, same).score(X, same) > 0.9


@pytest.mark.parametrize("kind", ["fm", "mlp", "wide_deep"])
def test_three_classes_of_unscaled_columns(kind):
    X, test, y, truth = train_test_split(*datasets.load_wine(return_X_y=True), random_state=0)
    fitted = Classifier(kind).fit(X, y * 10)
    assert fitted.score(test, truth * 10) > 0.9
    assert_allclose(np.exp(fitted.decision_function(test)), fitted.predict_proba(test), atol=1e-6)


@pytest.mark.parametrize("form", [np.asarray, lambda X: pd.DataFrame(X).add_prefix("x")])
def test_lsi_of_numbers(matrix, form):
    X = form(matrix[0] + 1)
    ours, theirs = LSI(3).fit(X), TruncatedSVD(3, algorithm="arpack", random_state=0).fit(X)
    signs = np.sign((ours.components_ * theirs.components_).sum(axis=1))
    assert_allclose(ours.singular_values_, theirs.singular_values_, rtol=1e-5)
    assert_allclose(ours.transform(X) * signs, theirs.transform(X), atol=1e-3)


def test_lsi_of_documents():
    documents = [
        "cats chase mice",
        "Dogs chase cats,\nand cats run",
        "stocks fall",
        "stocks and bonds rise",
        "mice run",
    ]
    theirs = TruncatedSVD(2, algorithm="arpack", random_state=0).fit_transform(
        TfidfVectorizer(stop_words="english").fit_transform(documents)
    )
    assert_allclose(abs(LSI().fit_transform(documents)), abs(theirs), atol=1e-5)
    assert_allclose(abs(LSI(text="body").fit_transform(pd.DataFrame({"body": documents}))), abs(theirs), atol=1e-5)
