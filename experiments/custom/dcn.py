"""A deep and cross network (DCN-v2) for the clicks of tools/clicks. Parley and plain PyTorch train the same module."""

import torch
from torch import Tensor, nn

NUMBERS = [f"i{i}" for i in range(1, 14)]
CATEGORIES = [f"c{i}" for i in range(1, 27)]
WIDTH, CROSS_RANK, SPREAD = 16, 64, 0.01


class DCN(nn.Module):
    """Has a table for each categorical column, 3 low-rank cross layers and 2 hidden layers: 0.3M dense weights."""

    def __init__(self, rows: dict[str, int] | None = None, width: int = WIDTH) -> None:
        """Makes tables with the given numbers of rows. Parley sizes them itself."""
        super().__init__()
        rows = rows or dict.fromkeys(CATEGORIES, 10)
        self.tables = nn.ModuleDict({name: nn.Embedding(rows[name], width, sparse=True) for name in CATEGORIES})
        for weight in self.tables.parameters():
            nn.init.normal_(weight, std=SPREAD)
        inputs = len(NUMBERS) + width * len(CATEGORIES)
        self.cross = nn.ModuleList(
            nn.Sequential(nn.Linear(inputs, CROSS_RANK, bias=False), nn.Linear(CROSS_RANK, inputs)) for _ in range(3)
        )
        self.deep = nn.Sequential(nn.Linear(inputs, 256), nn.ReLU(), nn.Linear(256, 128), nn.ReLU())
        self.head = nn.Linear(inputs + 128, 1)

    def forward(self, **columns: Tensor) -> dict[str, Tensor]:
        numbers = torch.stack([columns[name] for name in NUMBERS], dim=1)
        first = torch.cat([numbers, *(self.tables[name](columns[name]) for name in CATEGORIES)], dim=1)
        crossed = first
        for layer in self.cross:
            crossed = first * layer(crossed) + crossed
        return {"logit": self.head(torch.cat([crossed, self.deep(first)], dim=1)).squeeze(1)}

    def loss(self, out: dict[str, Tensor], label: Tensor) -> Tensor:
        return nn.functional.binary_cross_entropy_with_logits(out["logit"], label)


def wide() -> DCN:
    """Returns the network with tables of 64 columns, which are larger than any node."""
    return DCN(width=64)
