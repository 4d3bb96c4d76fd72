"""Finds the command `parley` and runs it."""

import errno
import functools
import importlib.metadata
import os
import select
import signal
import subprocess
import sys
import tempfile
import tty
from collections.abc import Callable
from pathlib import Path

from ._errors import ParleyError, error_of, warn
from ._progress import Progress, can_redraw
from ._scratch import StrPath

# An interrupted command waits up to 20 seconds for its last checkpoint.
STOP_SECONDS = 30


@functools.cache
def binary() -> Path:
    """Return the binary of this installation. One on the PATH might be of another version."""
    places = [
        Path(file.locate())
        for distribution in importlib.metadata.distributions(name="parley")
        for file in distribution.files or []
        if file.name == "parley"
    ]
    # pip install --target puts it beside the package, and records another place.
    for place in [Path(__file__).parent.parent / "bin" / "parley", *places]:
        if place.is_file():
            return place.resolve()
    raise ParleyError("the command parley is not installed with this package: run pip install . in the repository")


def run(
    *arguments: StrPath, progress: bool = False, scratch: Path | None = None, on_warning: Callable[[str], None] = warn
) -> bytes:
    """Run the command to its end, and return its standard output.

    Its error becomes an exception, and its warnings go to `on_warning`. These texts leave out `scratch`.
    """
    said = Progress(progress)
    command = [binary(), *arguments]
    reader, writer = _terminal() if progress and can_redraw() else os.pipe()
    with open(reader, "rb"), open(writer, "wb") as stderr, tempfile.TemporaryFile() as stdout:
        child = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=stdout, stderr=stderr)
        try:
            stderr.close()
            _follow(reader, said)
            code = child.wait()
        except BaseException:
            _stop(child, reader, said)
            if progress and said.error():
                print(tidy(said.error(), scratch), file=sys.stderr)
            raise
        finally:
            said.draw("")
        if code < 0 or (code and not said.error()):
            how = f"by signal {-code}" if code < 0 else f"with exit code {code}"
            raise ParleyError("\n".join([f"the command parley has ended {how}", *said.lines]))
        if code:
            raise error_of(code, tidy(said.error(), scratch))
        for text in said.warnings():
            on_warning(tidy(text, scratch))
        stdout.seek(0)
        return stdout.read()


def tidy(text: str, scratch: Path | None) -> str:
    """Remove the temporary folder from the paths in a text. It is gone when somebody reads them."""
    return text.replace(f"{scratch}{os.sep}", "") if scratch else text


def _terminal() -> tuple[int, int]:
    """Return the two ends of a pseudo-terminal. The command draws its bar only on a terminal."""
    reader, writer = os.openpty()
    tty.setraw(writer)
    return reader, writer


def _follow(reader: int, said: Progress, silence: float | None = None) -> None:
    """Read until the command closes its standard error, or is silent for so many seconds."""
    try:
        while (silence is None or select.select([reader], [], [], silence)[0]) and (chunk := os.read(reader, 65536)):
            said.feed(chunk)
    except OSError as error:
        if error.errno != errno.EIO:  # This is how a pseudo-terminal ends on Linux.
            raise


def _stop(child: subprocess.Popen[bytes], reader: int, said: Progress) -> None:
    """Let the command stop its job in good order. Kill it if it hangs, or at a second Ctrl-C."""
    try:
        child.send_signal(signal.SIGINT)
        _follow(reader, said, STOP_SECONDS)
    finally:
        child.kill()
        child.wait()
