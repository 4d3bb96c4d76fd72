"""Lists and changes the versions of an output."""

import json
import os
from datetime import datetime
from typing import Any

from . import _command
from ._errors import InputError
from ._job import absolute
from ._model import Model
from ._scratch import StrPath, scratch_directory


def versions(output: StrPath) -> list[dict[str, Any]]:
    """Return the versions of an output, oldest first, as `parley model versions --json` does.

    Each has `version`, `model_sha256`, `current` and `metrics`, and `window` if its data has partitions.
    `Model(output, version=N)` loads one.
    """
    return list(json.loads(_command.run("model", "versions", "--json", "--", _path(output))))


def rollback(output: StrPath, to: int, *, start: str | datetime | None = None, source: StrPath | None = None) -> int:
    """Publish version `to` again, as `parley model rollback` does, and return its new number.

    Args:
        output: The directory or URL of a job with `run.publish`.
        to: The number of a version that the output still keeps.
        start: Where a stream continues: "latest", or a time, which is in UTC unless it has a zone.
        source: The path or URL of a stream that has moved, or that has a password.
    """
    flags = [f"--to={to}"]
    if start is not None:
        flags.append(f"--start={start.isoformat() if isinstance(start, datetime) else start}")
    if source is not None:
        flags.append(f"--source={_path(source)}")
    printed = _command.run("model", "rollback", "--json", *flags, "--", _path(output))
    return int(json.loads(printed)["version"])


def promote(model: Model | StrPath, output: StrPath) -> int:
    """Publish a model as the next version of an output, as `parley model promote` does, and return its number.

    No requirement is checked, but the model must have the task of the current version. A path, such as
    `OUTPUT/rejected`, brings its report along, which has the window. A `Model` has no report, and each call with
    one adds a version, since repetitions are recognized by their path.
    """
    if not isinstance(model, Model):
        printed = _command.run("model", "promote", "--json", "--", _path(model), _path(output))
        return int(json.loads(printed)["version"])
    with scratch_directory() as scratch:
        model.save(scratch / "model")
        return promote(scratch / "model", output)


def _path(path: StrPath) -> str:
    if not os.fspath(path):
        raise InputError("a path is empty: pass a directory or a URL")
    return absolute(os.fspath(path))
