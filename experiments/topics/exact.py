#!/usr/bin/env python3
"""Compares Parley's singular triplets with those of scipy's svds, to the last digit that it has:
of AP's and 20 newsgroups' documents, counts and tf-idf, for 10, 100 and 300 topics. Writes exact.tsv, and
singular_values.json with svds' values, beside itself.

    exact.py DATA

DATA is a folder with docword.ap.txt.gz and docword.20news-train.txt.gz. PARLEY names the
binary (default: parley).
"""
import gzip
import json
import os
import struct
import subprocess
import sys
import tempfile

import numpy as np
import scipy.sparse as sp
from scipy.sparse.linalg import svds

HERE = os.path.dirname(os.path.abspath(__file__))
PARLEY = os.path.abspath(p) if os.path.exists(p := os.environ.get("PARLEY", "parley")) else p
SIZES = 10, 100, 300


def counts(path):
    with gzip.open(path, "rt") as f:
        n, d = int(f.readline()), int(f.readline())
        f.readline()
        a = np.array(f.read().split(), dtype=np.int64).reshape(-1, 3)
    return sp.csr_matrix((a[:, 2].astype(float), (a[:, 0] - 1, a[:, 1] - 1)), shape=(n, d))


def tfidf(a):
    """tf · ln(N/df), rows of length 1: data.text {weight: tfidf, idf: plain}."""
    a = a.multiply(np.log(a.shape[0] / np.maximum(np.bincount(a.indices, minlength=a.shape[1]), 1))).tocsr()
    length = np.sqrt(a.multiply(a).sum(1)).A1
    return (sp.diags(1 / np.where(length > 0, length, 1)) @ a).tocsr()


def tensors(path):
    with open(path, "rb") as f:
        head = json.loads(f.read(struct.unpack("<Q", f.read(8))[0]))
        data = f.read()
    return {k: np.frombuffer(data[v["data_offsets"][0]:v["data_offsets"][1]], np.float32).reshape(v["shape"]).astype(float)
            for k, v in head.items() if k != "__metadata__"}


def angle(x, y):
    """Largest angle between the spaces of orthonormal columns, from its sine."""
    x = np.linalg.qr(x)[0]
    return np.linalg.norm(x - y @ (y.T @ x), 2)


def compare(name, path, weight, a, work):
    _, s, vt = svds(a, k=SIZES[-1] + 1, tol=1e-12, random_state=0)
    s, v = s[::-1], vt[::-1].T
    for k in SIZES:
        run = subprocess.run([PARLEY, "train", f"{work}/job.yaml", "--force", f"output={work}/out", f"data.train.path={path}", f"data.text={weight}", f"model.topics={k}"],
                             capture_output=True, text=True)
        if run.returncode:
            sys.exit(run.stderr)
        p = tensors(f"{work}/out/model/params.safetensors")
        values, x = p["singular_values"], p["components"].T
        u = a @ x / values
        residuals = np.linalg.norm(a.T @ u - x * values, axis=0) / s[0]
        with open(f"{work}/out/report.json") as f:
            epochs = json.load(f)["epochs"]
        yield {"data": name, "topics": k, "passes": epochs, "error of a value": np.max(np.abs(values / s[:k] - 1)), "angle": angle(x, v[:, :k]),
               "gap": s[k - 1] / s[k] - 1, "residual reported": p["residuals"].max(), "residual by numpy": residuals.max()}
    stored[name] = s[:SIZES[-1]].tolist()


stored = {}


def main():
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    rows = []
    with tempfile.TemporaryDirectory() as work:
        with open(f"{work}/job.yaml", "w") as f:
            f.write("data: {train: {path: x, format: uci-bow}, text: {weight: count}}\nmodel: {kind: lsi}\noutput: out\n")
        for corpus in "ap", "20news-train":
            path = os.path.abspath(f"{sys.argv[1]}/docword.{corpus}.txt.gz")
            a = counts(path)
            for name, weight, matrix in ("counts", "{weight: count}", a), ("tf-idf", "{weight: tfidf, idf: plain}", tfidf(a)):
                for row in compare(f"{corpus}, {name}", path, weight, matrix, work):
                    rows.append(row)
                    print("\t".join(f"{x:.1e}" if isinstance(x, float) else str(x) for x in row.values()), flush=True)
    with open(f"{HERE}/exact.tsv", "w") as f:
        f.write("\t".join(rows[0]) + "\n")
        for row in rows:
            f.write("\t".join(f"{x:.1e}" if isinstance(x, float) else str(x) for x in row.values()) + "\n")
    with open(f"{HERE}/singular_values.json", "w") as f:
        json.dump(stored, f, indent=0)


main()
