"""The cases of the command and of its server. The peers' times leave out starting Python and importing them."""

import contextlib
import functools
import http.client
import json
import os
import shutil
import subprocess
import sys
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import numpy as np
import polars as pl
import scipy.sparse
from inputs import Case, Inputs
from sklearn import decomposition, linear_model, metrics, model_selection, preprocessing

from parley._command import binary

READERS: dict[str, Callable[[str], Any]] = {"csv": pl.read_csv, "parquet": pl.read_parquet, "jsonl": pl.read_ndjson}


def empty_cache() -> None:
    """Remove the parsed rows that earlier runs have left."""
    shutil.rmtree(Path(os.environ["XDG_CACHE_HOME"], "parley-data"), ignore_errors=True)


def command(line: str) -> Callable[[], object]:
    """Return a function that runs the binary, with an empty cache."""

    def run() -> None:
        empty_cache()
        done = subprocess.run([binary(), *line.split()], check=False, capture_output=True, text=True)
        assert done.returncode == 0, done.stderr

    return run


def write_job(data: dict[str, Any], model: dict[str, Any], output: str) -> None:
    """Write job.json."""
    Path("job.json").write_text(json.dumps({"name": output, "data": data, "model": model, "output": output}))


def table_cases(form: str, rows: int) -> Iterator[Case]:
    """Yield a logistic regression of one file, and its uses."""
    path, peer = f"rows.{form}", linear_model.LogisticRegression()

    def read() -> tuple[Any, Any]:
        table = READERS[form](path)
        return table.drop("y").to_numpy(), table["y"].to_numpy()

    def predict() -> None:
        pl.DataFrame({"prediction": peer.predict_proba(read()[0])[:, 1]}).write_parquet("peer.parquet")

    def evaluate() -> object:
        x, y = read()
        p = peer.predict_proba(x)[:, 1]
        return metrics.log_loss(y, p), metrics.roc_auc_score(y, p), metrics.average_precision_score(y, p)

    def tune() -> object:
        return model_selection.GridSearchCV(peer, {"C": [1e-4, 1e-2, 1]}, cv=3).fit(*read())

    def convert() -> None:
        READERS[form](path).write_parquet("peer.parquet")

    write_job({"train": path, "label": "y"}, {"kind": "logistic"}, "logistic")
    cases = {
        "logistic train": ("train job.json --force", lambda: peer.fit(*read())),
        "logistic predict": (f"predict logistic {path} --out scores.parquet", predict),
        "logistic evaluate": (f"evaluate logistic {path}", evaluate),
    }
    if form == "parquet":
        cases["tune"] = "tune job.json model.l2=1e-2,1e-4,1e-6 --folds 3 --force output=tuned", tune
    else:
        cases["convert to Parquet"] = f"data convert {path} own.parquet --force", convert
    for feature, (line, by_peer) in cases.items():
        yield Case(feature, "command", form, rows, command(line), "polars, sklearn", by_peer)


def tables(data: Inputs) -> Iterator[Case]:
    """A table of numbers in each format."""
    table = pl.from_pandas(data.frame.assign(y=data.label.astype(int)))
    table.write_csv("rows.csv")
    table.write_parquet("rows.parquet")
    table.write_ndjson("rows.jsonl")
    for form in READERS:
        yield from table_cases(form, data.rows)


def documents(data: Inputs) -> Iterator[Case]:
    """LSI of a sparse file, its vectors, and the neighbors of a thousand of its rows."""
    scipy.sparse.save_npz("words.npz", data.words)
    scipy.sparse.save_npz("queries.npz", data.words[:1000])
    write_job({"train": "words.npz"}, {"kind": "lsi", "topics": 20}, "lsi")
    peer = decomposition.TruncatedSVD(20, algorithm="arpack")

    def vectors(path: str) -> Any:
        return peer.transform(scipy.sparse.load_npz(path))

    def similar() -> object:
        corpus, queries = (preprocessing.normalize(vectors(path)) for path in ("words.npz", "queries.npz"))
        return [np.argpartition(some @ corpus.T, -10)[:, -10:] for some in np.array_split(queries, 20)]

    cases = {
        "LSI train": ("train job.json --force", lambda: peer.fit(scipy.sparse.load_npz("words.npz"))),
        "LSI transform": ("transform lsi words.npz --out v.npy", lambda: np.save("p", vectors("words.npz"))),
        "similar": ("similar lsi words.npz --queries queries.npz", similar),
    }
    for feature, (line, by_peer) in cases.items():
        yield Case(feature, "command", "npz", data.rows, command(line), "scipy, sklearn", by_peer)


@contextlib.contextmanager
def server(*arguments: str | Path) -> Iterator[str]:
    """Run a server, and yield its address."""
    with subprocess.Popen(arguments, stdout=subprocess.PIPE) as process:
        try:
            assert process.stdout
            yield json.loads(process.stdout.readline())["http"]
        finally:
            process.terminate()


def post(address: str, body: bytes, times: int) -> None:
    """Send the same request several times."""
    with contextlib.closing(http.client.HTTPConnection(address)) as connection:
        for _ in range(times):
            connection.request("POST", "/v1/models/served:predict", body)
            response = connection.getresponse()
            answer = response.read()
            assert response.status == 200, answer


def serving(data: Inputs) -> Iterator[Case]:
    """A fifth of the rows over HTTP, in requests of a thousand."""
    data.frame[:1000].assign(y=data.label[:1000].astype(int)).to_parquet("served.parquet")
    write_job({"train": "served.parquet", "label": "y"}, {"kind": "logistic"}, "served")
    command("train job.json --force")()
    body = json.dumps({"instances": data.frame[:1000].to_dict("records")}).encode()
    times = max(1, data.rows // 5000)
    with (
        server(binary(), "serve", "served", "--http", "127.0.0.1:0", "--log", "warn") as own,
        server(sys.executable, Path(__file__).with_name("peer_server.py"), "served.parquet") as peer,
    ):
        own_posts, peer_posts = (functools.partial(post, address, body, times) for address in (own, peer))
        yield Case("serve", "HTTP", "JSON", 1000 * times, own_posts, "FastAPI, sklearn", peer_posts)


GROUPS = tables, documents, serving
