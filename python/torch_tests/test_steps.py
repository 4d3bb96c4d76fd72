"""A job with one worker takes the steps of a PyTorch loop, however these are divided into rounds.

The tests run on the CPU, and also on a GPU if there is one. They call the command, and need no package but PyTorch and
pyarrow. So a machine with a GPU and an older Python can run them with pytest --noconftest, and with PARLEY set.
"""

import json
import math
import os
import struct
import subprocess
import sys
from pathlib import Path

import pyarrow as pa
import pyarrow.parquet as pq
import pytest
import step_modules
import torch

ROWS, BATCH, EPOCHS = 1590, 32, 4  # The batches have 31 or 32 rows.
STEPS = 200
USERS, ITEMS = 150, 90
TABLES = {"user": "user", "item": ["item", "history"], "item_bias": "item"}
NEEDS_GPU = pytest.mark.skipif(not torch.cuda.is_available(), reason="this machine has no GPU for PyTorch")


def make_columns():
    """Ids begin at 2, so that they are their rows. Every id occurs, and 0 pads the histories."""
    generator = torch.Generator().manual_seed(1)

    def ids(count):
        return 2 + torch.randperm(ROWS, generator=generator) % count

    columns = {"user": ids(USERS), "item": ids(ITEMS), "x": torch.randn(ROWS, 2, generator=generator)}
    columns["history"] = torch.stack([ids(ITEMS) * (ids(2) - 2), ids(ITEMS), ids(ITEMS)], dim=1)
    columns["rating"] = (columns["user"] % 3 - columns["item"] % 2 + columns["x"].prod(dim=1)).float()
    return columns


COLUMNS = make_columns()


class Trainer:
    """Trains the modules of step_modules.py."""

    def __init__(self, folder):
        self.folder = folder
        self.runs = 0
        table = {name: [f"{row:03}" for row in COLUMNS[name].tolist()] for name in ("user", "item")}
        table["history"] = [[f"{row:03}" for row in rows if row] for rows in COLUMNS["history"].tolist()]
        table |= {name: COLUMNS[name].tolist() for name in ("x", "rating")}
        pq.write_table(pa.table(table | {"number": range(ROWS)}), folder / "rows.parquet")

    def run(self, name, *keys):
        """Returns the ended command, and its output."""
        self.runs += 1
        output = self.folder / f"output-{self.runs}"
        model = {"kind": "custom", "torch": f"{step_modules.__file__}:{name}", "python": sys.executable}
        if name != "Order":
            model |= {"tables": TABLES, "lengths": {"history": 3}}
        data = {"train": "rows.parquet"}
        run = {"epochs": EPOCHS, "batch": BATCH, "workers": 1}
        job = self.folder / "job.yaml"
        job.write_text(json.dumps({"data": data, "model": model, "run": run}))
        command = [os.environ["PARLEY"], "train", job, f"output={output}", *keys]
        environment = os.environ | {"XDG_CACHE_HOME": str(self.folder)}
        return subprocess.run(command, env=environment, capture_output=True, text=True), output

    def train(self, name, *keys):
        """Returns the tensors of the model, and the log of the job."""
        ended, output = self.run(name, *keys)
        assert ended.returncode == 0, ended.stderr
        return read_tensors(output / "model/params.safetensors"), (output / "events.jsonl").read_text()


def read_tensors(path):
    data = bytearray(path.read_bytes())
    (size,) = struct.unpack_from("<Q", data)
    tensors = {}
    for name, entry in json.loads(data[8 : 8 + size]).items():
        if name != "__metadata__" and math.prod(entry["shape"]):
            first, end = (8 + size + offset for offset in entry["data_offsets"])
            tensors[name] = torch.frombuffer(data[first:end], dtype=torch.float32).view(entry["shape"])
    return tensors


@pytest.fixture(scope="module")
def trainer(tmp_path_factory):
    return Trainer(tmp_path_factory.mktemp("steps"))


@pytest.fixture(scope="module")
def batches(trainer):
    """The row numbers of each step, which do not depend on the module."""
    trainer.train("Order")
    lines = Path(trainer.folder, "batches").read_text().splitlines()
    found = [json.loads(line) for line in lines[-STEPS:]]  # Probe batches come first.
    assert sorted(number for batch in found for number in batch) == sorted(list(range(ROWS)) * EPOCHS)
    return found


@pytest.fixture(scope="module")
def initial(trainer):
    """Steps of this size leave the initial model, except for the statistics of BatchNorm."""
    tensors, _ = trainer.train("Ranker", "optimizer.kind=sgd", "optimizer.rate=1e-30", "run.epochs=1")
    return {name: values for name, values in tensors.items() if "running" not in name and "batches" not in name}


@pytest.fixture(params=["cpu", pytest.param("cuda", marks=NEEDS_GPU)])
def device(request):
    return request.param


class SparseMomentum(torch.optim.Optimizer):
    """Is SGD with Nesterov momentum for only the rows of the gradient. torch.optim.SGD keeps moving all others."""

    def __init__(self, parameters, lr):
        super().__init__(parameters, {"lr": lr})

    @torch.no_grad()
    def step(self):
        for group in self.param_groups:
            for weight in group["params"]:
                rows, gradient = weight.grad.indices()[0], weight.grad.values()
                velocity = self.state[weight].setdefault("velocity", torch.zeros_like(weight))
                velocity[rows] = 0.9 * velocity[rows] + gradient
                weight[rows] -= group["lr"] * (gradient + 0.9 * velocity[rows])


RATE, TABLE_RATE, CLIP, L2, DECAY = 0.01, 0.02, 1.5, 0.003, 0.02
OPTIMIZERS = {
    "sgd": (torch.optim.SGD, torch.optim.SGD),
    "momentum": (lambda p, lr: torch.optim.SGD(p, lr, momentum=0.9, nesterov=True), SparseMomentum),
    "adagrad": (lambda p, lr: torch.optim.Adagrad(p, lr, eps=1e-8),) * 2,
    "adam": (torch.optim.Adam, torch.optim.SparseAdam),
}


def loop(module, initial, batches, kind):
    """Trains in plain PyTorch, with clipping, both penalties and a cosine schedule, and returns the tensors."""
    for name in TABLES:
        getattr(module, name).weight.data = initial[f"{name}.weight"].clone()
    assert not module.load_state_dict(initial, strict=False).unexpected_keys
    tables = [getattr(module, name).weight for name in TABLES]
    dense = [*module.head.parameters(), *module.unused.parameters()]
    optimizers = [OPTIMIZERS[kind][0](dense, RATE), OPTIMIZERS[kind][1](tables, TABLE_RATE)]
    schedules = [torch.optim.lr_scheduler.CosineAnnealingLR(optimizer, STEPS) for optimizer in optimizers]
    clipped = 0
    for batch in batches:
        inputs = {name: values[batch] for name, values in COLUMNS.items()}
        rating = inputs.pop("rating")
        module.zero_grad()
        module.loss(module(**inputs), rating).backward()
        for table in tables:
            table.grad = table.grad.coalesce()
        gradients = [table.grad.values() for table in tables] + [p.grad for p in module.head.parameters()]
        norm = torch.cat([gradient.flatten() for gradient in gradients]).norm()
        clipped += bool(norm > CLIP)
        for gradient in gradients:
            gradient.mul_((CLIP / (norm + 1e-6)).clamp(max=1))
        rate, table_rate = (schedule.get_last_lr()[0] for schedule in schedules)
        for table in tables:
            rows = table.grad.indices()[0]
            table.data[rows] *= 1 - table_rate * DECAY
            table.grad.values().add_(table.data[rows], alpha=L2)
        for matrix in (module.head[0].weight, module.head[3].weight):
            matrix.data *= 1 - rate * DECAY
            matrix.grad.add_(matrix.data, alpha=L2)
        for part in optimizers + schedules:
            part.step()
    assert clipped > 0
    return {name: values.float() for name, values in module.state_dict().items()}


def keys_of(kind, device):
    keys = {"kind": kind, "rate": RATE, "table_rate": TABLE_RATE, "schedule": "cosine", "clip_norm": CLIP}
    keys |= {"nesterov": "true"} if kind == "momentum" else {}
    penalties = [f"model.l2={L2}", f"model.weight_decay={DECAY}"]
    return [*(f"optimizer.{key}={value}" for key, value in keys.items()), *penalties, f"model.device={device}"]


@pytest.mark.parametrize("kind", OPTIMIZERS)
def test_steps_are_those_of_pytorch(trainer, batches, initial, kind, device):
    trained, log = trainer.train("Ranker", *keys_of(kind, device))
    torch.testing.assert_close(trained, loop(step_modules.Ranker(), initial, batches, kind), rtol=0, atol=1e-5)
    for name in ("user.weight", "item.weight", "item_bias.weight", "head.0.weight"):
        assert (trained[name] - initial[name]).abs().max() > 0.003, name
    assert "without a CUDA graph" not in log


@NEEDS_GPU
def test_a_branch_on_the_data_is_taken_in_each_step(trainer, batches, initial):
    trained, log = trainer.train("Branching", *keys_of("adam", "cuda"))
    torch.testing.assert_close(trained, loop(step_modules.Branching(), initial, batches, "adam"), rtol=0, atol=1e-5)
    assert "waits for the GPU" in log


@pytest.mark.parametrize(
    ("name", "device"),
    [("Random", "cpu"), *(pytest.param(name, "cuda", marks=NEEDS_GPU) for name in ("Random", "Dropout"))],
)
def test_rounds_change_no_bit(trainer, name, device):
    first, log = trainer.train(name, f"model.device={device}", "run.steps=1")
    assert ("without a CUDA graph" in log) == (device == "cuda" and name == "Random")
    # Such a job ignores the keys that would round or delay its parameters.
    other, _ = trainer.train(name, f"model.device={device}", "run.steps=23", "run.wire=bf16", "run.consistency=asp")
    torch.testing.assert_close(other, first, rtol=0, atol=0)


@pytest.mark.parametrize(
    ("name", "words"),
    [
        ("LateInfinity", ["round 20 (epoch 1, data shards", "NaN or Inf for the gradient of head.3.bias"]),
        ("LateChange", ["has changed the parameter head.3.bias"]),
    ],
)
def test_a_fault_within_a_round_is_named(trainer, name, words, device):
    ended, output = trainer.run(name, f"model.device={device}", "run.steps=50")
    assert ended.returncode != 0
    assert all(part in ended.stderr for part in words), ended.stderr
    assert not (output / "model").exists()
