"""A ranker that attends to a user's history, as in DIN. serving.py serves it in Parley and with ONNX Runtime."""

import torch
from torch import Tensor, nn

WIDTH = 32


class Ranker(nn.Module):
    def __init__(self) -> None:
        super().__init__()
        self.users = nn.Embedding(2, WIDTH)
        self.items = nn.Embedding(2, WIDTH, padding_idx=0)
        for table in (self.users, self.items):
            nn.init.normal_(table.weight, std=0.05)
        self.attention = nn.Sequential(nn.Linear(2 * WIDTH, 16), nn.ReLU(), nn.Linear(16, 1))
        self.layers = nn.Sequential(
            nn.Linear(3 * WIDTH, 128), nn.ReLU(), nn.Linear(128, 64), nn.ReLU(), nn.Linear(64, 1)
        )

    def forward(self, user: Tensor, item: Tensor, history: Tensor) -> dict[str, Tensor]:
        target, earlier = self.items(item), self.items(history)
        weights = self.attention(torch.cat([earlier, earlier * target.unsqueeze(1)], 2))
        interest = (weights * earlier).sum(1)
        return {"logit": self.layers(torch.cat([self.users(user), target, interest], 1)).squeeze(1)}

    def loss(self, out: dict[str, Tensor], click: Tensor) -> Tensor:
        return nn.functional.binary_cross_entropy_with_logits(out["logit"], click.float())
