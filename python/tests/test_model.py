"""A Model answers as the command does."""

import shutil
from pathlib import Path

import numpy as np
import pyarrow as pa
import pytest
import scipy.sparse
from numpy.testing import assert_array_equal
from sklearn.datasets import dump_svmlight_file

import parley


def numbers(done):
    return np.loadtxt(done.stdout.splitlines(), np.float32)


@pytest.mark.filterwarnings("ignore:the training:parley.ParleyWarning")
@pytest.mark.parametrize("kind", ["logistic", "hinge", "softmax", "linear", "poisson", "fm", "wide_deep"])
def test_tables(homes, command, kind):
    X, y = homes
    quick = {"run": {"epochs": 20}, "optimizer": {"rate": 0.03}} if kind == "wide_deep" else {}
    parley.train({"data": X.assign(label=np.where(y > 4, 7, 2)), "model": kind, "output": "out", **quick})
    X.loc[:20, "city"] = "Unknown"
    X.to_parquet("new.parquet")
    model, printed = parley.Model("out"), numbers(command("predict", "out", "new.parquet"))
    for rows in (X, X[X.columns[::-1]].assign(extra=1), pa.table(X), Path("new.parquet")):
        with pytest.warns(parley.ParleyWarning, match="unseen categories.* of city"):
            assert_array_equal(model.predict(rows), printed)
    assert model.predict(X[:0]).shape == (0,)


@pytest.mark.parametrize("zero_based", [False, True])
def test_matrices(matrix, command, zero_based):
    X, y = matrix
    dump_svmlight_file(X, np.digitize(y, [-1, 1]), "rows.svm", zero_based=zero_based)
    network = {"kind": "mlp", "layers": [5, 8, 3]}
    job = {"data": "rows.svm", "model": network, "output": "mlp", "run": {"epochs": 20}}
    model = parley.train(job, optimizer={"rate": 0.1}).model
    topics = parley.train({"data": "rows.svm", "model": {"kind": "lsi", "topics": 2}, "output": "lsi"}).model
    for rows in (X, scipy.sparse.coo_array(X)):
        assert_array_equal(model.predict(rows), numbers(command("predict", "mlp", "rows.svm")))
        assert_array_equal(model.predict_proba(rows), numbers(command("predict", "mlp", "rows.svm", "--probabilities")))
        with pytest.warns(parley.ParleyWarning, match="no terms in the model"):
            assert_array_equal(topics.transform(rows), numbers(command("transform", "lsi", "rows.svm")))


def test_a_model_of_a_file_without_header(command):
    Path("rows.csv").write_text("1,5,no\n2,3,yes\n" * 10)
    model = parley.train({"data": {"train": {"path": "rows.csv", "columns": ["a", "b", "y"]}}, "model": "hinge"}).model
    rows = pa.table({"b": [3, 5], "a": [2, 1]})
    assert model.predict(rows).tolist() == ["yes", "no"]


def test_a_model_of_lines_of_text():
    lines = ["cats chase mice", "dogs chase cats", "stocks fall"]
    Path("lines").write_text("\n".join(lines))
    model = parley.LSI(data={"train": {"format": "text"}}).fit("lines").model_
    assert_array_equal(model.transform(lines), model.transform("lines"))


def test_a_model_outlives_its_folder(matrix, command):
    run = parley.train({"data": matrix, "model": "linear", "output": "out"})
    model = parley.Model("out/model")
    shutil.rmtree("out")
    model.save("saved")
    assert run.report["model_sha256"] in command("model", "verify", "saved").stdout
    with pytest.raises(parley.InputError, match="not empty"):
        model.save("saved")
    Path("saved/params.safetensors").write_bytes(b"damaged")
    with pytest.raises(parley.ParleyError, match=r"params\.safetensors"):
        parley.Model("saved")


def test_refusals(matrix, homes):
    X, table = matrix[0], homes[0]
    dump_svmlight_file(*matrix, "rows.svm")
    numbered, named = parley.Regressor().fit(*matrix).model_, parley.Regressor().fit(*homes).model_
    hashed = parley.Regressor(data={"hash": 4}).fit("rows.svm").model_
    for call, argument, message in [
        (parley.Model, "nowhere", "nowhere"),
        (numbered.predict, X[:, :4], "has 4 columns, but the model has 5"),
        (numbered.predict, X * np.nan, "NaN"),
        (numbered.predict, table, "have no names"),
        (numbered.predict_proba, X, "no probabilities"),
        (numbered.transform, X, "no topics"),
        (named.predict, X, "by name"),
        (named.predict, table.drop(columns="city"), "city"),
        (hashed.predict, np.eye(16), "hashes"),
    ]:
        with pytest.raises(parley.InputError, match=message):
            call(argument)
