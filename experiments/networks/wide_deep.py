#!/usr/bin/env python3
"""Trains one epoch of wide_deep with Parley, and the same network with PyTorch on two threads.

    wide_deep.py PARLEY

The rows are generated: 26 categorical fields with Zipf-distributed categories. PyTorch gets them as
tensors in memory, and is timed with a dense and with a sparse embedding gradient.
"""

import json
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import numpy as np
import torch
from torch import nn

ROWS, FIELDS, CATEGORIES, BATCH, DIM = 102_400, 26, 2_000, 512, 8


def parley_rate(binary: str, ids: np.ndarray, labels: np.ndarray) -> float:
    names = [f"c{i}" for i in range(FIELDS)]
    job = {
        "data": {"train": {"path": "rows.csv"}, "label": {"column": "y"}, "features": [{"category": n} for n in names]},
        "model": {"kind": "wide_deep", "dim": DIM, "layers": [64, 32]},
        "optimizer": {"kind": "adam", "rate": 0.001},
        "run": {"epochs": 1, "workers": 4, "batch": BATCH // 4},
        "output": "out",
    }
    with tempfile.TemporaryDirectory() as directory:
        work = Path(directory)
        np.savetxt(
            work / "rows.csv", np.column_stack([labels, ids]), "%d", ",", header=",".join(["y", *names]), comments=""
        )
        (work / "job.yaml").write_text(json.dumps(job))
        subprocess.run([binary, "train", work / "job.yaml"], check=True, capture_output=True)
        return ROWS / float(json.loads((work / "out/report.json").read_text())["seconds"]["train"])


def torch_rate(ids: np.ndarray, labels: np.ndarray, sparse: bool) -> float:
    x, y = torch.from_numpy(ids + np.arange(FIELDS) * CATEGORIES), torch.from_numpy(labels).float()
    table = nn.Embedding(FIELDS * CATEGORIES, 1 + DIM, sparse=sparse)
    deep = nn.Sequential(nn.Linear(FIELDS * DIM, 64), nn.ReLU(), nn.Linear(64, 32), nn.ReLU(), nn.Linear(32, 1))
    nn.init.normal_(table.weight, std=0.01)
    optimizers = [
        torch.optim.Adam(deep.parameters(), fused=True),
        torch.optim.SparseAdam(table.parameters()) if sparse else torch.optim.Adam(table.parameters(), fused=True),
    ]
    began = time.perf_counter()
    for rows in torch.randperm(ROWS).split(BATCH):
        found = table(x[rows])
        margin = deep(found[:, :, 1:].flatten(1))[:, 0] + found[:, :, 0].sum(1)
        nn.functional.binary_cross_entropy_with_logits(margin, y[rows]).backward()
        for optimizer in optimizers:
            optimizer.step()
            optimizer.zero_grad()
    return ROWS / (time.perf_counter() - began)


def main() -> None:
    torch.set_num_threads(2)
    random = np.random.default_rng(1)
    ids = random.zipf(1.3, (ROWS, FIELDS)) % CATEGORIES
    labels = (random.random(ROWS) < 0.2 + 0.3 * (ids[:, 0] % 2)).astype(np.int64)
    print(f"rows/s: Parley, PyTorch {torch.__version__} with Adam, with SparseAdam")
    for _ in range(3):
        rates = parley_rate(sys.argv[1], ids, labels), torch_rate(ids, labels, False), torch_rate(ids, labels, True)
        print(*(round(rate) for rate in rates), sep="\t", flush=True)


if __name__ == "__main__":
    main()
