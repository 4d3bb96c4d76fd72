"""A two-tower recommender. It is plain PyTorch, and knows nothing of Parley."""

import torch
from torch import Tensor, nn
from torch.nn import functional

WIDTH = 16
TEMPERATURE = 0.4


class Tower(nn.Module):
    """Maps ids to vectors of length 1."""

    def __init__(self) -> None:
        super().__init__()
        self.table = nn.Embedding(2, WIDTH)  # Parley gives it a row for each id in the data.
        nn.init.normal_(self.table.weight, std=0.05)
        self.project = nn.Linear(WIDTH, WIDTH, bias=False)

    def forward(self, ids: Tensor) -> Tensor:
        return functional.normalize(self.project(self.table(ids)), dim=1)


class Recommender(nn.Module):
    """Scores a customer and a product by the cosine of their vectors."""

    def __init__(self) -> None:
        super().__init__()
        self.customers = Tower()
        self.products = Tower()

    # The arguments of all methods are named after the columns of the data.
    def taste(self, customer: Tensor) -> Tensor:
        return self.customers(customer)

    def offer(self, product: Tensor) -> Tensor:
        return self.products(product)

    # The keys name the outputs of parley predict.
    def forward(self, customer: Tensor, product: Tensor) -> dict[str, Tensor]:
        taste, offer = self.taste(customer), self.offer(product)
        return {"score": (taste * offer).sum(dim=1), "taste": taste, "offer": offer}

    def loss(self, outputs: dict[str, Tensor], product: Tensor) -> Tensor:
        """Each customer must pick the product of their order from those of the whole batch."""
        logits = outputs["taste"] @ outputs["offer"].T / TEMPERATURE
        # A best seller is in the batch many times, so it would be pushed away from everyone more often than other
        # products. Counting each product once undoes that.
        copies = (product.unsqueeze(0) == product.unsqueeze(1)).sum(dim=0)
        return functional.cross_entropy(logits - copies.log(), torch.arange(len(product)))
