"""A loaded module is the model that the commands run."""

import io
import json
import pickle
import random
import shutil
import subprocess
import sys
from pathlib import Path

import modules
import numpy as np
import pandas as pd
import pyarrow as pa
import pytest
import torch
from ratings import ratings

import parley
from parley._command import binary

MODEL = {
    "tables": {"user": "user", "item": ["item", "history"], "tags": "tags"},
    "lengths": {"history": 4, "tags": 3},
    "weight_decay": 0.1,
}
SETTINGS = {"model": MODEL, "data": {"features": [{"numeric": "price"}], "holdout": 0.2}}
RUN = {"seed": 5, "workers": 3}
# It has items that training has not seen.
NEW = ratings(150, seed=1, items=35)


@pytest.fixture(scope="module")
def run(train):
    return train("Everything", ratings(600), **SETTINGS, run=RUN, n_jobs=1)  # One core gives one trainer.


@pytest.fixture(scope="module")
def loaded(run):
    return parley.torch.load(run.output)


def predict(model, table):
    with torch.no_grad():
        return {name: values.numpy() for name, values in model.module(**model.encode(table)).items()}


@pytest.mark.filterwarnings("ignore:.*unseen:parley.ParleyWarning")
def test_predict_equals_the_loaded_module(run, loaded):
    model = pickle.loads(pickle.dumps(parley.Model(run.output, allow_exec=True)))
    predicted, own = model.predict(NEW.drop(columns="rating")), predict(loaded, NEW)
    assert {name: values.shape for name, values in predicted.items()} == {"score": (150,), "grid": (150, 2, 3)}
    for name, values in own.items():
        np.testing.assert_allclose(predicted[name], values, rtol=0, atol=1e-5)
    assert model.predict(NEW[:0])["grid"].shape == (0, 2, 3)
    frame = model.predict_table(NEW, keep="number")
    assert frame["number"].equals(NEW["number"])
    np.testing.assert_allclose(frame["score"], own["score"], rtol=0, atol=1e-5)
    assert model.evaluate(NEW).metrics["loss"] == pytest.approx(np.mean((own["score"] - NEW["rating"]) ** 2), rel=1e-4)


def test_tensors(loaded):
    torch.manual_seed(RUN["seed"])
    initial, module = modules.Everything(), loaded.module
    assert torch.equal(module.frozen.weight, initial.frozen.weight)
    assert torch.equal(module.frozen.bias, initial.frozen.bias)
    assert not module.frozen.weight.requires_grad
    assert not torch.equal(module.first.weight, initial.first.weight)
    assert module.second.weight is module.first.weight
    assert module.norm.num_batches_tracked > 0
    assert not module.training
    assert module.item.num_embeddings == len(module.item.weight) == len(loaded.ids("item")) == 32
    assert not module.item.weight[0].any()


def test_the_hash_does_not_depend_on_the_trainers(run):
    ratings(600).to_parquet("ratings.parquet")
    job = {
        "data": {"train": "ratings.parquet", **SETTINGS["data"]},
        "model": {"kind": "custom", "torch": f"{modules.__file__}:Everything", "python": sys.executable, **MODEL},
        "optimizer": {"kind": "adam", "rate": 0.01},
        "run": {"epochs": 2, "batch": 64, **RUN},
        "output": "output",
    }
    Path("job.yaml").write_text(json.dumps(job))
    report = subprocess.check_output([binary(), "train", "job.yaml", "--json", "--trainers=3", "--servers=2"])
    assert json.loads(report)["model_sha256"] == run.report["model_sha256"] == run.model.sha256


def test_ids_and_single_columns(loaded):
    assert loaded.ids("tags") == [None, None, "größer", "new", "used"]
    ids = loaded.ids("item")
    assert loaded.encode({"item": ids})["item"].tolist() == [0, 0, 0, *range(3, 32)]  # The id 0 is padding.
    encoded = loaded.encode({"history": [[0, 99], [], None, [1, 2, 3, 4, 5]], "other": [object()] * 4})
    assert list(encoded) == ["history"]
    assert encoded["history"].tolist() == [[0, 0, 0, 1], [0] * 4, [0] * 4, [ids.index(i) for i in "2345"]]
    with pytest.raises(parley.InputError, match=r"no table 'items'.*item, tags, user"):
        loaded.ids("items")


def test_forms_of_tables(loaded):
    expected = loaded.encode(NEW)
    assert "rating" not in expected
    assert loaded.encode(NEW, for_loss=True)["rating"].dtype == torch.float32
    table = pa.Table.from_pandas(NEW)
    columns = table.to_pydict() | {"x": np.stack(NEW["x"]), "item": torch.tensor(NEW["item"].tolist())}
    elements = NEW.drop(columns="x").assign(**{"x.0": NEW["x"].str[0], "x.1": NEW["x"].str[1]})
    forms = [pa.concat_tables([table[:70], table[70:]]), columns, elements, NEW.rename(columns=str.upper)]
    forms.append(NEW.astype({"item": "category", "user": "category"}).assign(other=[object()] * len(NEW)))
    for form in forms:
        torch.testing.assert_close(loaded.encode(form), expected, rtol=0, atol=0)
    assert loaded.encode(NEW[:0])["history"].shape == (0, 4)


def test_polars(loaded):
    polars = pytest.importorskip("polars")
    frame = polars.from_arrow(pa.Table.from_pandas(NEW)).with_columns(polars.col("user").cast(polars.Categorical))
    for form in (frame, frame.lazy()):
        torch.testing.assert_close(loaded.encode(form), loaded.encode(NEW), rtol=0, atol=0)


@pytest.mark.parametrize(
    ("table", "message"),
    [
        ({"visits": [1, None]}, "row 2: visits is missing"),
        ({"visits": [1.5]}, "row 1: visits is not an integer"),
        ({"price": ["1", "1,5"]}, "row 2: price is '1,5', which is not a plain number"),
        ({"price": [np.inf]}, "row 1: price is not finite"),
        ({"x": [[1, 2], [1, 2, 3]]}, "row 2: x is not a vector of length 2"),
        ({"x.0": [1]}, "no column x.1"),
        ({"item": [[1]]}, "item is a list"),
        ({"rating": [1]}, "none of the model's columns, which are user, item"),
        (np.zeros((2, 2)), "takes a data frame"),
    ],
)
def test_bad_tables(loaded, table, message):
    with pytest.raises(parley.InputError, match=message):
        loaded.encode(table)


def test_stored_code_needs_consent(run):
    model = parley.Model(run.output)
    trusted = parley.Model(run.output, allow_exec=True)
    calls = [run.model.predict, model.predict, model.predict_table, model.evaluate]
    calls += [
        lambda rows: trusted.evaluate(rows, against=model),
        lambda _: parley.torch.load(run.output, allow_exec=False),
    ]
    for call in calls:
        with pytest.raises(parley.InputError, match="allow_exec=True"):
            call(NEW)


def test_what_does_not_apply(run):
    model = parley.Model(run.output, allow_exec=True)
    for method in (model.predict_proba, model.predict_interval, model.transform, model.features, model.recommend):
        with pytest.raises(parley.InputError, match="custom"):
            method(NEW)
    exports = model.to_sql, model.to_onnx, model.to_lightgbm, model.arrays
    for method in (*exports, model.topics, model.summary, model.effects):
        with pytest.raises(parley.InputError, match="custom"):
            method()
    with pytest.raises(parley.InputError, match=r"use parley\.train"):
        parley.Regressor("custom").fit(NEW[["visits"]], NEW["rating"])


@pytest.mark.parametrize("name", ["code.zip", "params.safetensors", "transform.json"])
def test_a_changed_file_is_refused(run, name):
    path = Path(shutil.copytree(Path(run.output, "model"), "copy"), name)
    content = bytearray(path.read_bytes())
    content[-9] ^= 1
    path.write_bytes(content)
    with pytest.raises(parley.ParleyError, match=f"{name} does not have the SHA-256"):
        parley.torch.load("copy")


def test_other_directories():
    with pytest.raises(parley.InputError, match="has no model"):
        parley.torch.load(".")
    job = {"data": {"train": NEW[["visits", "item", "rating"]], "label": "rating"}, "model": "linear", "output": "line"}
    parley.train(job, progress=False)
    with pytest.raises(parley.InputError, match="linear model that is no PyTorch module"):
        parley.torch.load("line")


def test_importing_parley_leaves_torch_out():
    program = "import sys, parley; parley.torch.load; import parley.torch; sys.exit('torch' in sys.modules)"
    subprocess.run([sys.executable, "-c", program], check=True)


SIBLINGS = """
import torch
import helpers

class Net(torch.nn.Module):
    def __init__(self):
        super().__init__()
        self.scale = torch.nn.Parameter(torch.ones(()))
        self.shift = helpers.SHIFT + float(open("shift.txt").read())

    def forward(self, visits):
        from parts.late import LATE
        return {"score": self.scale * visits, "constant": torch.full(visits.shape, self.shift + LATE)}

    def loss(self, out, rating):
        return (out["score"] - rating).square().mean()
"""


@pytest.mark.filterwarnings("ignore::parley.ParleyWarning")
def test_versions_with_the_same_file_names_load_side_by_side(monkeypatch):
    Path("parts").mkdir()
    Path("model.py").write_text(SIBLINGS)
    model = {"kind": "custom", "torch": "model.py:Net", "files": ["helpers.py", "parts/late.py", Path("shift.txt")]}
    job = {"data": {"train": NEW}, "model": model, "run": {"epochs": 1, "publish": {"keep": 3}}, "output": "models"}
    for n in (1, 2):
        Path("helpers.py").write_text(f"SHIFT = {n}")
        Path("shift.txt").write_text(f"{10 * n}")
        Path("parts/late.py").write_text(f"LATE = {100 * n}")
        assert parley.train(job, progress=False).version == n
    assert [version["model_sha256"] for version in parley.versions("models")][1] == parley.Model("models").sha256

    monkeypatch.setitem(sys.modules, "helpers", pd)  # The caller has a module of that name too.
    state = torch.get_rng_state().tolist(), random.getstate(), Path.cwd(), list(sys.path)
    first, second = parley.torch.load("models", version=1), parley.torch.load("models")
    assert state == (torch.get_rng_state().tolist(), random.getstate(), Path.cwd(), sys.path)
    assert [predict(model, NEW)["constant"][0] for model in (first, second)] == [111, 222]
    assert sys.modules["helpers"] is pd
    assert "model" not in sys.modules
    torch.save(first.module, io.BytesIO())
