"""Makes the user's module, and finds the columns that its functions take."""

from __future__ import annotations

import importlib.machinery
import importlib.util
import inspect
import os
import random
import sys
from typing import Any

import torch

from .errors import UsageError, listed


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
