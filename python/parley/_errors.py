"""The exceptions and the warning of the package."""

import inspect
import warnings


class ParleyError(Exception):
    """A job or another command failed. The message is that of the `parley` binary."""


class InputError(ParleyError, ValueError):
    """The job, the data or an argument is invalid. Corresponds to exit code 2."""


class ClusterError(ParleyError, ConnectionError):
    """The cluster is unreachable. Corresponds to exit code 3."""


class ParleyWarning(UserWarning):
    """The operation succeeded, but its result may not be what you intended."""

    #: The code of a warning of report.json, which docs/reference/warnings.md explains. Other warnings have None.
    code: str | None = None


def error_of(code: int, text: str) -> ParleyError:
    """Return the exception for an exit code of the command."""
    return {2: InputError, 3: ClusterError}.get(code, ParleyError)(text)


def warn(text: str, code: str | None = None) -> None:
    """Issue a warning that points at the line which called this package."""
    frame, level = inspect.currentframe(), 1
    while frame and frame.f_globals.get("__package__") == __package__:
        frame, level = frame.f_back, level + 1
    warning = ParleyWarning(text)
    warning.code = code
    warnings.warn(warning, stacklevel=level)
