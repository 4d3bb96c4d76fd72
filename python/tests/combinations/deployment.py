"""Checks that served and exported models predict as parley predict does."""

import http.client
import json
import select
from pathlib import Path

import duckdb
import numpy as np
import onnxruntime
import pandas as pd
import scipy.sparse

from .space import TIMEOUT
from .verdicts import require, same


def check_serve(job):
    server = job.start("serve", "m=out", "--http", "127.0.0.1:0")
    try:
        require(select.select([server.stdout], [], [], TIMEOUT)[0], "hang", "serve")
        ready = server.stdout.readline() or job.finish(server)
        connection = http.client.HTTPConnection(json.loads(ready)["http"], timeout=TIMEOUT)

        def ask(route, body=None, kind="application/json"):
            connection.request(
                "POST" if body else "GET",
                route,
                json.dumps(body) if isinstance(body, dict) else body,
                {"Content-Type": kind},
            )
            response = connection.getresponse()
            text = response.read().decode()
            require(response.status == 200, f"{route} answers", f"{response.status} {text[:300]}")
            return json.loads(text) if route != "/" else text

        def check(values, oracle):
            if job.task in ("softmax", "hinge"):
                classes = job.most_probable(job.test, job.predicted) if job.task == "softmax" else job.predicted
                return same(job.numbers(values), classes, oracle)
            same(np.array(values) - job.shift, job.predicted, oracle)

        rows = [{"features": x} for x in job.sparse(job.test)] if job.form == "libsvm" else job.records(job.test)

        def output(name, n=None):
            return ask("/v1/models/m:predict", {"instances": rows[:n], "signature_name": name})["predictions"]

        check(output("serving_default"), "serve = predict")
        kind = {
            "csv": "text/csv",
            "jsonl": "application/jsonlines",
            "libsvm": "text/libsvm",
            "parquet": "application/vnd.apache.parquet",
        }[job.form]
        check(
            ask("/invocations", Path(job.path(job.test_file)).read_bytes(), kind)["predictions"],
            "served file = predict",
        )
        ask("/")
        ask("/v1/models/m/metadata")
        if job.form != "libsvm":  # a client that sends just what the metadata asks for
            inputs = [
                {
                    "name": i["name"],
                    "datatype": i["datatype"],
                    "shape": [len(rows)],
                    "data": [r[i["name"]] for r in rows],
                }
                for i in ask("/v2/models/m")["inputs"]
            ]
            data = ask("/v2/models/m/infer", {"inputs": inputs})["outputs"][0]["data"]
            check(np.reshape(data, job.predicted.shape) if job.topic else data, "Open Inference = predict")
        if job.task == "softmax":
            same(
                [[r["probabilities"][k] for k in job.classes] for r in output("probabilities")],
                job.predicted,
                "served probabilities",
            )
        if job.task == "logistic" and "threshold" in job.meta:
            same(job.numbers(output("class")), job.predicted.astype("f4") > np.float32(job.threshold), "served class")
        explained = output("explanation", 5)
        if job.predicted.ndim == 1 and job.task != "hinge":
            same([r["prediction"] - job.shift for r in explained], job.predicted[:5], "served explanation")
    finally:
        if server.poll() is None:
            server.kill()
            server.communicate()


def check_sql(job):
    query = job.run("model", "export", "out", "--to", "sql")
    with duckdb.connect(config={"threads": 1, "autoinstall_known_extensions": False}) as db:
        db.execute(f"create table input as select * from '{job.path(job.test_file)}'")
        job.same_table(db.execute(query).df().sort_values("id"), "sql = predict", job.slack())


def run_onnx(model, rows):
    """Return the outputs of a graph by name, for a data frame or a matrix."""
    options = onnxruntime.SessionOptions()
    options.intra_op_num_threads = 1
    session = onnxruntime.InferenceSession(model, options, ["CPUExecutionProvider"])

    def tensor(of):
        if isinstance(rows, np.ndarray):
            return rows.astype("f4")
        column = rows[of.name]
        if of.type == "tensor(string)":
            return column.astype("string").fillna("").to_numpy(object)[:, None]
        if column.dtype.kind == "M":
            column = (pd.to_datetime(column, utc=True) - pd.Timestamp(0, tz="UTC")).dt.total_seconds()
        return column.to_numpy(float)[:, None]

    values = session.run(None, {of.name: tensor(of) for of in session.get_inputs()})
    return {of.name: value.squeeze() for of, value in zip(session.get_outputs(), values, strict=True)}


def check_onnx(job):
    job.run("model", "export", "out", "--to", "onnx", "--out", "model.onnx")
    network = job.kind in ("mlp", "wide_deep")
    rows = job.design(job.test_file).toarray() if network or job.form == "libsvm" else job.test
    outputs = run_onnx(job.path("model.onnx"), rows)
    got = next(iter(outputs.values())).astype(float) - job.shift
    if not network:
        got = job.numbers(outputs["class"]) if job.task == "hinge" else got
        return same(got, job.predicted, "onnx = predict", 1e-5)
    same(
        got * job.test._exposure.values if job.has("exposure") else got,
        job.predicted,
        "onnx = predict",
        job.slack(),
        1 if job.shift else None,
    )


def check_npz(job):
    job.run("model", "export", "out", "--to", "npz", "--out", "model.npz")
    z, x = dict(np.load(job.path("model.npz"))), job.design(job.test_file)
    require(all(np.isfinite(v).all() for v in z.values() if v.dtype.kind == "f"), "finite")
    if "centers" in z:
        x = x.toarray() - z["centers"]
    if job.kind == "lsi":
        return same(x @ z["components"].T, job.predicted, "npz = predict", 1e-4)
    if job.kind == "mlp":
        margin = x @ z["layer0.weight"].T + z["layer0.bias"]
        margin = np.squeeze(np.maximum(margin, 0) @ z["layer1.weight"].T + z["layer1.bias"])
        if job.has("offset"):
            margin = margin + job.test._offset.values
    elif "weights" in z and "effects" not in z:
        margin = x @ z["weights"].T + z["bias"]
    else:
        return  # curves, embeddings and topics are checked by the other uses
    if "factors" in z:
        x, v = x.toarray() if scipy.sparse.issparse(x) else x, z["factors"].astype(float)
        margin = margin + (np.tensordot(x, v, 1) ** 2 - np.tensordot(x * x, v * v, 1)).sum(-1) / 2
    job.same_margins(margin + z.get("label_offset", 0) - job.shift, "npz = predict")
