"""Modules for the Go tests and benchmarks of the exchange with PyTorch."""

import random
import sys
import time

import torch
from torch import nn


class Mixed(nn.Module):
    """Has the columns of package testmodel, and most kinds of tables and tensors."""

    def __init__(self) -> None:
        super().__init__()
        self.item = nn.Embedding(1000, 4, padding_idx=0, sparse=True)
        self.user = nn.EmbeddingBag(2, 4)
        self.position = nn.Embedding(5, 4, sparse=True)
        self.norm = nn.BatchNorm1d(3)
        self.first, self.second = nn.Linear(4, 4), nn.Linear(4, 4)
        self.second.weight = self.first.weight
        self.projection = nn.Linear(3, 4, bias=False).requires_grad_(False)
        self.dropout = nn.Dropout(0.2)
        print("made under the name", __name__)

    def forward(
        self, user: torch.Tensor, item: torch.Tensor, history: torch.Tensor, x: torch.Tensor
    ) -> dict[str, torch.Tensor]:
        past = (self.item(history) * self.position(torch.arange(5))).mean(1)
        query = self.user(user[:, None]) + past + self.projection(self.norm(x))
        query = self.second(self.dropout(self.first(query).tanh()))
        noise = random.random() if self.training else 0.0
        return {"logit": (query * self.item(item)).sum(1) + noise, "columns": query.T}

    def loss(self, out: dict[str, torch.Tensor], click: torch.Tensor) -> torch.Tensor:
        return nn.functional.binary_cross_entropy_with_logits(out["logit"], click)  # fails for integers


class CrossNetwork(nn.Module):
    """A DCN of the usual size for click logs, with 26 tables and 13 numbers."""

    def __init__(self) -> None:
        super().__init__()
        self.tables = nn.ModuleDict({f"c{i:02}": nn.Embedding(200, 16) for i in range(26)})
        width = 26 * 16 + 13
        self.cross = nn.ModuleList(nn.Linear(width, width) for _ in range(2))
        self.deep = nn.Sequential(nn.Linear(width, 256), nn.ReLU(), nn.Linear(256, 128), nn.ReLU())
        self.head = nn.Linear(width + 128, 1)

    def forward(self, **columns: torch.Tensor) -> torch.Tensor:
        parts = [table(columns[name]) for name, table in self.tables.items()]
        h = first = torch.cat([*parts, *(columns[f"n{i:02}"][:, None] for i in range(13))], 1)
        for layer in self.cross:
            h = first * layer(h) + h
        logit: torch.Tensor = self.head(torch.cat([h, self.deep(first)], 1))[:, 0]
        return logit

    def loss(self, logit: torch.Tensor, click: torch.Tensor) -> torch.Tensor:
        return nn.functional.binary_cross_entropy_with_logits(logit, click)


def time_cross_network(rows: int, batches: int) -> float:
    """Returns the nanoseconds that PyTorch itself takes for the gradients of a batch."""
    torch.set_num_threads(1)
    module = CrossNetwork()
    columns = {f"c{i:02}": torch.randint(200, (rows,)) for i in range(26)}
    columns.update({f"n{i:02}": torch.randn(rows) for i in range(13)})
    click = torch.rand(rows)
    for batch in range(-5, batches):
        if batch == 0:
            began = time.perf_counter_ns()
        module.zero_grad()
        torch.autograd.backward(module.loss(module(**columns), click))
    return (time.perf_counter_ns() - began) / batches


if __name__ == "__main__":
    print(time_cross_network(int(sys.argv[1]), int(sys.argv[2])))
