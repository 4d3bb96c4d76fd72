"""Columns of vectors and tags in data frames."""

import numpy as np
import onnxruntime
import pandas as pd
import polars as pl
import pytest

import parley


@pytest.fixture(scope="module")
def rows() -> tuple[pd.DataFrame, np.ndarray]:
    random = np.random.default_rng(0)
    vectors, pool = random.standard_normal((400, 5), dtype=np.float32), random.random(400) < 0.5
    frame = pd.DataFrame({"e": list(vectors), "tags": [["sea view", "pool"][: 1 + has] for has in pool]})
    frame["history"] = [[7] * (i % 5) for i in range(400)]
    return frame, vectors[:, 4] + 2 * pool + random.normal(0, 0.1, 400) > 1


@pytest.mark.filterwarnings("ignore:.*history", "ignore:these columns are empty")
def test_frames_with_vectors_and_tags(rows: tuple[pd.DataFrame, np.ndarray]) -> None:
    frame, y = rows
    tags = {"text": {"field": "tags", "analyzer": "tags", "weight": "binary"}}
    model = parley.Classifier("logistic", data=tags).fit(frame, y)
    assert model.score(frame, y) > 0.95
    assert list(model.feature_importances_ > 0.1) == [True, True, False]
    fixed = pl.from_pandas(frame).with_columns(pl.col("e").list.to_array(5))
    expected = model.predict_proba(frame)
    assert (parley.Classifier("logistic", data=tags).fit(fixed, y).predict_proba(frame) == expected).all()
    assert (model.predict_proba(frame[:1]) == expected[:1]).all()

    row = {"tags": [], "history": None}
    assert (model.predict_proba(row | {"e": None}) == model.predict_proba(row | {"e": [np.nan] * 5})).all()
    with pytest.raises(parley.ParleyError, match='vector "e" has length 6 instead of 5'):
        model.predict(row | {"e": [0.5] * 6})


def test_a_named_kind_leaves_tags_out_and_so_exports(rows: tuple[pd.DataFrame, np.ndarray]) -> None:
    with pytest.warns(parley.ParleyWarning, match="tags"):
        model = parley.Classifier("logistic").fit(rows[0][["e", "tags"]], rows[1])
    assert [x.name for x in onnxruntime.InferenceSession(model.model_.to_onnx()).get_inputs()] == ["e"]


@pytest.mark.parametrize("kind", ["logistic", "gbdt"])
def test_onnx_takes_a_vector_as_one_input(rows: tuple[pd.DataFrame, np.ndarray], kind: str) -> None:
    vectors = np.stack(rows[0]["e"]).astype(float)
    vectors[0] = np.nan
    frame = pd.DataFrame({"e": [None, *vectors[1:]]})
    model = parley.Classifier(kind).fit(frame, rows[1])
    found = onnxruntime.InferenceSession(model.model_.to_onnx()).run(None, {"e": vectors})[0]
    assert found[:, -1] == pytest.approx(model.predict_proba(frame)[:, 1], abs=1e-5)
