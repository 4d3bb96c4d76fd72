"""Imports the user's file, and makes the module."""

from __future__ import annotations

import contextlib
import importlib
import importlib.machinery
import importlib.util
import inspect
import os
import random
import re
import sys
from pathlib import Path
from typing import Any

import torch

from .errors import UsageError, listed
from .protocol import Header

RELATIVE_IMPORT = re.compile(rb"^\s*from\s+\.", re.MULTILINE)


def seed_all(seed: int) -> None:
    # torch.manual_seed gives the same numbers, but takes long to seed the GPUs too.
    torch.default_generator.manual_seed(seed)
    random.seed(seed)
    numpy = sys.modules.get("numpy")
    if numpy is not None:
        numpy.random.seed(seed % 2**32)


def import_file(file: str, parents: int = 0) -> Any:
    """Imports the user's file. So many directories above the working directory are a part of the private copy."""
    path, root = Path(file).absolute(), Path.cwd()
    above = [*path.parents][: len(Path(file).parts) + parents] if parents else []
    sys.path[:0] = dict.fromkeys([str(path.parent), str(root)])
    sys.path += [str(directory) for directory in above if str(directory) not in sys.path]
    sys.argv = [file]
    sys.dont_write_bytecode = True
    name = name_in_package(path, root) if parents else ""
    return importlib.import_module(name) if name else import_alone(path)


def name_in_package(path: Path, root: Path) -> str:
    """Returns the full name of a file that is in a package, and makes that importable. Other files have the name ""."""
    if path.suffix != ".py":
        return ""
    top = path
    while (top.parent / "__init__.py").is_file():
        top = top.parent
    parts = path.with_suffix("").relative_to(top.parent).parts
    if top != path and not any("." in part for part in parts) and parts[0] not in sys.modules:
        sys.path.insert(0, str(top.parent))  # before shop/shop.py, and before an installed version of the package
        return ".".join(parts)
    if not RELATIVE_IMPORT.search(path.read_bytes()):
        return ""
    spec = importlib.machinery.ModuleSpec("parley_model", None, is_package=True)
    spec.submodule_search_locations = [str(root)]
    sys.modules[spec.name] = importlib.util.module_from_spec(spec)
    return ".".join((spec.name, *path.with_suffix("").relative_to(root).parts))


def import_alone(path: Path) -> Any:
    """Imports a file under its own name, so that its siblings can import it too."""
    name = path.stem
    if name in sys.modules or "." in name:
        name = "parley_model"
    loader = importlib.machinery.SourceFileLoader(name, os.fspath(path))
    spec = importlib.util.spec_from_file_location(name, path, loader=loader)
    assert spec is not None
    source = importlib.util.module_from_spec(spec)
    sys.modules[name] = source
    loader.exec_module(source)
    return source


def make_module(settings: Header, seed: int, recorder: Any = None) -> torch.nn.Module:
    """Makes the module of the field torch of the request start. recorder is a context for the call that does so."""
    name, arguments = settings["name"], settings.get("args", {})
    seed_all(seed)
    make = maker_in(import_file(settings["file"], settings.get("parents", 0)), name)
    try:
        inspect.signature(make).bind(**arguments)
    except TypeError as error:
        raise UsageError(
            f"{name} cannot be called with model.args ({error}): correct them, or give its arguments defaults",
            make.__init__ if isinstance(make, type) else make,  # type: ignore[misc]
        ) from None
    seed_all(seed)
    with recorder or contextlib.nullcontext():
        module = make(**arguments)
    if isinstance(module, torch.jit.ScriptModule):
        raise UsageError(f"{name}() returns TorchScript: remove torch.jit.script or torch.jit.trace", make)
    if not isinstance(module, torch.nn.Module):
        raise UsageError(f"{name}() returns {type(module).__name__}, and must return a torch.nn.Module", make)
    # The wrapper of torch.compile hides the arguments of forward, and renames the tensors.
    return module if settings.get("earlier") else getattr(module, "_orig_mod", module)


def maker_in(source: Any, name: str) -> Any:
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
    return make
