"""The loops in plain PyTorch that gpu.py measures. All rows are on the device before their time begins."""

import time
from collections.abc import Callable

import torch
from torch import Tensor

import plain
from dcn import CATEGORIES, DCN, NUMBERS
from plain import Columns

# Makes the function that takes a step on a batch. It gets the rates of the dense weights and of the tables.
Loop = Callable[[DCN, float, float], Callable[[Columns], None]]


def usual(module: DCN, rate: float, table_rate: float) -> Callable[[Columns], None]:
    """Is the loop of PyTorch's tutorials, with SparseAdam for the tables."""
    dense = [weight for name, weight in module.named_parameters() if not name.startswith("tables.")]
    optimizers = [torch.optim.Adam(dense, rate), torch.optim.SparseAdam(list(module.tables.parameters()), table_rate)]

    def step(batch: Columns) -> None:
        module.zero_grad()
        plain.loss_of(module, module, batch).backward()
        for optimizer in optimizers:
            optimizer.step()

    return step


def tuned(module: DCN, rate: float, table_rate: float) -> Callable[[Columns], None]:
    """Is rewritten for speed: it looks up one table for all columns, and replays a CUDA graph.

    Its sums have no fixed order, so its runs are not reproducible.
    """
    sizes = [len(table.weight) for table in module.tables.values()]
    weights = torch.cat([table.weight.detach() for table in module.tables.values()])
    for table, own in zip(module.tables.values(), weights.split(sizes), strict=True):
        table.weight.data = own
    means, squares, sums = (torch.zeros_like(weights) for _ in range(3))
    firsts = torch.tensor([0, *sizes[:-1]], device=weights.device).cumsum(0)
    steps = weights.new_zeros(())
    dense = [weight for name, weight in module.named_parameters() if not name.startswith("tables.")]
    optimizer = torch.optim.Adam(dense, rate, fused=True, capturable=weights.is_cuda)

    def update(numbers: Tensor, ids: Tensor, label: Tensor) -> None:
        at = (ids + firsts).flatten()
        rows = weights[at].requires_grad_()
        optimizer.zero_grad()
        module.loss(module.dense(torch.cat([numbers, rows.view(len(ids), -1)], dim=1)), label).backward()
        optimizer.step()
        gradient = sums.index_add_(0, at, rows.grad)[at]  # so the repeats of an id all write the same values
        sums.index_fill_(0, at, 0)
        steps.add_(1)
        means[at] = mean = means[at].lerp(gradient, 0.1)
        squares[at] = square = squares[at].lerp(gradient.square(), 0.001)
        size = table_rate * (1 - 0.999**steps).sqrt() / (1 - 0.9**steps)
        weights[at] = rows.detach() - size * mean / (square.sqrt() + 1e-8)

    graphs: dict[int, tuple[torch.cuda.CUDAGraph, list[Tensor]]] = {}

    def step(batch: Columns) -> None:
        arrays = [*(torch.stack([batch[name] for name in names], 1) for names in (NUMBERS, CATEGORIES)), batch["label"]]
        rows = len(batch["label"])
        if rows in graphs:
            graph, held = graphs[rows]
            for target, source in zip(held, arrays, strict=True):
                target.copy_(source)
            graph.replay()
            return
        update(*arrays)
        if weights.is_cuda:
            graphs[rows] = (torch.cuda.CUDAGraph(), [array.clone() for array in arrays])
            with torch.cuda.graph(graphs[rows][0]):
                update(*graphs[rows][1])

    return step


def rows_per_second(step: Callable[[Columns], None], rows: Columns, batches: list[list[int]]) -> float:
    """Trains on the given rows of each batch. The first batches, which load the libraries, are not timed."""
    untimed = 20
    device = rows["label"].device
    order = torch.tensor([row for batch in batches for row in batch], device=device)
    parts = {name: values[order].split([len(batch) for batch in batches]) for name, values in rows.items()}
    began = 0.0
    for i in range(len(batches)):
        if i == untimed:
            began = finished(device)
        step({name: values[i] for name, values in parts.items()})
    return sum(map(len, batches[untimed:])) / (finished(device) - began)


def finished(device: torch.device) -> float:
    """Waits for the device, and returns the time."""
    torch.zeros(1, device=device).item()
    return time.monotonic()
