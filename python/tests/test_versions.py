"""Jobs with run.publish, and the versions of their outputs."""

import pickle
import shutil
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
from sklearn.exceptions import NotFittedError

import parley


def day(number, sign=1):
    """Return the rows of a day. With the sign -1 their labels are the wrong way round."""
    random = np.random.default_rng(number)
    x = random.normal(size=400)
    return pd.DataFrame({"x": x, "late": (sign * 2 * x + random.logistic(size=400) > 0).astype(int)})


def add_day(number, sign=1):
    folder = Path(f"lake/dt=2026-03-{number:02}")
    folder.mkdir(parents=True)
    day(number, sign).to_csv(folder / "rows.csv", index=False)


def train():
    job = {
        "data": {"train": {"path": "lake", "last_partitions": 1}, "label": "late", "test": day(99)},
        "model": {"kind": "logistic", "start_from": "models"},
        "run": {"publish": {"require": "auc>=0.7, difference.auc>=-0.1"}},
        "output": "models",
    }
    return parley.train(job, progress=False)


@pytest.mark.filterwarnings("ignore::parley.ParleyWarning")
def test_days():
    add_day(1)
    first = train()
    add_day(2)
    second = train()
    assert (first.version, second.version) == (1, 2)
    assert first.model.sha256 != second.model.sha256
    assert first.model.sha256 in str(second.report["start_from"])  # The path is relative to the working directory.

    assert parley.rollback("models", to=1) == 3
    with pytest.warns(parley.ParleyWarning, match="nothing is trained"):
        repeated = train()
    assert (repeated.version, repeated.model.sha256) == (2, second.model.sha256)
    assert repeated.events() == second.events() != first.events()
    assert parley.Model("models").sha256 == first.model.sha256
    assert parley.Model("models", version=2).sha256 == second.model.sha256

    add_day(3, sign=-1)
    for _ in range(2):  # The second call trains nothing.
        with pytest.raises(parley.RejectedError, match=r"auc>=0\.7") as caught:
            train()
        error = pickle.loads(pickle.dumps(caught.value))  # as from a worker process
        assert error.run.version is None
        assert error.run.model.sha256 == error.report["model_sha256"] != first.model.sha256
    assert parley.Model("models", version="rejected").sha256 == error.run.model.sha256

    assert parley.promote("models/rejected", "models") == 4
    assert parley.promote(second.model, "models") == 5
    versions = parley.versions("models")
    hashes = [run.model.sha256 for run in (first, second, first, error.run, second)]
    assert [version["model_sha256"] for version in versions] == hashes
    assert versions[3]["window"]["last"] == "2026-03-03"


@pytest.mark.filterwarnings("ignore::parley.ParleyWarning")
def test_stream():
    job = {
        "data": {"train": "stream", "label": "late", "test": "test.csv"},
        "model": "logistic",
        "run": {"until": "now", "publish": {"require": "auc>=0.7", "always": False}},
        "output": "models",
    }
    Path("stream").mkdir()
    day(99).to_csv("test.csv", index=False)
    day(1).to_csv("stream/1.csv", index=False)
    first = parley.train(job, progress=False)
    assert first.version == 1
    pd.concat([day(2, sign=-1)] * 10).to_csv("stream/2.csv", index=False)
    with pytest.raises(parley.RejectedError, match="auc") as caught:
        parley.train(job, progress=False)
    assert caught.value.run.model.sha256 != first.model.sha256 == parley.Model("models").sha256
    assert caught.value.run.events()
    assert parley.rollback("models", to=1, start="latest") == 2


def test_errors():
    Path("empty").mkdir()
    for call, message in [
        (lambda: parley.versions("empty"), "no published versions"),
        (lambda: parley.versions(""), "path is empty"),
        (lambda: parley.rollback("empty", to=1), "no published versions"),
        (lambda: parley.promote("absent", "empty"), "absent"),
        (lambda: parley.Model("empty", version=7), "no version 7"),
        (lambda: parley.Model("empty", version="rejected"), "no rejected model"),
    ]:
        with pytest.raises(parley.InputError, match=message):
            call()


def test_estimator():
    rows = day(1)
    X, y = rows[["x"]], rows.late
    classifier = parley.Classifier(data={"holdout": 0.3}, run={"publish": {"require": "auc>=0.7, difference.auc>=0"}})
    with pytest.warns(parley.ParleyWarning, match="difference.auc>=0 was not checked"):
        classifier.fit(X, y)
    assert classifier.score(X, y) > 0.7
    with pytest.raises(parley.RejectedError):  # Warnings are errors here, and those of the bad model do not hide it.
        classifier.fit(X, day(2).late)
    with pytest.raises(NotFittedError):
        classifier.predict(X)


def test_estimator_with_window_and_start():
    add_day(1, sign=-1)
    add_day(2)
    data = {"train": {"last_partitions": 1}, "label": "late", "features": [{"numeric": "x"}]}
    first = parley.Classifier(data=data).fit("lake")
    assert first.run_.report["rows"] == 400
    first.model_.save("yesterday")
    second = parley.Classifier(data=data, model={"start_from": "yesterday"}).fit("lake")
    assert first.model_.sha256 in str(second.run_.report["start_from"])


def test_copied_version_is_the_current_one(matrix):
    X, y = matrix
    old, new = parley.Regressor().fit(X, y).model_, parley.Regressor().fit(X, -y).model_
    parley.promote(old, "models")
    new.save("models/versions/2")
    assert parley.Model("models").sha256 == new.sha256


def test_model_that_is_replaced_while_it_is_read(matrix, monkeypatch):
    X, y = matrix
    parley.Regressor().fit(X, y).model_.save("model")
    new = parley.Regressor().fit(X, -y).model_
    read = Path.read_bytes

    def replace_then_read(path):
        if path.name == "params.safetensors":
            monkeypatch.setattr(Path, "read_bytes", read)
            shutil.rmtree("model")
            new.save("model")
        return read(path)

    monkeypatch.setattr(Path, "read_bytes", replace_then_read)
    assert parley.Model("model").sha256 == new.sha256
