"""Recommendations from frames and sparse matrices."""

import pickle

import numpy as np
import pandas as pd
import polars as pl
import pytest
import scipy.sparse
from sklearn.base import clone
from sklearn.model_selection import cross_val_score

import parley


def test_a_matrix_keeps_its_numbering():
    random = np.random.default_rng(0)
    counts = random.poisson(0.05 + 0.7 * (np.arange(60)[:, None] % 4 == np.arange(48) % 4))
    counts[3], counts[:, [5, -1]] = 0, 0
    held = random.random(counts.shape) < 0.2
    X = scipy.sparse.csr_array(counts * ~held)
    als = clone(parley.ALS(4, l2=2, alpha=3)).fit(X)
    scores = np.where(X.toarray(), -np.inf, als.user_factors_ @ als.item_factors_.T)
    found = als.recommend(np.array([11, 2]), top=2)
    assert found.user.tolist() == [11, 11, 2, 2]
    assert found["item"].tolist() == np.argsort(-scores[[11, 2]])[:, :2].ravel().tolist()
    folded = als.recommend(history=X[[12]], top=5)  # User 0 has had some of these items.
    assert set(folded.user) == {0}
    np.testing.assert_allclose(folded.score, -np.sort(-scores[12])[:5], atol=1e-2)
    assert als.score(scipy.sparse.coo_matrix(counts * held)) > 0.4
    with pytest.raises(ValueError, match="-1 in row 0, column 1"):
        als.fit(scipy.sparse.csr_array([[1, -1]]))
    with pytest.raises(ValueError, match="sparse matrix"):
        als.fit(counts)


def test_a_frame_keeps_its_ids(pytestconfig):
    orders = pd.read_csv(pytestconfig.rootpath / "examples/shop/orders.csv", dtype=str).astype("category")
    als = parley.ALS(8, l2=5, alpha=2, user="customer", item="product").fit(orders)
    found = pickle.loads(pickle.dumps(als)).recommend("007", 3)
    assert found.user.tolist() == ["007"] * 3
    assert als.similar_items("chess-1", 1, items=["yoga-1", "chess-9"])["item"].tolist() == ["chess-9"]
    als.model_.save("saved")
    loaded = parley.Model("saved")
    assert loaded.recommend(["007"], 3).equals(found)
    with pytest.raises(ValueError, match="use recommend"):
        loaded.predict(orders)

    large = 2**62  # float64 would merge these ids.
    als.fit(pl.from_pandas(orders.assign(customer=orders.customer.astype(int) + large)).lazy())
    assert als.users_[7] == large + 7
    assert als.recommend().filter(user=large + 7, rank=1)["item"].to_list() == [found["item"][0]]


@pytest.mark.filterwarnings("ignore::parley.ParleyWarning")  # The events are random.
def test_a_matrix_is_not_split_by_rows():
    X = scipy.sparse.csr_array(np.random.default_rng(0).poisson(0.3, (20, 12)))
    als = parley.ALS(2, l2=1, alpha=1).fit(X)
    with pytest.raises(parley.InputError, match="same rows and columns"):
        als.score(X[:5])
    with pytest.raises(parley.InputError, match="Pass a table"):
        cross_val_score(als, X, cv=2, error_score="raise")  # Both halves have the same shape.


def test_seen_items_can_be_included():
    events = pd.DataFrame({"user": list("aabbc"), "item": list("xyxzy")})
    als = parley.ALS(2, l2=0.1, alpha=1).fit(events)
    assert als.recommend("a")["item"].tolist() == ["z"]
    assert sorted(als.recommend("a", include_seen=True)["item"]) == ["x", "y", "z"]
    assert als.evaluate(events, include_seen=True).metrics["recall_at_10"] == 1


def test_business_rules():
    counts = np.random.default_rng(0).poisson(0.05 + 0.9 * (np.arange(60)[:, None] % 4 == np.arange(48) % 4))
    als = parley.ALS(4, l2=2, alpha=3).fit(scipy.sparse.csr_array(counts))
    best = als.recommend(7, top=5)["item"].tolist()
    assert als.recommend(7, top=3, exclude={*best[:2], 999})["item"].tolist() == best[2:]
    assert als.recommend(7, candidates=best[::-1], exclude=best[0])["item"].tolist() == best[1:]
    assert als.recommend(7, top=5, exclude=[], new_items=[])["item"].tolist() == best
    with pytest.warns(parley.ParleyWarning, match="the list is empty"):
        assert als.recommend(7, candidates=[]).empty
    similar = als.similar_items(1, top=3)["item"].tolist()
    assert als.similar_items(1, top=2, exclude=similar[:1])["item"].tolist() == similar[1:]

    added = np.zeros_like(counts)
    added[7, [0, counts[7].argmax()]] = 1
    whole = als.recommend(history=scipy.sparse.csr_array((counts + added)[[7]])).assign(user=7)
    assert not np.allclose(whole.score[:5], als.recommend(7, top=5).score)
    for found in (
        als.recommend(7, new_items=added[7].nonzero()[0]),
        als.recommend(new_items=scipy.sparse.csr_array(added)),
    ):
        pd.testing.assert_frame_equal(found, whole, check_dtype=False, check_exact=True)
    with pytest.raises(parley.InputError, match="for one user"):
        als.recommend([7, 8], new_items=[0])
