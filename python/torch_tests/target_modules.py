"""Modules whose outputs predict labels, for test_targets.py."""

import torch
from torch import nn
from torch.nn import functional


class Ranker(nn.Module):
    def __init__(self):
        super().__init__()
        self.items = nn.Embedding(2, 1)
        nn.init.zeros_(self.items.weight)
        self.layer = nn.Linear(1, 6)

    def forward(self, item, x):
        out = self.layer(x.unsqueeze(1))
        logit = out[:, 0] + self.items(item).squeeze(1)
        return {"logit": logit, "mean": out[:, 1:2], "log_rate": out[:, 2], "grades": out[:, 3:]}

    def loss(self, out, click):
        return functional.binary_cross_entropy_with_logits(out["logit"], click.float())


class Tasks(Ranker):
    def loss(self, out, click, price, visits, grade):
        known = ~price.isnan()
        of_clicks = super().loss(out, click)
        total = (
            of_clicks
            + torch.mean((out["mean"].squeeze(1)[known] - price[known]) ** 2)
            + functional.poisson_nll_loss(out["log_rate"], visits.float())
            + functional.cross_entropy(out["grades"], grade)
        )
        return {"loss": total, "of_clicks": of_clicks}


class Probability(Ranker):
    def forward(self, item, x):
        return {"logit": super().forward(item, x)["logit"].unsqueeze(1).sigmoid().squeeze(1)}
