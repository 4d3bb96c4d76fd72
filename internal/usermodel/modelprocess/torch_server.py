"""Serves a PyTorch module to Parley, by the protocol of docs/formats/model-process.md.

Parley embeds this program, and passes it to Python on its standard input. It needs Python 3.9 and torch, but not numpy.
"""

from __future__ import annotations

import sys

# The working directory has the user's files, which must not hide the modules that this program and PyTorch import.
sys.path[:] = [entry for entry in sys.path if entry]

import contextlib
import ctypes
import dataclasses
import faulthandler
import gc
import importlib.machinery
import importlib.util
import inspect
import json
import math
import os
import platform
import random
import struct
import traceback
import warnings
import zlib
from collections.abc import Iterator, Mapping
from typing import Any

try:
    with warnings.catch_warnings():
        warnings.filterwarnings("ignore", message="Failed to initialize NumPy")
        import torch
except (ImportError, OSError) as import_error:
    TORCH_ERROR = str(import_error)
else:
    TORCH_ERROR = ""

REQUESTS, REPLIES = 3, 4
MAGIC = b"PMP\x01"
PREFIX = struct.Struct("<4sIQ")
# The most buffers of one readv or writev, on Linux and macOS.
MOST_BUFFERS = 1024
# Slices of this type give access to a tensor's memory without numpy. A type for each length would be slow to make.
MEMORY = ctypes.c_ubyte * (1 << 40)

Header = dict[str, Any]
Arrays = list[tuple[str, "torch.Tensor"]]


class UsageError(Exception):
    """The module breaks one of Parley's rules. The message has the remedy, and needs no traceback."""

    def __init__(self, text: str, function: object = None) -> None:
        super().__init__(text)
        self.function = function


# Messages.


def memory_of(tensor: torch.Tensor) -> memoryview:
    """Returns the bytes of a contiguous tensor, which must outlive them."""
    size = tensor.numel() * tensor.element_size()
    return memoryview(MEMORY.from_address(tensor.data_ptr()))[:size] if size else memoryview(b"")


def transfer(call: Any, descriptor: int, buffers: list[memoryview]) -> None:
    """Fills or writes all buffers, with os.readv or os.writev. The process ends if Parley has closed the pipe."""
    buffers = [buffer for buffer in buffers if len(buffer)]
    first = 0
    while first < len(buffers):
        try:
            done = call(descriptor, buffers[first : first + MOST_BUFFERS])
        except BrokenPipeError:
            done = 0
        if done == 0:
            os._exit(0)
        while first < len(buffers) and done >= len(buffers[first]):
            done -= len(buffers[first])
            first += 1
        if done:
            buffers[first] = buffers[first][done:]


def read_bytes(size: int) -> bytearray:
    data = bytearray(size)
    transfer(os.readv, REQUESTS, [memoryview(data)])
    return data


def read_header() -> Header:
    magic, size, _ = PREFIX.unpack(read_bytes(PREFIX.size))
    if magic != MAGIC:
        sys.exit(f"a request begins with {magic!r}: the model must not read file descriptor {REQUESTS}")
    header: Header = json.loads(read_bytes(size))
    return header


def send(header: Header, arrays: Arrays) -> None:
    """Sends a reply. The arrays are contiguous, and float32 except for the loss."""
    header["arrays"] = [
        {"name": name, "dtype": "float64" if name == "loss" else "float32", "shape": values.shape}
        for name, values in arrays
    ]
    text = json.dumps(header, separators=(",", ":")).encode()
    data = [memory_of(values) for _, values in arrays]
    prefix = PREFIX.pack(MAGIC, len(text), sum(map(len, data)))
    transfer(os.writev, REPLIES, [memoryview(prefix + text), *data])


def plain(tensor: torch.Tensor) -> torch.Tensor:
    """Returns a tensor's values as dense, contiguous float32 in main memory. It copies them only if it must."""
    if tensor.layout != torch.strided:
        tensor = tensor.to_dense()
    if tensor.dtype != torch.float32 or not tensor.is_cpu:
        tensor = tensor.to("cpu", torch.float32)
    return tensor.resolve_neg().contiguous()


# Errors.


class Sources:
    """Names the user's files as the user knows them, and not by their private copies."""

    def __init__(self, torch_file: str, paths: dict[str, str]) -> None:
        self.directory = os.getcwd() + os.sep
        self.paths = paths
        self.main = paths.get(torch_file, torch_file)

    def own_path(self, file: str) -> str | None:
        if not file.startswith(self.directory):
            return None
        name = file[len(self.directory) :]
        return self.paths.get(name, name)

    def definition(self, function: Any) -> str:
        """Returns the file and line of a function, or else the module's file."""
        code = getattr(inspect.unwrap(function), "__code__", None)
        path = self.own_path(code.co_filename) if code else None
        return f"{path}:{code.co_firstlineno}" if code and path else self.main

    def describe(self, error: BaseException) -> str:
        """Returns the user's file and line, the error, a hint, and the end of the traceback."""
        if isinstance(error, UsageError):
            return f"{self.definition(error.function)}: {error}"
        frames = [frame for frame in traceback.extract_tb(error.__traceback__) if not frame.filename.startswith("<")]
        places = [(frame.filename, frame.lineno) for frame in frames]
        text = str(error).strip()
        if isinstance(error, SyntaxError) and error.filename:
            places.append((error.filename, error.lineno))
            text = error.msg
        own = [f"{self.own_path(file)}:{line}" for file, line in places if self.own_path(file)]
        summary = f"{type(error).__name__}: {text[:2000]}" if text else type(error).__name__
        lines = [f"{own[-1] if own else self.main}: {summary}"]
        hint = hint_for(error)
        if hint:
            lines.append(f"Hint: {hint}")
        # The wrappers through which PyTorch calls every layer would crowd out the frames that matter.
        frames = [frame for frame in frames if frame.name not in ("_call_impl", "_wrapped_call_impl")]
        if frames:
            lines.append("Traceback (most recent call last):")
        for frame in frames[-6:]:
            path = self.own_path(frame.filename) or frame.filename
            lines.append(f'  File "{path}", line {frame.lineno}, in {frame.name}')
            if frame.line:
                lines.append(f"    {frame.line[:200]}")
        return "\n".join(lines)


def hint_for(error: BaseException) -> str:
    """Returns advice for an exception that one of Parley's conventions has probably caused."""
    text = str(error)
    if isinstance(error, ModuleNotFoundError):
        return f"list your own Python files in model.files, and install packages for {sys.executable} (model.python)."
    if isinstance(error, FileNotFoundError):
        return "the model runs in a private copy of its files. List every file that it reads in model.files."
    if isinstance(error, ImportError) and "relative import" in text:
        return "the model's file is not imported as part of a package. Import your other files by their plain names."
    if "index out of range in self" in text or "the valid range of" in text or "idx < num_embeddings" in text:
        return (
            "an embedding that is not in model.tables gets the data's own ids, which must be below its size. "
            "Name it in model.tables to have Parley size it. Ids of a table may only be looked up as they arrive."
        )
    if not isinstance(error, (RuntimeError, TypeError, IndexError, ValueError)):
        return ""
    integers_wanted = ("'indices'", "expected scalar type Long", "used as indices", "to be Long", "LongTensor")
    if any(words in text for words in integers_wanted):
        return (
            "a column of numbers arrives as float32. Name a column of ids in model.tables, or convert it with .long()."
        )
    if "Long" in text or "long int" in text or "int64" in text:
        return (
            "a column of integers arrives as int64. To get float32, set data.read: {COLUMN: number} in the job, "
            "or convert it with .float()."
        )
    if "between 0 and 1" in text:
        return "missing numbers arrive as NaN. List the column in data.features as numeric to have it filled."
    return ""


# Making the module.


def seed_all(seed: int) -> None:
    # torch.manual_seed gives the same numbers, but takes long to seed the GPUs too.
    torch.default_generator.manual_seed(seed)
    random.seed(seed)
    numpy = sys.modules.get("numpy")
    if numpy is not None:
        numpy.random.seed(seed % 2**32)


def import_file(file: str) -> Any:
    """Imports the user's file under its own name, so that its siblings can import it too."""
    path = os.path.abspath(file)
    sys.path[:0] = dict.fromkeys([os.path.dirname(path), os.getcwd()])
    sys.argv = [file]
    sys.dont_write_bytecode = True
    name = os.path.splitext(os.path.basename(path))[0]
    if name in sys.modules or "." in name:
        name = "parley_model"
    loader = importlib.machinery.SourceFileLoader(name, path)
    spec = importlib.util.spec_from_file_location(name, path, loader=loader)
    assert spec is not None
    source = importlib.util.module_from_spec(spec)
    sys.modules[name] = source
    loader.exec_module(source)
    return source


def make_module(file: str, name: str, seed: int) -> torch.nn.Module:
    seed_all(seed)
    source = import_file(file)
    make = getattr(source, name, None)
    if isinstance(make, torch.nn.Module):
        raise UsageError(f"{name} is a module that is already made: name its class, or a function that makes it")
    if not callable(make):
        classes = [
            key
            for key, value in vars(source).items()
            if isinstance(value, type) and issubclass(value, torch.nn.Module) and value.__module__ == source.__name__
        ]
        raise UsageError(f"there is no class or function {name}: correct model.torch (its modules: {listed(classes)})")
    try:
        inspect.signature(make).bind()
    except TypeError as error:
        raise UsageError(
            f"{name} must make the module without arguments ({error}): give them defaults, "
            "or name a function in model.torch that passes them",
            make.__init__ if isinstance(make, type) else make,  # type: ignore[misc]
        ) from None
    seed_all(seed)
    module = make()
    if not isinstance(module, torch.nn.Module):
        raise UsageError(f"{name}() returns {type(module).__name__}, and must return a torch.nn.Module", make)
    return module


def listed(names: list[str]) -> str:
    return ", ".join(names[:40]) + (", ..." if len(names) > 40 else "") or "none"


class Function:
    """The columns that forward or loss takes."""

    def __init__(self, function: Any, is_loss: bool) -> None:
        self.function = function.forward if isinstance(function, torch.nn.Module) else function
        parameters = list(inspect.signature(self.function).parameters.values())
        if is_loss:
            if not parameters or parameters[0].kind in (parameters[0].KEYWORD_ONLY, parameters[0].VAR_KEYWORD):
                raise UsageError("loss must first take what forward returns, as in loss(self, out, label)", function)
            del parameters[0]
        if any(p.kind == p.POSITIONAL_ONLY for p in parameters):
            raise UsageError("columns are passed by name: remove the / from the arguments", function)
        self.takes_rest = any(p.kind == p.VAR_KEYWORD for p in parameters)
        # Each column has whether it is optional.
        self.columns = {
            p.name: p.default is not p.empty for p in parameters if p.kind not in (p.VAR_KEYWORD, p.VAR_POSITIONAL)
        }


def functions_of(module: torch.nn.Module, columns: list[str]) -> tuple[Function, Function]:
    kind = type(module).__name__
    if getattr(module.forward, "__func__", None) is torch.nn.Module.forward:
        raise UsageError(f"{kind} has no method forward: add one whose arguments name columns")
    if not callable(getattr(module, "loss", None)):
        raise UsageError(
            f"{kind} has no method loss: add one such as loss(self, out, label), which gets what forward returns "
            "and the columns that it names, and returns the mean loss of the batch"
        )
    forward = Function(module.forward, is_loss=False)
    loss = Function(module.loss, is_loss=True)
    if forward.takes_rest:
        forward.columns.update({name: False for name in columns if name not in {**forward.columns, **loss.columns}})
    if not forward.columns:
        raise UsageError(
            "forward takes no column: name columns as its arguments. "
            "A **kwargs gets those of model.tables, model.lengths and data.features",
            forward.function,
        )
    return forward, loss


# Tables and tensors.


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
    if not tensor.is_cpu:
        raise UsageError(f"{name} is on the device {tensor.device}: Parley trains on the CPU, so leave it there")
    is_parameter = isinstance(tensor, torch.nn.Parameter)
    if is_parameter and tensor.dtype != torch.float32 and (tensor.requires_grad or tensor.is_floating_point()):
        raise UsageError(f"the parameter {name} is {tensor.dtype}, and must be float32: convert it with .float()")
    if tensor.requires_grad and tensor.layout != torch.strided:
        raise UsageError(f"the parameter {name} is sparse: convert it with .to_dense()")


def find_embedding(module: torch.nn.Module, name: str) -> Any:
    kinds = (torch.nn.Embedding, torch.nn.EmbeddingBag)
    try:
        layer = module.get_submodule(name)
    except AttributeError:
        layer = None
    if not isinstance(layer, kinds):
        found = "the module does not have" if layer is None else f"is a {type(layer).__name__} and no embedding"
        names = [key for key, value in module.named_modules() if isinstance(value, kinds)]
        raise UsageError(
            f"model.tables names {name}, which {found}: name an nn.Embedding or nn.EmbeddingBag "
            f"(the module's embeddings: {listed(names)})"
        )
    return layer


def initial_distribution(values: torch.Tensor) -> tuple[float, float]:
    """Returns the mean and the spread with which a table's rows are drawn.

    They are rounded, since the last bits of random numbers and of sums depend on the instruction set.
    """
    if values.numel() == 0:
        return 0.0, 0.1
    step = max(1, values.numel() >> 20)  # a million values are enough, and bound the copy
    sample = values[::step].double()
    count = sample.numel()
    mean = sample.mean().item()
    spread = (sample - mean).square().mean().sqrt().item()
    if count == 1:
        is_significant = math.isclose(mean, float(f"{mean:.3g}"), rel_tol=1e-7)  # a person has chosen a round number
    else:
        is_significant = spread == 0 or (count >= 8 and abs(mean) > 5 * spread / math.sqrt(count))
    if not is_significant:
        mean, spread = 0.0, math.hypot(mean, spread)
    return float(f"{mean:.7g}"), float(f"{spread:.3g}")


class Table:
    """An embedding whose weight is replaced by the rows of each batch."""

    def __init__(self, module: torch.nn.Module, name: str) -> None:
        self.name = name
        self.layer = find_embedding(module, name)
        weight = self.layer._parameters.get("weight")
        self.check(module, weight)
        padded = self.layer.padding_idx == 0
        mean, spread = initial_distribution(weight.detach()[int(padded) :])
        if not math.isfinite(mean + spread):
            raise UsageError(f"the table {name} starts with NaN or infinite weights: initialize it")
        self.description = {"name": name, "width": weight.shape[1], "mean": mean, "spread": spread, "padded": padded}
        # A batch has only rows that it uses, so a dense gradient is the smaller one.
        self.layer.sparse = False
        # Each batch has a new weight, which must get the hooks of the module's own.
        self.gradient_hooks = list((weight._backward_hooks or {}).values())

    def check(self, module: torch.nn.Module, weight: torch.Tensor | None) -> None:
        name = self.name
        leave_out = "leave it out of model.tables"
        if weight is None:
            raise UsageError(f"the weight of the table {name} is computed, as by a parametrization: {leave_out}")
        if not weight.requires_grad:
            raise UsageError(f"the table {name} is frozen, but Parley draws and trains a table's rows: {leave_out}")
        if self.layer.padding_idx not in (None, 0):
            raise UsageError(
                f"the table {name} has padding_idx={self.layer.padding_idx}, but Parley pads with 0: use padding_idx=0"
            )
        for other, holder, key in slots_of(module):
            is_own = holder is self.layer._parameters and key == "weight"
            if not is_own and (holder[key] is weight or shares_memory(holder[key], weight)):
                raise UsageError(
                    f"the weight of the table {name} is tied to {other}, but a batch has only some of a table's rows: "
                    f"{leave_out}, or use the one embedding for all its columns"
                )

    def discard_weight(self) -> None:
        """Frees the initial weights. A reference that the module has kept to them then fails, and is not stale."""
        self.layer.weight.data = self.layer.weight.new_empty((0, self.description["width"]))

    def load(self, rows: torch.Tensor) -> None:
        self.weight = torch.nn.Parameter(rows)
        for hook in self.gradient_hooks:
            self.weight.register_hook(hook)
        self.layer._parameters["weight"] = self.weight
        self.layer.num_embeddings = rows.shape[0]


def limited_weights(module: torch.nn.Module) -> set[int]:
    """Returns the ids of the weights of embeddings with max_norm. Their rows are rescaled in place by each lookup."""
    layers = [m for m in module.modules() if isinstance(m, (torch.nn.Embedding, torch.nn.EmbeddingBag))]
    return {id(layer.weight) for layer in layers if layer.max_norm is not None}


def check_parameter(name: str, now: object, parameter: torch.Tensor, received: torch.Tensor) -> None:
    """Fails if a batch has changed a trained parameter. Only its gradient is sent, so the change would be lost."""
    if not torch.equal(parameter.data, received) or now is not parameter:
        raise UsageError(
            f"a batch has changed the parameter {name} itself, but only Parley's optimizer can do that: compute with a "
            "changed copy, such as w.clamp(-1, 1) or normalize(w), and set initial values in __init__"
        )


def shares_memory(a: torch.Tensor, b: torch.Tensor) -> bool:
    return bool(a.layout == b.layout == torch.strided and a.numel() > 0 and a.data_ptr() == b.data_ptr())


def role_of(name: str, tensor: torch.Tensor) -> str | None:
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
    return "frozen" if is_parameter else "buffer"


def is_aligned(tensor: torch.Tensor) -> bool:
    """Reports whether a tensor is laid out like a new one from PyTorch's allocator."""
    return bool(tensor.is_contiguous() and tensor.data_ptr() % 64 == 0)


class Dense:
    """A parameter or buffer outside the tables."""

    def __init__(self, name: str, holder: dict[str, Any], key: str) -> None:
        self.name = name
        self.holder = holder
        self.key = key
        self.tensor: torch.Tensor = holder[key]
        self.role = role_of(name, self.tensor)
        self.is_constant = self.role in ("frozen", None)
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
        return zlib.crc32(memory_of(self.memory)) if self.memory.layout == torch.strided else 0

    def restore(self) -> None:
        """Gives the tensor the value last received, whatever an earlier batch has done to it."""
        self.holder[self.key] = self.tensor
        if self.tensor.grad_fn is not None:  # a buffer that was updated outside no_grad holds on to that batch's graph
            self.tensor.detach_()
        self.tensor.grad = None
        self.tensor.data = self.memory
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
                "the workers, make it a buffer of finite floating-point numbers (register_buffer)"
            )

    def result(self) -> torch.Tensor:
        """Returns the gradient of a parameter, or the new value of a buffer."""
        if self.role == "parameter":
            return gradient_of(self.tensor)
        now = self.holder.get(self.key)
        if now is None or now.shape != self.received.shape:
            raise UsageError(
                f"a batch has changed the shape of the buffer {self.name} from {list(self.received.shape)} to "
                f"{None if now is None else list(now.shape)}: a buffer must keep its shape"
            )
        return plain(now.detach())


def gradient_of(parameter: torch.Tensor) -> torch.Tensor:
    gradient = parameter.grad
    return torch.zeros(parameter.shape, dtype=torch.float32) if gradient is None else plain(gradient)


def dense_tensors(module: torch.nn.Module, tables: list[Table]) -> list[Dense]:
    """Returns the tensors outside the tables, a tied one under its first name."""
    seen = {id(table.layer.weight) for table in tables}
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
    return [Dense(*slot) for slot in slots]


# Batches.


def named_outputs(name: str, value: object) -> Iterator[tuple[str, torch.Tensor]]:
    """Yields the tensors in what forward has returned. Other things, such as distributions, are only for the loss."""
    if dataclasses.is_dataclass(value) and not isinstance(value, Mapping):
        value = {field.name: getattr(value, field.name) for field in dataclasses.fields(value)}
    elif isinstance(value, tuple) and hasattr(value, "_fields"):
        value = {field: getattr(value, field) for field in value._fields}
    if isinstance(value, torch.Tensor):
        yield name or "output", value
    elif isinstance(value, Mapping):
        for key, item in value.items():
            yield from named_outputs(f"{name}_{key}" if name else str(key), item)
    elif isinstance(value, (tuple, list)):
        for position, item in enumerate(value):
            yield from named_outputs(f"{name or 'output'}_{position}", item)


class Model:
    """The user's module, with what Parley knows of it."""

    def __init__(self, start: Header) -> None:
        self.module: Any = make_module(start["torch"]["file"], start["torch"]["name"], start.get("seed", 0))
        torch.set_num_threads(1)  # the user's file may have asked for more
        self.forward, self.loss = functions_of(self.module, start.get("columns", []))
        for name, holder, key in slots_of(self.module):
            check_tensor(name, holder[key])
        self.tables = {name: Table(self.module, name) for name in start.get("tables", [])}
        self.check_distinct_tables()
        for table in self.tables.values():
            table.discard_weight()
        dense = dense_tensors(self.module, list(self.tables.values()))
        self.tensors = {d.name: d for d in dense if d.role is not None}
        self.constants = [d for d in dense if d.is_constant]
        self.variables = [d for d in dense if not d.is_constant]
        self.limited = limited_weights(self.module)
        self.empty_buffers = [
            (f"{prefix}.{key}" if prefix else key, layer._buffers, key)
            for prefix, layer in self.module.named_modules()
            for key, value in layer._buffers.items()
            if value is None and key not in layer._non_persistent_buffers_set
        ]
        self.training: bool | None = None
        self.batches = {False: 0, True: 0}  # by the mode

    def check_distinct_tables(self) -> None:
        names: dict[int, str] = {}
        for name, table in self.tables.items():
            first = names.setdefault(id(table.layer), name)
            if first != name:
                raise UsageError(
                    f"{first} and {name} are one embedding: name it once in model.tables, with all columns"
                )

    def describe(self) -> Header:
        forward, loss = self.forward.columns, self.loss.columns
        arguments = [
            {
                "name": name,
                "loss_only": name not in forward,
                "optional": forward.get(name, True) and loss.get(name, True),
            }
            for name in {**forward, **loss}
        ]
        return {
            "arguments": arguments,
            "tables": [table.description for table in self.tables.values()],
            "tensors": [{"name": d.name, "shape": d.received.shape, "role": d.role} for d in self.tensors.values()],
        }

    def receive(self, header: Header) -> dict[str, torch.Tensor]:
        """Reads the arrays of a request into the tables and tensors, and returns the inputs."""
        inputs = {}
        buffers = []
        constants = []
        for array in header.get("arrays", ()):
            group, _, name = array["name"].partition("/")
            if group == "tensor":
                dense = self.tensors[name]
                values = dense.received
                if dense.is_constant:
                    constants.append(dense)
            else:
                dtype = torch.int64 if array["dtype"] == "int64" else torch.float32
                values = torch.empty(array["shape"], dtype=dtype, device="cpu")
                if group == "table":
                    self.tables[name].load(values)
                else:
                    inputs[name] = values
            buffers.append(memory_of(values))
        transfer(os.readv, REQUESTS, buffers)
        for dense in constants:
            dense.restore()
        return inputs

    def answer(self, header: Header, inputs: dict[str, torch.Tensor]) -> Arrays:
        task = header["type"]
        if task == "initial":
            return [("tensor/" + name, dense.received) for name, dense in self.tensors.items()]
        training = task == "gradients"
        for dense in self.variables:
            dense.restore()
        if training != self.training:
            self.module.train(training)
            self.training = training
        seed_all(header.get("seed", 0))
        with torch.set_grad_enabled(training):
            arrays = self.outputs(inputs) if task == "outputs" else self.loss_and_gradients(inputs, training)
        self.batches[training] += 1
        count = self.batches[training]
        for dense in self.constants:
            dense.check_unchanged(thoroughly=count & (count - 1) == 0)  # at the powers of two
        return arrays

    def call_forward(self, inputs: dict[str, torch.Tensor]) -> object:
        return self.module(**{name: inputs[name] for name in self.forward.columns if name in inputs})

    def outputs(self, inputs: dict[str, torch.Tensor]) -> Arrays:
        out = self.call_forward(inputs)
        arrays = []
        for name, tensor in named_outputs("", out):
            values = plain(tensor.detach())
            is_integer = tensor.dtype in (torch.int32, torch.int64)
            if tensor.is_complex() or (is_integer and not torch.equal(values.to(tensor.dtype), tensor)):
                raise UsageError(
                    f"outputs are float32, which cannot hold the values of {name} ({tensor.dtype}): "
                    "leave it out, or convert it with .float()",
                    self.forward.function,
                )
            arrays.append(("output/" + name, values))
        if not arrays:
            raise UsageError(
                f'forward returns {type(out).__name__} without a tensor: return outputs such as {{"score": score}}',
                self.forward.function,
            )
        return arrays

    def loss_and_gradients(self, inputs: dict[str, torch.Tensor], training: bool) -> Arrays:
        # The loss gets its own copy of what forward might change in place.
        columns = {
            name: inputs[name].clone() if name in self.forward.columns else inputs[name]
            for name in self.loss.columns
            if name in inputs
        }
        rows = {name: table.weight.detach().clone() for name, table in self.tables.items() if training}
        loss = self.module.loss(self.call_forward(inputs), **columns)
        self.check_loss(loss, training)
        arrays = [("loss", loss.detach().double().reshape(()).resolve_neg())]
        if training:
            loss.backward()
            self.check_state(rows)
            arrays += [("table/" + name, gradient_of(table.weight)) for name, table in self.tables.items()]
            arrays += [("tensor/" + dense.name, dense.result()) for dense in self.variables]
        return arrays

    def check_state(self, rows: dict[str, torch.Tensor]) -> None:
        """Fails if a training batch has changed what no reply has. rows are those of the tables before the batch."""
        for name, table in self.tables.items():
            if table.layer.max_norm is None:
                check_parameter(f"{name}.weight", table.layer.weight, table.weight, rows[name])
        for dense in self.variables:
            if dense.role == "parameter" and id(dense.tensor) not in self.limited:
                check_parameter(dense.name, dense.holder.get(dense.key), dense.tensor, dense.received)
        for name, holder, key in self.empty_buffers:
            if holder.get(key) is not None:
                raise UsageError(
                    f"a batch has filled the buffer {name}, which began as None and so is not saved: register it with "
                    "its final shape, or with persistent=False if it is only a cache"
                )

    def check_loss(self, loss: object, training: bool) -> None:
        if not isinstance(loss, torch.Tensor):
            fault = f"returns {type(loss).__name__}: return the batch's mean loss as one tensor, without .item()"
        elif loss.numel() != 1:
            fault = f"returns a tensor of the shape {list(loss.shape)}: return a scalar, such as its .mean()"
        elif training and not loss.requires_grad:
            fault = "has no gradient: compute it from the outputs, without detach, no_grad, argmax or torch.tensor"
        else:
            return
        raise UsageError(f"loss {fault}", self.loss.function)


def runtime() -> str:
    """Names what determines the bits of the results."""
    capability = getattr(getattr(torch.backends, "cpu", None), "get_cpu_capability", platform.machine)()
    # The libraries for matrix products choose their instructions apart from PyTorch.
    names = ("MKL_CBWR", "MKL_ENABLE_INSTRUCTIONS", "ONEDNN_MAX_CPU_ISA", "DNNL_MAX_CPU_ISA", "OPENBLAS_CORETYPE")
    settings = "".join(f", {name}={os.environ[name]}" for name in names if name in os.environ)
    return f"PyTorch {torch.__version__} with {capability}{settings}"


def remove_openmp_marker() -> None:
    """Removes the shared memory that LLVM's OpenMP library would leave behind if this process were killed."""
    with contextlib.suppress(OSError):  # other builds of PyTorch have none
        os.remove(f"/dev/shm/__KMP_REGISTERED_LIB_{os.getpid()}_{os.getuid()}")


def main() -> None:
    faulthandler.enable()
    os.set_inheritable(REQUESTS, False)
    os.set_inheritable(REPLIES, False)
    start = read_header()
    if TORCH_ERROR:
        text = (
            f"{sys.executable} cannot import torch ({TORCH_ERROR}): install PyTorch for it on every node "
            "(pip install torch), or name an interpreter that has it in model.python or in the variable PARLEY_PYTHON"
        )
        send({"type": "error", "error": text}, [])
        read_header()
        return
    torch.set_num_threads(1)
    sources = Sources(start["torch"]["file"], start["torch"].get("paths", {}))
    try:
        model = Model(start)
    except BaseException as error:  # a script's sys.exit or argparse deserves its line too
        send({"type": "error", "error": sources.describe(error)}, [])
        read_header()  # Parley ends the process when it has read the error
        return
    remove_openmp_marker()
    send({"type": "result", "module": model.describe(), "runtime": runtime()}, [])
    gc.freeze()  # or else each full collection would visit all of PyTorch's objects
    while True:
        header = read_header()
        inputs = model.receive(header)
        try:
            arrays = model.answer(header, inputs)
        except Exception as error:
            send({"type": "error", "error": sources.describe(error)}, [])
        else:
            send({"type": "result"}, arrays)


if __name__ == "__main__":
    main()
