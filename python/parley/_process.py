"""The processes of the `parley` binary that run commands. cmd/parley/repeat.go is the other side of those that stay."""

import base64
import contextlib
import json
import os
import select
import signal
import subprocess
import tempfile
import weakref
from collections.abc import Mapping, Sequence
from pathlib import Path

from ._progress import Progress

# An interrupted command waits up to 20 seconds for its last checkpoint.
STOP_SECONDS = 30
# `parley repeat` writes these to standard error before a command, and after one that has succeeded.
BEGUN = b"\0begun\0"
DONE = b"\0done\0"


class Process:
    """A process that runs one command or, if it has no `arguments`, each one that is sent to it."""

    def __init__(self, binary: Path, arguments: Sequence[str] | None, env: Mapping[str, str]) -> None:
        self.inherited = inherited(env) if arguments is None else None
        #: Whether the process has taken up the last command that was sent.
        self.has_begun = False
        files = contextlib.ExitStack()
        self._stdout = files.enter_context(tempfile.TemporaryFile(buffering=0))  # noqa: SIM115
        reader, self._requests = os.pipe()
        files.callback(os.close, self._requests)
        with contextlib.ExitStack() as on_failure, open(reader, "rb"):
            on_failure.push(files)
            self._child = subprocess.Popen(
                [binary, *(["repeat", str(reader)] if arguments is None else arguments)],
                pass_fds=[reader] if arguments is None else [],
                stdin=subprocess.DEVNULL,
                stdout=self._stdout,
                stderr=subprocess.PIPE,
                env=env,
            )
            on_failure.pop_all()
        assert self._child.stderr is not None
        self._stderr = files.enter_context(self._child.stderr).fileno()
        #: Ends the process. Garbage collection and the interpreter's exit call it too.
        self.close = weakref.finalize(self, _close, self._child, files, os.getpid())

    def send(self, arguments: Sequence[str]) -> None:
        """Ask for a command. If the process has ended meanwhile, `wait` returns at once, and it has not begun."""
        self.has_begun = False
        self._stdout.seek(0)  # The process shares this position.
        self._stdout.truncate()
        encoded = [base64.b64encode(os.fsencode(argument)).decode() for argument in arguments]
        with contextlib.suppress(BrokenPipeError), open(self._requests, "wb", closefd=False) as requests:
            requests.write(json.dumps(encoded).encode())

    def wait(self, output: Progress) -> int | None:
        """Follow the command to its end. Return the exit code, or None if the process waits for another command."""
        try:
            return None if self._follow(output) else self._child.wait()
        except BaseException:
            self._stop(output)
            raise

    def printed(self) -> bytes:
        """Return the standard output of the command."""
        self._stdout.seek(0)
        return self._stdout.readall()

    def _follow(self, output: Progress, silence: float | None = None) -> bool:
        """Read until the command ends, or is silent for `silence` seconds. Report whether it has written DONE."""
        while silence is None or select.select([self._stderr], [], [], silence)[0]:
            chunk = os.read(self._stderr, 65536)
            self.has_begun |= BEGUN in chunk
            text, done, _ = chunk.replace(BEGUN, b"").partition(DONE)
            output.feed(text)
            if done or not chunk:
                return bool(done)
        return False

    def _stop(self, output: Progress) -> None:
        """Let the process stop its job gracefully. Kill it if it hangs, or at a second Ctrl-C."""
        try:
            self._child.send_signal(signal.SIGINT)
            self._follow(output, STOP_SECONDS)
        finally:
            self.close()


def inherited(env: Mapping[str, str]) -> object:
    """Return what a new process would inherit from this one. A waiting process is used only if that is equal."""
    cores = os.sched_getaffinity(0) if hasattr(os, "sched_getaffinity") else None
    directory = os.stat(".")
    return os.getpid(), os.geteuid(), cores, directory.st_dev, directory.st_ino, env


def end_child(child: subprocess.Popen[bytes], parent: int) -> None:
    """End a process that the process `parent` has started, unless this is a fork of that."""
    if os.getpid() == parent:
        child.kill()
        child.wait()
    else:
        child.returncode = 0  # After a fork it is not ours to wait for.


def _close(child: subprocess.Popen[bytes], files: contextlib.ExitStack, parent: int) -> None:
    end_child(child, parent)
    files.close()


# The processes that wait for another command. Threads only append and pop, which needs no lock.
_idle: list[Process] = []


def execute(
    binary: Path, arguments: Sequence[str], env: Mapping[str, str], output: Progress, reuse: bool
) -> tuple[int, bytes]:
    """Run a command, and return its exit code and standard output. With `reuse` its process may run others too."""
    if reuse and (process := _take_idle(env)):
        process.send(arguments)
        code = process.wait(output)
        if process.has_begun:
            return _finish(process, code)
        process.close()  # It has stopped waiting, or was killed.
    process = Process(binary, None if reuse else arguments, env)
    if reuse:
        process.send(arguments)
    return _finish(process, process.wait(output))


def _finish(process: Process, code: int | None) -> tuple[int, bytes]:
    """Return the exit code and the standard output of a command, and keep its process if that waits for another."""
    printed = process.printed()
    if code is None:
        _idle.append(process)
    else:
        process.close()
    return code or 0, printed


def _take_idle(env: Mapping[str, str]) -> Process | None:
    """Return a waiting process that is like a new one, and end those before it that are not."""
    with contextlib.suppress(IndexError):
        while (process := _idle.pop()).inherited != inherited(env):
            process.close()
        return process
    return None
