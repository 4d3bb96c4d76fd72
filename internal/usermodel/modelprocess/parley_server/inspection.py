"""Refuses, before any training, a module that Parley would not train as PyTorch does.

Only the probe of a new job asks for this, so a further rule never locks a saved model out.
"""

from __future__ import annotations

import contextlib
import sys
from collections.abc import Iterator
from typing import TYPE_CHECKING, Any

import torch
from torch.multiprocessing.reductions import StorageWeakRef
from torch.overrides import TorchFunctionMode

from .errors import UsageError
from .protocol import Header
from .tensors import Dense, slots_of

if TYPE_CHECKING:
    from .model import Model

# The methods by which a Lightning module changes its training. Parley calls none of them.
TRAINING_HOOKS = (
    "configure_optimizers",
    "configure_gradient_clipping",
    "optimizer_step",
    "lr_scheduler_step",
    "backward",
    "on_after_backward",
    "on_before_optimizer_step",
)

# By the kind of a target, the functions that turn its output into a prediction, and what undoes them.
INVERSE_LINKS = {
    ("logistic", "Sigmoid"): "output.logit(1e-6)",
    ("logistic", "Softmax"): "output.logit(1e-6)",
    ("softmax", "Softmax"): "output.log()",
    ("poisson", "Exp"): "output.log()",
    ("poisson", "Softplus"): "output.log()",
}
# Autograd's names of the functions that keep the meaning of the values.
PASSING = ("Alias", "Clamp", "Clone", "Select", "Slice", "Squeeze", "ToCopy", "UnsafeView", "Unsqueeze", "View")


def inspect_model(model: Model, header: Header, inputs: dict[str, torch.Tensor]) -> None:
    """Raises UsageError if the model breaks a rule. inputs are those of the probe batch."""
    check_hooks(model.module)
    job = header.get("inspection", {})
    check_layers(model.module, job.get("single", False))
    for table in model.tables.values():
        if table.refusal:
            raise UsageError(f"model.tables cannot have {table.name}: {table.refusal}")
    if model.overlap:
        raise UsageError(
            f"{model.overlap[0]} and {model.overlap[1]} share their memory, but Parley stores each on its own: "
            "take the view within forward, or make a copy with .clone()"
        )
    names = {name for name, _, _ in slots_of(model.module)}
    run_watched(model, "gradients", inputs)
    if job.get("penalizes") and not job.get("single"):
        check_gradients(model)
    before = dict(attributes_of(model.module))
    run_watched(model, "gradients", inputs)
    check_attributes(before, dict(attributes_of(model.module)))
    run_watched(model, "loss", inputs)
    check_targets(model, job.get("targets", {}), inputs)
    for name, holder, key in slots_of(model.module):
        if name not in names and holder[key].requires_grad:
            raise UsageError(f"a batch has made the parameter {name}, which would not be trained: make it in __init__")


def check_targets(model: Model, kinds: dict[str, str], inputs: dict[str, torch.Tensor]) -> None:
    """Fails if an output of model.targets has passed the inverse link already, which its metrics would apply again."""
    if not kinds:
        return
    with without_compiler(), torch.enable_grad(), model.device.forward_pass(training=False):
        outputs = model.output_tensors({name: values.clone() for name, values in inputs.items()})
    for name, kind in kinds.items():
        operation = last_operation(outputs[name]) if name in outputs else ""
        remedy = INVERSE_LINKS.get((kind, operation))
        if remedy:
            raise UsageError(
                f"model.targets.{name}: the output is the result of {operation.lower()}, but the kind {kind} takes "
                f"the value before that: return that, or {remedy}, and adapt the loss",
                model.forward.function,
            )


def last_operation(tensor: torch.Tensor) -> str:
    """Names the last function that has computed a tensor, apart from those that only select or bound its values."""
    node = tensor.grad_fn
    while node is not None:
        name: str = node.name().partition("Backward")[0]
        if name not in PASSING:
            return name
        node = node.next_functions[0][0]
    return ""


def check_hooks(module: torch.nn.Module) -> None:
    for name in TRAINING_HOOKS:
        method = getattr(module, name, None)
        package = (getattr(method, "__module__", None) or "").partition(".")[0]
        if hasattr(method, "__func__") and package not in ("lightning", "pytorch_lightning"):
            raise UsageError(
                f"Parley has its own training loop, and would ignore {name}: state the optimizer, its rate, schedule "
                f"and clipping under optimizer in the job. Then remove the method, or set {name} = None in a subclass",
                method,
            )


def check_layers(module: torch.nn.Module, has_single_worker: bool) -> None:
    for name, layer in module.named_modules():
        if isinstance(layer, torch.jit.ScriptModule):
            raise UsageError(f"{name} is a layer of TorchScript: remove torch.jit.script or torch.jit.trace")
        is_embedding = isinstance(layer, (torch.nn.Embedding, torch.nn.EmbeddingBag))
        if is_embedding and layer.max_norm is not None and layer.weight.requires_grad and not has_single_worker:
            raise UsageError(
                f"{name} has max_norm, which rescales its stored rows, but several workers send only gradients: "
                "set run.workers to 1, or remove max_norm and limit the rows that it returns with renorm"
            )


def attributes_of(module: torch.nn.Module) -> Iterator[tuple[str, Any]]:
    """Yields copies of the numbers and tensors that the layers keep outside their parameters and buffers."""
    for prefix, layer in module.named_modules():
        if any(kind.__module__.startswith("torchmetrics.") for kind in type(layer).__mro__):
            continue  # a metric's sums are only reported
        for key, value in vars(layer).items():
            if isinstance(value, (int, float)):
                yield f"{prefix}.{key}".lstrip("."), torch.tensor(float(value), dtype=torch.float64)
            elif isinstance(value, torch.Tensor) and value.layout == torch.strided:
                yield f"{prefix}.{key}".lstrip("."), value.detach().clone()


def check_attributes(first: dict[str, torch.Tensor], second: dict[str, torch.Tensor]) -> None:
    """Fails if an attribute differs after two runs of one batch. A cache or a last result is the same."""
    for name in sorted(first.keys() & second.keys()):
        a, b = first[name], second[name]
        if a.shape != b.shape or not torch.allclose(a, b.to(a), rtol=1e-5, atol=1e-7, equal_nan=True):
            raise UsageError(
                f"each batch changes the attribute {name}, which is not saved and would differ between processes: "
                "make it a tensor with register_buffer, or remove it"
            )


def run_watched(model: Model, task: str, inputs: dict[str, torch.Tensor]) -> None:
    watcher = Watcher(model, training=task == "gradients")
    with without_compiler(), watcher:
        model.answer({"type": task}, {name: values.clone() for name, values in inputs.items()})
    for dense in model.variables:
        if dense.role == "buffer":
            check_buffer(dense, dense.name in watcher.stale_buffers)


def without_compiler() -> Any:
    """Returns a context in which the layers of torch.compile run as they are written, so that they can be watched."""
    if "torch._dynamo" in sys.modules and hasattr(torch.compiler, "set_stance"):
        return torch.compiler.set_stance("force_eager")
    return contextlib.nullcontext()


def check_gradients(model: Model) -> None:
    """Fails for a matrix without a gradient. PyTorch's optimizers skip it, but the servers would shrink it."""
    for dense in model.variables:
        if dense.role == "parameter" and dense.tensor.dim() >= 2 and dense.tensor.grad is None:
            raise UsageError(
                f"the parameter {dense.name} gets no gradient, but with several workers model.weight_decay and "
                "model.l2 would shrink it: freeze it with requires_grad_(False), or set run.workers to 1"
            )


def check_buffer(buffer: Dense, has_view: bool) -> None:
    now = buffer.new_value().cpu()
    if has_view and not torch.equal(now.float(), buffer.received):
        raise stale_view(buffer.name)
    if now.dtype == torch.float64 and not torch.equal(now.float().double(), now) and now.isfinite().all():
        raise UsageError(f"the buffer {buffer.name} is float64 and changes, but is stored as float32: make it float32")


def stale_view(name: str) -> UsageError:
    return UsageError(
        f"the module computes with a view of {name}, or a reference to it, that it has kept since __init__. That would "
        "not follow the training, since Parley moves the values: get it from its layer within forward or loss"
    )


def tensors_in(value: object) -> Iterator[torch.Tensor]:
    if isinstance(value, torch.Tensor):
        yield value
    elif isinstance(value, (list, tuple, dict)):
        for item in value.values() if isinstance(value, dict) else value:
            yield from tensors_in(item)


class Watcher(TorchFunctionMode):  # type: ignore[misc]
    """Sees each function of PyTorch that a batch calls."""

    def __init__(self, model: Model, training: bool) -> None:
        super().__init__()
        self.training = training
        self.moved = {dense.first_memory: dense for dense in model.variables if dense.first_memory}
        self.tables = list(model.tables.values())
        # The buffers whose first memory the batch has read. That is harmless unless they change.
        self.stale_buffers: set[str] = set()

    def __torch_function__(self, function: Any, types: Any, args: Any = (), kwargs: Any = None) -> Any:
        kwargs = kwargs or {}
        name = getattr(function, "__name__", "")
        if name not in ("__get__", "size", "dim", "numel"):  # the shape and the type of a view stay right
            for tensor in tensors_in([args, kwargs]):
                self.check_current(tensor)
        if not self.training:
            check_no_dropout(name, args, kwargs)
        return function(*args, **kwargs)

    def check_current(self, tensor: torch.Tensor) -> None:
        try:
            memory = StorageWeakRef(tensor.untyped_storage())
        except (RuntimeError, NotImplementedError):  # such as a sparse tensor
            return
        for table in self.tables:
            if tensor is table.first_weight or memory == table.first_memory:
                raise stale_view(f"{table.name}.weight")
        dense = self.moved.get(memory)
        if dense and dense.role == "parameter":
            raise stale_view(dense.name)
        if dense:
            self.stale_buffers.add(dense.name)


def check_no_dropout(name: str, args: tuple[Any, ...], kwargs: dict[str, Any]) -> None:
    if name == "scaled_dot_product_attention":
        is_on = bool(kwargs.get("dropout_p", args[4] if len(args) > 4 else 0))
    elif name == "multi_head_attention_forward":
        is_on = bool(args[10] and kwargs.get("training"))
    else:
        given = dict(zip(("input", "p", "training"), args)) | kwargs
        is_on = "dropout" in name and bool(given.get("p") and given.get("training", given.get("train")))
    if is_on:
        raise UsageError(
            "a dropout stays on in eval mode, so predictions would be random: make each nn.Dropout in __init__, as an "
            "attribute or in an nn.ModuleList, and give functions training=self.training, or a rate of 0 in eval "
            "mode. For noise on purpose, use torch.bernoulli"
        )
