"""Trains the DCN in plain PyTorch, with SparseAdam on tensors in memory: alone, or with DistributedDataParallel.

Each rank is a process that runs this file. Encoding the rows is not timed, and neither is loading them.
"""

import json
import sys
import time
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow.compute as pc
import pyarrow.parquet as pq
import torch
import torch.distributed
from torch import Tensor

from dcn import CATEGORIES, DCN, NUMBERS

Columns = dict[str, Tensor]


def encode(train: Path, test: Path, min_count: int, directory: Path) -> dict[str, int]:
    """Saves the rows as tensors, encoded as Parley's job encodes them, and returns the rows of each table."""
    tables = {"train": pq.read_table(train), "test": pq.read_table(test)}
    sets: dict[str, Columns] = {name: {} for name in tables}
    rows = {}
    for column in CATEGORIES:
        counts = pc.value_counts(tables["train"][column].drop_null())
        known = counts.field("values").filter(pc.greater_equal(counts.field("counts"), min_count))
        rows[column] = len(known) + 1  # row 0 is for rare and unseen ids
        for name, table in tables.items():
            sets[name][column] = torch.tensor(pc.index_in(table[column], known).fill_null(-1).to_numpy() + 1)
    for column in NUMBERS:
        logs = {name: np.log1p(table[column].to_numpy().astype(np.float64)) for name, table in tables.items()}
        mean, deviation = np.nanmean(logs["train"]), np.nanstd(logs["train"])
        for name, values in logs.items():
            sets[name][column] = torch.tensor(np.nan_to_num((values - mean) / deviation), dtype=torch.float32)
    for name, table in tables.items():
        sets[name]["label"] = torch.tensor(table["label"].to_numpy(), dtype=torch.float32)
        torch.save(sets[name], directory / f"{name}.pt")
    return rows


def loss_of(module: DCN, forward: torch.nn.Module, batch: Columns) -> Tensor:
    inputs = {name: batch[name].long() for name in CATEGORIES} | {name: batch[name] for name in NUMBERS}
    return module.loss(forward(**inputs), batch["label"])


def train(module: DCN, forward: torch.nn.Module, rows: Columns, order: dict[str, Any]) -> None:
    """Trains for one epoch. The generated rows are in random order, so a batch is a slice."""
    dense = [weight for name, weight in module.named_parameters() if not name.startswith("tables.")]
    sparse = torch.optim.SparseAdam(list(module.tables.parameters()), order["rate"])
    optimizers = [torch.optim.Adam(dense, order["rate"]), sparse]
    for first in range(0, len(rows["label"]), order["batch"]):
        for optimizer in optimizers:
            optimizer.zero_grad()
        batch = {name: values[first : first + order["batch"]] for name, values in rows.items()}
        loss_of(module, forward, batch).backward()
        for optimizer in optimizers:
            optimizer.step()


def test_loss(module: DCN, rows: Columns) -> float:
    size, count = 4096, len(rows["label"])
    batches = ({name: values[first : first + size] for name, values in rows.items()} for first in range(0, count, size))
    with torch.no_grad():
        return sum(float(loss_of(module, module, batch)) * len(batch["label"]) for batch in batches) / count


def run_rank(order: dict[str, Any], rank: int) -> None:
    """Prints a line when it is ready, another one with its times when it has trained, and on rank 0 the test loss."""
    torch.set_num_threads(1)
    torch.manual_seed(1)
    directory, ranks = Path(order["directory"]), order["ranks"]
    all_rows = torch.load(directory / "train.pt", mmap=True)
    each = len(all_rows["label"]) // ranks
    rows = {name: values[rank * each : (rank + 1) * each].clone() for name, values in all_rows.items()}
    module = DCN(order["tables"])
    forward: torch.nn.Module = module
    if ranks > 1:
        torch.distributed.init_process_group("gloo", f"tcp://{order['address']}", rank=rank, world_size=ranks)
        forward = torch.nn.parallel.DistributedDataParallel(module)
    print(flush=True)
    began, processor = time.monotonic(), time.process_time()
    train(module, forward, rows, order)
    print(json.dumps({"seconds": time.monotonic() - began, "processor": time.process_time() - processor}), flush=True)
    if rank == 0:
        print(test_loss(module, torch.load(directory / "test.pt")), flush=True)


if __name__ == "__main__":
    run_rank(json.loads(Path(sys.argv[1]).read_text()), int(sys.argv[2]))
