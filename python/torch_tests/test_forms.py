"""A module may be a part of a package, take arguments and one dictionary, and keep its tables in a ModuleDict."""

import json
import os
import shutil
import subprocess
import sys
import urllib.request
from pathlib import Path

import numpy as np
import pandas as pd
import pytest

import parley

NET = """
import torch
from torch import nn

from shop.layers import Head

from .sizes import ROWS


class Net(nn.Module):
    def __init__(self, width, scale, names):
        super().__init__()
        assert (type(width), type(scale), list(names)) == (int, float, ["user", "tags"])
        self.embeddings = nn.ModuleDict({name: nn.Embedding(ROWS, width, padding_idx=0) for name in names})
        self.head = Head(width, 2)
        self.scale = scale

    def forward(self, batch):
        h = sum(table(batch[name]).reshape(len(batch[name]), -1, self.head.in_features).sum(1)
                for name, table in self.embeddings.items())
        logits = self.scale * self.head(h) + batch.get("boost", torch.tensor([7.0]))[:, None] * torch.tensor([0, 1])
        return {"logits": logits, "length": (batch["tags"] != 0).sum(1)}

    def loss(self, out, batch):
        return nn.functional.cross_entropy(out["logits"], batch["class"])


def make(**arguments):
    return torch.compile(Net(**arguments), backend="eager")
"""


def post(url, rows):
    with urllib.request.urlopen(url, json.dumps({"instances": rows}).encode()) as response:
        return np.array([row["logits"] for row in json.load(response)["predictions"]])


@pytest.mark.filterwarnings("ignore::parley.ParleyWarning")
def test_a_module_in_a_package_with_a_dictionary():
    Path("shop").mkdir()
    files = {"__init__": "", "net": NET, "sizes": "ROWS = 3", "layers": "from torch.nn import Linear as Head"}
    for name, text in files.items():
        Path(f"shop/{name}.py").write_text(text)
    rows = pd.DataFrame({"user": [f"u{i % 7}" for i in range(200)], "tags": ["3 1 0", "2 0 0"] * 100, "boost": 0.5})
    rows["class"] = np.where(np.arange(200) % 50 < 2, np.arange(200) % 2, -100)  # Most batches have no label.
    rows.to_csv("rows.csv", index=False)
    model = {"kind": "custom", "torch": "shop/net.py:make", "files": ["shop"], "lengths": {"tags": 3}}
    model |= {"args": {"width": 3, "scale": 2.0, "names": {"user": None, "tags": None}}, "tables": {"embeddings": "*"}}
    run = {"epochs": 2, "batch": 8, "workers": 2}
    parley.train({"data": {"train": "rows.csv"}, "model": model, "run": run, "output": "out"}, progress=False)
    shutil.rmtree("shop")
    assert json.loads(Path("out/report.json").read_text())["metrics"]["train"]["loss"] > 0

    loaded = parley.torch.load("out")
    assert loaded.ids("embeddings.tags") == [None, None, None, "1", "2", "3"]
    new = rows[["user", "tags", "boost"]][:2]
    outputs = loaded.module(loaded.encode(new))
    assert outputs["length"].tolist() == [2, 1]
    want = outputs["logits"].detach().numpy()
    new.drop(columns="boost").to_csv("new.csv", index=False)
    environment = os.environ | {"PARLEY_PYTHON": sys.executable}
    command = [os.environ["PARLEY"], "predict", "out", "new.csv", "--allow-exec", "--json"]
    predicted = subprocess.run(command, env=environment, capture_output=True, text=True, check=True)
    assert "keep their defaults: boost" in predicted.stderr
    logits = [json.loads(line)["logits"] for line in predicted.stdout.splitlines()]
    np.testing.assert_allclose(logits, want + np.array([0, 6.5]), atol=1e-5)

    command = [os.environ["PARLEY"], "serve", "m=out", "--allow-exec", "--http", "127.0.0.1:0"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, env=environment) as server:
        try:
            url = f"http://{json.loads(server.stdout.readline())['http']}/v1/models/m:predict"
            np.testing.assert_allclose(post(url, new.to_dict("records")), want, atol=1e-5)
            without_boost = post(url, new.drop(columns="boost").to_dict("records"))
            np.testing.assert_allclose(without_boost, want + np.array([0, 6.5]), atol=1e-5)
        finally:
            server.terminate()
