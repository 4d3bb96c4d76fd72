"""LSI decomposes the numbers of a table as they are, and its variances are those of scikit-learn."""

import pickle

import numpy as np
import pandas as pd
import pytest
import scipy.sparse
from numpy.testing import assert_allclose
from sklearn.decomposition import PCA, TruncatedSVD

from parley import LDA, LSI, NMF, ParleyWarning


@pytest.fixture
def frame():
    random = np.random.default_rng(0)
    numbers = pd.DataFrame(random.normal(size=(200, 3)) * [30, 10, 3] + [200, 50, 20], columns=["a", "b", "c"])
    return numbers.assign(member=random.random(200) < 0.4)


def assert_agrees(ours, X, matrix):
    """Compare a model of X with scikit-learn's model of the matrix that X stands for."""
    matrix, topics = np.asarray(matrix, float), ours.n_components
    theirs = (PCA(topics, svd_solver="full") if ours.center else TruncatedSVD(topics, algorithm="arpack")).fit(matrix)
    for name in ("singular_values_", "explained_variance_", "explained_variance_ratio_"):
        assert_allclose(getattr(ours, name), getattr(theirs, name), rtol=1e-4, err_msg=name)
    rebuilt = theirs.inverse_transform(theirs.transform(matrix))
    assert_allclose(ours.inverse_transform(ours.transform(X)), rebuilt, atol=5e-3, rtol=0)


@pytest.mark.parametrize("center", [False, True])
@pytest.mark.parametrize("form", ["frame", "sparse", "vector", "category", "path"])
def test_forms_of_a_matrix(frame, form, center, monkeypatch):
    monkeypatch.setattr("parley._variance.BATCH_VALUES", 1000)
    frame.to_csv("rows.csv", index=False)
    X = {
        "frame": frame,
        "sparse": scipy.sparse.csr_array(frame.to_numpy(float)),
        "vector": pd.DataFrame({"v": list(frame.to_numpy(float))}),
        "category": frame.assign(kind=["x", "y"] * 100),
        "path": "rows.csv",
    }[form]
    fitted = pickle.loads(pickle.dumps(LSI(2, center=center).fit(X)))
    assert_agrees(fitted, X, pd.get_dummies(X) if form == "category" else frame)


@pytest.mark.parametrize("center", [False, True])
def test_variance_of_documents(center):
    documents = ["cats dogs"] * 9 + ["dogs mice"] * 5 + ["bonds shares"] * 3 + ["shares stocks"] * 2
    fitted = LSI(2, center=center).fit(documents)
    assert_agrees(fitted, documents, fitted.model_.features(documents).toarray())


def test_missing_cells_and_a_large_offset(frame):
    frame["b"] += 1e9
    with pytest.warns(ParleyWarning, match="column 1 of X varies too little"):
        LSI(1, center=True).fit(frame.to_numpy())
    frame.loc[::10, "a"] = np.nan
    frame = frame.rename(columns={"c": "y"})  # It must not be taken for a label.
    with pytest.warns(ParleyWarning, match="a missing cell counts as the mean"):
        fitted = LSI(2, center=True).fit(frame)
    assert_agrees(fitted, frame, frame.fillna(frame.mean()))
    assert fitted.partial_fit(frame.dropna()).components_.shape == (2, 4)


def test_variance_along_the_mean_of_a_large_offset(frame):
    matrix = (frame.to_numpy(float) + 3e4).astype(np.float32)
    fitted = LSI(2).fit(matrix)
    assert_allclose(fitted.explained_variance_, (matrix @ fitted.components_.astype(float).T).var(axis=0), rtol=1e-4)


def test_standardized_columns_get_their_units_back(frame):
    frame.insert(0, "kind", ["x", "y"] * 100)
    fitted = LSI(5, center=True, model={"standardize": True}).fit(frame)
    assert fitted.explained_variance_.sum() == pytest.approx(4.5 * 200 / 199, rel=1e-4)
    rebuilt = fitted.inverse_transform(fitted.transform(frame))
    assert_allclose(rebuilt[:, 2:], frame.iloc[:, 1:].astype(float), atol=1e-3)


def test_an_array_is_not_standardized():
    with pytest.raises(ValueError, match="pass a DataFrame"):
        LSI(center=True, model={"standardize": True}).fit(np.eye(5))


def test_variance_after_updates(frame):
    frame, fitted = frame.sort_values("a"), LSI(4, center=True)
    for part in (frame[:50], frame[50:130], frame[130:]):
        fitted.partial_fit(part)
    assert_agrees(fitted, frame, frame)
    assert not hasattr(LSI().fit(frame).partial_fit(frame), "explained_variance_")


def test_a_changed_file_gives_no_variance(frame):
    frame.to_csv("rows.csv", index=False)
    fitted = LSI().fit("rows.csv")
    frame.assign(a=2 * frame.a).to_csv("rows.csv", index=False)
    assert not hasattr(fitted, "explained_variance_")


@pytest.mark.parametrize("estimator", [LSI, NMF, LDA])
def test_topics_name_the_columns_of_a_frame(frame, estimator):
    fitted = estimator(2).fit(frame).partial_fit(frame)
    assert fitted.components_.shape == (2, 4)
    assert {term["feature"] for topic in fitted.model_.topics() for term in topic["terms"]} == set(frame)


@pytest.mark.parametrize("estimator", [LSI, NMF, LDA])
def test_warnings_of_the_job_are_issued(frame, estimator):
    frame.loc[::10, "c"] = 12345
    frame.to_csv("rows.csv", index=False)
    with pytest.warns(ParleyWarning) as issued:
        estimator(2).fit("rows.csv")
    assert "missing_value_code" in [warning.message.code for warning in issued]


@pytest.mark.parametrize("estimator", [LSI, NMF])
def test_too_few_passes_give_a_warning(estimator):
    with pytest.warns(ParleyWarning) as issued:
        estimator(5, passes=3).fit(np.random.default_rng(0).random((300, 200)))
    assert [warning.message.code for warning in issued] == ["not_converged"]


@pytest.mark.parametrize("total", [1, 2.9, 400.9])
def test_fractional_weights(frame, total):
    weights = np.resize([0.5, 1.5], 200) * total / 200
    fitted = LSI(2, center=True, data={"weight": "w"}).fit(frame.assign(w=weights))
    rows = max(total, 200)
    covariance = np.cov(frame.to_numpy(float).T, aweights=weights, ddof=0) * rows / (rows - 1)
    variances = np.linalg.eigvalsh(covariance)[::-1]
    assert_allclose(fitted.explained_variance_, variances[:2], rtol=1e-4)
    assert_allclose(fitted.explained_variance_ratio_, variances[:2] / variances.sum(), rtol=1e-4)
