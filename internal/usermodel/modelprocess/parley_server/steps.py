"""Trains for a round of many steps, in a job with one worker.

The request load has the parameters that the round uses, with the optimizer's state. Each request step has a batch, and
store returns the new state. Nothing is kept for the next round, so any process can take it.

A step does not wait for the device. If something is wrong with it, its loss becomes NaN, and Parley repeats the round
with the flag careful. Each step then checks its results at once, and names the cause.
"""

from __future__ import annotations

import collections
import itertools
import math
from collections.abc import Iterator

import torch

from .model import Model
from .optimizer import Optimizer
from .protocol import Arrays, Header, read_arrays
from .replay import Replayer, Tensors
from .state import FlatParameters, TableRows
from .tensors import Dense, changed_parameter

# So many steps may wait for a GPU. A request would otherwise wait for all of them, and exceed model.timeout.
MOST_QUEUED = 2


class Stepper:
    """Answers the requests load, step and store."""

    def __init__(self, model: Model) -> None:
        self.model = model
        self.device = model.device
        self.layout: Header = {}
        self.groups: list[TableRows] = []
        self.rounds = 0
        self.careful = False
        # The round's state in main memory: of each width of tables, of the dense parameters, and of the buffers.
        self.host: Tensors = []
        self.losses: Tensors = []
        self.queued: collections.deque[torch.cuda.Event] = collections.deque()
        # What a careful step has found to be NaN or infinite, or "".
        self.not_finite = ""

    def configure(self, layout: Header) -> None:
        """Takes the settings, which are the same in all rounds of a job."""
        model = self.model
        self.layout = layout
        self.optimizer = Optimizer(layout["optimizer"])
        tables = [model.tables[name] for name in layout["tables"]]
        by_width = itertools.groupby(tables, lambda table: table.description["width"])
        self.groups = [TableRows(list(group)) for _, group in by_width]
        self.dense = FlatParameters(model, [model.tensors[name] for name in layout["parameters"]], self.optimizer.slots)
        self.buffers = [model.tensors[name] for name in layout["buffers"]]
        self.replayer = None
        if self.device.is_gpu:
            self.replayer = Replayer(model.module, [self.dense.state, *(buffer.memory for buffer in self.buffers)])

    def receive(self, header: Header) -> Tensors:
        """Reads the arrays of a request, and returns those of a batch."""
        if header["type"] == "load":
            self.receive_state(header)
            return []
        batch = [self.device.host_tensor(a["shape"], getattr(torch, a["dtype"])) for a in header.get("arrays", ())]
        read_arrays(batch)
        return batch

    def receive_state(self, header: Header) -> None:
        """Reads the state of a round, in which the arrays of each slot follow each other, and any frozen tensors."""
        arrays = [array for array in header["arrays"] if array["name"].startswith("state/")]
        shapes = [array["shape"] for array in arrays if array["name"].startswith("state/0/")]
        slots = len(arrays) // len(shapes)
        self.host = []  # frees the last round's memory first
        for shape in shapes:
            length = shape[0] + (len(shape) == 2)  # tables have a spare row
            self.host.append(torch.empty((slots, length, *shape[1:]), dtype=torch.float32, device="cpu"))
            self.host[-1][:, shape[0] :] = 0
        read_arrays([part for _, part in self.parts()])
        self.model.receive({"arrays": header["arrays"][len(arrays) :]})

    def parts(self) -> Iterator[tuple[str, torch.Tensor]]:
        """Yields the arrays of the state in main memory, with their names in messages."""
        for slot in range(len(self.host[0])):
            for section, state in enumerate(self.host):
                yield f"state/{slot}/{section}", state[slot, :-1] if state.dim() == 3 else state[slot]

    def reply(self, header: Header, batch: Tensors) -> tuple[Header, Arrays]:
        if header["type"] == "load":
            self.load(header["round"])
            return {}, []
        if header["type"] == "step":
            self.step(header, batch)
            return {"not_finite": self.not_finite}, []
        return self.store()

    def load(self, round: Header) -> None:
        if round["layout"] != self.layout:
            self.configure(round["layout"])
        self.careful = round.get("careful", False)
        self.losses = []
        self.not_finite = ""
        *tables, dense, buffers = self.host
        for group, state in zip(self.groups, tables):
            group.state = state.to(self.device.kind)
        for own, given in self.dense.pieces(dense):
            own.copy_(given)
        for buffer, values in self.buffer_parts(buffers):
            buffer.received.copy_(values)
            buffer.restore()
        self.model.set_mode(training=True)

    def abandon(self) -> None:
        """Drops the round after the GPU was full, and returns what it can of its memory to other programs."""
        for group in self.groups:
            group.state = torch.empty(0)
        torch.cuda.empty_cache()

    def buffer_parts(self, state: torch.Tensor) -> Iterator[tuple[Dense, torch.Tensor]]:
        """Yields each buffer with its part of a state, of which buffers use only the first slot."""
        first = 0
        for buffer in self.buffers:
            size = buffer.memory.numel()
            yield buffer, state[0, first : first + size].view(buffer.memory.shape)
            first += size

    def store(self) -> tuple[Header, Arrays]:
        *tables, dense, buffers = self.host
        held = sum(state.numel() * state.element_size() for state in tables)
        for group, state in zip(self.groups, tables):
            state.copy_(group.state)
            group.state = torch.empty(0)
        for own, wanted in self.dense.pieces(dense):
            wanted.copy_(own)
        for buffer, values in self.buffer_parts(buffers):
            values.copy_(buffer.memory)
        self.rounds += 1
        self.model.check_constants(self.rounds)
        losses = torch.stack(self.losses).cpu() if self.losses else torch.empty(0, dtype=torch.float64)
        return {"room": self.device.room(held)}, [("loss", losses), *self.parts()]

    def step(self, header: Header, batch: Tensors) -> None:
        """Takes a step. The arrays of the batch are its floats, its integers, its ids and the positions of its rows."""
        step = header["step"]
        factors = torch.tensor(self.optimizer.factors(step["number"], step["schedule"]), pin_memory=self.device.is_gpu)
        *arguments, positions = (array.to(self.device.kind, non_blocking=True) for array in (factors, *batch))
        sizes_of_tables = step["sizes"]
        remaining = iter(sizes_of_tables)
        sizes = [list(itertools.islice(remaining, len(group.tables))) for group in self.groups]
        by_group = positions.long().split([sum(own) for own in sizes]) if sizes else []
        arguments += [group.gather(own) for group, own in zip(self.groups, by_group)]

        def compute(arguments: Tensors) -> Tensors:
            return self.compute(header["rows"], sizes, arguments)

        def seed() -> None:
            self.device.seed(header.get("seed", 0))

        if self.replayer and not self.careful:
            loss, *results = self.replayer.run((header["rows"], *sizes_of_tables), compute, arguments, seed)
        else:
            seed()
            loss, *results = compute(arguments)
        self.losses.append(loss.clone())
        for group, own, rows, used in zip(self.groups, by_group, results[::2], results[1::2]):
            group.scatter(own, rows, used)
        if self.device.is_gpu:
            self.queued.append(torch.cuda.current_stream().record_event())
            if len(self.queued) > MOST_QUEUED:
                self.queued.popleft().synchronize()

    def inputs(
        self, rows: int, floats: torch.Tensor, integers: torch.Tensor, ids: torch.Tensor
    ) -> dict[str, torch.Tensor]:
        """Returns the columns of a batch, which follow each other in the array of their type."""
        rest = {"float": floats, "integer": integers, "id": ids.long()}
        inputs = {}
        for column in self.layout["inputs"]:
            shape = (rows, column["length"]) if column.get("length") else (rows,)
            values = rest[column["type"]]
            rest[column["type"]] = values[math.prod(shape) :]
            # Without .data, autograd would take a change of one column for a change of all.
            inputs[column["name"]] = values[: math.prod(shape)].view(shape).data
        return inputs

    def compute(self, rows: int, sizes: list[list[int]], arguments: Tensors) -> Tensors:
        """Is the part of a step that a CUDA graph can replay. It updates the dense parameters and the buffers.

        It returns the loss. For each width of tables follow the new state of the batch's rows, and which it has used.
        """
        factors, floats, integers, ids, *states = arguments
        weights = self.dense.state[0].clone()
        table_weights = [state[0].clone() for state in states]
        self.dense.attach()
        for group, state, own in zip(self.groups, states, sizes):
            group.attach(state[0], own)
        with torch.enable_grad(), self.device.algorithms(training=True):
            loss = self.model.loss_of(self.inputs(rows, floats, integers, ids), training=True)
            loss.backward()
        loss = loss.detach().double().reshape(())
        self.model.check_empty_buffers()
        changed = [self.dense.any_changed(weights)]
        changed += [group.any_changed(*each) for group, *each in zip(self.groups, table_weights, sizes)]
        runs = self.dense.collect_gradients()
        of_tables = [group.collect_gradients(own) for group, own in zip(self.groups, sizes)]
        gradients = [self.dense.gradient, *(gradient for gradient, _ in of_tables)]
        buffers = [buffer.keep() for buffer in self.buffers]
        if self.careful:
            self.check_unchanged(weights, table_weights, sizes)
            self.not_finite = self.first_not_finite(loss, gradients[1:], sizes)
        # A mean over no rows is NaN, but has finite gradients. PyTorch takes such a step.
        loss = loss.where(~loss.isnan(), 0)
        if not self.careful:
            total = torch.stack([values.sum() for values in gradients + buffers]).sum()
            loss = loss.where(total.isfinite() & ~torch.stack(changed).any(), math.nan)

        self.optimizer.clip(gradients)
        for run, penalized in runs:
            self.optimizer.step(self.dense.state[:, run], self.dense.gradient[run], factors[0], penalized)
        results = [loss]
        for state, (gradient, used) in zip(states, of_tables):
            self.optimizer.step(state, gradient, factors[1], penalized=True)
            results += [state, used]
        return results

    def check_unchanged(self, weights: torch.Tensor, table_weights: Tensors, sizes: list[list[int]]) -> None:
        """Fails if the batch has changed a parameter. The arguments have the weights before it."""
        of_tables = (group.changes(*each) for group, *each in zip(self.groups, table_weights, sizes))
        for name, changed in itertools.chain(*of_tables, self.dense.changes(weights)):
            if changed:
                raise changed_parameter(name)

    def first_not_finite(self, loss: torch.Tensor, table_gradients: Tensors, sizes: list[list[int]]) -> str:
        """Names the first result of a batch that has NaN or infinity, or returns ""."""
        named = []
        for group, gradient, own in zip(self.groups, table_gradients, sizes):
            named += [(f"the gradient of {t.name}", part) for t, part in zip(group.tables, gradient.split(own))]
        named += [(f"the gradient of {p.name}", part) for p, part in zip(self.dense.parameters, self.dense.gradients)]
        named += [(f"the buffer {buffer.name}", buffer.memory) for buffer in self.buffers]
        first = next((name for name, values in named if not values.isfinite().all()), "")
        return "its loss" if loss.isinf() or (first and loss.isnan()) else first
