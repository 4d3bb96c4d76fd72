"""A deep and cross network (DCN-v2) for the clicks of tools/clicks. Parley and plain PyTorch train the same module."""

import itertools

import torch
from torch import Tensor, nn

NUMBERS = [f"i{i}" for i in range(1, 14)]
CATEGORIES = [f"c{i}" for i in range(1, 27)]
SPREAD = 0.01


class DCN(nn.Module):
    """Has a table for each categorical column, 3 low-rank cross layers and 2 hidden layers: 0.3M dense weights."""

    width = 16
    cross_rank = 64
    hidden: tuple[int, ...] = (256, 128)

    def __init__(self, rows: dict[str, int] | None = None) -> None:
        """Makes tables with the given numbers of rows. Parley sizes them itself."""
        super().__init__()
        width, rank = self.width, self.cross_rank
        rows = rows or dict.fromkeys(CATEGORIES, 10)
        self.tables = nn.ModuleDict({name: nn.Embedding(rows[name], width, sparse=True) for name in CATEGORIES})
        for weight in self.tables.parameters():
            nn.init.normal_(weight, std=SPREAD)
        inputs = len(NUMBERS) + width * len(CATEGORIES)
        self.cross = nn.ModuleList(
            nn.Sequential(nn.Linear(inputs, rank, bias=False), nn.Linear(rank, inputs)) for _ in range(3)
        )
        self.deep = nn.Sequential()
        for before, after in itertools.pairwise([inputs, *self.hidden]):
            self.deep.extend([nn.Linear(before, after), nn.ReLU()])
        self.head = nn.Linear(inputs + self.hidden[-1], 1)

    def forward(self, **columns: Tensor) -> dict[str, Tensor]:
        numbers = torch.stack([columns[name] for name in NUMBERS], dim=1)
        return self.dense(torch.cat([numbers, *(self.tables[name](columns[name]) for name in CATEGORIES)], dim=1))

    def dense(self, first: Tensor) -> dict[str, Tensor]:
        crossed = first
        for layer in self.cross:
            crossed = first * layer(crossed) + crossed
        return {"logit": self.head(torch.cat([crossed, self.deep(first)], dim=1)).squeeze(1)}

    def loss(self, out: dict[str, Tensor], label: Tensor) -> Tensor:
        return nn.functional.binary_cross_entropy_with_logits(out["logit"], label)


class Shallow(DCN):
    """Has the same parameters, but skips the layers, so that the work around the steps is quick to measure."""

    def dense(self, first: Tensor) -> dict[str, Tensor]:
        return {"logit": first.mean(1) + sum(weight.mean() for weight in self.deep.parameters())}


class Wide(DCN):
    """Has tables that are larger than any node."""

    width = 64


class Large(DCN):
    """Has 8.5M dense weights."""

    width = 64
    cross_rank = 512
    hidden = (1024, 1024, 512, 256)
