"""Converts a job and its overrides from Python values to command-line arguments."""

import json
import os
import re
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

from ._corpus import Parts
from ._errors import InputError
from ._matrix import Matrix
from ._scratch import StrPath
from ._table import is_table, table_of, write_table
from ._terms import Bags

# These keys may have rows in memory as their value.
SOURCES = {"data", "data.train", "data.test"}
# The values of these keys are paths, if they are strings.
PATHS = re.compile(
    r"output|model\.(init|start_from)|run\.checkpoint\.to|data(\.stage|\.(train|test)(\.(path|labels|vocab))?)?"
)
# These name the files and programs of a custom model.
CODE = {"model.command", "model.files", "model.python", "model.torch"}
# The keys within these are names from the data, which may have any character.
NAMED = {
    "data.label.map",
    "data.read",
    "data.quality.range",
    "data.quality.max_missing",
    "model.class_weight",
    "model.lengths",
    "model.monotone",
    "model.tables",
}


class Replacement(dict[str, Any]):
    """A section that replaces the one of the job, instead of changing single keys of it."""


class Draft(dict[str, Any]):
    """The data and the settings for which the command drafts a job. `task` is classification or regression."""

    def __init__(self, sections: Mapping[str, Any], task: str) -> None:
        super().__init__(sections)
        self.task = task


class Job:
    """A job as command-line arguments. The files that it needs are written to `scratch`."""

    def __init__(self, job: StrPath | Mapping[str, Any], overrides: Mapping[str, Any], scratch: Path) -> None:
        self._scratch = scratch
        self._folder = os.path.abspath(scratch if isinstance(job, Mapping) else Path(job).parent)
        #: The sets that came from memory, with the number of columns if they are a matrix.
        self.in_memory: dict[str, int | None] = {}
        if isinstance(job, Draft):
            self.arguments = self._draft_arguments(job, overrides)
            return
        if isinstance(job, Mapping):
            file = scratch / "job"
            file.write_text(_json({"name": "python", **self._resolve("", job)}, indent=1), encoding="utf-8")
        else:
            file = Path(job)
        changes = [f"{key}={_json(value)}" for key, value in flatten(self._resolve("", overrides))]
        self.arguments = ["--", str(file), *changes]
        columns = self.in_memory.get("test")
        if columns is not None and columns != self.in_memory.get("train"):
            raise InputError(f"data.test is a matrix of {columns} columns, so data.train must be such a matrix too")

    def _draft_arguments(self, draft: Draft, overrides: Mapping[str, Any]) -> list[str]:
        """Return the arguments of the form `parley train DATA --label COLUMN`."""
        sections = self._resolve("", {"name": "python", **draft, **overrides})
        sections["data"]["train"] = dict(sections["data"]["train"])  # A Replacement would not be flattened.
        keys = dict(flatten(sections))
        path, label = keys.pop("data.train.path"), keys.pop("data.label.column", "")
        changes = [f"{key}={_json(value)}" for key, value in keys.items()]
        return [f"--task={draft.task}", f"--label={label}", "--", path, *changes]

    def _resolve(self, key: str, value: Any) -> Any:
        """Return a value in which paths are absolute, and rows in memory have become files."""
        if isinstance(value, Mapping):
            return {_plain(k): self._resolve(f"{key}.{k}" if key else k, v) for k, v in value.items()}
        if key in CODE:
            return self._resolve_code(key, value)
        if isinstance(value, str | os.PathLike):
            return absolute(os.fspath(value)) if PATHS.fullmatch(key) else os.fspath(value)
        if key not in SOURCES or value is None:
            return value
        if key == "data":
            return {"train": self._write("train", value)}
        return self._write(key.removeprefix("data."), value)

    def _resolve_code(self, key: str, value: Any) -> Any:
        """Return the value of a key in CODE, whose paths the command would take to be relative to the job file."""
        if key == "model.torch" and callable(value):
            raise InputError('model.torch must name a file and the class in it, like "model.py:Net": save the class')
        if isinstance(value, list | tuple):
            if key == "model.files":
                return [self._resolve_code(key, file) for file in value]
            arguments = [os.fspath(item) if isinstance(item, os.PathLike) else item for item in value[1:]]
            return [self._resolve_code(key, program) for program in value[:1]] + arguments
        if not isinstance(value, str | os.PathLike):
            return value
        path = os.fspath(value)
        if key in ("model.command", "model.python") and isinstance(value, str) and "/" not in path:
            return path  # It is a program on the PATH.
        if key == "model.command" and not os.path.isabs(os.path.expanduser(path)):
            return "./" + os.path.relpath(path, self._folder)  # With an absolute path it would not travel with the job.
        if key == "model.torch":
            file, colon, name = path.rpartition(":")
            return os.path.abspath(os.path.expanduser(file)) + colon + name if file else path
        return absolute(path)

    def _write(self, name: str, rows: Any) -> Replacement:
        path = self._scratch / f"{name}.arrow"
        if isinstance(rows, Bags):
            self.in_memory[name] = rows.vocabulary.columns
            return Replacement(rows.write(self._scratch))
        if isinstance(rows, Parts):
            rows.write(path)
            self.in_memory[name] = None
        elif is_table(rows):
            write_table(path, table_of(rows))
            self.in_memory[name] = None
        else:
            if not isinstance(rows, Matrix):
                if not isinstance(rows, tuple) or len(rows) != 2 or is_table(rows[0]):
                    raise InputError(
                        f"data.{name} must be a path, a table that includes the label column, "
                        "or a tuple (X, y) of a matrix and its labels, where y is None for a topic model"
                    )
                rows = Matrix.of(*rows)
            rows.write(path)
            self.in_memory[name] = rows.values.shape[1]
        return Replacement(path=str(path), format="arrow")


def flatten(section: Mapping[str, Any], prefix: str = "") -> Iterator[tuple[str, Any]]:
    """Yield the values of nested sections with keys such as run.epochs."""
    for name, value in section.items():
        key = f"{prefix}{name}"
        if isinstance(value, Mapping) and not isinstance(value, Replacement) and key not in NAMED:
            yield from flatten(value, key + ".")
        else:
            yield key, value


def nest(keys: Mapping[str, Any]) -> dict[str, Any]:
    """Return the sections that keys such as run.epochs stand for."""
    job: dict[str, Any] = {}
    for key, value in keys.items():
        *parents, name = key.split(".")
        section = job
        for parent in parents:
            section = section.setdefault(parent, {})
        section[name] = value
    return job


def absolute(path: str) -> str:
    """Return a path as the command needs it. URLs and commands stay as they are."""
    if not path or re.match(r"exec:|[A-Za-z][A-Za-z0-9+.-]*://", path):
        return path
    return os.path.abspath(os.path.expanduser(path))


def _plain(value: Any) -> Any:
    """Convert NumPy scalars and arrays, which hyperparameter searches produce, to Python values."""
    return value.tolist() if hasattr(value, "tolist") else value


def _json(value: Any, indent: int | None = None) -> str:
    """Return a job, or one of its values, as JSON."""

    def other(value: Any) -> Any:
        if hasattr(value, "isoformat"):
            return value.isoformat()
        if hasattr(value, "tolist"):
            return value.tolist()
        raise InputError(f"job values must be numbers, strings, lists or dicts, not {type(value).__name__}")

    return json.dumps(value, default=other, ensure_ascii=False, indent=indent)
