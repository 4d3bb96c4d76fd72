"""Finds the methods that Parley calls in place of forward: those of model.retrieval, and of parley predict --method."""

from __future__ import annotations

import inspect

import torch

from .errors import UsageError
from .functions import Function
from .protocol import Header


class Methods:
    """The columns that the methods of a module take."""

    def __init__(self, module: torch.nn.Module, named: list[str], forward: Function) -> None:
        """named are the columns that the job names."""
        self.module = module
        self.named = named
        self.forward = forward
        self.found = {"forward": forward}

    def find(self, name: str) -> Function:
        if name not in self.found:
            function = self.examine(name, "")
            if not function.columns:  # it passes them on, so any of them may be needed
                function.add(self.forward.columns)
            self.found[name] = function
        return self.found[name]

    def examine(self, name: str, prefix: str) -> Function:
        """prefix begins the messages of errors."""
        method = getattr(self.module, name, None)
        if not callable(method) or name == "loss" or hasattr(torch.nn.Module, name):
            raise UsageError(
                f"{prefix}{type(self.module).__name__} has no method {name} that takes columns: "
                f"use one of {', '.join(self.names())}"
            )
        function = Function(method, False, self.named, is_earlier=False)
        if not function.columns and not function.takes_rest:
            raise UsageError(f"{prefix}{name} takes no column: name columns as its arguments", function.function)
        return function

    def names(self) -> list[str]:
        """Returns the public methods that the user has written, except the loss."""
        functions = inspect.getmembers(type(self.module), inspect.isfunction)
        own = [name for name, _ in functions if not name.startswith("_") and not hasattr(torch.nn.Module, name)]
        return ["forward", *(name for name in own if name != "loss")]

    def columns(self, names: list[str]) -> dict[str, bool]:
        """Returns the columns of the methods of model.retrieval, with whether each is optional in all of them."""
        columns: dict[str, bool] = {}
        for key, name in zip(("query", "item"), names, strict=False):
            prefix = f"model.retrieval.{key}: "
            function = self.examine(name, prefix)
            if not function.columns:  # with all columns, each user's row would count as an item of its own
                raise UsageError(
                    f"{prefix}{name} does not show which columns it reads: name them as its arguments, and pass on a "
                    "dictionary of these if you need one",
                    function.function,
                )
            for column, is_optional in function.columns.items():
                columns[column] = is_optional and columns.get(column, True)
        return columns

    def arguments(self, name: str) -> list[Header]:
        return [{"name": column, "optional": optional} for column, optional in self.find(name).columns.items()]

    def call(self, name: str, inputs: dict[str, torch.Tensor]) -> object:
        function = self.find(name)
        columns = {column: inputs[column] for column in function.columns if column in inputs}
        method = self.module if name == "forward" else getattr(self.module, name)  # calling a module runs its hooks
        return method(**function.arguments(columns))
