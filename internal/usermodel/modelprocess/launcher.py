"""Runs the package parley_server from memory, so that it leaves no file behind.

Parley passes this program to Python on its standard input, followed by a call of launch with the package's files.
"""

from __future__ import annotations

import sys

# The working directory has the user's files, which must not hide the modules that the server and PyTorch import.
sys.path[:] = [entry for entry in sys.path if entry]

import importlib
import importlib.machinery
import types


class Importer:
    """Finds and loads modules whose source is given by their name."""

    def __init__(self, sources: dict[str, str]) -> None:
        self.sources = sources

    def find_spec(self, name: str, path: object, target: object = None) -> importlib.machinery.ModuleSpec | None:
        if name not in self.sources:
            return None
        return importlib.machinery.ModuleSpec(name, self, is_package="." not in name)  # type: ignore[arg-type]

    def create_module(self, spec: object) -> None:
        """Leaves it to Python to make the empty module."""

    def exec_module(self, module: types.ModuleType) -> None:
        # A user's traceback leaves out the files whose names are in angle brackets.
        exec(compile(self.sources[module.__name__], f"<{module.__name__}>", "exec"), vars(module))


def launch(sources: dict[str, str]) -> None:
    sys.meta_path.insert(0, Importer(sources))
    importlib.import_module("parley_server.server").main()
