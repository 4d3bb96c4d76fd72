"""model.retrieval ranks items as NumPy does: in the job's metrics, in parley serve, and in parley similar."""

import contextlib
import json
import os
import socket
import subprocess
import time
import urllib.error
import urllib.request
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
import torch
from test_targets import command

import parley.torch

MODULES = Path(__file__).with_name("retrieval_modules.py")
ITEMS, TRAINED_ITEMS = 150, 120
CATALOG = pd.DataFrame({"item": np.arange(1, ITEMS + 1), "price": np.random.default_rng(0).normal(size=ITEMS)})


def visits(seed, rows, items):
    random = np.random.default_rng(seed)
    table = CATALOG.iloc[random.integers(items, size=rows)].reset_index(drop=True)
    user = random.integers(30, size=rows)
    table["user"] = [f"u{number}" for number in user]
    table["history"] = [random.integers(1, TRAINED_ITEMS, size=n).tolist() for n in random.integers(1, 4, size=rows)]
    table["click"] = ((user % 3 == table["item"] % 3) ^ (random.random(rows) < 0.1)).astype(int)
    return table


def write_job(folder, item="item_vector"):
    model = {
        "kind": "custom",
        "torch": f"{MODULES}:Towers",
        "tables": {"users": "user", "items": ["item", "history"]},
        "lengths": {"history": 3},
        "targets": {"logit": {"label": "click", "kind": "logistic"}},
        "retrieval": {"query": "user_vector", "item": item},
    }
    job = {
        "data": {"train": "train.parquet", "test": "test.parquet"},
        "model": model,
        "optimizer": {"kind": "adam", "rate": 0.03},
        "run": {"epochs": 8, "batch": 200, "workers": 1, "publish": {"require": "recall_at_10>=0.02"}},
        "output": "out",
    }
    visits(1, 3000, TRAINED_ITEMS).to_parquet(folder / "train.parquet")
    visits(2, 600, ITEMS).to_parquet(folder / "test.parquet")
    (folder / "job.yaml").write_text(json.dumps(job))
    return folder / "job.yaml"


class Trained:
    """A model, with the vectors that it has in plain PyTorch."""

    def __init__(self, folder):
        command("train", write_job(folder))
        self.path = folder / "out"
        self.train, self.test = pd.read_parquet(folder / "train.parquet"), pd.read_parquet(folder / "test.parquet")
        self.model = parley.torch.load(self.path)

    def vectors(self, method, table):
        with torch.no_grad():
            return getattr(self.model.module, method)(**self.model.encode(table)).double().numpy()

    def scores(self, users, items):
        queries = self.vectors("user_vector", users[["user", "history"]])
        return queries @ self.vectors("item_vector", items[["item", "price"]]).T

    def check_hits(self, found, users, items, top):
        """found has the hits of each of the users, whose column exclude has lists."""
        for hits, scores, excluded in zip(found, self.scores(users, items), users["exclude"], strict=True):
            best = [i for i in np.argsort(-scores) if items["item"].iloc[i] not in excluded][:top]
            assert [hit["item"] for hit in hits] == items["item"].iloc[best].tolist()
            np.testing.assert_allclose([hit["score"] for hit in hits], scores[best], atol=1e-5)

    def users(self):
        """Returns some queries. Every second one excludes its two best items, and an unknown one."""
        users = self.test[["user", "history"]].head(20).copy()
        users["history"] = [history.tolist() for history in users["history"]]
        best = CATALOG["item"].to_numpy()[np.argsort(-self.scores(users, CATALOG))[:, :2]]
        users["exclude"] = [[*row, 999] if i % 2 else [] for i, row in enumerate(best.tolist())]
        return users


@pytest.fixture(scope="module")
def trained(tmp_path_factory):
    return Trained(tmp_path_factory.mktemp("retrieval"))


@contextlib.contextmanager
def serving(*arguments):
    """Starts a server, and yields a function that posts a body to it, or waits until it answers."""
    with socket.create_server(("127.0.0.1", 0)) as free:
        address = f"127.0.0.1:{free.getsockname()[1]}"

    def post(body):
        while server.poll() is None:
            request = urllib.request.Request(f"http://{address}/invocations", json.dumps(body).encode())
            request.add_header("Content-Type", "application/json")
            try:
                with urllib.request.urlopen(request) as response:
                    return json.load(response)["predictions"]
            except urllib.error.HTTPError as error:
                with error:
                    if error.code != 503:
                        return error.read().decode()
            except urllib.error.URLError:
                pass
            time.sleep(0.1)
        pytest.fail("the server has ended")

    environment = os.environ | {"PARLEY_PYTHON": os.environ["PARLEY_TEST_PYTHON"]}
    with subprocess.Popen([os.environ["PARLEY"], "serve", *arguments, "--http", address], env=environment) as server:
        try:
            yield post
        finally:
            server.terminate()


def test_metrics_equal_numpy(trained):
    known = trained.train.drop_duplicates("item")
    clicks = trained.test[trained.test["click"] == 1]
    own = np.diag(trained.scores(clicks, clicks))[:, None]
    is_other = clicks["item"].to_numpy()[:, None] != known["item"].to_numpy()
    before = ((trained.scores(clicks, known) > own) & is_other).sum(1)
    metrics = json.loads((trained.path / "model" / "model.json").read_text())["metrics"]
    assert metrics["test"]["recall_at_10"] == pytest.approx((before < 10).mean(), abs=1e-9)
    assert metrics["test"]["ndcg_at_10"] == pytest.approx(((before < 10) / np.log2(before + 2)).mean(), abs=1e-9)
    assert "recall_at_10" not in metrics["train"]


def test_evaluate_ranks_among_a_corpus(trained):
    def metrics(*flags):
        arguments = ("evaluate", trained.path, trained.path.parent / "test.parquet", "--allow-exec", "--json", *flags)
        return json.loads(command(*arguments).stdout)["metrics"]

    trained.train[["item", "price"]].to_parquet("items.parquet")
    found = metrics("--corpus", "items.parquet")
    want = json.loads((trained.path / "report.json").read_text())["metrics"]["test"]
    for name in "recall_at_10", "ndcg_at_10":
        assert found[name] == pytest.approx(want[name], abs=1e-9)
    assert "recall_at_10" not in metrics()


def test_the_gate_compares_retrieval(tmp_path):
    train = ("train", write_job(tmp_path), "run.publish.require=difference.recall_at_10>=0")
    command(*train)
    command(*train, "optimizer.rate=1e-6", code=4)
    first, second = (json.loads(Path(f"out/{name}/report.json").read_text()) for name in ("versions/1", "rejected"))
    want = second["metrics"]["test"]["recall_at_10"] - first["metrics"]["test"]["recall_at_10"]
    measures = second["publication"]["comparison"]["measures"]
    assert measures["difference.recall_at_10"] == pytest.approx(want, abs=1e-9)
    assert want < measures["difference.recall_at_10.high"] < want + 0.1


def test_served_items_equal_numpy(trained):
    CATALOG.to_parquet("items.parquet")
    users = trained.users()
    rows = users.to_dict("records")
    with serving(trained.path, "--corpus=items.parquet", "--keep=item,price", "--allow-exec", "--watch=1s") as post:
        trained.check_hits(post({"instances": rows, "params": {"similar": True}}), users, CATALOG, 10)
        filtered = {"instances": rows, "params": {"similar": True, "top": 4, "where": "price < 0"}}
        trained.check_hits(post(filtered), users, CATALOG[CATALOG["price"] < 0], 4)
        assert "logit" in post({"instances": [rows[0] | {"item": 3, "price": 1}]})[0]
        assert "put it in each row" in post({"instances": rows, "params": {"similar": True, "exclude": [1]}})
        query = {name: rows[0][name] for name in ("user", "history")}
        assert "to search items, add" in post({"instances": [query]})
        assert "give a condition" in post({"instances": [query], "params": {"similar": True, "filter": "price < 0"}})
        for mistake, advice in [({"exclude": "1,2"}, "give a list"), ({"excludes": [1]}, "did you mean")]:
            assert advice in post({"instances": [query | mistake], "params": {"similar": True}})

        changed = CATALOG.iloc[40:].assign(price=lambda table: table["price"].where(table["item"] % 2 == 0, -0.5))
        old = post(filtered)
        changed.to_parquet(".new")
        Path(".new").replace("items.parquet")
        deadline = time.monotonic() + 30
        while post(filtered) == old and time.monotonic() < deadline:
            time.sleep(0.1)
        trained.check_hits(post(filtered), users, changed[changed["price"] < 0], 4)


def test_a_graph_ranks_candidates_with_a_shared_history(trained, capfd):
    candidates = pd.concat([CATALOG, CATALOG])  # more than a batch
    with serving(trained.path, "--allow-exec") as post:
        for user in trained.users()[["user", "history"]].to_dict("records") * 4:  # a trace is due after 32
            rows = candidates.assign(user=user["user"], history=[user["history"]] * len(candidates))
            with torch.no_grad():
                want = trained.model.module(**trained.model.encode(rows))["logit"]
            got = post({"instances": candidates.to_dict("records"), "params": {"context": user}})
            np.testing.assert_allclose([row["logit"] for row in got], want, atol=1e-5)
        assert "duplicate" in post({"instances": [{"item": 1}, {"history": [1]}], "params": {"context": user}})
    assert "PyTorch computes all requests" not in capfd.readouterr().err


def test_similar_equals_numpy(trained):
    CATALOG.to_csv("items.csv", index=False)
    users = trained.users()
    users.to_parquet("users.parquet")
    flags = ["--queries=users.parquet", "--keep=item", "--top=3", "--json", "--allow-exec"]
    hits = json.loads(command("similar", trained.path, "items.csv", *flags).stdout)
    trained.check_hits([[hit for hit in hits if hit["query"] == i + 1] for i in range(len(users))], users, CATALOG, 3)


def test_any_method_needs_only_its_columns(trained):
    CATALOG.to_parquet("items.parquet")
    command("predict", trained.path, "items.parquet", "--allow-exec", "--method=item_vector", "--out=items.npy")
    np.testing.assert_allclose(np.load("items.npy"), trained.vectors("item_vector", CATALOG), atol=1e-6)
    Path("prices.csv").write_text("price\n1.5\n")
    done = command("predict", trained.path, "prices.csv", "--allow-exec", "--method=parts", "--json")
    assert json.loads(done.stdout) == {"double": 3, "both": [1.5, -1.5]}


def test_a_vector_that_depends_on_its_batch_is_refused(tmp_path):
    done = command("train", write_job(tmp_path, item="centered"), code=2)
    assert "model.retrieval.item: the vector that centered returns for a row depends on" in done.stderr


def test_a_method_that_hides_its_columns_is_refused(tmp_path):
    done = command("train", write_job(tmp_path, item="passing_on"), code=2)
    assert "model.retrieval.item: passing_on does not show which columns it reads" in done.stderr
