"""Two towers whose items have a shop and two numbers, so that any number of them differ. retrieval.py serves it."""

import torch
from torch import Tensor, nn


class Towers(nn.Module):
    def __init__(self, width: int = 32) -> None:
        super().__init__()
        self.users = nn.Embedding(2, width)
        self.shops = nn.Embedding(2, width)
        self.numbers = nn.Sequential(nn.Linear(2, width), nn.Tanh())

    def user_vector(self, user: Tensor) -> Tensor:
        vector: Tensor = self.users(user)
        return vector

    def item_vector(self, shop: Tensor, price: Tensor, size: Tensor) -> Tensor:
        vector: Tensor = self.shops(shop) * self.numbers(torch.stack([price, size], 1))
        return vector

    def forward(self, user: Tensor, shop: Tensor, price: Tensor, size: Tensor) -> Tensor:
        return (self.user_vector(user) * self.item_vector(shop, price, size)).sum(1)

    def loss(self, out: Tensor, liked: Tensor) -> Tensor:
        return nn.functional.binary_cross_entropy_with_logits(out, liked.float())
