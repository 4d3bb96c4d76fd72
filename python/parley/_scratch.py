"""Temporary folders for what is handed to the command."""

import contextlib
import os
import tempfile
from collections.abc import Iterator
from pathlib import Path

from ._errors import InputError

StrPath = str | os.PathLike[str]


@contextlib.contextmanager
def scratch_folder(shared: StrPath | None = None) -> Iterator[Path]:
    """Make a private folder, and remove it afterwards.

    In `shared` it has the permissions of that folder instead, because agents may run as another user.
    """
    parent = None if shared is None else Path(shared).expanduser().absolute()
    if parent and not parent.is_dir():
        raise InputError(f"shared: {shared} is no folder: give one that this machine and all nodes see")
    with tempfile.TemporaryDirectory(prefix="parley-", dir=parent) as folder:
        if parent:
            os.chmod(folder, parent.stat().st_mode)
        yield Path(folder)
