"""Collects the steps of a graph, which package graph computes in Parley's own process.

An operand is a real tensor, of which only the layout counts: its storage is a buffer, and its offset and strides are
PyTorch's. So views need no steps. A tensor whose storage no step has written is a constant.
"""

from __future__ import annotations

from typing import Any

import torch

from .protocol import Arrays, Header, memory_of

# A graph has only float32, in which integers are exact below this bound.
EXACT_INTEGERS = 1 << 24
# A model with more weights gains nothing, since a call of its process costs little beside reading them.
MOST_CONSTANTS = 1 << 22
INTEGERS = (torch.int32, torch.int64)
TYPES = (torch.float32, torch.bool, *INTEGERS)


class UntraceableError(Exception):
    """No graph is certain to compute what the module does. The text completes "since the module ..."."""


def address(tensor: torch.Tensor) -> int:
    return int(tensor.untyped_storage().data_ptr())


def empty(*shape: int) -> torch.Tensor:
    return torch.empty(shape, dtype=torch.float32)


class Graph:
    """The fields are those of message.Graph."""

    def __init__(self) -> None:
        self.buffers: list[Header] = []
        self.steps: list[Header] = []
        self.outputs: list[Header] = []
        self.constants: Arrays = []
        # The position of each buffer by its address, with a tensor that keeps the address in use.
        self.known: dict[int, tuple[int, torch.Tensor]] = {}

    def describe(self) -> Header:
        return {"buffers": self.buffers, "steps": self.steps, "outputs": self.outputs}

    def equals(self, other: Graph) -> bool:
        pairs = zip(self.constants, other.constants)
        return self.describe() == other.describe() and all(memory_of(a) == memory_of(b) for (_, a), (_, b) in pairs)

    def alias(self, tensor: torch.Tensor, other: torch.Tensor) -> None:
        """Lets a tensor's storage stand for the buffer of another."""
        self.known[address(tensor)] = (self.known[address(other)][0], tensor)

    def declare(self, tensor: torch.Tensor, source: str = "") -> None:
        """Makes a buffer of a tensor's storage. source is the name of the array that fills it."""
        if tensor.dtype not in TYPES or tensor.numel() == 0:
            raise UntraceableError(f"has a tensor of {tensor.dtype} with the shape {list(tensor.shape)}")
        length = tensor.untyped_storage().nbytes() // tensor.element_size()
        self.known[address(tensor)] = (len(self.buffers), tensor)
        self.buffers.append({"source": source, "length": 0 if source.startswith("table/") else length})

    def constant(self, value: Any) -> torch.Tensor:
        """Returns a copy of a number or a tensor as it is now."""
        values = value.detach() if isinstance(value, torch.Tensor) else torch.tensor(value)
        if values.dtype not in TYPES or (values.dtype in INTEGERS and (values.abs() >= EXACT_INTEGERS).any()):
            raise UntraceableError(f"has a constant of {values.dtype} that float32 cannot hold")
        if values.numel() + sum(other.numel() for _, other in self.constants) > MOST_CONSTANTS:
            raise UntraceableError(f"has more than {MOST_CONSTANTS:,} weights outside its tables")
        values = empty(*values.shape).copy_(values)
        name = f"constant/{len(self.constants)}"
        self.constants.append((name, values))
        self.declare(values, name)
        return values

    def resolve(self, value: Any) -> torch.Tensor:
        """Returns a tensor that lies in a buffer."""
        is_known = isinstance(value, torch.Tensor) and address(value) in self.known
        return value if is_known else self.constant(value)

    def dense(self, value: Any) -> torch.Tensor:
        """Is resolve for a step that needs a contiguous operand."""
        tensor = self.resolve(value)
        return tensor if tensor.is_contiguous() else self.apply("copy", tensor)

    def is_table(self, tensor: torch.Tensor) -> bool:
        return bool(self.buffers[self.known[address(tensor)][0]]["source"].startswith("table/"))

    def add_step(self, op: str, shape: Any, *operands: torch.Tensor) -> None:
        """The first operand gets the result."""
        if address(operands[0]) not in self.known:
            self.declare(operands[0])
        if any(map(self.is_table, operands[:2] if op == "gather" else operands)):
            raise UntraceableError("reads a table other than by looking up ids")
        views = [
            {"buffer": self.known[address(t)][0], "offset": t.storage_offset(), "strides": t.stride()} for t in operands
        ]
        self.steps.append({"op": op, "shape": list(shape), "operands": views, "integer": operands[0].dtype in INTEGERS})

    def apply(self, op: str, *values: Any, out: torch.Tensor | None = None) -> torch.Tensor:
        """Adds an elementwise operation with broadcasting, and returns its result."""
        tensors = [self.resolve(value) for value in values]
        if out is None:
            out = empty(*torch.broadcast_tensors(*tensors)[0].shape)
        self.add_step(op, out.shape, out, *(tensor.expand(out.shape) for tensor in tensors))
        return out

    def reduce(self, op: str, x: torch.Tensor, dims: Any) -> torch.Tensor:
        """Adds a sum or an amax over some dimensions, or over all if there are none. They keep a length of 1."""
        reduced = {dim % max(1, x.dim()) for dim in dims or range(x.dim())}
        out = empty(*(1 if dim in reduced else length for dim, length in enumerate(x.shape)))
        self.apply("copy", 0.0 if op == "sum" else -torch.inf, out=out)
        self.add_step(op, x.shape, out.expand(x.shape), self.resolve(x))
        return out

    def multiply(self, a: torch.Tensor, b: torch.Tensor) -> torch.Tensor:
        """Adds the product of two matrices, or of two batches of them."""
        out = empty(*a.shape[:-1], b.shape[-1])
        shape = (a.shape[:-2].numel(), a.shape[-2], b.shape[-1], a.shape[-1])
        self.add_step("matmul", shape, out, self.dense(a), self.dense(b))
        return out

    def gather(self, weight: torch.Tensor, ids: torch.Tensor) -> torch.Tensor:
        """Adds a lookup of rows."""
        weight = self.resolve(weight)
        whole = self.known[address(weight)][1]
        if weight.shape != whole.shape or weight.stride() != whole.stride() or not weight.is_contiguous():
            raise UntraceableError("looks up ids in a part of a tensor")
        out = empty(*ids.shape, weight.shape[1])
        self.add_step("gather", (ids.numel(), weight.shape[1]), out, self.dense(ids), weight)
        return out

    def add_output(self, name: str, tensor: torch.Tensor) -> None:
        buffer = self.known[address(self.apply("copy", tensor))][0]
        self.outputs.append({"name": name, "shape": list(tensor.shape), "buffer": buffer})
