"""Reads the files of a saved model without the `parley` binary (docs/formats/model.md)."""

import hashlib
import json
import math
import os
import re
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ._errors import InputError, ParleyError
from ._scratch import StrPath


def local_path(path: StrPath) -> Path:
    """Return the path of a model, which must not be a URL."""
    if "://" in os.fspath(path):
        raise InputError(f"{path}: Python opens only local models: copy it to a local directory")
    return Path(path).expanduser()


def model_directory(path: StrPath) -> Path:
    """Return the directory with the model.json of a model or an output, as the commands find it."""
    given = local_path(path)
    numbered = [version for version in given.glob("versions/*") if re.fullmatch("[1-9][0-9]*", version.name)]
    newest_first = sorted(numbered, key=lambda version: -int(version.name))
    for directory in [given, *newest_first, given / "model"]:
        if os.path.isfile(directory / "model.json"):
            return directory.resolve()
    raise InputError(f"{path} has no model: neither model.json nor model/model.json is in it")


def read_info(directory: Path) -> dict[str, Any]:
    """Return the content of model.json."""
    try:
        return dict(json.loads((directory / "model.json").read_bytes()))
    except (OSError, TypeError, ValueError) as error:
        raise ParleyError(f"{directory / 'model.json'} cannot be read: {error}") from None


def read_verified(directory: Path, name: str, info: dict[str, Any]) -> NDArray[np.uint8]:
    """Return the bytes of a file of a model, if they have the hash that model.json states."""
    path = directory / name
    try:
        content = np.fromfile(path, np.uint8)
    except OSError as error:
        raise ParleyError(f"{path} cannot be read: {error.strerror}: copy the whole model directory") from None
    if hashlib.sha256(content.data).hexdigest() != info["files"].get(name):
        raise ParleyError(
            f"{path} does not have the SHA-256 that model.json states, so it is damaged or has been changed: "
            "copy or train the model again"
        )
    return content


def tensors_in(content: NDArray[np.uint8]) -> dict[str, NDArray[np.float32]]:
    """Return the tensors of a verified safetensors file whose values are all F32. They share its memory."""
    start = 8 + int.from_bytes(content[:8].tobytes(), "little")
    header = json.loads(content[8:start].tobytes())
    header.pop("__metadata__", None)
    tensors = {}
    for name, entry in header.items():
        if entry["dtype"] != "F32":
            raise ParleyError(f"params.safetensors has {name} as {entry['dtype']}, not as F32: upgrade this package")
        offset = start + entry["data_offsets"][0]
        tensors[name] = np.frombuffer(content, "<f4", math.prod(entry["shape"]), offset).reshape(entry["shape"])
    return tensors
