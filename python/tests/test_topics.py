"""LDA and NMF find planted topics, and their members mean what those of scikit-learn do."""

import numpy as np
import pandas as pd
import pytest
import scipy.sparse
from numpy.testing import assert_allclose
from sklearn import decomposition
from sklearn.datasets import dump_svmlight_file
from sklearn.exceptions import NotFittedError
from sklearn.feature_extraction.text import TfidfTransformer

from parley import LDA, LSI, NMF, InputError

# Each of three topics has four terms of its own.
TOPICS = np.kron(np.eye(3), [0.4, 0.3, 0.2, 0.1])


@pytest.fixture
def counts():
    random = np.random.default_rng(0)
    return random.multinomial(41, random.dirichlet([0.2] * 3, 200) @ TOPICS)


def test_lda_of_counts(counts):
    fitted = LDA(3, alpha=0.2, eta=4, passes=40).fit(counts)
    assert (fitted.n_iter_, fitted.eta_) == (40, 4)
    assert_allclose(fitted.alpha_, [0.2] * 3)
    components = fitted.components_
    order = np.argsort(components.argmax(axis=1))
    # The posterior if every token is assigned to its true topic. The sample itself is 0.02 from TOPICS.
    expected = (TOPICS > 0) * counts.sum(axis=0) + 4
    assert_allclose(
        (components / components.sum(axis=1, keepdims=True))[order],
        expected / expected.sum(axis=1, keepdims=True),
        atol=0.015,
    )
    assert components.sum() == pytest.approx(counts.sum() + 4 * components.size, rel=0.005)
    assert_allclose(fitted.transform(counts)[:, order], (counts @ (TOPICS > 0).T + 0.2) / 41.6, atol=0.03)


def test_perplexity_is_that_of_a_job(counts):
    test = counts[:30] * np.where(np.arange(12) % 5, 1, 0.5)  # with some fractional counts
    test[0], test[1] = 0, np.eye(12)[1]
    fitted = LDA(3, data={"test": (test, None)}).fit(counts)
    assert fitted.perplexity(test) == pytest.approx(fitted.run_.metrics["test"]["perplexity"], rel=1e-4)
    assert fitted.score(counts) == pytest.approx(-200 * 20 * np.log(fitted.perplexity(counts)))
    with pytest.raises(InputError, match="two or more tokens"):
        fitted.perplexity(test[:2])


@pytest.mark.parametrize("estimator", [LDA(3), NMF(3, l2=1e-4)], ids=repr)
def test_topics_of_documents(estimator):
    subjects = ["cats dogs mice", "bonds shares stocks", "comets moons stars"]
    fitted = estimator.fit(subjects * 20)
    topics = [" ".join(sorted(term["feature"] for term in topic["terms"])) for topic in fitted.model_.topics(3)]
    assert [topics[i] for i in fitted.transform(["mice", "stocks", "stars"]).argmax(axis=1)] == subjects
    if isinstance(fitted, LDA):
        assert fitted.perplexity(["cats and dogs"]) < fitted.perplexity(["cats and stars"])
    else:
        assert fitted.reconstruction_err_ < 0.1


@pytest.mark.parametrize(("l1", "l2"), [(0, 0), (0.03, 0.01)])
def test_nmf_of_counts(counts, l1, l2):
    ours = NMF(3, l1=l1, l2=l2, tolerance=1e-7)
    W = ours.fit_transform(counts)
    rebuilt = ours.inverse_transform(W)
    # scikit-learn starts from this solution, because its own start leads to a worse local minimum.
    theirs = decomposition.NMF(3, init="custom", alpha_W=l1 + l2, l1_ratio=0.75, tol=0)
    assert_allclose(rebuilt, theirs.fit_transform(counts, W=W, H=ours.components_) @ theirs.components_, atol=0.05)
    assert ours.reconstruction_err_ == pytest.approx(np.linalg.norm(counts - rebuilt), rel=1e-4)
    with pytest.raises(InputError, match="has 3 topics"):
        ours.inverse_transform(counts)


def test_reconstruction_error_of_a_path(counts):
    with pytest.raises(NotFittedError):
        _ = NMF().reconstruction_err_
    dump_svmlight_file(counts, np.zeros(200), "counts.svm", zero_based=False)
    fitted = NMF(1).fit("counts.svm")
    assert fitted.reconstruction_err_ == pytest.approx(np.linalg.norm(np.linalg.svdvals(counts)[1:]), rel=1e-3)
    with pytest.raises(AttributeError, match="explained"):
        _ = fitted.set_params(l2=0.01).fit("counts.svm").reconstruction_err_


@pytest.mark.parametrize("estimator", [LDA(2), NMF()], ids=repr)
def test_negative_values(counts, estimator):
    for form in (scipy.sparse.csr_array, lambda X: pd.DataFrame(X).add_prefix("x")):
        with pytest.raises(ValueError, match="Negative values"):
            estimator.fit(form(-counts))
    with pytest.raises(ValueError, match="Negative values"):
        estimator.fit(counts).transform(-counts)


def test_a_weighted_matrix_keeps_its_rare_and_common_columns():
    X = np.random.default_rng(0).poisson([3, *[0.3] * 7, 0], (120, 9))
    X[0, -1] = 5
    fitted = LSI(data={"text": {"weight": "tfidf"}}).fit(X)
    expected = TfidfTransformer().fit_transform(X).toarray()
    assert fitted.model_.features(X).toarray() == pytest.approx(expected, abs=1e-6)
    assert "data.text" not in str(fitted.run_.report.get("decisions"))
