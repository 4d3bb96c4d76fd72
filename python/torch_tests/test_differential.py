"""Random modules train as in a PyTorch loop with sparse updates of the tables, or are refused.

A process takes seconds to start, so the test plays Parley's part, and calls the server's code in its own process.
test_steps.py compares whole jobs with such a loop.
"""

import math
import random
import sys
from pathlib import Path

import pytest
import random_modules
import torch

sys.path.append(str(Path(__file__).parents[2] / "internal/usermodel/modelprocess"))
from parley_server.errors import UsageError
from parley_server.initializers import divisor
from parley_server.model import Model
from parley_server.steps import Stepper

MODULES, STEPS, BATCH = 70, 30, 8
DECLARED_ROWS, ROWS = 5, 40
TABLES = ["history", "user"]
RATE = 0.02
EPSILON = 1e-3  # A smaller one would turn the rounding errors of a gradient that is 0 into full steps.
OPTIMIZERS = {
    "sgd": lambda dense, tables: [torch.optim.SGD(dense + tables, RATE)],
    "adagrad": lambda dense, tables: [torch.optim.Adagrad(dense + tables, RATE, eps=EPSILON)],
    "adam": lambda dense, tables: [
        torch.optim.Adam(dense, RATE, eps=EPSILON),
        torch.optim.SparseAdam(tables, RATE, eps=EPSILON),
    ],
}


def make_batches(seed):
    """A third of the batches have no label for the second task."""
    torch.manual_seed(seed)
    return [
        {
            "user": torch.randint(2, ROWS, (BATCH,)),
            "history": torch.randint(2, ROWS, (BATCH, 3)) * (torch.rand(BATCH, 3) < 0.7),
            "kind": torch.randint(4, (BATCH,)),
            "rare": torch.randint(2, (BATCH,)).where(torch.rand(BATCH) < 0.13, -100),
            "x": torch.randn(BATCH, 2),
            "rating": torch.randn(BATCH),
        }
        for _ in range(STEPS)
    ]


def renumbered(batch):
    """Returns the rows that a batch uses of each table, and the batch with positions among these."""
    rows = {name: torch.cat([torch.tensor([0]), batch[name].flatten()]).unique() for name in TABLES}
    return rows, batch | {name: torch.searchsorted(rows[name], batch[name]) for name in TABLES}


def start(seed, tables, batch):
    """Returns the server's model, which has passed the inspection."""
    settings = {"file": "random_modules.py", "name": "Random", "args": {"seed": seed, "rows": DECLARED_ROWS}}
    model = Model({"torch": settings, "seed": seed, "tables": TABLES})
    rows, inputs = renumbered(batch)
    for name in TABLES:
        model.tables[name].load(tables[name][rows[name]])
    model.answer({"type": "inspect", "inspection": {"single": True}}, inputs)
    return model


def train_in_parley(model, tables, batches, kind):
    """Takes one round of steps, and returns the tensors."""
    parameters, buffers = ([d for d in model.variables if d.role == role] for role in ("parameter", "buffer"))
    optimizer = {"kind": kind, "rate": RATE, "table_rate": RATE, "beta1": 0.9, "beta2": 0.999, "epsilon": EPSILON}
    layout = {"tables": TABLES, "parameters": [d.name for d in parameters], "buffers": [d.name for d in buffers]}
    layout["optimizer"] = optimizer | {"clip_norm": 0, "l2": 0, "weight_decay": 0}
    columns = {"float": ["x", "rating"], "integer": ["kind", "rare"], "id": TABLES}
    lengths = {"x": 2, "history": 3}
    layout["inputs"] = [{"name": n, "type": t, "length": lengths.get(n)} for t in columns for n in columns[t]]

    weights = [torch.cat([*(tables[name] for name in TABLES), torch.zeros(1, random_modules.WIDTH)])]
    weights += [torch.cat([torch.empty(0), *(d.received.flatten() for d in group)]) for group in (parameters, buffers)]
    accumulators = list(OPTIMIZERS).index(kind)
    stepper = Stepper(model)
    stepper.host = [torch.stack([values] + [torch.zeros_like(values)] * accumulators) for values in weights]
    stepper.load({"layout": layout})
    for number, batch in enumerate(batches):
        rows, inputs = renumbered(batch)
        arrays = [torch.cat([inputs[name].flatten() for name in names]) for names in columns.values()]
        positions = torch.cat([rows[name] + i * ROWS for i, name in enumerate(TABLES)])
        step = {"number": number, "schedule": 1, "sizes": [len(rows[name]) for name in TABLES]}
        stepper.step({"rows": BATCH, "seed": number, "step": step}, [*arrays, positions])
    stored = dict(stepper.store()[1])
    assert stored["loss"].isfinite().all()

    tensors = {f"{name}.weight": rows for name, rows in zip(TABLES, stored["state/0/0"].split(ROWS), strict=True)}
    for group, values in ((parameters, stored["state/0/1"]), (buffers, stored["state/0/2"])):
        parts = values.split([d.memory.numel() for d in group]) if group else []
        tensors |= {d.name: part.view(d.memory.shape) for d, part in zip(group, parts, strict=True)}
    return tensors


def train_in_pytorch(seed, tables, batches, kind):
    torch.manual_seed(seed)
    module = random_modules.Random(seed, DECLARED_ROWS)
    sparse = {name: getattr(module, name).weight for name in TABLES}
    for name, weight in sparse.items():
        weight.data = tables[name].clone()
    dense = [p for name, p in module.named_parameters() if name.partition(".")[0] not in TABLES]
    optimizers = OPTIMIZERS[kind](dense, list(sparse.values()))
    for number, batch in enumerate(batches):
        torch.manual_seed(number)
        module.zero_grad()
        inputs = dict(batch)
        labels = {name: inputs.pop(name) for name in ("rating", "rare")}
        module.loss(module(**inputs), **labels).backward()
        for name, weight in sparse.items():
            rows = batch[name].unique()
            weight.grad = torch.sparse_coo_tensor(rows[None], weight.grad[rows], weight.shape)
        for optimizer in optimizers:
            optimizer.step()
    return {name: values.float() for name, values in module.state_dict().items()}


def check_draws(seed, model):
    """The description of each table gives the quantiles of the module's own initializer for a large table."""
    rows = 2000
    module = random_modules.Random(seed, rows)
    for name in TABLES:
        table, weight = model.tables[name].description, getattr(module, name).weight.detach()[1:]
        drawn = torch.randn(100_000) if table["normal"] else math.sqrt(12) * (torch.rand(100_000) - 0.5)
        low, high = table.get("bounds", (-math.inf, math.inf))
        spread = table["spread"] / divisor(table["scaling"], rows, table["width"])
        drawn = table["mean"] + spread * drawn[(low <= drawn) & (drawn <= high)]
        shares = torch.tensor([0.02, 0.25, 0.5, 0.75, 0.98])
        torch.testing.assert_close(drawn.quantile(shares), weight.quantile(shares), rtol=0, atol=0.12 * spread + 1e-7)


@pytest.mark.filterwarnings("ignore")
def test_random_modules_train_as_in_pytorch_or_are_refused(monkeypatch):
    monkeypatch.chdir(Path(__file__).parent)
    monkeypatch.setattr(sys, "path", list(sys.path))
    monkeypatch.setattr(sys, "argv", list(sys.argv))
    refusals = {}
    for seed in range(MODULES):
        batches = make_batches(seed)
        tables = {name: 0.3 * torch.randn(ROWS, random_modules.WIDTH) for name in TABLES}
        kind = random.Random(-seed).choice(list(OPTIMIZERS))
        try:
            model = start(seed, tables, batches[0])
        except UsageError as error:
            refusals[seed] = str(error)
            continue
        try:
            check_draws(seed, model)
            got, want = train_in_parley(model, tables, batches, kind), train_in_pytorch(seed, tables, batches, kind)
            torch.testing.assert_close(got, {name: want[name] for name in got}, rtol=1e-4, atol=1e-4)
        except AssertionError as error:
            error.add_note(f"seed {seed}, {kind}: {model.module}")
            raise
    assert 0 < len(refusals) <= MODULES / 10, refusals
