"""Makes a PyTorch module from the code of a saved model, as internal/usermodel/modelprocess/parley_server does.

A model process has an interpreter to itself. Here the caller and other models may have files of the same names, such as
model.py. So the files of each model are imported as a package with a unique name, and their own import statements are
redirected to that package. This also covers an import that runs later, within `forward`.
"""

import builtins
import contextlib
import hashlib
import importlib.machinery
import importlib.util
import io
import os
import random
import sys
import tempfile
import threading
import types
import zipfile
from collections.abc import Iterator, Sequence
from pathlib import Path, PurePosixPath
from typing import Any

import numpy as np

from ._errors import ParleyError

# As in internal/usermodel/code and method/custom.
MOST_PARENTS = 4
LAST_RULES_WITHOUT_PACKAGES = 9

# Making a module changes the working directory and the random generators of the whole process.
_lock = threading.RLock()
# The unpacked archives by hash. They stay until the process ends, since a module may read its files at any time.
_directories: dict[bytes, tempfile.TemporaryDirectory[str]] = {}


def make_module(archive: bytes, entry_point: str, job: dict[str, Any]) -> Any:
    """Run the code of an archive, and return the module of FILE:NAME. Unsaved tensors follow from the job's seed."""
    file, _, name = entry_point.rpartition(":")
    seed = job["run"].get("seed", 0)
    parents = _parents(job, file)
    with _lock:
        root = _unpacked(archive, parents)
        above = (root / file).parents[1 : len(Path(file).parts) + len(parents)] if parents else ()
        package = _finder.add_package([(root / file).parent, root], above)
        try:
            with _as_in_model_process(root, file):
                _seed_all(seed)
                source = package.import_file(root / file, root if parents else None)
                _seed_all(seed)
                return getattr(source, name)(**job["model"].get("args", {}))
        except (Exception, SystemExit) as error:
            raise ParleyError(f"the model's code {entry_point} fails: {type(error).__name__}: {error}") from error


def _parents(job: dict[str, Any], file: str) -> tuple[str, ...]:
    """Return the names of the last directories above the archive's files, by which these may import each other."""
    if job["data"].get("rules", 0) <= LAST_RULES_WITHOUT_PACKAGES:
        return ()
    parts = PurePosixPath(job["model"]["torch"].rpartition(":")[0]).parts[: -len(PurePosixPath(file).parts)]
    return tuple(part for part in parts if part not in ("/", ".."))[-MOST_PARENTS:]


def _unpacked(archive: bytes, parents: tuple[str, ...]) -> Path:
    key = hashlib.sha256(archive + repr(parents).encode()).digest()
    if key not in _directories or not os.path.isdir(_directories[key].name):
        directory = tempfile.TemporaryDirectory(prefix="parley-code-")
        try:
            zipfile.ZipFile(io.BytesIO(archive)).extractall(Path(directory.name, *parents))
        except (OSError, zipfile.BadZipFile) as error:
            raise ParleyError(f"the model's code.zip cannot be unpacked into {directory.name}: {error}") from None
        _directories[key] = directory
    return Path(_directories[key].name, *parents).resolve()


def _seed_all(seed: int) -> None:
    import torch

    torch.default_generator.manual_seed(seed)
    random.seed(seed)
    np.random.seed(seed % 2**32)


@contextlib.contextmanager
def _as_in_model_process(root: Path, file: str) -> Iterator[None]:
    """Give the code its own directory and no arguments. Afterwards, restore these and the random generators."""
    import torch

    with contextlib.ExitStack() as restore:
        restore.callback(os.chdir, os.getcwd())
        restore.callback(setattr, sys, "argv", sys.argv)
        restore.callback(torch.set_rng_state, torch.get_rng_state())
        restore.callback(random.setstate, random.getstate())
        restore.callback(np.random.set_state, np.random.get_state())
        os.chdir(root)
        sys.argv = [file]
        yield


class _Package:
    """The files of one model, as a package in `sys.modules`."""

    def __init__(self, name: str, roots: Sequence[Path], above: Sequence[Path]) -> None:
        """Import from the directories `roots`, and from those `above` them unless that would hide a library."""
        self._name = name
        self._own = {own for root in roots for own in _importable_names(root)}
        for directory in above:
            self._own |= {own for own in _importable_names(directory) if _is_own(directory / own)}
        #: The built-in functions of the package's files.
        self.builtins = vars(builtins) | {"__import__": self._import}
        spec = importlib.machinery.ModuleSpec(name, None, is_package=True)
        spec.submodule_search_locations = list(dict.fromkeys(map(str, [*roots, *above])))
        sys.modules[name] = importlib.util.module_from_spec(spec)

    def import_file(self, path: Path, root: Path | None) -> types.ModuleType:
        """Import the main file, whose name need not be an identifier. With a `root`, it may be a part of a package."""
        top = path
        while (top.parent / "__init__.py").is_file():
            top = top.parent
        if root:
            parts = path.with_suffix("").relative_to(root if top == path else top.parent).parts
            if path.suffix == ".py" and not any("." in part for part in parts):
                if top != path:
                    sys.modules[self._name].__path__.insert(0, str(top.parent))
                return importlib.import_module(".".join((self._name, *parts)))
        name = f"{self._name}.{path.stem.replace('.', '_')}"
        spec = importlib.util.spec_from_file_location(name, path, loader=_Loader(name, str(path), self))
        assert spec is not None
        assert spec.loader is not None
        source = sys.modules[name] = importlib.util.module_from_spec(spec)
        spec.loader.exec_module(source)
        return source

    def _import(self, name: str, globals: Any = None, locals: Any = None, fromlist: Any = (), level: int = 0) -> Any:
        top = name.partition(".")[0]
        if level or top not in self._own:
            return builtins.__import__(name, globals, locals, fromlist, level)
        found = builtins.__import__(f"{self._name}.{name}", globals, locals, fromlist)
        return found if fromlist else sys.modules[f"{self._name}.{top}"]


def _is_own(path: Path) -> bool:
    return (path / "__init__.py").is_file() or importlib.machinery.PathFinder.find_spec(path.name) is None


def _importable_names(root: Path) -> set[str]:
    """Return the modules and packages in a directory, without those that a model process has imported before it."""
    names = {file.relative_to(root).parts[0].removesuffix(".py") for file in root.rglob("*.py")}
    return names - {"numpy", "torch"} - (sys.stdlib_module_names & sys.modules.keys())


class _Loader(importlib.machinery.SourceFileLoader):
    def __init__(self, name: str, path: str, package: _Package) -> None:
        super().__init__(name, path)
        self._package = package

    def exec_module(self, module: types.ModuleType) -> None:
        vars(module)["__builtins__"] = self._package.builtins
        super().exec_module(module)


class _Finder:
    """Gives the files of the models' packages their loader. It is an entry of `sys.meta_path`."""

    def __init__(self) -> None:
        self._packages: dict[str, _Package] = {}

    def add_package(self, roots: Sequence[Path], above: Sequence[Path]) -> _Package:
        """Return a new package with the files in some directories."""
        if self not in sys.meta_path:
            sys.meta_path.insert(0, self)
        name = f"_parley_model_{len(self._packages)}"
        self._packages[name] = _Package(name, roots, above)
        return self._packages[name]

    def find_spec(
        self, name: str, path: Sequence[str] | None, target: types.ModuleType | None = None
    ) -> importlib.machinery.ModuleSpec | None:
        package = self._packages.get(name.partition(".")[0])
        if package is None:
            return None
        spec = importlib.machinery.PathFinder.find_spec(name, path, target)
        if spec and isinstance(spec.loader, importlib.machinery.SourceFileLoader):
            spec.loader = _Loader(name, spec.loader.path, package)
        return spec


_finder = _Finder()
