import lightgbm
import numpy as np
import pandas as pd
import pytest
import scipy.sparse
from sklearn.base import clone
from sklearn.datasets import dump_svmlight_file
from sklearn.metrics import ndcg_score

import parley

SIZES = [12] * 50
QUERY = np.repeat(np.arange(50), SIZES)
X = np.random.default_rng(0).normal(size=(600, 3)).round(3)
Y = np.digitize(X[:, 0] + np.sin(QUERY) + np.random.default_rng(1).normal(size=600), [1, 1.5, 2.5])


def ndcg(scores, k=10):
    relevant = Y.reshape(50, -1).any(axis=1)
    assert not relevant.all()
    return ndcg_score((2.0**Y - 1).reshape(50, -1)[relevant], scores.reshape(50, -1)[relevant], k=k)


def test_matrix():
    ranker = parley.Ranker(trees=5).fit(X, Y, group=SIZES)
    scores = ranker.predict(X)
    assert ranker.score(X, Y, group=SIZES) == pytest.approx(ndcg(scores))
    assert ranker.feature_importances_.shape == (3,)
    assert ranker.feature_importances_.argmax() == 0
    sparse = scipy.sparse.csr_matrix(X)
    same = clone(ranker).fit(sparse, Y, np.full(600, 2), qid=QUERY)
    np.testing.assert_array_equal(same.predict(sparse), scores)


def test_shuffled_table_and_export(command):
    frame = pd.DataFrame(X, columns=list("abc")).assign(grade=Y, query=[f"q{q}" for q in QUERY])
    ranker = parley.Ranker(trees=5).fit(frame.sample(frac=1, random_state=0), "grade", group="query")
    scores = ranker.predict(frame[list("abc")])
    expected = pytest.approx({f"ndcg_at_{k}": ndcg(scores, k) for k in (1, 5, 10)})
    assert ranker.run_.report["metrics"]["train"] == expected
    assert ranker.model_.evaluate(frame).metrics == expected
    assert ranker.score(frame, "grade", group="query") == pytest.approx(ndcg(scores))
    ranker.model_.save("out")
    command("model", "export", "out", "--to=lightgbm", "--out=model.txt")
    np.testing.assert_allclose(lightgbm.Booster(model_file="model.txt").predict(X), scores, atol=1e-6)


def test_libsvm():
    dump_svmlight_file(X, Y, "rows.svm", query_id=QUERY)
    ranker = parley.Ranker(trees=5).fit("rows.svm")
    assert ranker.score("rows.svm") == pytest.approx(ndcg(ranker.predict(X)))


@pytest.mark.parametrize(
    ("group", "message"),
    [(None, "needs the group"), ([5, 5], "sizes with that sum"), ([None, *range(599)], "group is missing")],
)
def test_bad_groups(group, message):
    with pytest.raises(parley.InputError, match=message):
        parley.Ranker(trees=1).fit(X, Y, group=group)
