"""The exceptions and the warning of the package."""

import inspect
import re
import warnings
from types import FrameType

# The packages whose functions fit or predict many times in one call.
LOOPS = ("sklearn", "optuna", "hyperopt", "skopt", "shap")
# The exit code of a requirement that is not met.
UNMET = 4


class ParleyError(Exception):
    """A job or another command failed. The message is that of the `parley` binary."""


class InputError(ParleyError, ValueError):
    """The job, the data or an argument is invalid. Corresponds to exit code 2."""


class ClusterError(ParleyError, ConnectionError):
    """The cluster is unreachable. Corresponds to exit code 3."""


class ParleyWarning(UserWarning):
    """The operation succeeded, but its result may not be what you intended."""

    #: The code of a warning of the command, which docs/reference/warnings.md explains. Other warnings have None.
    code: str | None = None


def error_of(code: int, text: str) -> ParleyError:
    """Return the exception for an exit code of the command."""
    return {2: InputError, 3: ClusterError}.get(code, ParleyError)(text)


def warn(text: str, code: str | None = None) -> None:
    """Issue a warning that points at the line which called this package. A search gets each kind only once."""
    frame, level = inspect.currentframe(), 1
    while frame and frame.f_globals.get("__package__") == __package__:
        frame, level = frame.f_back, level + 1
    # Python's own filter does not see the repeats: counts and examples differ by fold, and scikit-learn resets it.
    issued, subject = _issued_in_loop(frame), code or re.sub(r"\b\d+\b", "", text.partition(": ")[0])
    if subject in issued:
        return
    warning = ParleyWarning(text)
    warning.code = code
    warnings.warn(warning, stacklevel=level)
    issued.add(subject)  # This is not reached if warnings are errors, so every fit of a search fails alike.


def warn_printed(line: str) -> None:
    """Issue a message that the command has printed, with its code if it has one."""
    if coded := re.fullmatch(r"warning \((\w+)\): (.*)", line):
        warn(coded[2], coded[1])
    else:
        warn(line)


def _issued_in_loop(frame: FrameType | None) -> set[str]:
    """Return the subjects of the warnings so far in the outermost call of LOOPS, or in its worker of joblib."""
    outermost = None
    while frame:
        package = str(frame.f_globals.get("__name__")).partition(".")[0]
        if package in LOOPS or (outermost and package == "joblib"):
            outermost = frame
        frame = frame.f_back
    # The set must end with that call. A frame has no weak references, so it is kept among the frame's variables.
    issued: set[str] = outermost.f_locals.setdefault("_parley_warnings", set()) if outermost else set()
    return issued
