"""Rows reach the model as they were meant, or are refused."""

import warnings

import numpy as np
import pandas as pd
import polars as pl
import pyarrow as pa
import pyarrow.parquet as pq
import pytest
import scipy.sparse
from numpy.testing import assert_allclose, assert_array_equal
from sklearn.datasets import dump_svmlight_file
from sklearn.impute import SimpleImputer
from sklearn.linear_model import Ridge

from parley import LSI, Classifier, InputError, ParleyWarning, Regressor


def test_all_forms_of_a_matrix_give_the_same_bits(matrix, monkeypatch):
    X, y = matrix
    wanted = Regressor().fit(X, y).model_.sha256
    # This matrix has each column twice and out of order, and stores its zeros.
    untidy = scipy.sparse.csr_array((np.tile(X / 2, 2).ravel(), np.arange(3000) % 5, np.arange(301) * 10), dtype="f4")
    monkeypatch.setattr("parley._matrix.BATCH_VALUES", 70)
    for form in (X.tolist(), np.asfortranarray(X), pd.DataFrame(X), scipy.sparse.csc_matrix(X), untidy):
        assert Regressor().fit(form, y).model_.sha256 == wanted
    assert untidy.nnz == 3000


def test_columns_of_zeros_keep_their_places(matrix):
    X, y = matrix
    fitted = Regressor(l2=0.1).fit(scipy.sparse.csr_array(np.pad(X, [(0, 0), (1, 2)])), y)
    assert_allclose(fitted.coef_, np.pad(Regressor(l2=0.1).fit(X, y).coef_, (1, 2)), atol=1e-4)
    assert_allclose(fitted.predict(np.eye(8)), fitted.coef_ + fitted.intercept_, atol=1e-6)


def test_a_model_of_a_matrix_does_not_shift_libsvm_files(matrix):
    fitted = Regressor().fit(*matrix)
    dump_svmlight_file(*matrix, "one.svm", zero_based=False)
    dump_svmlight_file(*matrix, "zero.svm", zero_based=True)
    assert_array_equal(fitted.predict("one.svm"), fitted.predict(matrix[0]))
    with pytest.raises(InputError):
        fitted.predict("zero.svm")


def test_every_column_of_a_table_counts(homes):
    X, y = homes
    fitted = Regressor(l2=1e-8, tolerance=1e-6).fit(X, y)
    assert_allclose(fitted.predict(X), y, atol=0.01)
    assert_array_equal(fitted.predict(X.astype({"district": float, "city": "category"})), fitted.predict(X))
    with pytest.warns(UserWarning, match="feature names"):
        assert_array_equal(fitted.predict(X.to_numpy()), fitted.predict(X))


@pytest.mark.parametrize("form", ["pandas", "arrow", "levels.parquet", "levels.arrow", "converted.parquet"])
def test_categorical_digits_stay_categories(form, command):
    grade = np.random.default_rng(0).choice(["1", "2", "3"], 300)
    table = pa.table({"grade": pa.array(grade).dictionary_encode(), "y": 1.0 * (grade == "2")})
    pq.write_table(table, "levels.parquet")
    with pa.ipc.new_file("levels.arrow", table.schema) as writer:
        writer.write_table(table)
    command("data", "convert", "levels.arrow", "converted.parquet")
    rows = {"pandas": table.to_pandas(), "arrow": table}.get(form, form)
    with warnings.catch_warnings(action="ignore", category=ParleyWarning):  # A path gets a note on the digits.
        fitted = Regressor().fit(rows, "y")
    assert_allclose(fitted.predict(table.select(["grade"])), grade == "2", atol=0.01)


def test_all_forms_of_a_table_give_the_same_bits(homes):
    X, y = homes[0].drop(columns="district"), homes[1]
    weight = np.arange(600) % 3
    wanted = Regressor().fit(X, y, weight=weight)
    assert wanted.model_.sha256 != Regressor().fit(X, y).model_.sha256
    whole = X.assign(price=y, w=weight)
    whole.to_parquet("homes.parquet", index=False)
    for form in (whole, pa.table(whole), pa.table(whole).to_reader(50), "homes.parquet"):
        fitted = Regressor().fit(form, "price", weight="w")
        assert fitted.model_.sha256 == wanted.model_.sha256
        assert_array_equal(fitted.predict(X), wanted.predict("homes.parquet"))


@pytest.mark.parametrize("names", [["label", "label_", "weight", "y", "prediction"], ["0", "1", "a,b", " c", "d;e 🙂"]])
def test_names_of_columns_change_nothing(matrix, names):
    X, y, weight = (matrix[0] * 10).astype(int), matrix[1], np.arange(300) % 3
    odd, plain = pd.DataFrame(X, columns=names), pd.DataFrame(X, columns=list("abcde"))
    wanted = Regressor().fit(plain, y, weight=weight).predict(plain)
    assert_array_equal(Regressor().fit(odd, y, weight=weight).predict(odd), wanted)


@pytest.mark.parametrize("name", ["x", "a;b", "0"])
@pytest.mark.parametrize("cells", [[None, 1.0, 2.0, None], [None, "", "# a", None]])
def test_rows_without_any_value_are_answered(name, cells):
    X, y = pd.DataFrame({name: cells * 10}), [5, 1, 2, 5] * 10
    assert_allclose(Regressor(l2=1e-6).fit(X, y).predict(X), y, atol=0.05)


@pytest.mark.parametrize(
    ("classes", "in_model"),
    [
        ([-1, 3, 2_000_000], [-1, 3, 2_000_000]),
        (["Zoo", "no way", "été"], ["Zoo", "no way", "été"]),
        (["NA", "None", "null"], ["NA", "None", "null"]),
        (["", "01", "1"], [0, 1, 2]),
        ([2**40, 2**40 + 1], [0, 1]),
        ([False, True], [0, 1]),
    ],
)
def test_labels_come_back(classes, in_model):
    X, y = pd.DataFrame({"x": list("abc")[: len(classes)] * 20}), classes[::-1] * 20
    fitted = Classifier().fit(X, y)
    assert fitted.predict(X).tolist() == y
    assert fitted.model_.classes.tolist() == in_model


@pytest.mark.parametrize("kind", ["logistic", "hinge", "mlp"])
def test_classifier_of_a_path(homes, kind):
    X, y = homes[0], np.where(homes[1] > 4, "dear", "cheap")
    X.assign(level=y).to_csv("homes.csv", index=False)
    assert Classifier(kind, epochs=50).fit("homes.csv", "level").score(X, y) > 0.8


def test_documents_beside_other_columns(homes):
    X = homes[0].assign(body=[f"review {i} says it is {['bad', 'good'][i % 2]}" for i in range(600)])
    y = homes[1] + np.arange(600) % 2
    fitted = Regressor(text="body", data={"text": {"min_df": 2}}).fit(X[:500], y[:500])
    assert fitted.score(X[500:], y[500:]) > 0.99
    assert Regressor(data=fitted.data).fit(X[:500], y[:500]).model_.sha256 == fitted.model_.sha256
    assert Regressor().fit(X[:500], y[:500]).score(X[500:], y[500:]) > 0.97
    assert Regressor(text=[]).fit(X[:500], y[:500]).score(X[500:], y[500:]) < 0.95


def test_several_columns_of_documents():
    X = pd.DataFrame({"title": ["good", "bad"] * 100, "body": ["bad", "bad", "good", "good"] * 50})
    y = 2.0 * (X.title == "good") - (X.body == "good")
    fitted = Regressor(text=["title", "body"]).fit(X, y)
    assert fitted.score(X, y) > 0.99
    assert len(fitted.coef_) == 4


def test_a_column_that_is_left_out_is_named(homes):
    X, y = homes
    with pytest.warns(ParleyWarning, match='column "?tags'):
        Regressor().fit(X.assign(tags=[{"a": 1}] * len(X)), y)


def test_numbers_that_spoil_a_model_are_told(matrix):
    y = matrix[1]
    with pytest.warns(ParleyWarning, match="column x: .* far from all others"):
        Regressor().fit(pd.DataFrame({"x": [1e19, *y[1:]]}), y)
    with pytest.raises(InputError, match=r"train\.arrow:1\b"):
        Regressor("mlp").fit(pd.DataFrame({"x": [1e39, *y[1:]]}), y)


def test_numbered_columns_in_another_order_are_refused(matrix):
    X = pd.DataFrame(matrix[0])
    with pytest.raises(InputError, match="same order"):
        Regressor().fit(X, matrix[1]).predict(X[X.columns[::-1]])


def test_changed_tables_are_refused(homes):
    X, y = homes
    fitted = Regressor().fit(X, y)
    for changed, message in [
        (X[X.columns[::-1]], "same order"),
        (X.drop(columns="city"), "missing:\n- city"),
        (X.astype({"garden": int}), "'garden' has numbers, but it had bool"),
        (X.assign(sold=X.sold.dt.tz_localize("Asia/Tokyo")), "'sold' has times with a zone"),
        (X.assign(size=1e39), "size"),
        (X.assign(city=["a", 1] * 300), "column 'city'"),
        (X.rename(columns={"rooms": "size"}), "2 columns are called 'size'"),
    ]:
        with pytest.raises(ValueError, match=message):
            fitted.predict(changed)


def test_bad_rows_are_refused(matrix):
    X, y = matrix[0], matrix[1] > 0
    for rows, labels, weight, message in [
        (np.ma.masked_less(X, 0), y, None, "masked"),
        (X * 1e20, y, None, "scale"),
        (X, ["a", "b", None] * 100, None, "missing values"),
        (X, "label", None, "no column 'label'"),
        (X, y, np.ones(3), "300 rows"),
        (X, y, -np.ones(300), "weight"),
        (X, y, np.zeros(300), "weight"),
        ("rows.csv", y, None, "names of their columns"),
    ]:
        with pytest.raises(InputError, match=message):
            Classifier().fit(rows, labels, weight=weight)


def test_topics_of_a_frame_keep_their_text_column():
    X = pd.DataFrame({"body": [f"cats chase mice word{i % 7} term{i % 9}" for i in range(60)]})
    fitted = LSI().fit(X).partial_fit(X[:2].sample(20, replace=True, random_state=0))
    assert "word1" in fitted.model_.arrays()["names"]
    assert fitted.text is None


def test_polars(homes):
    X, y = homes[0].drop(columns="district").astype({"city": "category"}), homes[1]
    frame, wanted = pl.from_pandas(X), Regressor().fit(X, y)
    fitted = Regressor().fit(frame.lazy(), pl.Series("price", y))
    assert fitted.model_.sha256 == wanted.model_.sha256
    assert_array_equal(fitted.predict(frame), wanted.predict(X))
    scores = fitted.model_.predict_table(frame.lazy().tail(9), keep="city")
    assert scores["city"].equals(frame["city"].tail(9))
    assert_allclose(scores["prediction"], wanted.predict(X[-9:]), rtol=1e-6)


def test_durations_are_days(matrix):
    days = matrix[1].round()
    X = pd.DataFrame({"wait": pd.to_timedelta(days, "D")}).mask(lambda X: X.index.to_numpy()[:, None] == 0)
    fitted = Regressor(l2=1e-9).fit(X, 3 * days)
    assert fitted.coef_[0] == pytest.approx(3, abs=1e-3)
    assert_array_equal(fitted.predict(X.astype("timedelta64[ms]")), fitted.predict(X))
    X.assign(y=days).to_parquet("waits.parquet")  # which has integers in another unit
    with pytest.raises(InputError, match="wait"):
        Regressor().fit("waits.parquet", "y").predict(X)


def test_missing_values_in_a_matrix(matrix):
    whole, y = matrix[0] * [1, 5, 1, 1, 1] + 1, matrix[1]
    X = np.where(whole > 5, np.nan, whole)
    fitted, imputed = Regressor(l2=0.1, tolerance=1e-6), SimpleImputer(add_indicator=True).fit_transform(X)
    assert_allclose(fitted.fit(X, y).predict(X), Ridge(alpha=30).fit(imputed, y).predict(imputed), atol=1e-3)
    assert_array_equal(fitted.model_.predict(X), fitted.predict(X))
    assert_allclose(fitted.fit(whole, y).predict(X), fitted.predict(SimpleImputer().fit(whole).transform(X)))
    for rows, message in [(X + np.inf, "infinity"), (scipy.sparse.csr_array(X), "NaN")]:
        with pytest.raises(ValueError, match=message):
            fitted.fit(rows, y)
