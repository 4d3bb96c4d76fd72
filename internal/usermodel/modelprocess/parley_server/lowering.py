"""Expresses PyTorch's operators by the steps of a graph.

A rule gets the graph, the result that PyTorch has computed, and the operator's arguments. It returns a tensor with the
values of the result. A rule has no argument that it does not honor, so an unknown one is refused.
"""

from __future__ import annotations

import math
from collections.abc import Callable
from typing import Any

import torch
from torch import Tensor

from .graph import Graph, UntraceableError, address, empty

Rule = Callable[..., Tensor]


def require(holds: object) -> None:
    if not holds:
        raise UntraceableError


def elementwise(op: str) -> Rule:
    return lambda g, out, *operands: g.apply(op, *operands)


def swapped(op: str) -> Rule:
    return lambda g, out, a, b: g.apply(op, b, a)


def logical(op: str) -> Rule:
    def rule(g: Graph, out: Tensor, *operands: Any) -> Tensor:
        require(all(isinstance(x, Tensor) and x.dtype == torch.bool for x in operands))
        return g.apply(op, *operands) if len(operands) == 2 else g.apply(op, *operands, 0)

    return rule


def additive(op: str) -> Rule:
    def rule(g: Graph, out: Tensor, a: Any, b: Any, *, alpha: float = 1) -> Tensor:
        require(alpha == 1 and out.dtype != torch.bool)
        return g.apply(op, a, b)

    return rule


def converted(g: Graph, out: Tensor, x: Any, *_layout: Any, **_type: Any) -> Tensor:
    """Gives values the type and the shape of the result."""
    x = g.resolve(x) if isinstance(x, Tensor) and x.dtype == out.dtype else as_type(g, x, out.dtype)
    return x.expand(out.shape)


def as_type(g: Graph, x: Any, dtype: torch.dtype) -> Tensor:
    if dtype == torch.float32:
        return g.resolve(x if isinstance(x, Tensor) else float(x))
    return g.apply("ne", x, 0) if dtype == torch.bool else g.apply("trunc", x)


def filled(g: Graph, out: Tensor, *_arguments: Any, **_type: Any) -> Tensor:
    """Is for operators that read only the shape of a tensor."""
    return g.constant(out.flatten()[0]).expand(out.shape)


def cat(g: Graph, out: Tensor, tensors: list[Tensor], dim: int = 0) -> Tensor:
    for part, x in zip(out.split([x.shape[dim] for x in tensors], dim), tensors):
        g.apply("copy", x, out=part)
    return out


def stack(g: Graph, out: Tensor, tensors: list[Tensor], dim: int = 0) -> Tensor:
    return cat(g, out, [x.unsqueeze(dim) for x in tensors], dim)


def repeat(g: Graph, out: Tensor, x: Tensor, counts: list[int]) -> Tensor:
    shape = [1] * (len(counts) - x.dim()) + list(x.shape)
    tiles = empty(*(n for pair in zip(counts, shape) for n in pair))
    return g.apply("copy", g.dense(x).view([n for length in shape for n in (1, length)]), out=tiles).view(out.shape)


def clamp(g: Graph, out: Tensor, x: Tensor, low: Any = None, high: Any = None) -> Tensor:
    x = x if low is None else g.apply("max", x, low)
    return x if high is None else g.apply("min", x, high)


def logit(g: Graph, out: Tensor, x: Tensor, eps: float | None = None) -> Tensor:
    if eps is not None and eps >= 0:
        x = clamp(g, out, x, eps, float(1 - torch.tensor(eps, dtype=torch.float32)))
    return g.apply("log", g.apply("div", x, g.apply("sub", 1, x)))


def power(g: Graph, out: Tensor, x: Tensor, exponent: Any) -> Tensor:
    require(isinstance(exponent, (int, float)) and exponent in (2, 0.5))
    return g.apply("mul", x, x) if exponent == 2 else g.apply("sqrt", x)


def leaky_relu(g: Graph, out: Tensor, x: Tensor, slope: Any = 0.01) -> Tensor:
    return g.apply("where", g.apply("lt", 0, x), x, g.apply("mul", x, slope))


def gelu(g: Graph, out: Tensor, x: Tensor) -> Tensor:
    twice = g.apply("add", g.apply("erf", g.apply("mul", x, math.sqrt(0.5))), 1)
    return g.apply("mul", g.apply("mul", x, 0.5), twice)


def softplus(g: Graph, out: Tensor, x: Tensor, beta: float = 1, threshold: float = 20) -> Tensor:
    scaled = g.apply("mul", x, beta)
    smooth = g.apply("div", g.apply("log1p", g.apply("exp", scaled)), beta)
    return g.apply("where", g.apply("lt", threshold, scaled), x, smooth)


def total(g: Graph, out: Tensor, x: Tensor, dims: Any = None, keep: bool = False) -> Tensor:
    require(x.dtype in (torch.float32, torch.bool))  # a partial sum of integers might be rounded
    return g.reduce("sum", x, dims).view(out.shape)


def mean(g: Graph, x: Tensor, dims: Any) -> Tensor:
    sums = g.reduce("sum", x, dims)
    return g.apply("div", sums, x.numel() / sums.numel())


def vector_norm(g: Graph, out: Tensor, x: Tensor, order: float = 2, dims: Any = None, keep: bool = False) -> Tensor:
    require(order == 2)
    return g.apply("sqrt", g.reduce("sum", g.apply("mul", x, x), dims)).view(out.shape)


def softmax(g: Graph, out: Tensor, x: Tensor, dim: int, _to_float: bool) -> Tensor:
    powers = g.apply("exp", g.apply("sub", x, g.reduce("amax", x, [dim])))
    return g.apply("div", powers, g.reduce("sum", powers, [dim]))


def log_softmax(g: Graph, out: Tensor, x: Tensor, dim: int, _to_float: bool) -> Tensor:
    shifted = g.apply("sub", x, g.reduce("amax", x, [dim]))
    return g.apply("sub", shifted, g.apply("log", g.reduce("sum", g.apply("exp", shifted), [dim])))


def affine(g: Graph, x: Tensor, weight: Tensor | None, bias: Tensor | None) -> Tensor:
    x = x if weight is None else g.apply("mul", x, weight)
    return x if bias is None else g.apply("add", x, bias)


def layer_norm(g: Graph, out: Tensor, x: Tensor, shape: list[int], weight: Any, bias: Any, epsilon: float) -> Tensor:
    dims = range(-len(shape), 0)
    centered = g.apply("sub", x, mean(g, x, dims))
    deviation = g.apply("sqrt", g.apply("add", mean(g, g.apply("mul", centered, centered), dims), epsilon))
    return affine(g, g.apply("div", centered, deviation), weight, bias)


def batch_norm(g: Graph, out: Tensor, x: Tensor, *arguments: Any) -> Tensor:
    *channels, is_training, _momentum, epsilon = arguments
    require(not is_training)
    weight, bias, center, variance = (t if t is None else t.view(-1, *[1] * (x.dim() - 2)) for t in channels)
    deviation = g.apply("sqrt", g.apply("add", variance, epsilon))
    return affine(g, g.apply("div", g.apply("sub", x, center), deviation), weight, bias)


def product(g: Graph, out: Tensor, a: Tensor, b: Tensor) -> Tensor:
    require(out.dtype == torch.float32)
    return g.multiply(a, b)


def product_plus(g: Graph, out: Tensor, bias: Tensor, a: Tensor, b: Tensor) -> Tensor:
    return g.apply("add", product(g, out, a, b), bias)


def embedding_bag(
    g: Graph,
    out: Tensor,
    weight: Tensor,
    ids: Tensor,
    offsets: Tensor,
    _scales_gradients: bool = False,
    mode: int = 0,
    _is_sparse: bool = False,
    factors: Tensor | None = None,
    _has_last_offset: bool = False,
    padding: int = -1,
) -> Tensor:
    """Is for the sums (mode 0) or means (mode 1) of bags of one length."""
    length = len(ids) // len(out)
    require(address(offsets) not in g.known and mode in (0, 1) and factors is None)
    require(length * len(out) == len(ids) and offsets.tolist() == [bag * length for bag in range(len(out))])
    bags = g.dense(ids).view(len(out), length)
    counted = g.apply("ne", bags, padding).unsqueeze(2)
    sums = g.reduce("sum", g.apply("where", counted, g.gather(weight, bags), 0), [1])
    if mode == 1:
        sums = g.apply("div", sums, g.apply("max", g.reduce("sum", counted, [1]), 1))
    return sums.view(out.shape)


def rearranged(operator: Any) -> Rule:
    """Is for an operator that picks elements at positions which do not depend on the request."""

    def rule(g: Graph, out: Tensor, x: Tensor, *arguments: Any) -> Tensor:
        flat = [item for a in arguments for item in (a if isinstance(a, list) else [a])]
        require(not any(isinstance(item, Tensor) and address(item) in g.known for item in flat))
        positions = operator(torch.arange(x.numel()).view(x.shape), *arguments)
        column = g.apply("copy", g.dense(x).view(-1, 1))
        return g.gather(column, positions).view(out.shape)

    return rule


def largest(g: Graph, out: Tensor, x: Tensor, dim: int | None = None, keep: bool = False) -> Tensor:
    return g.reduce("amax", x, None if dim is None else [dim]).view(out.shape)


def attention(
    g: Graph,
    out: Tensor,
    query: Tensor,
    key: Tensor,
    value: Tensor,
    dropout: float = 0,
    is_causal: bool = False,
    *,
    attn_mask: Tensor | None = None,
    scale: float | None = None,
) -> Tensor:
    """Gives zeros to a query whose keys are all masked, as PyTorch does."""
    require(dropout == 0 and query.shape[:-2] == key.shape[:-2] == value.shape[:-2])
    factor = query.shape[-1] ** -0.5 if scale is None else scale
    scores = g.apply("mul", g.multiply(query, key.transpose(-1, -2)), factor)
    if is_causal:
        scores = g.apply("where", torch.ones(scores.shape[-2:]).tril(), scores, -math.inf)
    if attn_mask is not None:
        require(attn_mask.dtype == torch.float32)
        scores = g.apply("add", scores, attn_mask)
    highest = g.apply("max", g.reduce("amax", scores, [-1]), torch.finfo(torch.float32).min)
    powers = g.apply("exp", g.apply("sub", scores, highest))
    return g.apply("div", g.multiply(powers, value), g.apply("max", g.reduce("sum", powers, [-1]), 1))


SAME_NAME = ("relu", "sigmoid", "tanh", "exp", "log", "log1p", "sqrt", "erf", "abs", "mul", "div", "where")

# By the operator's name without its overload. Of several results, a rule gives the first.
RULES: dict[str, Rule] = {
    **{name: elementwise(name) for name in (*SAME_NAME, "eq", "ne", "lt", "le")},
    **dict.fromkeys(("zeros_like", "ones_like", "full_like", "new_zeros", "new_ones", "new_full"), filled),
    **dict.fromkeys(("bitwise_not", "logical_not"), logical("eq")),
    **dict.fromkeys(("bitwise_and", "logical_and"), logical("min")),
    **dict.fromkeys(("bitwise_or", "logical_or"), logical("max")),
    **dict.fromkeys(("_embedding_bag", "_embedding_bag_forward_only"), embedding_bag),
    "gt": swapped("lt"),
    "ge": swapped("le"),
    "maximum": elementwise("max"),
    "minimum": elementwise("min"),
    "add": additive("add"),
    "sub": additive("sub"),
    "rsub": swapped("sub"),
    "neg": lambda g, out, x: g.apply("mul", x, -1),
    "reciprocal": lambda g, out, x: g.apply("div", 1, x),
    "rsqrt": lambda g, out, x: g.apply("div", 1, g.apply("sqrt", x)),
    "pow": power,
    "logit": logit,
    "isnan": lambda g, out, x: g.apply("ne", x, x),
    "clamp": clamp,
    "clamp_min": clamp,
    "clamp_max": lambda g, out, x, high: g.apply("min", x, high),
    "masked_fill": lambda g, out, x, mask, value: g.apply("where", mask, as_type(g, value, out.dtype), x),
    "leaky_relu": leaky_relu,
    "_prelu_kernel": leaky_relu,
    "gelu": gelu,
    "silu": lambda g, out, x: g.apply("mul", x, g.apply("sigmoid", x)),
    "softplus": softplus,
    "clone": converted,
    "_to_copy": converted,
    "copy": lambda g, out, _target, x, _is_async=False: converted(g, out, x),
    "cat": cat,
    "stack": stack,
    "repeat": repeat,
    "sum": total,
    "mean": lambda g, out, x, dims=None, keep=False: mean(g, x, dims).view(out.shape),
    "amax": lambda g, out, x, dims=None, keep=False: g.reduce("amax", x, dims).view(out.shape),
    "max": largest,
    "index": rearranged(torch.ops.aten.index.Tensor),
    "index_select": rearranged(torch.index_select),
    "flip": rearranged(torch.flip),
    "_scaled_dot_product_flash_attention_for_cpu": attention,
    "linalg_vector_norm": vector_norm,
    "_softmax": softmax,
    "_log_softmax": log_softmax,
    "native_layer_norm": layer_norm,
    "native_batch_norm": batch_norm,
    "mm": product,
    "bmm": product,
    "addmm": product_plus,
    "baddbmm": product_plus,
    "embedding": lambda g, out, weight, ids, *_for_gradients: g.gather(weight, ids),
}
