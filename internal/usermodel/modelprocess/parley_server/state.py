"""The parameters of a round on the device, with the optimizer's state.

Each parameter has several floats, its slots: the weight, and then the optimizer's accumulators. The first dimension of
a state is the slots.
"""

from __future__ import annotations

import itertools
from collections.abc import Iterator

import torch

from .model import Model
from .tables import Table
from .tensors import Dense, changed_parameter

# Each parameter begins at a multiple of so many floats, like a new tensor, since kernels are slower otherwise.
ALIGNMENT = 64


def dense_gradient(tensor: torch.Tensor) -> torch.Tensor:
    """Returns the gradient of a tensor that has one, and takes it from the tensor."""
    gradient, tensor.grad = tensor.grad, None
    return gradient if gradient.layout == torch.strided else gradient.to_dense()


class FlatParameters:
    """The dense parameters in one array, so that a few kernels update them all."""

    def __init__(self, model: Model, parameters: list[Dense], slots: int) -> None:
        self.parameters = parameters
        self.limited = model.limited
        sizes = [-(-p.memory.numel() // ALIGNMENT) * ALIGNMENT for p in parameters]
        self.bounds = [0, *itertools.accumulate(sizes)]
        self.state = torch.zeros((slots, self.bounds[-1]), device=model.device.kind)
        self.gradient = torch.zeros_like(self.state[0])
        self.weights = self.split(self.state[0])
        self.gradients = self.split(self.gradient)

    def split(self, flat: torch.Tensor) -> list[torch.Tensor]:
        """Returns a view of a flat array for each parameter."""
        pairs = zip(self.parameters, self.bounds)
        return [flat[first : first + p.memory.numel()].view(p.memory.shape) for p, first in pairs]

    def pieces(self, packed: torch.Tensor) -> Iterator[tuple[torch.Tensor, torch.Tensor]]:
        """Yields the state of each parameter here, and in a state without gaps."""
        parts = packed.split([p.memory.numel() for p in self.parameters], dim=1) if self.parameters else []
        for part, first in zip(parts, self.bounds):
            yield self.state[:, first : first + part.shape[1]], part

    def attach(self) -> None:
        """Has the module compute with these weights."""
        for parameter, weight in zip(self.parameters, self.weights):
            parameter.holder[parameter.key] = parameter.tensor
            parameter.tensor.data = weight
            parameter.tensor.grad = None

    def changes(self, before: torch.Tensor) -> Iterator[tuple[str, torch.Tensor]]:
        """Yields the name of each parameter, and whether it differs from the weights before the batch."""
        for parameter, weight in zip(self.parameters, self.split(before)):
            if id(parameter.tensor) not in self.limited:
                yield parameter.name, (parameter.tensor.data != weight).any()

    def any_changed(self, before: torch.Tensor) -> torch.Tensor:
        """Is any() of changes, but usually needs only one comparison. It does not wait for the device."""
        for parameter in self.parameters:
            now = parameter.holder.get(parameter.key)
            if now is not parameter.tensor or now.shape != parameter.memory.shape:
                raise changed_parameter(parameter.name)
        # A parameter may move without a change, as by flatten_parameters of a recurrent layer.
        has_moved = any(p.tensor.data_ptr() != w.data_ptr() for p, w in zip(self.parameters, self.weights))
        if not has_moved and not self.limited:
            return (self.state[0] != before).any()
        return torch.stack([before.new_zeros((), dtype=torch.bool), *(flag for _, flag in self.changes(before))]).any()

    def collect_gradients(self) -> list[tuple[slice, bool]]:
        """Fills gradient, and returns the runs of parameters that have one, each with whether it is penalized.

        As in torch.optim, a parameter that the batch has not used stays as it is.
        """
        runs: list[tuple[slice, bool]] = []
        for i, (parameter, gradient) in enumerate(zip(self.parameters, self.gradients)):
            if parameter.tensor.grad is None:
                gradient.zero_()
                continue
            gradient.copy_(dense_gradient(parameter.tensor))
            first, is_matrix = self.bounds[i], gradient.dim() >= 2
            if runs and runs[-1][0].stop == first and runs[-1][1] == is_matrix:
                first = runs.pop()[0].start
            runs.append((slice(first, self.bounds[i + 1]), is_matrix))
        return runs


class TableRows:
    """The rows that a round uses of all tables of one width.

    A last, spare row follows them. Parley pads a batch's rows with it, and rows that a step has not used are written to
    it. It is zero in every step, since a module may read all of a weight, as for a penalty.
    """

    def __init__(self, tables: list[Table]) -> None:
        self.tables = tables
        self.width: int = tables[0].description["width"]
        self.state = torch.empty(0)

    def gather(self, positions: torch.Tensor) -> torch.Tensor:
        """Returns the state of a batch's rows."""
        rows = self.state.new_empty((len(self.state), len(positions), self.width))
        for slot, target in zip(self.state, rows):
            torch.index_select(slot, 0, positions, out=target)
        return rows

    def scatter(self, positions: torch.Tensor, rows: torch.Tensor, used: torch.Tensor) -> None:
        """Stores the state of those of a batch's rows that its step has used."""
        positions = positions.where(used, self.state.shape[1] - 1)
        for slot, source in zip(self.state, rows):
            slot.index_copy_(0, positions, source)
        self.state[:, -1].zero_()

    def attach(self, weights: torch.Tensor, sizes: list[int]) -> None:
        """Has the module compute with a batch's weights, of which each table has the given number of rows."""
        for table, rows in zip(self.tables, weights.split(sizes)):
            table.load(rows.data)  # without .data, autograd would take a change of one table for a change of all

    def changes(self, before: torch.Tensor, sizes: list[int]) -> Iterator[tuple[str, torch.Tensor]]:
        """Is FlatParameters.changes for the tables."""
        for table, weight in zip(self.tables, before.split(sizes)):
            if table.layer.max_norm is None:
                yield f"{table.name}.weight", (table.weight.data != weight).any()

    def any_changed(self, before: torch.Tensor, sizes: list[int]) -> torch.Tensor:
        """Is FlatParameters.any_changed for the tables."""
        now = []
        for table, weight in zip(self.tables, before.split(sizes)):
            if table.layer.weight is not table.weight or table.weight.shape != weight.shape:
                raise changed_parameter(f"{table.name}.weight")
            now.append(table.weight.data if table.layer.max_norm is None else weight)
        return (torch.cat(now) != before).any()

    def collect_gradients(self, sizes: list[int]) -> tuple[torch.Tensor, torch.Tensor]:
        """Returns the gradient of a batch's rows, and which of them it has used.

        These are the rows that a sparse gradient would list, even if theirs is zero. The gradient also shows the rows
        that the module has read from the weight directly.
        """
        weights = [table.weight for table in self.tables]
        gradient = torch.cat([torch.zeros_like(w.data) if w.grad is None else dense_gradient(w) for w in weights])
        used = gradient.abs().sum(dim=1) != 0
        for table, of_table in zip(self.tables, used.split(sizes)):
            for ids in table.looked_up:
                of_table.index_fill_(0, ids.reshape(-1).long(), True)
        return gradient, used
