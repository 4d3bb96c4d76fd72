"""Predicts a click from the vectors of a user and an item."""

from torch import Tensor, nn


class Clicks(nn.Module):
    def __init__(self) -> None:
        super().__init__()
        self.users = nn.Embedding(100, 32)  # Parley gives each table a row for each id.
        self.items = nn.Embedding(100, 32)
        for weight in self.parameters():
            nn.init.normal_(weight, std=0.05)
        self.head = nn.Linear(32, 1)

    def forward(self, user: Tensor, item: Tensor) -> dict[str, Tensor]:
        return {"logit": self.head(self.users(user) * self.items(item)).squeeze(1)}

    def loss(self, outputs: dict[str, Tensor], clicked: Tensor) -> Tensor:
        return nn.functional.binary_cross_entropy_with_logits(outputs["logit"], clicked)
