"""A module with dropout and BatchNorm, for the data of the Go package testmodel."""

import time

import torch
from torch import nn


class Clicks(nn.Module):
    def __init__(self):
        super().__init__()
        self.user = nn.Embedding(2, 4)
        self.item = nn.Embedding(2, 4, padding_idx=0)
        self.layers = nn.Sequential(nn.Linear(15, 32), nn.BatchNorm1d(32), nn.GELU(), nn.Dropout(0.2), nn.Linear(32, 1))

    def forward(self, user, item, history, x):
        time.sleep(0.01)  # so that the job lasts long enough to be disturbed
        inputs = torch.cat([self.user(user), self.item(item), self.item(history).mean(1), x], 1)
        return {"logit": self.layers(inputs).squeeze(1)}

    def loss(self, outputs, click):
        return nn.functional.binary_cross_entropy_with_logits(outputs["logit"], click)
