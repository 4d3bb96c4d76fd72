"""Computes the outputs, the loss or the gradients of one batch."""

from __future__ import annotations

import dataclasses
from collections.abc import Iterator, Mapping
from typing import Any

import torch

from .device import Device
from .errors import UsageError
from .functions import functions_of
from .initializers import Recorder
from .inspection import inspect_model
from .loading import make_module
from .methods import Methods
from .protocol import Arrays, Header, read_arrays
from .tables import find_tables
from .tensors import (
    check_parameter,
    check_tensor,
    dense_tensors,
    first_overlap,
    gradient_of,
    limited_weights,
    plain,
    slots_of,
)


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
        settings = start["torch"]
        is_earlier = settings.get("earlier", False)
        self.device = Device(settings.get("device", "cpu"), settings.get("precision", "float32"))
        recorder = Recorder(settings.get("args", {})) if start.get("tables") and not is_earlier else None
        self.module: Any = make_module(settings, start.get("seed", 0), recorder)
        torch.set_num_threads(1)  # the user's file may have asked for more
        for name, holder, key in slots_of(self.module):
            check_tensor(name, holder[key])
        self.tables = find_tables(self.module, start, recorder)
        ids = {column for table in self.tables.values() for column in table.columns}
        named = sorted({*start.get("columns", []), *ids})
        self.forward, self.loss = functions_of(self.module, named, ids, settings)
        self.methods = Methods(self.module, named + settings.get("read", []), self.forward)
        self.retrieval_columns = self.methods.columns(settings.get("methods", []))
        self.overlap = first_overlap(self.module)
        for table in self.tables.values():
            table.discard_weight()
        weights = [table.layer.weight for table in self.tables.values()]
        dense = dense_tensors(self.module, weights, self.device.kind, is_earlier)
        self.device.move_attributes(self.module)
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
        # The further numbers that loss has returned for the last batch, if that was in evaluation mode.
        self.reported: dict[str, Any] = {}
        self.batches = {False: 0, True: 0}  # by the mode

    def describe(self) -> Header:
        forward, loss = self.forward.columns, dict(self.loss.columns)
        for name, is_optional in self.retrieval_columns.items():  # like labels, they are not needed for predicting
            if name not in forward:
                loss[name] = is_optional and loss.get(name, True)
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
        """Reads the arrays of a request. It keeps the values of tensors, and returns the others by their names."""
        batch = {}
        targets = []
        constants = []
        for array in header.get("arrays", ()):
            group, _, name = array["name"].partition("/")
            if group == "tensor":
                dense = self.tensors[name]
                targets.append(dense.received)
                if dense.is_constant:
                    constants.append(dense)
            else:
                targets.append(torch.empty(array["shape"], dtype=getattr(torch, array["dtype"]), device="cpu"))
                batch[array["name"]] = targets[-1]
        read_arrays(targets)
        for dense in constants:
            dense.restore()
        return batch

    def reply(self, header: Header, batch: dict[str, torch.Tensor]) -> tuple[Header, Arrays]:
        """Returns the fields and the arrays of the result of a request."""
        if header["type"] == "method":
            return {"arguments": self.methods.arguments(header["method"])}, []
        try:
            arrays = self.answer(header, self.place(batch))
        except RuntimeError as error:
            if not self.device.tolerates(error):
                raise
            arrays = self.answer(header, self.place(batch))
        return {"nondeterministic": self.device.nondeterministic}, arrays

    def place(self, batch: dict[str, torch.Tensor]) -> dict[str, torch.Tensor]:
        """Moves a batch to the device. It gives the tables their rows, and returns the inputs."""
        inputs = {}
        for full_name, values in batch.items():
            group, _, name = full_name.partition("/")
            if group == "table":
                self.tables[name].load(values.to(self.device.kind))
            else:
                inputs[name] = values.to(self.device.kind)
        return inputs

    def set_mode(self, training: bool) -> None:
        if training != self.training:
            self.module.train(training)
            self.training = training

    def begin_batch(self, header: Header, training: bool) -> None:
        """Undoes what earlier batches have changed."""
        for dense in self.variables:
            dense.restore()
        self.set_mode(training)
        self.device.seed(header.get("seed", 0))

    def answer(self, header: Header, inputs: dict[str, torch.Tensor]) -> Arrays:
        task = header["type"]
        if task == "initial":
            return [("tensor/" + name, dense.received) for name, dense in self.tensors.items()]
        if task == "inspect":
            inspect_model(self, header, inputs)
            return []
        training = task == "gradients"
        self.begin_batch(header, training)
        with torch.set_grad_enabled(training), self.device.algorithms(training):
            if task == "outputs":
                arrays = self.outputs(inputs, header.get("method", "forward"))
            else:
                arrays = self.loss_and_gradients(inputs, training)
        self.batches[training] += 1
        self.check_constants(self.batches[training])
        return arrays

    def check_constants(self, count: int) -> None:
        """Fails if a constant tensor has changed. count is the number of this check."""
        for dense in self.constants:
            dense.check_unchanged(thoroughly=count & (count - 1) == 0)  # at the powers of two

    def call_forward(self, inputs: dict[str, torch.Tensor]) -> object:
        return self.methods.call("forward", inputs)

    def output_tensors(self, inputs: dict[str, torch.Tensor]) -> dict[str, torch.Tensor]:
        return dict(named_outputs("", self.call_forward(inputs)))

    def outputs(self, inputs: dict[str, torch.Tensor], method: str = "forward") -> Arrays:
        with self.device.forward_pass(training=False):
            out = self.methods.call(method, inputs)
        function = self.methods.find(method).function
        arrays = []
        for name, tensor in named_outputs("", out):
            values = plain(tensor.detach())
            is_integer = tensor.dtype in (torch.int32, torch.int64)
            if tensor.is_complex() or (is_integer and not torch.equal(values.to(tensor.dtype), tensor.cpu())):
                raise UsageError(
                    f"outputs are float32, which cannot hold the values of {name} ({tensor.dtype}): "
                    "leave it out, or convert it with .float()",
                    function,
                )
            arrays.append(("output/" + name, values))
        if not arrays:
            raise UsageError(
                f'{method} returns {type(out).__name__} without a tensor: return outputs such as {{"score": score}}',
                function,
            )
        return arrays

    def loss_of(self, inputs: dict[str, torch.Tensor], training: bool) -> torch.Tensor:
        # The loss gets its own copy of what forward might change in place.
        columns = {
            name: inputs[name].clone() if name in self.forward.columns else inputs[name]
            for name in self.loss.columns
            if name in inputs
        }
        with self.device.forward_pass(training):
            loss = self.module.loss(self.call_forward(inputs), **self.loss.arguments(columns))
        self.reported = {}
        if isinstance(loss, Mapping):
            if "loss" not in loss:
                raise UsageError('loss returns a dictionary without "loss": add that key', self.loss.function)
            if not training:
                self.reported = {name: value for name, value in loss.items() if name != "loss"}
            loss = loss["loss"]
        self.check_loss(loss, training)
        return loss

    def reported_arrays(self) -> Arrays:
        arrays = []
        for name, value in self.reported.items():
            if not isinstance(value, (int, float, torch.Tensor)) or torch.as_tensor(value).numel() != 1:
                fault = f"loss returns {name}, which is not one number: return its mean over the batch, or leave it out"
                raise UsageError(fault, self.loss.function)
            arrays.append((f"reported/{name}", plain(torch.as_tensor(value).detach()).reshape(())))
        return arrays

    def loss_and_gradients(self, inputs: dict[str, torch.Tensor], training: bool) -> Arrays:
        rows = {name: table.weight.detach().clone() for name, table in self.tables.items() if training}
        loss = self.loss_of(inputs, training)
        arrays = [("loss", loss.detach().double().reshape(()).resolve_neg().cpu()), *self.reported_arrays()]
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
        self.check_empty_buffers()

    def check_empty_buffers(self) -> None:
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
