"""The dense parameters and buffers of a module, and the rules that they must follow."""

from __future__ import annotations

import math
import zlib
from collections.abc import Iterator
from typing import Any

import torch
from torch.multiprocessing.reductions import StorageWeakRef

from .errors import UsageError
from .protocol import memory_of


def plain(tensor: torch.Tensor) -> torch.Tensor:
    """Returns a tensor's values as dense, contiguous float32 in main memory. It copies them only if it must."""
    if tensor.layout != torch.strided:
        tensor = tensor.to_dense()
    if tensor.dtype != torch.float32 or not tensor.is_cpu:
        tensor = tensor.to("cpu", torch.float32)
    return tensor.resolve_neg().contiguous()


def slots_of(module: torch.nn.Module) -> Iterator[tuple[str, dict[str, Any], str]]:
    """Yields the full name of each parameter and then each buffer, with the dictionary and the key that hold it."""
    for attribute in ("_parameters", "_buffers"):
        for prefix, layer in module.named_modules():
            holder = getattr(layer, attribute)
            for key, tensor in holder.items():
                if tensor is not None:
                    yield f"{prefix}.{key}" if prefix else key, holder, key


def check_tensor(name: str, tensor: torch.Tensor) -> None:
    if torch.nn.parameter.is_lazy(tensor):
        raise UsageError(f"{name} belongs to a lazy layer, which has no shape yet: use a layer with explicit sizes")
    if tensor.is_meta:
        raise UsageError(f"{name} is on the device meta, and so has no values: make it on the CPU")
    is_parameter = isinstance(tensor, torch.nn.Parameter)
    if is_parameter and tensor.dtype != torch.float32 and (tensor.requires_grad or tensor.is_floating_point()):
        raise UsageError(f"the parameter {name} is {tensor.dtype}, and must be float32: convert it with .float()")
    if tensor.requires_grad and tensor.layout != torch.strided:
        raise UsageError(f"the parameter {name} is sparse: convert it with .to_dense()")


def limited_weights(module: torch.nn.Module) -> set[int]:
    """Returns the ids of the weights of embeddings with max_norm. Their rows are rescaled in place by each lookup."""
    layers = [m for m in module.modules() if isinstance(m, (torch.nn.Embedding, torch.nn.EmbeddingBag))]
    return {id(layer.weight) for layer in layers if layer.max_norm is not None}


def changed_parameter(name: str) -> UsageError:
    return UsageError(
        f"a batch has changed the parameter {name} itself, but only Parley's optimizer can do that: compute with a "
        "changed copy, such as w.clamp(-1, 1) or normalize(w), and set initial values in __init__"
    )


def check_parameter(name: str, now: object, parameter: torch.Tensor, received: torch.Tensor) -> None:
    """Fails if a batch has changed a trained parameter. Only its gradient is sent, so the change would be lost."""
    if not torch.equal(parameter.data.to(received.device), received) or now is not parameter:
        raise changed_parameter(name)


def shares_memory(a: torch.Tensor, b: torch.Tensor) -> bool:
    return bool(a.layout == b.layout == torch.strided and a.numel() > 0 and a.data_ptr() == b.data_ptr())


def role_of(name: str, tensor: torch.Tensor, is_earlier: bool) -> str | None:
    """Returns the role of a dense tensor, or None if a saved model cannot hold it and the module must make it."""
    is_parameter = isinstance(tensor, torch.nn.Parameter)
    if tensor.layout != torch.strided or tensor.is_complex() or tensor.is_quantized:
        return None
    if not tensor.is_floating_point():
        if not torch.equal(tensor.float().to(tensor.dtype), tensor):
            return None
        is_counter = not is_parameter and tensor.dim() == 0 and tensor.dtype != torch.bool
        return "buffer" if is_counter else "frozen"
    values = tensor.detach().float()
    # The extremes show NaN too, and need no copy of a large pretrained tensor.
    is_finite = values.numel() == 0 or math.isfinite(values.min().item() + values.max().item())
    if is_parameter and tensor.requires_grad:
        if not is_finite:
            raise UsageError(f"the parameter {name} starts with NaN or infinite values: initialize it")
        return "parameter"
    if not is_finite:
        return None  # such as an attention mask, whose changes could not be averaged
    if tensor.dtype == torch.float64 and not is_earlier and not torch.equal(values.double(), tensor):
        return None  # releases up to 0.7.0 have rounded it
    return "frozen" if is_parameter else "buffer"


def is_aligned(tensor: torch.Tensor) -> bool:
    """Reports whether a tensor is laid out like a new one from PyTorch's allocator."""
    return bool(tensor.is_contiguous() and tensor.data_ptr() % 64 == 0)


class Dense:
    """A parameter or buffer outside the tables."""

    def __init__(self, name: str, holder: dict[str, Any], key: str, device: str, is_earlier: bool) -> None:
        self.name = name
        self.holder = holder
        self.key = key
        self.tensor: torch.Tensor = holder[key]
        self.role = role_of(name, self.tensor, is_earlier)
        self.is_constant = self.role in ("frozen", None)
        # Where the module has made a tensor that changes. A view of that would keep the initial values.
        self.first_memory = None
        if not self.is_constant and self.tensor.numel() > 0:
            self.first_memory = StorageWeakRef(self.tensor.untyped_storage())
        if self.tensor.device.type != device:
            self.tensor.data = self.tensor.data.to(device)
        # A tensor that changes must share no memory, and the order of a kernel's sums depends on the alignment.
        if self.tensor.layout == torch.strided and not (self.is_constant and is_aligned(self.tensor)):
            self.tensor.data = self.tensor.data.clone(memory_format=torch.contiguous_format)
        self.memory = self.tensor.data
        # The value that Parley has last sent. A batch cannot change a constant one, so that needs no second copy.
        self.received = self.memory
        if self.role is not None:
            self.received = plain(self.memory) if self.is_constant else plain(self.memory).clone()
        self.checksum = self.fingerprint() if self.is_constant else 0

    def fingerprint(self) -> int:
        values = self.memory.cpu()
        return zlib.crc32(memory_of(values)) if values.layout == torch.strided else 0

    def attach(self) -> None:
        """Puts the tensor back into the module and into its own memory, if a batch has replaced either."""
        self.holder[self.key] = self.tensor
        if self.tensor.grad_fn is not None:  # a buffer that was updated outside no_grad holds on to that batch's graph
            self.tensor.detach_()
        self.tensor.grad = None
        self.tensor.data = self.memory

    def restore(self) -> None:
        """Gives the tensor the value last received, whatever an earlier batch has done to it."""
        self.attach()
        if self.received is not self.memory:
            # Averaging over the workers makes fractions of counters.
            self.memory.copy_(self.received if self.memory.is_floating_point() else self.received.round())
        if self.is_constant:
            self.checksum = self.fingerprint()

    def check_unchanged(self, thoroughly: bool) -> None:
        """Fails if a constant tensor has changed. Reading a large one for every batch would take too long."""
        now = self.holder.get(self.key)
        if self.memory.layout != torch.strided:
            return
        changed = now is None or (now.data_ptr() != self.memory.data_ptr() and not torch.equal(now, self.memory))
        if not changed and (thoroughly or self.memory.numel() <= 1 << 14):
            changed = self.fingerprint() != self.checksum
        if changed:
            raise UsageError(
                f"a batch has changed {self.name}, which Parley keeps constant: to have its changes averaged over "
                "the workers, make it a buffer of finite float32 numbers (register_buffer)"
            )

    def result(self) -> torch.Tensor:
        """Returns the gradient of a parameter, or the new value of a buffer."""
        if self.role == "parameter":
            return gradient_of(self.tensor)
        return plain(self.new_value())

    def keep(self) -> torch.Tensor:
        """Keeps the new value of a buffer for the next batch, and returns it.

        It is rounded to float32 as on the servers, so that the model does not depend on where a round ends.
        """
        values = self.new_value().float()
        self.memory.copy_(values)
        self.attach()
        return values

    def new_value(self) -> torch.Tensor:
        """Returns a buffer as the batch has left it."""
        now = self.holder.get(self.key)
        if now is None or now.shape != self.received.shape:
            raise UsageError(
                f"a batch has changed the shape of the buffer {self.name} from {list(self.received.shape)} to "
                f"{None if now is None else list(now.shape)}: a buffer must keep its shape"
            )
        return now.detach()


def gradient_of(parameter: torch.Tensor) -> torch.Tensor:
    gradient = parameter.grad
    return torch.zeros(parameter.shape, dtype=torch.float32) if gradient is None else plain(gradient)


def dense_tensors(module: torch.nn.Module, tables: list[torch.Tensor], device: str, is_earlier: bool) -> list[Dense]:
    """Moves the tensors outside the tables to a device, and returns them, a tied one under its first name."""
    seen = {id(weight) for weight in tables}
    slots = []
    by_address: dict[int, tuple[str, torch.Tensor]] = {}
    for name, holder, key in slots_of(module):
        tensor = holder[key]
        if id(tensor) in seen:
            continue
        seen.add(id(tensor))
        slots.append((name, holder, key))
        if tensor.layout == torch.strided and tensor.numel() > 0 and tensor.requires_grad:
            first, other = by_address.setdefault(tensor.data_ptr(), (name, tensor))
            if other is not tensor:
                raise UsageError(
                    f"the parameters {first} and {name} share their memory: to tie them, use the one Parameter in "
                    "both places, and otherwise copy one with .clone()"
                )
    return [Dense(*slot, device, is_earlier) for slot in slots]


def first_overlap(module: torch.nn.Module) -> tuple[str, str] | None:
    """Returns the names of a trained parameter and of another parameter or buffer whose bytes lie within its own."""
    spans = {}
    for name, holder, key in slots_of(module):
        tensor = holder[key]
        if tensor.layout == torch.strided and tensor.numel() > 0:
            last = sum((length - 1) * stride for length, stride in zip(tensor.shape, tensor.stride()))
            end = tensor.data_ptr() + (last + 1) * tensor.element_size()
            spans[id(tensor)] = (tensor.data_ptr(), end, name, tensor.requires_grad)
    reaching: list[tuple[int, str, bool]] = []
    for begin, end, name, is_trained in sorted(spans.values()):
        reaching = [span for span in reaching if span[0] > begin]
        for _, other, is_other_trained in reaching:
            if is_trained or is_other_trained:
                return other, name
        reaching.append((end, name, is_trained))
    return None
