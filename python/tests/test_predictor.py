"""The child process answers as the command does, and survives what Python programs do."""

import copy
import decimal
import multiprocessing
import os
import signal
import subprocess
import warnings
from concurrent.futures import ThreadPoolExecutor

import numpy as np
import pandas as pd
import polars as pl
import pyarrow as pa
import pytest
import scipy.sparse
from numpy.testing import assert_array_equal, assert_equal

from parley import LDA, LSI, Classifier, InputError, Regressor
from parley._predictor import predictor


def outcome(method, rows):
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        return method(rows), [str(warning.message) for warning in caught]


def assert_same_as_the_command(method, rows, *other_forms):
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(predictor, "ask", lambda *_: None)
        wanted = outcome(method, rows)
    with pytest.MonkeyPatch.context() as patch:
        patch.delattr("parley._command.run")
        for form in (rows, *other_forms):
            assert_equal(outcome(method, form), wanted)


@pytest.mark.filterwarnings("ignore::parley.ParleyWarning")
def test_tables(homes):
    X, y = homes
    X = X.assign(
        sold=X.sold.dt.tz_localize("Asia/Tokyo"),
        fee=[decimal.Decimal(i % 7) / 4 for i in range(600)],
        shop_id=10**15 + np.arange(600) % 3 * 2**60,
        area=np.float32(y % 0.7),
        body=[f"review {i} says it is {round(price)}0" for i, price in enumerate(y)],
    )
    fitted = Classifier().fit(X, np.digitize(y, [3, 5]))
    assert_same_as_the_command(fitted.predict, X)
    assert_same_as_the_command(fitted.decision_function, X.assign(city="Bodø"))
    odd = X[:1].assign(city="Bodø", size=99.0, rooms=None, area=0.5)
    row = dict(reversed(odd.to_dict("records")[0].items()))
    assert_same_as_the_command(fitted.predict_proba, odd, row, [row], odd.to_dict("list"))
    assert_array_equal([fitted.predict_proba(X[i : i + 1])[0] for i in range(30)], fitted.predict_proba(X)[:30])
    with pytest.raises(InputError, match=r"rows\.arrow:1: .*size"):
        fitted.predict(row | {"size": 1e39})


@pytest.mark.filterwarnings("ignore::parley.ParleyWarning")
def test_matrices(matrix):
    X = abs(matrix[0] * 3).round()
    fitted = LDA(2, passes=2).fit(X)
    assert_same_as_the_command(fitted.transform, X)
    assert_same_as_the_command(
        fitted.transform, X[:1], X[:1].tolist(), scipy.sparse.csr_array(X[:1]), pd.DataFrame(X[:1])
    )
    assert_same_as_the_command(LSI(data={"text": {"weight": "tfidf"}}).fit(X).transform, X)
    with pytest.raises(InputError, match="negative"):
        fitted.model_.transform(-X)


@pytest.mark.filterwarnings("ignore::parley.ParleyWarning")
def test_inputs_of_several_requests(homes, matrix, monkeypatch):
    monkeypatch.setattr("parley._predictor.REQUEST_PARTS", 2)
    monkeypatch.setattr("parley._inputs.MAX_ROWS", 1024)
    monkeypatch.setattr("parley._matrix.PART_VALUES", 100)
    X, y = homes
    X = X.assign(zone=pd.Categorical(np.arange(600) % 3), age=pd.to_timedelta(np.arange(600), "h"))
    fitted = Classifier().fit(X, np.digitize(y, [3, 5]))
    rows = pd.concat([X, X.assign(city="Bodø")] * 3, ignore_index=True)[:3073]
    table = pa.table(rows)
    views = table.set_column(
        table.column_names.index("city"), "city", pa.array(list(rows.city), pa.string_view(), from_pandas=True)
    )
    forms = rows.astype({"city": "category"}), pa.Table.from_batches(table.to_batches(100)), views
    assert_same_as_the_command(fitted.predict_proba, rows, *forms)
    assert_same_as_the_command(fitted.decision_function, rows)
    assert "empty in every row" in outcome(fitted.predict, rows.assign(size=np.nan))[1][0]

    monkeypatch.setattr("parley._inputs.MAX_BYTES", 1000)
    counts = abs(matrix[0] * 3).round()
    counts[::7] = 0
    assert_same_as_the_command(LDA(2, passes=2).fit(counts).transform, counts, scipy.sparse.csr_array(counts))
    rows.loc[3000, "size"] = 1e39
    monkeypatch.setattr("parley._inputs.MAX_BYTES", 1 << 20)
    with pytest.raises(InputError, match=r"3001: .*size"):
        fitted.predict(rows)


def measurements(rows, columns):
    """Return seeded numbers with a few zeros, a column that the models center, and labels."""
    random = np.random.default_rng(columns)
    X = random.standard_normal((rows, columns), np.float32)
    y = X[:, 0] + X[:, 1] + random.standard_normal(rows)
    X[random.random(X.shape) < 0.001] = 0
    X[:, 2] += 1e5
    return X, y


@pytest.mark.filterwarnings("ignore::parley.ParleyWarning")
@pytest.mark.parametrize("columns", [5, 43])
def test_layouts_of_a_matrix_give_the_bits_of_the_portable_command(columns, monkeypatch):
    X, y = measurements(5000, columns)
    network = Classifier("mlp", model={"hidden": [10]}, run={"epochs": 1})
    methods = [
        Classifier().fit(X[:500], y[:500] > 0).predict_proba,
        Classifier().fit(X[:500], np.digitize(y[:500], [-1, 1])).predict_proba,
        Regressor("poisson").fit(X[:500], abs(y[:500])).predict,
        network.fit(X[:500], y[:500] > 0).predict_proba,
        LSI(3, center=True).fit(X[:500]).transform,
    ]
    forms = X.astype(float), np.asfortranarray(X), np.repeat(X, 2, axis=1)[:, ::2], scipy.sparse.csr_array(X)
    for method in methods:
        method(X[:1])  # The child starts with the processor's kernels.
        with monkeypatch.context() as patch:
            patch.setenv("PARLEY_KERNELS", "portable")
            assert_same_as_the_command(method, X, *forms)


@pytest.mark.filterwarnings("ignore::parley.ParleyWarning")
@pytest.mark.parametrize("columns", [5, 43])
def test_a_frame_of_numbers_gives_the_bits_and_warnings_of_the_portable_command(columns, monkeypatch):
    X, y = measurements(5000, columns)
    frame = pd.DataFrame(X).add_prefix("x")
    fitted = Regressor().fit(frame[:2000], y[:2000])
    frame.iloc[3000::301, 1] = np.nan
    frame.iloc[::777, 3] = 50
    assert "7 of x3" in outcome(fitted.predict, frame)[1][0]
    monkeypatch.setenv("PARLEY_KERNELS", "portable")
    assert_same_as_the_command(fitted.predict, frame, frame.astype(float), pl.from_pandas(frame))


@pytest.mark.parametrize(("value", "message"), [(np.nan, "NaN"), (-np.inf, "infinity"), (1e15, "scale them")])
def test_an_unusable_value_of_a_matrix_is_an_error(value, message):
    X, _ = measurements(5000, 43)
    fitted = LSI(2).fit(X[:100])
    X = X.astype(float)
    X[4000, 42] = value * 1.01
    for form in X, np.asfortranarray(X), scipy.sparse.csr_array(X):
        with pytest.raises(InputError, match=message):
            fitted.transform(form)


@pytest.fixture(scope="module")
def line():
    """Return a model that predicts its input."""
    return Regressor(l2=0).fit(np.arange(20)[:, None], np.arange(20)).model_


def echoes(model, numbers):
    return all(round(model.predict([[n]])[0]) == n for n in numbers)


@pytest.mark.filterwarnings("ignore:.*fork:DeprecationWarning")
def test_threads_and_fork(line):
    with ThreadPoolExecutor(3) as threads:
        results = [threads.submit(echoes, line, range(first, 90, 3)) for first in range(3)]
        forked = multiprocessing.get_context("fork").Process(target=lambda: os._exit(not echoes(line, range(30))))
        forked.start()
        forked.join()
    assert all(result.result() for result in results)
    assert forked.exitcode == 0


def test_collected_models_are_released(line):
    assert echoes(line, [1])
    child, loaded = predictor.child, len(predictor.child._loaded)
    assert all(echoes(copy.copy(line), [n]) for n in range(10))
    assert predictor.child is child
    assert len(child._loaded) <= loaded + 1


@pytest.mark.parametrize("fault", [signal.SIGKILL, signal.SIGSTOP])
def test_a_lost_child_is_replaced(line, fault):
    assert echoes(line, [1])
    child = predictor.child
    child._socket.settimeout(0.01)
    os.kill(child.pid, fault)
    os.waitpid(child.pid, os.WUNTRACED)
    assert echoes(line, [2, 3])
    with pytest.raises(ProcessLookupError):
        os.kill(child.pid, 0)


def test_an_interrupted_request_leaves_no_response(line, monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr("socket.socket.recv", lambda *_: signal.default_int_handler(signal.SIGINT, None))
        with pytest.raises(KeyboardInterrupt):
            line.predict([[1]])
    assert echoes(line, [2, 3])


def test_the_child_ends_with_its_input(binary):
    subprocess.run([binary, "pipe", "2"], input=b'{"Rows"', check=True)
