"""The modules of test_differential.py, whose layers, options, initializers and habits follow from a seed."""

import math
import random

import torch
from torch import nn
from torch.nn import functional
from torch.nn.utils import parametrizations, prune

WIDTH = 6

INITIALIZERS = [
    lambda weight, rows: None,
    lambda weight, rows: nn.init.normal_(weight, std=0.05),
    lambda weight, rows: nn.init.normal_(weight[1:], mean=0.2, std=WIDTH**-0.5),
    lambda weight, rows: nn.init.uniform_(weight, -0.1, 0.3),
    lambda weight, rows: nn.init.trunc_normal_(weight, std=0.2, a=-0.1, b=0.4),
    lambda weight, rows: nn.init.constant_(weight, 0.25),
    lambda weight, rows: nn.init.xavier_normal_(weight.data),
    lambda weight, rows: nn.init.xavier_uniform_(weight, gain=1.5),
    lambda weight, rows: nn.init.kaiming_uniform_(weight),
    lambda weight, rows: nn.init.kaiming_normal_(weight, mode="fan_out"),
    lambda weight, rows: weight.data.mul_(0.1),
    lambda weight, rows: weight.data.uniform_(-math.sqrt(1 / rows), math.sqrt(1 / rows)),
    lambda weight, rows: weight.data.copy_(torch.rand(rows, WIDTH) / 2 - 0.25),
    lambda weight, rows: setattr(weight, "data", torch.randn(rows, WIDTH) / math.sqrt(rows)),
]


class Sequence(nn.Module):
    """Runs a layer for sequences over the halves of each row."""

    def __init__(self, layer):
        super().__init__()
        self.layer = layer

    def forward(self, h):
        out = self.layer(h.reshape(len(h), 2, WIDTH // 2))
        return (out[0] if isinstance(out, tuple) else out).flatten(1)


class Tied(nn.Module):
    def __init__(self):
        super().__init__()
        self.first, self.second = linear(), linear()
        self.second.weight = self.first.weight

    def forward(self, h):
        return self.second(self.first(h).tanh())


class Centered(nn.Module):
    """Has a buffer that follows the batches, and one that float32 cannot hold."""

    def __init__(self):
        super().__init__()
        self.register_buffer("mean", torch.zeros(WIDTH))
        self.register_buffer("origin", torch.tensor(1_700_000_001, dtype=torch.float64))

    def forward(self, h):
        if self.training:
            self.mean = 0.8 * self.mean + 0.2 * h.detach().mean(0)
        return h - self.mean + (self.origin - 1_700_000_000).float() / 10


class Hooked(nn.Linear):
    def __init__(self):
        super().__init__(WIDTH, WIDTH)
        self.weight.register_hook(lambda gradient: gradient.clamp(-0.01, 0.01))


def linear():
    return nn.Linear(WIDTH, WIDTH)


LAYERS = [
    linear,
    Tied,
    Centered,
    Hooked,
    nn.Tanh,
    nn.GELU,
    nn.PReLU,
    lambda: nn.Dropout(0.2),
    lambda: nn.LayerNorm(WIDTH),
    lambda: nn.BatchNorm1d(WIDTH),
    lambda: nn.BatchNorm1d(WIDTH, momentum=None, affine=False),
    lambda: linear().requires_grad_(False),
    lambda: parametrizations.weight_norm(linear()),
    lambda: parametrizations.spectral_norm(linear()),
    lambda: nn.utils.spectral_norm(linear()),
    lambda: prune.l1_unstructured(linear(), "weight", 0.3),
    lambda: Sequence(nn.GRU(WIDTH // 2, WIDTH // 2, batch_first=True)),
    lambda: Sequence(nn.Conv1d(2, 2, 3, padding=1)),
    lambda: Sequence(nn.TransformerEncoderLayer(WIDTH // 2, 1, 4, batch_first=True)),
]

# What Parley cannot compute as PyTorch does. One module in HABIT_RARITY has each.
HABITS = ["view", "buffer view", "kept table", "counter", "pretrained"]
HABIT_RARITY = 70


class Random(nn.Module):
    """rows is the declared size of its tables, which changes none of its choices."""

    def __init__(self, seed, rows):
        super().__init__()
        choices = random.Random(seed)
        self.habit = (HABITS + [""] * HABIT_RARITY)[seed % HABIT_RARITY]
        self.user = nn.Embedding(rows, WIDTH, **table_options(choices))
        self.history = nn.EmbeddingBag(rows, WIDTH, mode=choices.choice(["sum", "mean"]), padding_idx=0)
        if choices.random() < 0.5:
            self.history = nn.Embedding(rows, WIDTH, **table_options(choices))
        for table in (self.user, self.history):
            choices.choice(INITIALIZERS)(table.weight, rows)
        if self.habit == "pretrained":
            self.user.weight.data.copy_(torch.arange(rows * WIDTH).view(rows, WIDTH).sin())
        self.kind = nn.Embedding(4, WIDTH, **table_options(choices))
        self.numbers = nn.Linear(2, WIDTH)
        self.layers = nn.Sequential(*(choices.choice(LAYERS)() for _ in range(choices.randint(1, 4))))
        self.head = nn.Linear(WIDTH, 2)
        self.unused = linear()
        self.kept = {"view": self.numbers.weight.t(), "kept table": self.user.weight}
        if self.habit == "buffer view":
            self.register_buffer("teacher", self.numbers.weight.detach())
        self.steps = 0

    def forward(self, user, history, kind, x):
        interest = self.history(history)
        h = self.user(user) + (interest.mean(1) if interest.dim() == 3 else interest) + self.kind(kind)
        h = h + (x @ self.kept["view"] if self.habit == "view" else self.numbers(x))
        if self.habit == "buffer view":
            h = h + x @ self.teacher.t()
        if self.habit == "counter":
            self.steps += 1
            h = h * (1 + (self.steps > 20) / self.steps)
        return self.head(self.layers(h))

    def loss(self, out, rating, rare):
        loss = functional.mse_loss(out[:, 0], rating) + functional.cross_entropy(out, rare)
        return loss + self.kept["kept table"].square().sum() if self.habit == "kept table" else loss


def table_options(choices):
    return choices.choice(
        [{}, {}, {"padding_idx": 0}, {"max_norm": 0.5}, {"max_norm": 1.0, "norm_type": 1}, {"scale_grad_by_freq": True}]
    )
