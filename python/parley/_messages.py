"""Rewords the command's errors for an estimator, whose user has written parameters and no job."""

import contextlib
import re
from collections.abc import Iterator, Mapping

from ._errors import ParleyError

# What the command puts before an error in a key: the override of a drafted job, or the file with the rows in memory.
OVERRIDE = re.compile(r"^override ([\w.]+)=(?:\{.*?\}|\[.*?\]|.*?): ", re.MULTILINE)
SOURCE = re.compile(r"^data\.train: (?:train\.arrow: )?(?=(?:data|model)\.)", re.MULTILINE)
KEY = re.compile(r"(?<![\w./\"])(?:data|model|optimizer|run)(?:\.\w+)+(?:\[\d+\][\w.]*)?")
# A key that is followed by a value stays as it is, since that value is written in YAML and not in Python.
VALUE = re.compile(r"=|: (true|false)\b")


@contextlib.contextmanager
def naming(names: Mapping[str, str]) -> Iterator[None]:
    """Reword the errors of the job that runs within this block. `names` has the parameter of each job key."""
    try:
        yield
    except ParleyError as error:
        error.args = (_reworded(str(error), names),)
        raise


def _reworded(text: str, names: Mapping[str, str]) -> str:
    """Replace job keys by their parameters. The key at fault stays too, for the job reference."""

    def rename(match: re.Match[str]) -> str:
        key = match[0]
        name = names.get(key.partition("[")[0])
        if name is None or VALUE.match(match.string, match.end()):
            return key
        begins_line = match.start() == 0 or match.string[match.start() - 1] == "\n"
        return f"{name} ({key})" if begins_line or "[" in key else name

    return KEY.sub(rename, SOURCE.sub("", OVERRIDE.sub(r"\1: ", text)))
