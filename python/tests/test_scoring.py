import numpy as np
import pandas as pd
import pyarrow as pa
import pytest
from numpy.testing import assert_allclose

import parley


def test_predict_table():
    x = np.linspace(-2, 2, 60)
    rows = pd.DataFrame({"x": x, "city": ["Oslo", "Rome"] * 30, "y": np.where(x > np.sin(9 * x), "yes", "no")})
    model = parley.Classifier().fit(rows, "y").model_
    rows["a,id"] = pd.array([None, *range(2**60, 2**60 + 59)], dtype="Int64")
    rows["tags"] = [[i] for i in range(60)]
    rows.index = [7] * 60

    scores = model.predict_table(rows, keep=["a,id", "tags"], explain=1, threshold=0.7)
    assert list(scores) == ["a,id", "tags", "prediction", "class", "feature_1", "contribution_1"]
    pd.testing.assert_frame_equal(scores[["a,id", "tags"]], rows[["a,id", "tags"]])
    assert_allclose(scores["prediction"], model.predict(rows), rtol=1e-6)
    assert list(scores["class"] == "yes") == list(scores["prediction"] > 0.7)
    assert model.predict_table(pa.table(rows), keep="city").column_names == ["city", "prediction"]

    rows.assign(x=["many", *x[1:]]).to_csv("rows.csv", index=False)
    with pytest.warns(parley.ParleyWarning, match="1 of 60 rows are bad"):
        read = model.predict_table("rows.csv", keep="a,id")
    assert read["a,id"].array.equals(rows["a,id"].array)
    assert list(read["prediction"].isna()) == list(read["error"].notna()) == [True] + [False] * 59
    with pytest.raises(parley.InputError, match="no column 'id'"):
        model.predict_table(rows, keep="id")
