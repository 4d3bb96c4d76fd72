"""Loads a trained model of the kind custom as an ordinary PyTorch module.

This needs PyTorch, which `pip install 'parley[torch]'` installs, and which is imported only by `load`.
"""

import importlib
from typing import TYPE_CHECKING, Any, Literal

import numpy as np
from numpy.typing import NDArray

from ._encoding import Encoder
from ._errors import InputError, ParleyError
from ._model import version_directory
from ._scratch import StrPath
from ._stored import local_path, model_directory, read_info, read_verified, tensors_in
from ._usercode import make_module

if TYPE_CHECKING:
    from torch import Tensor

__all__ = ["TorchModel", "load"]


class TorchModel:
    """A trained PyTorch module, with the dictionaries and the standardization of its inputs. `load` returns it."""

    def __init__(self, module: Any, encoder: Encoder, info: dict[str, Any]) -> None:
        #: The `torch.nn.Module`, in eval mode. Its tables have a row for each element of `ids`.
        self.module = module
        #: All of model.json.
        self.info = info
        self._encoder = encoder

    def encode(self, table: Any, *, for_loss: bool = False) -> dict[str, Tensor]:
        """Return the columns of a table as the module gets them from Parley, so `module(**encode(table))` predicts.

        A module whose `forward` takes one dictionary is called as `module(encode(table))`.

        Args:
            table: A pandas, Polars or Arrow table, or a dict of columns. Of the model's columns, those that it has are
                encoded, so that a part of the module can run alone. Its other columns are ignored.
            for_loss: Whether to include the columns that only `loss` names, such as the label.

        A row that `parley predict` would take for a bad one raises `InputError`.
        """
        import torch

        return {name: torch.from_numpy(array) for name, array in self._encoder.encode(table, for_loss).items()}

    def ids(self, table: str) -> list[str | None]:
        """Return the id of each row of a table that `model.tables` names. Ids are strings, also those of integers.

        The first two are None: row 0 is for padding and missing ids, and row 1 for all unseen ids. So is the
        unused row of the id 0, if that is padding.
        """
        return self._encoder.ids(table)

    def __repr__(self) -> str:
        return f"<parley.torch.TorchModel {self.info['entry_point'][0]}>"


def load(path: StrPath, *, version: int | Literal["rejected"] | None = None, allow_exec: bool = True) -> TorchModel:
    """Load a model that was trained with `model.torch`, from a job's output directory or its model directory.

    This runs the code that is stored in the model, in this process and with your permissions. Calling it is your
    consent to that, so load only models that you trust.

    Args:
        path: The directory.
        version: Of an output with versions, the number of another than the current one, or "rejected".
        allow_exec: With False, no code runs and `InputError` is raised. It is for programs that pass on a setting.
    """
    directory = model_directory(path if version is None else version_directory(local_path(path), version))
    info = read_info(directory)
    job = info["job"]
    if not job["model"].get("torch"):
        raise InputError(f"{path} has a {info['kind']} model that is no PyTorch module: load it with parley.Model")
    if not allow_exec:
        raise InputError(f"{path} contains code, which loading it runs: pass allow_exec=True if you trust its author")
    # All files are verified before any code runs.
    code = read_verified(directory, "code.zip", info)
    tensors = tensors_in(read_verified(directory, "params.safetensors", info))
    encoder = Encoder(read_verified(directory, "transform.json", info).tobytes())
    try:
        importlib.import_module("torch")
    except ImportError as error:
        raise ParleyError(f"PyTorch cannot be imported ({error}): run pip install 'parley[torch]'") from error
    module = make_module(code.tobytes(), info["entry_point"][0], job)
    if not any(name.startswith("_orig_mod.") for name in tensors):  # Parley trains what torch.compile has wrapped.
        module = getattr(module, "_orig_mod", module)
    _set_tensors(module, [table["name"] for table in job["model"]["module"].get("tables", [])], tensors)
    module.eval()
    return TorchModel(module, encoder, info)


def _set_tensors(module: Any, tables: list[str], saved: dict[str, NDArray[np.float32]]) -> None:
    """Give a new module its trained values. Its tensors stay the same objects, so tied ones stay tied."""
    import torch

    own = dict(module.named_parameters(remove_duplicate=False)) | dict(module.named_buffers(remove_duplicate=False))
    rows = {f"{table}.weight": module.get_submodule(table).weight for table in tables}
    own |= rows  # The path of a table need not name the wrappers around it.
    found = {id(own[name]) for name in saved if name in own}
    lacking = [name for name, tensor in own.items() if tensor.requires_grad and id(tensor) not in found]
    if lacking:
        raise _other_module(f"it has the parameter {lacking[0]}, which the saved model lacks")
    for name, array in saved.items():
        if name not in own:
            raise _other_module(f"it lacks the tensor {name}")
        tensor = own[name]
        first = 1 if name in rows else 0  # Parley has chosen the number of a table's rows.
        if tuple(tensor.shape[first:]) != array.shape[first:]:
            raise _other_module(f"its tensor {name} has the shape {list(tensor.shape)}, not {list(array.shape)}")
        values = torch.from_numpy(array)
        if not tensor.is_floating_point():  # Averaging over the workers makes fractions of counters.
            values = values.round()
        # A table may be most of the memory. The others are copied, since the order of sums depends on the alignment.
        tensor.data = values.to(tensor.dtype, copy=name not in rows)
    for table in tables:
        layer = module.get_submodule(table)
        layer.num_embeddings = len(layer.weight)


def _other_module(difference: str) -> ParleyError:
    return ParleyError(
        f"the model's code makes another module here than in training: {difference}: "
        "use the versions of PyTorch and of the other packages that trained it"
    )
