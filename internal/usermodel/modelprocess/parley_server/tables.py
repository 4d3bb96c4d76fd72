"""The embeddings that model.tables names, of which the module sees only the rows of one batch."""

from __future__ import annotations

import math
from typing import Any

import torch
from torch.multiprocessing.reductions import StorageWeakRef

from . import initializers
from .errors import TABLE_NAMES, UsageError, listed
from .protocol import Header
from .tensors import shares_memory, slots_of

# In model.tables, this stands for all keys of a ModuleDict.
ALL_KEYS = "*"


def find_tables(module: torch.nn.Module, start: Header, recorder: initializers.Recorder | None) -> dict[str, Table]:
    """Returns the tables of the request start, sorted by name. An entry for a ModuleDict has one for each column."""
    entries = start.get("tables", [])
    columns = start["torch"].get("tables", {})
    tables = {}
    for entry in entries:
        layer = layer_at(module, entry)
        if not isinstance(layer, torch.nn.ModuleDict):
            tables[entry] = Table(module, entry, columns.get(entry, []), recorder)
            continue
        for column in keys_of(layer, entry, columns[entry]):
            name = f"{entry}.{column}"
            if name not in entries:  # an entry of its own may give it further columns
                tables[name] = Table(module, name, [column], recorder)
                tables[name].description["column"] = column
    names: dict[int, str] = {}
    for name, table in tables.items():
        first = names.setdefault(id(table.layer), name)
        if first != name:
            raise UsageError(f"{first} and {name} are one embedding: name it once in model.tables, with all columns")
    return dict(sorted(tables.items()))


def keys_of(layers: torch.nn.ModuleDict, entry: str, columns: list[str]) -> list[str]:
    if columns == [ALL_KEYS]:
        return list(layers)
    for column in columns:
        if column not in layers:
            raise UsageError(
                f"model.tables.{entry} has the column {column}, which is no key of that ModuleDict: correct it, or "
                f"give its embedding an entry of its own, as {entry}.KEY (the keys: {listed(list(layers))})"
            )
    return columns


def layer_at(module: torch.nn.Module, name: str) -> torch.nn.Module | None:
    try:
        return module.get_submodule(name)
    except AttributeError:
        return None


def find_embedding(module: torch.nn.Module, name: str) -> Any:
    kinds = (torch.nn.Embedding, torch.nn.EmbeddingBag)
    layer = layer_at(module, name)
    if not isinstance(layer, kinds):
        found = "the module does not have" if layer is None else f"is a {type(layer).__name__} and no embedding"
        names = [key for key, value in module.named_modules() if isinstance(value, kinds)]
        raise UsageError(
            f"model.tables names {name}, which {found}: name an nn.Embedding or nn.EmbeddingBag "
            f"(the module's embeddings: {listed(names)})"
        )
    return layer


class Table:
    """An embedding whose weight is replaced by the rows of each batch."""

    def __init__(
        self, module: torch.nn.Module, name: str, columns: list[str], recorder: initializers.Recorder | None
    ) -> None:
        """recorder has seen how the module was made. It is None for a job of an earlier release."""
        self.name = name
        self.columns = columns
        self.layer = find_embedding(module, name)
        weight = self.layer._parameters.get("weight")
        self.check(module, weight)
        padded = self.layer.padding_idx == 0
        # Why a new job cannot draw the rows, or "".
        self.refusal = ""
        if recorder:
            drawn, self.refusal = initializers.describe(recorder.draw_of(weight), *weight.shape)
        else:
            drawn = initializers.measure(weight.detach()[int(padded) :])
        if not math.isfinite(drawn.get("mean", 0) + drawn.get("spread", 0)):
            raise UsageError(f"the table {name} starts with NaN or infinite weights: initialize it")
        self.description = {"name": name, "width": weight.shape[1], "padded": padded, **drawn}
        # The module must not compute with these any more.
        self.first_weight = weight
        self.first_memory = StorageWeakRef(weight.untyped_storage())
        # A batch has only rows that it uses, so a dense gradient is the smaller one.
        self.layer.sparse = False
        # Each batch has a new weight, which must get the hooks of the module's own.
        self.gradient_hooks = list((weight._backward_hooks or {}).values())
        # The ids of the batch's lookups that lead to a gradient.
        self.looked_up: list[torch.Tensor] = []
        self.layer.register_forward_hook(self.note_lookup)
        TABLE_NAMES[self.layer] = name

    def note_lookup(self, layer: object, arguments: tuple[torch.Tensor, ...], rows: torch.Tensor) -> None:
        if arguments and rows.requires_grad:
            rows.register_hook(lambda _: self.looked_up.append(arguments[0]))

    def check(self, module: torch.nn.Module, weight: torch.Tensor | None) -> None:
        name = self.name
        leave_out = "leave it out of model.tables"
        if ALL_KEYS in self.columns:
            raise UsageError(f"model.tables.{name} has {ALL_KEYS}, which is only for a ModuleDict: name its columns")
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
        """Frees the initial weights."""
        self.layer.weight.data = self.layer.weight.new_empty((0, self.description["width"]))

    def load(self, rows: torch.Tensor) -> None:
        self.weight = torch.nn.Parameter(rows)
        self.looked_up = []
        for hook in self.gradient_hooks:
            self.weight.register_hook(hook)
        self.layer._parameters["weight"] = self.weight
        self.layer.num_embeddings = rows.shape[0]
