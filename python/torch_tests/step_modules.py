"""The modules of test_steps.py."""

import json
import os
import random
from pathlib import Path

import torch
from torch import nn
from torch.nn import functional


class Order(nn.Module):
    """Appends the row numbers of each training batch to a file in XDG_CACHE_HOME, which a model process inherits."""

    def __init__(self):
        super().__init__()
        self.weight = nn.Parameter(torch.ones(1))

    def forward(self, number):
        if self.training:
            with Path(os.environ["XDG_CACHE_HOME"], "batches").open("a") as file:
                print(json.dumps(number.tolist()), file=file)
        return self.weight * number

    def loss(self, out):
        return 0 * out.mean()


class Ranker(nn.Module):
    """Has tables of two widths, of which one lacks a column of its dictionary, BatchNorm, and an unused layer."""

    def __init__(self):
        super().__init__()
        self.user = nn.Embedding(2, 4, sparse=True)
        self.item = nn.Embedding(2, 4, padding_idx=0, sparse=True)
        self.item_bias = nn.Embedding(2, 1, sparse=True)
        self.unused = nn.Linear(2, 2)
        self.frozen = nn.Linear(2, 2).requires_grad_(False)
        # Adam would turn the rounding errors in the gradient of a bias before BatchNorm into full steps.
        self.head = nn.Sequential(nn.Linear(14, 8, bias=False), nn.BatchNorm1d(8), nn.Tanh(), nn.Linear(8, 1))

    def forward(self, user, item, history, x):
        by_age = torch.arange(1, 4).unsqueeze(1) / 3
        parts = [self.user(user), self.item(item), (self.item(history) * by_age).sum(1), self.frozen(x).tanh()]
        return {"score": (self.head(torch.cat(parts, dim=1)) + self.item_bias(item)).squeeze(1)}

    def loss(self, out, rating):
        return functional.mse_loss(out["score"], rating)


class Branching(Ranker):
    """Decides by its data, which a CUDA graph would do only once."""

    def loss(self, out, rating):
        return (2 if rating[0] > 0 else 1) * super().loss(out, rating)


class Random(Ranker):
    """Has dropout, a buffer, and a draw from Python's generator, which a CUDA graph would make only once."""

    def __init__(self):
        super().__init__()
        self.register_buffer("mean", torch.zeros(()))

    def noise(self):
        return random.random()

    def loss(self, out, rating):
        self.mean = 0.9 * self.mean + 0.1 * rating.mean()
        score = functional.dropout(out["score"], 0.1, self.training)
        return self.noise() * functional.mse_loss(score, rating - self.mean)


class Dropout(Random):
    """Draws only on its device, so a CUDA graph can replay it."""

    def noise(self):
        return 1


class Late(Ranker):
    """Is the base of the modules that go wrong only after the probe batch."""

    def late(self):
        return (self.head[1].num_batches_tracked > 20).float()


class LateInfinity(Late):
    def loss(self, out, rating):
        # The root has an infinite slope at 0.
        return super().loss(out, rating) + (self.head[3].bias * 0 + 1 - self.late()).sqrt().sum()


class LateChange(Late):
    def loss(self, out, rating):
        self.head[3].bias.data.add_(self.late())
        return super().loss(out, rating)
