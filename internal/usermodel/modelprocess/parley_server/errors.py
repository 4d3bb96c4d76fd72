"""Turns exceptions into messages with the user's file and line, and advice."""

from __future__ import annotations

import inspect
import os
import sys
import traceback
import weakref
from typing import Any

# The embeddings that model.tables names, with their names.
TABLE_NAMES: weakref.WeakKeyDictionary[Any, str] = weakref.WeakKeyDictionary()


class UsageError(Exception):
    """The module breaks one of Parley's rules. The message has the remedy, and needs no traceback."""

    def __init__(self, text: str, function: object = None) -> None:
        super().__init__(text)
        self.function = function


class Sources:
    """Names the user's files as the user knows them, and not by their private copies."""

    def __init__(self, torch_file: str, paths: dict[str, str]) -> None:
        self.directory = os.getcwd() + os.sep
        self.paths = paths
        self.main = paths.get(torch_file, torch_file)

    def own_path(self, file: str) -> str | None:
        if not file.startswith(self.directory):
            return None
        name = file[len(self.directory) :]
        return self.paths.get(name, name)

    def definition(self, function: Any) -> str:
        """Returns the file and line of a function, or else the module's file."""
        code = getattr(inspect.unwrap(function), "__code__", None)
        path = self.own_path(code.co_filename) if code else None
        return f"{path}:{code.co_firstlineno}" if code and path else self.main

    def describe(self, error: BaseException) -> str:
        """Returns the user's file and line, the error, a hint, and the end of the traceback."""
        if isinstance(error, UsageError):
            return f"{self.definition(error.function)}: {error}"
        frames = [frame for frame in traceback.extract_tb(error.__traceback__) if not frame.filename.startswith("<")]
        places = [(frame.filename, frame.lineno) for frame in frames]
        text = str(error).strip()
        if isinstance(error, SyntaxError) and error.filename:
            places.append((error.filename, error.lineno))
            text = error.msg
        own = [f"{self.own_path(file)}:{line}" for file, line in places if self.own_path(file)]
        summary = f"{type(error).__name__}: {text[:2000]}" if text else type(error).__name__
        lines = [f"{own[-1] if own else self.main}: {summary}"]
        hint = hint_for(error)
        if hint:
            lines.append(f"Hint: {hint}")
        # The wrappers through which PyTorch calls every layer would crowd out the frames that matter.
        frames = [frame for frame in frames if frame.name not in ("_call_impl", "_wrapped_call_impl")]
        if frames:
            lines.append("Traceback (most recent call last):")
        for frame in frames[-6:]:
            path = self.own_path(frame.filename) or frame.filename
            lines.append(f'  File "{path}", line {frame.lineno}, in {frame.name}')
            if frame.line:
                lines.append(f"    {frame.line[:200]}")
        return "\n".join(lines)


def is_full(error: BaseException) -> bool:
    """Reports whether the GPU is out of memory. Only PyTorch's own allocator has a type for that error."""
    text = str(error)
    return isinstance(error, RuntimeError) and "CUDA" in text and ("out of memory" in text or "ALLOC_FAILED" in text)


def failed_table(error: BaseException) -> str:
    """Returns the name of the table within whose lookup an exception was raised, or ""."""
    layers = [frame.f_locals.get("self") for frame, _ in traceback.walk_tb(error.__traceback__)]
    return next((name for table, name in TABLE_NAMES.items() if any(table is layer for layer in layers)), "")


def hint_for(error: BaseException) -> str:
    """Returns advice for an exception that one of Parley's conventions has probably caused."""
    text = str(error)
    if isinstance(error, ModuleNotFoundError):
        return (
            f"list your own files or packages in model.files, and install packages for {sys.executable} (model.python)."
        )
    if isinstance(error, FileNotFoundError):
        return "the model runs in a private copy of its files. List every file that it reads in model.files."
    if isinstance(error, ImportError) and "relative import" in text:
        return "list the directory of the whole package in model.files."
    if isinstance(error, KeyError):
        return (
            'a dictionary of columns has those that the function\'s own source names, as in batch["price"], and those '
            "of model.tables, model.lengths and data.features. That of the loss also has the numbers of data.read."
        )
    if is_full(error):
        return (
            "the GPU is full. Lower run.batch, or run.steps, which is the number of batches whose rows it holds at "
            "once. nvidia-smi shows what other programs take of it."
        )
    if "Expected all tensors to be on the same device" in text or "can't convert cuda" in text:
        return "Parley moves the module to model.device. Make tensors without a device, or on that of an input."
    if "device-side assert" in text:
        return "an index or a label is probably out of range. With model.device=cpu the error has the right line."
    if "index out of range in self" in text or "the valid range of" in text or "idx < num_embeddings" in text:
        if table := failed_table(error):
            return (
                f"the table {table} has only the rows of the batch, and its ids are renumbered to match. Look them up "
                "as they arrive, and add no offsets: give each column an embedding of its own, as in an nn.ModuleDict. "
                f"For integers that number the rows already, leave {table} out of model.tables. "
                "An id beyond those of the training data then fails, or reads another column's row."
            )
        return (
            "an embedding that is not in model.tables gets the data's own ids, which must be below its size. "
            "Name it in model.tables to have Parley size it. Ids of a table may only be looked up as they arrive."
        )
    if not isinstance(error, (RuntimeError, TypeError, IndexError, ValueError)):
        return ""
    integers_wanted = ("'indices'", "expected scalar type Long", "used as indices", "to be Long", "LongTensor")
    if any(words in text for words in integers_wanted):
        return (
            "a column of numbers arrives as float32. Name a column of ids in model.tables, or convert it with .long()."
        )
    if "Long" in text or "long int" in text or "int64" in text:
        return (
            "a column of integers arrives as int64. To get float32, set data.read: {COLUMN: number} in the job, "
            "or convert it with .float()."
        )
    if "between 0 and 1" in text:
        return (
            "missing numbers arrive as NaN. List a feature in data.features as numeric to have it filled, "
            "and leave out rows without a label with the filter where: LABEL is not null."
        )
    return ""


def listed(names: list[str]) -> str:
    return ", ".join(names[:40]) + (", ..." if len(names) > 40 else "") or "none"
