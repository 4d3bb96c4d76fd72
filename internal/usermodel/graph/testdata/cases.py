"""Each method is a case of torch_test.go. x has 6 floats, history 4 ids of the table, and n an integer from 0 to 9."""

import datetime
import itertools
import math
import time

import torch
from torch import nn
from torch.nn import functional

CALLS = itertools.count()


class Cases(nn.Module):
    def __init__(self):
        super().__init__()
        self.items = nn.Embedding(2, 6, padding_idx=0)
        self.bags = nn.EmbeddingBag(2, 6, mode="mean", padding_idx=0)
        self.small = nn.Embedding(10, 6)
        self.sums = nn.EmbeddingBag(10, 6, mode="sum")
        activations = [nn.ReLU(inplace=True), nn.GELU(), nn.SiLU(), nn.LeakyReLU(0.2), nn.PReLU(6), nn.Softplus()]
        activations += [nn.Tanh(), nn.Sigmoid(), nn.Dropout(), nn.LayerNorm(6), nn.BatchNorm1d(6), nn.LogSoftmax(1)]
        self.layers = nn.ModuleList(nn.Sequential(nn.Linear(6, 6), layer) for layer in activations)
        self.heads = nn.MultiheadAttention(6, 2, batch_first=True)
        self.channels = nn.BatchNorm1d(4)
        for tensor in itertools.chain(self.layers.parameters(), self.channels.parameters(), self.buffers()):
            if tensor.is_floating_point():
                nn.init.uniform_(tensor, 0.2, 1)

    def forward(self, x):
        return [layer(x) for layer in self.layers]

    def loss(self, out):
        return out[0].mean()

    def attention(self, x, history):
        earlier = self.items(history) + self.small(torch.arange(4))
        scores = (earlier @ x.unsqueeze(2)).squeeze(2) / math.sqrt(6)
        weights = scores.masked_fill(history == 0, -(2**32) + 1).softmax(1)
        return torch.einsum("bl,bld->bd", weights, earlier), self.channels(earlier), earlier.softmax(1)

    def sequences(self, x, history):
        earlier = self.items(history)
        first = (history == 0) & (torch.arange(4) > 0)
        attended, weights = self.heads(x.unsqueeze(1), earlier, earlier, key_padding_mask=first)
        heads = earlier.view(-1, 4, 2, 3).transpose(1, 2)
        masked = functional.scaled_dot_product_attention(heads, heads * 2, heads, (history > 0)[:, None, None])
        causal = functional.scaled_dot_product_attention(heads, heads, heads + 1, is_causal=True, scale=0.3)
        return attended, weights, masked, causal

    def picking(self, x, history):
        earlier = self.items(history)
        rows, columns = torch.triu_indices(4, 4, 1)
        pairs = torch.bmm(earlier, earlier.transpose(1, 2))[:, rows, columns]
        return pairs, x.index_select(1, rows), x.t().flip(0), earlier.max(1).values, x.max()

    def best_position(self, x):
        return x.max(1).indices

    def pooling(self, history, n):
        known = (history > 0).unsqueeze(2)
        mean = (self.items(history) * known).sum(1) / known.sum(1).clamp(min=1)
        return mean, self.bags(history), self.sums(torch.stack([n, 9 - n], 1)), self.items(history).amax(1)

    def layouts(self, x, n):
        first, second = x.chunk(2, 1)
        joined = torch.cat([second, x[:, ::2], n.unsqueeze(1), torch.ones(len(x), 1)], -1)
        return joined.t().reshape(-1), first.repeat(2, 1, 3), x.t() @ x, x.t().exp().t(), x.unfold(1, 3, 2).mean(2)

    def in_place(self, x):
        out = x.new_zeros(len(x), 6)
        view = out[:, 1:4]
        view += x[:, :3]
        out[:, 5] = x[:, 0]
        before = x.clone()
        x.mul_(2).clamp_(-1, 1)
        scale = torch.ones(6)
        scaled = before * scale
        scale += 1
        return out, x, before, scaled * scale

    def arithmetic(self, x, n):
        flags = ~(x > 0.5) & (x >= -1) | (x != x)
        whole = (3 * x).long() * -n.unsqueeze(1)
        positive = x.abs() + 0.1
        roots = positive.log() + positive.log1p() + positive.rsqrt() + positive**0.5 + 1 / positive - x**2
        others = torch.where(x <= 0, -x, x.erf()) + torch.maximum(x, x.mean()) + torch.minimum(x, x.sum(0))
        others = others + x.sigmoid().logit() + (60 * (x > 0) - 30.0).sigmoid().logit(1e-6)
        return flags, whole, (1 / whole).tanh(), roots, others, functional.normalize(x), n.bool(), x + torch.rand(6)

    def by_rows(self, x):
        return x + 1 if len(x) > 2 else x

    def large_integers(self, n):
        return (n + (1 << 23)) * 3 - (1 << 23) - (1 << 23) - (1 << 23)

    def beyond_the_embedding(self, n):
        return self.small(n * 5)

    def not_finite(self, n):
        return n / 0

    def branch(self, x):
        return x if x.sum() > 0 else -x

    def caught(self, x):
        try:
            return x * x.max().item()
        except Exception:
            return x

    def listed(self, n):
        return torch.tensor([value % 3 for value in n.tolist()])

    def selected(self, x):
        return x + x[x > 0].sum()

    def clock(self, x):
        return x + time.time() // 1e9

    def calendar(self, x):
        return x + datetime.datetime.now().year

    def counting(self, x):
        return x + next(CALLS)

    def table_rows(self, history):
        return self.items(history) / len(self.items.weight)

    def whole_table(self, x):
        return x + self.items.weight.mean(0)

    def into_constant(self, x):
        out = torch.zeros(x.shape)
        out += x
        return out

    def rounding(self, n):
        return torch.div(n, 3, rounding_mode="floor")

    def remembering(self, x):
        last = getattr(self, "last", x)
        self.last = x
        return x + last

    def doubles(self, x):
        return x.double().exp()
