"""The modules of test_retrieval.py."""

import torch
from torch import nn


class Towers(nn.Module):
    """Its vectors have many lengths, so that the cosine would rank the items otherwise."""

    def __init__(self):
        super().__init__()
        self.users = nn.Embedding(2, 7)
        self.items = nn.Embedding(2, 7, padding_idx=0)
        nn.init.normal_(self.users.weight, std=0.3)
        nn.init.normal_(self.items.weight, std=0.3)
        self.price = nn.Linear(1, 7)

    def user_vector(self, user, history):
        return self.users(user) + self.items(history).sum(1)

    def item_vector(self, item, price):
        return self.items(item) + self.price(price.unsqueeze(1))

    def parts(self, price):
        return {"double": 2 * price, "both": torch.stack([price, -price], 1)}

    def centered(self, item):
        return self.items(item) - self.items(item).mean(0)

    def passing_on(self, batch):
        return self.item_vector(**{name: batch[name] for name in ("item", "price")})

    def forward(self, user, history, item, price):
        return {"logit": (self.user_vector(user, history) * self.item_vector(item, price)).sum(1)}

    def loss(self, outputs, click):
        return nn.functional.binary_cross_entropy_with_logits(outputs["logit"], click.float())
