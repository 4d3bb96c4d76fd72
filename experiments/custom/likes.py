"""A factorization with biases that predicts whether a user likes a movie. daily.py trains it."""

from torch import Tensor, nn


class Likes(nn.Module):
    def __init__(self, users: int = 2, items: int = 2, width: int = 16) -> None:
        """Makes tables with the given numbers of rows. The first value of a row is its bias."""
        super().__init__()
        self.users = nn.Embedding(users, 1 + width, sparse=True)
        self.items = nn.Embedding(items, 1 + width, sparse=True)
        for table in (self.users, self.items):
            nn.init.normal_(table.weight, std=0.01)

    def forward(self, user: Tensor, item: Tensor) -> dict[str, Tensor]:
        of_user, of_item = self.users(user), self.items(item)
        return {"logit": of_user[:, 0] + of_item[:, 0] + (of_user[:, 1:] * of_item[:, 1:]).sum(1)}

    def loss(self, out: dict[str, Tensor], liked: Tensor) -> Tensor:
        return nn.functional.binary_cross_entropy_with_logits(out["logit"], liked.float())
