"""Finds the columns that forward and loss take."""

from __future__ import annotations

import ast
import inspect
import textwrap
from typing import Any

import torch

from .errors import UsageError
from .protocol import Header


def keys_read(function: Any, name: str) -> dict[str, bool]:
    """Returns the keys that a function's source spells out for one of its arguments, with whether each is optional."""
    try:
        tree = ast.parse(textwrap.dedent(inspect.getsource(function)))
    except (OSError, TypeError, SyntaxError):
        return {}

    def key_of(holder: ast.AST, key: ast.AST) -> list[str]:
        if isinstance(holder, ast.Name) and holder.id == name and isinstance(key, ast.Constant):
            return [key.value] if isinstance(key.value, str) else []
        return []

    required: list[str] = []
    optional: list[str] = []
    written: list[str] = []
    for node in ast.walk(tree):
        if isinstance(node, ast.Subscript):
            (written if isinstance(node.ctx, ast.Store) else required).extend(key_of(node.value, node.slice))
        elif isinstance(node, ast.Compare) and isinstance(node.ops[0], (ast.In, ast.NotIn)):
            optional += key_of(node.comparators[0], node.left)
        elif isinstance(node, ast.Call) and isinstance(node.func, ast.Attribute) and node.args:
            keys = key_of(node.func.value, node.args[0]) if node.func.attr in ("get", "pop") else []
            (required if node.func.attr == "pop" and len(node.args) == 1 else optional).extend(keys)
    # A key that the function writes may be a result of its own.
    return {key: key in optional or key in written for key in sorted(required + optional)}


class Function:
    """The columns that forward or loss takes."""

    def __init__(self, function: Any, is_loss: bool, named: list[str], is_earlier: bool) -> None:
        """named are the columns that the job names. A job of an earlier release has no dictionary of columns."""
        self.function = function.forward if isinstance(function, torch.nn.Module) else function
        parameters = list(inspect.signature(self.function).parameters.values())
        if is_loss:
            if not parameters or parameters[0].kind in (parameters[0].KEYWORD_ONLY, parameters[0].VAR_KEYWORD):
                raise UsageError("loss must first take what forward returns, as in loss(self, out, label)", function)
            del parameters[0]
        if any(p.kind == p.POSITIONAL_ONLY for p in parameters):
            raise UsageError("columns are passed by name: remove the / from the arguments", function)
        rest = next((p.name for p in parameters if p.kind == p.VAR_KEYWORD), "")
        # Each column has whether it is optional.
        self.columns = {
            p.name: p.default is not p.empty for p in parameters if p.kind not in (p.VAR_KEYWORD, p.VAR_POSITIONAL)
        }
        # The argument that gets all columns as one dictionary, or "".
        self.dictionary = ""
        if len(parameters) == len(self.columns) == 1 and not is_earlier:
            name = parameters[0].name
            if (name == "batch" and name not in named) or keys_read(self.function, name):
                self.dictionary, self.columns, rest = name, {}, name
        self.takes_rest = bool(rest)
        if rest and not is_earlier:
            self.add(keys_read(self.function, rest))

    def add(self, columns: dict[str, bool]) -> None:
        for name, is_optional in columns.items():
            self.columns.setdefault(name, is_optional)

    def arguments(self, columns: dict[str, torch.Tensor]) -> dict[str, Any]:
        """Returns the keyword arguments with which the function gets its columns."""
        return {self.dictionary: columns} if self.dictionary else columns


def functions_of(
    module: torch.nn.Module, named: list[str], ids: set[str], settings: Header
) -> tuple[Function, Function]:
    """Returns forward and loss. named are the columns of the job's tables, lengths and features, ids the first."""
    kind = type(module).__name__
    if getattr(module.forward, "__func__", None) is torch.nn.Module.forward:
        raise UsageError(f"{kind} has no method forward: add one whose arguments name columns")
    if not callable(getattr(module, "loss", None)):
        raise UsageError(
            f"{kind} has no method loss: add one such as loss(self, out, label), which gets what forward returns "
            "and the columns that it names, and returns the mean loss of the batch"
        )
    read, is_earlier = settings.get("read", []), settings.get("earlier", False)
    forward = Function(module.forward, False, named + read, is_earlier)
    loss = Function(module.loss, True, named + read, is_earlier)
    if forward.takes_rest:
        # A column that the loss names may be a label, unless it has the ids of a table.
        shared = ids if loss.takes_rest and not is_earlier else set()
        forward.add({name: False for name in named if name not in loss.columns or name in shared})
    if loss.takes_rest and not is_earlier:
        loss.add(forward.columns)
        loss.add(dict.fromkeys(named + read, False))
    if not forward.columns:
        raise UsageError(
            "forward takes no column: name columns as its arguments. "
            "A **kwargs or a dictionary batch gets those of model.tables, model.lengths and data.features",
            forward.function,
        )
    return forward, loss
