"""Locates and runs the `parley` binary."""

import functools
import importlib.metadata
import importlib.util
import os
import sys
from collections.abc import Callable
from pathlib import Path

from ._errors import ParleyError, error_of, warn_printed
from ._process import execute
from ._progress import Progress, can_redraw
from ._scratch import StrPath


@functools.cache
def binary() -> Path:
    """Return the binary of this installation. One on the PATH might be of another version."""
    places = [
        Path(file.locate())
        for distribution in importlib.metadata.distributions(name="parley")
        for file in distribution.files or []
        if file.name == "parley"
    ]
    # pip install --target puts it next to the package, but records a different path.
    for place in [Path(__file__).parent.parent / "bin" / "parley", *places]:
        if place.is_file():
            return place.resolve()
    raise ParleyError("the parley binary is not installed with this package: run pip install . in the repository")


def run(
    *arguments: StrPath,
    progress: bool = False,
    scratch: Path | None = None,
    on_warning: Callable[[str], None] = warn_printed,
    accept: int = 0,
    cores: int | None = None,
    own_python: bool = False,
    reuse: bool = False,
) -> bytes:
    """Run a command of the binary, and return its standard output.

    Its error becomes an exception, and its warnings go to `on_warning`. `scratch` is removed from both.
    The exit code `accept` counts as success if there is output, and its error is then dropped. `cores` limits the
    threads that compute. With `own_python`, PyTorch modules run in this interpreter by default, if it has PyTorch.
    With `reuse`, the process stays for a few seconds to run the next such command. That suits only commands whose
    output is temporary.
    """
    output = Progress(progress)
    env = dict(os.environ)
    if progress and can_redraw():
        # On a pseudo-terminal the command would draw its bar too, but also reword and wrap its messages.
        env["PARLEY_BAR"] = "1"
    if cores is not None:
        env["GOMAXPROCS"] = str(cores)
    own_python = own_python or reuse  # Commands can share a process only if they have the same environment.
    if own_python and sys.executable and ("torch" in sys.modules or importlib.util.find_spec("torch")):
        env.setdefault("PARLEY_PYTHON", sys.executable)
    try:
        code, printed = execute(binary(), [os.fspath(argument) for argument in arguments], env, output, reuse)
    except BaseException:
        if progress and output.error():
            print(strip_scratch(output.error(), scratch), file=sys.stderr)
        raise
    finally:
        output.draw("")
    if code < 0 or (code and not output.error()):
        how = f"by signal {-code}" if code < 0 else f"with exit code {code}"
        raise ParleyError("\n".join([f"the parley process ended {how}", *output.lines]))
    if code and not (code == accept and printed):
        raise error_of(code, strip_scratch(output.error(), scratch))
    for text in output.warnings()[: -1 if code else None]:  # the last message of a failure is its error
        on_warning(strip_scratch(text, scratch))
    return printed


def strip_scratch(text: str, scratch: Path | None) -> str:
    """Strip the temporary directory from the paths in a text. It no longer exists when the text is read."""
    return text.replace(f"{scratch}{os.sep}", "") if scratch else text
