"""Records what a module computes for batches of one shape, as a graph.

An ordinary trace would freeze whatever the module decides from its inputs. Here it gets tensors without memory, so it
can learn their values only through operators, and each operator without a rule ends the trace. So does a call that may
reach beyond the module, as to a clock or a file.
"""

from __future__ import annotations

import contextlib
import sys
from collections.abc import Iterator
from typing import Any, ClassVar, NoReturn

import torch

from .graph import INTEGERS, TYPES, Graph, UntraceableError, address
from .lowering import RULES, require
from .model import Model, named_outputs
from .protocol import Arrays, Header

# The native functions of these modules give the same results for each batch. Random numbers have a fixed seed.
PURE_MODULES = {"builtins", "torch", "math", "itertools", "collections", "_collections", "_operator", "_functools"}
PURE_MODULES |= {"_abc", "_random"}


def reader(name: str) -> Any:
    """Returns a method of Traced in place of one that reads a tensor's memory without an operator."""

    def read(tensor: Traced, *args: Any, **kwargs: Any) -> Any:
        if Tracer.active:
            Tracer.active.refuse("reads the values of a tensor in Python")
        return getattr(tensor.value, name)(*args, **kwargs)

    return read


class Traced(torch.Tensor):
    """A tensor that depends on the request. If the module keeps it beyond its trace, it acts like its value."""

    __torch_function__ = torch._C._disabled_torch_function_impl
    tracer: Tracer | None  # whose graph computes it
    value: torch.Tensor  # in the batch that is traced

    tolist = reader("tolist")
    numpy = reader("numpy")
    data_ptr = reader("data_ptr")
    untyped_storage = reader("untyped_storage")
    __array__ = reader("__array__")
    __dlpack__ = reader("__dlpack__")
    __repr__ = reader("__repr__")

    @classmethod
    def __torch_dispatch__(cls, op: Any, types: Any, args: Any = (), kwargs: Any = None) -> Any:
        tracers: set[Tracer | None] = set()

        def unwrap(x: Any) -> Any:
            if isinstance(x, (list, tuple)):
                return [unwrap(item) for item in x]
            if isinstance(x, Traced):
                tracers.add(x.tracer)
                return x.value
            return x

        with profiled(None):
            values = unwrap(args)
            options = {name: unwrap(x) for name, x in (kwargs or {}).items()}
            if not Tracer.active:
                return op(*values, **options)
            return Tracer.active.record(op, args[0], values, options, tracers)


def wrap(value: torch.Tensor, tracer: Tracer | None) -> Traced:
    traced: Traced = torch.Tensor._make_wrapper_subclass(
        Traced, value.shape, value.stride(), value.storage_offset(), dtype=value.dtype, device=value.device
    )
    traced.tracer = tracer
    traced.value = value
    return traced


@contextlib.contextmanager
def profiled(function: Any) -> Iterator[None]:
    before = sys.getprofile()
    sys.setprofile(function)
    try:
        yield
    finally:
        sys.setprofile(before)


def module_of(native: Any) -> str:
    """Returns the top-level module that defines a native function or method."""
    owner = native.__self__
    classes = (*(owner.__mro__ if isinstance(owner, type) else ()), *type(owner).__mro__)
    of_class = next((c.__module__ for c in classes if native.__name__ in vars(c)), "")
    return str(native.__module__ or of_class).partition(".")[0]


def reason_of(error: Exception, otherwise: str) -> str:
    return str(error) if isinstance(error, UntraceableError) and error.args else otherwise


class Tracer:
    """Records one call of a module."""

    active: ClassVar[Tracer | None] = None

    def __init__(self) -> None:
        self.graph = Graph()
        # The first reason against a graph. It is kept, since the module may catch an exception.
        self.refusal = ""

    def refuse(self, reason: str) -> NoReturn:
        self.refusal = self.refusal or reason
        raise UntraceableError(self.refusal)

    def observe(self, frame: Any, event: str, native: Any) -> None:
        """Is a function for sys.setprofile."""
        if event != "c_call" or frame.f_globals is globals():  # this file sets the profile
            return
        if native is print or module_of(native) not in PURE_MODULES:
            self.refusal = self.refusal or f"calls {native.__qualname__}"

    def record(self, op: Any, first: Any, values: list[Any], options: dict[str, Any], tracers: set[Any]) -> Any:
        """Computes an operator and adds its steps. first is its first argument as the module has passed it."""
        try:
            require(op.namespace == "aten" and tracers == {self})
            return self.lower(op, first, values, options)
        except Exception as error:
            self.refuse(reason_of(error, f"uses the operator {op}"))

    def lower(self, op: Any, first: Any, values: list[Any], options: dict[str, Any]) -> Any:
        name = op.overloadpacket.__name__
        result = op(*values, **options)
        if op.is_view or name == "_unsafe_view":
            views = result if isinstance(result, (list, tuple)) else [result]
            require(all(v.dtype == values[0].dtype and address(v) == address(values[0]) for v in views))
            return [wrap(view, self) for view in views] if views is result else wrap(result, self)
        out, *others = result if isinstance(result, tuple) else [result]
        in_place = name.endswith("_")
        require(out.dtype in TYPES and "out" not in options and (isinstance(first, Traced) or not in_place))
        first_new = len(self.graph.buffers)
        computed = RULES[name.removesuffix("_")](self.graph, out, *values, **options)
        self.store(out, computed, in_place, first_new)
        if in_place:
            return first
        # Further results, such as the means of a normalization, are for gradients. The graph lacks them.
        return (wrap(out, self), *(wrap(other, None) for other in others)) if others else wrap(out, self)

    def store(self, out: torch.Tensor, computed: torch.Tensor, in_place: bool, first_new: int) -> None:
        """Gives an operator's result the values that its rule has computed, in the buffers from first_new on."""
        graph = self.graph
        if computed is out:
            return
        require(computed.shape == out.shape)
        position, whole = graph.known[address(computed)]
        is_scratch = position >= first_new and not graph.buffers[position]["source"] and whole.numel() == out.numel()
        has_layout = out.is_contiguous() and computed.is_contiguous()
        if is_scratch and has_layout and not in_place and out.dtype not in INTEGERS:  # a copy checks integers
            graph.alias(out, computed)
        else:
            may_overlap = in_place and not is_scratch
            graph.apply("copy", graph.apply("copy", computed) if may_overlap else computed, out=out)

    def run(self, model: Model, header: Header, batch: dict[str, torch.Tensor]) -> Graph:
        for name, values in batch.items():
            self.graph.declare(values, name)
        method = header.get("method", "forward")
        model.methods.find(method)  # which may read the source
        Tracer.active = self
        try:
            inputs = model.place({name: wrap(values, self) for name, values in batch.items()})
            model.begin_batch(header, training=False)
            with torch.no_grad(), profiled(self.observe):
                out = model.methods.call(method, inputs)
            for name, tensor in named_outputs("", out):
                if isinstance(tensor, Traced) and tensor.tracer is not self:
                    self.refuse(f"returns {name}, which no step computes")
                self.graph.add_output(name, tensor.value if isinstance(tensor, Traced) else tensor)
        except Exception as error:
            self.refuse(reason_of(error, f"raises {type(error).__name__} when it is traced"))
        finally:
            Tracer.active = None
        if self.refusal:
            self.refuse(self.refusal)
        return self.graph


def trace(model: Model, header: Header, batch: dict[str, torch.Tensor]) -> tuple[Header, Arrays]:
    """Answers the request graph. One without a batch only prepares for others."""
    with contextlib.suppress(Exception):  # an old PyTorch must still serve
        wrap(torch.empty(1), None).neg()  # PyTorch imports much for the first operator of a subclass
    if not batch:
        return {}, []
    # Other batches have other numbers of rows in the tables, and come later. Neither may change the graph.
    other = {name: x.repeat(2, 1) if name.startswith("table/") else x.clone() for name, x in batch.items()}
    try:
        graph, again = (Tracer().run(model, header, arrays) for arrays in (batch, other))
    except UntraceableError as error:
        return {"untraceable": str(error)}, []
    if not graph.equals(again):
        return {"untraceable": "computes something else in each call"}, []
    return {"graph": graph.describe()}, graph.constants
