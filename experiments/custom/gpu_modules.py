"""The modules with which gpu.py checks unusual cases."""

import json
import os
import random
from pathlib import Path

import torch
from torch import Tensor, nn

from dcn import DCN

# The GPU memory that Capped may use.
CAP_BYTES = 330_000_000


class Order(nn.Module):
    """Appends the row numbers of each training batch to a file in XDG_CACHE_HOME, which a model process inherits."""

    def __init__(self) -> None:
        super().__init__()
        self.weight = nn.Parameter(torch.ones(1))

    def forward(self, number: Tensor) -> Tensor:
        if self.training:
            with Path(os.environ["XDG_CACHE_HOME"], "batches").open("a") as file:
                print(json.dumps(number.tolist()), file=file)
        return self.weight * number

    def loss(self, out: Tensor) -> Tensor:
        return 0 * out.mean()


class Uncapped(DCN):
    width = 64


class Capped(Uncapped):
    def __init__(self) -> None:
        super().__init__()
        if torch.cuda.is_available():
            torch.cuda.set_per_process_memory_fraction(CAP_BYTES / torch.cuda.mem_get_info()[1])


class Random(DCN):
    """Draws from Python's generator, which a CUDA graph would do only once."""

    def loss(self, out: dict[str, Tensor], label: Tensor) -> Tensor:
        return (2 * random.random() if self.training else 1) * super().loss(out, label)


class Branching(DCN):
    """Decides by its data, which a CUDA graph would do only once."""

    def loss(self, out: dict[str, Tensor], label: Tensor) -> Tensor:
        return (3 if self.training and label[0] > 0 else 1) * super().loss(out, label)


class Greedy(DCN):
    """Takes all memory of the GPU from its 100th step on."""

    def __init__(self) -> None:
        super().__init__()
        self.register_buffer("steps", torch.zeros(()))

    def loss(self, out: dict[str, Tensor], label: Tensor) -> Tensor:
        self.steps += 1
        taken = []
        while self.steps > 100:
            taken.append(label.new_empty(1 << 26))
        return super().loss(out, label)
