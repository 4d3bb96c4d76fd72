"""A child process that keeps models loaded, so that a few rows are predicted without starting the command.

The child is only a cache. Where it has no answer, because of a bad row or because it was killed, the caller runs the
command, which also words the errors. cmd/parley/pipe.go is the other side.
"""

import itertools
import json
import os
import socket
import subprocess
import threading
import weakref
from collections.abc import Mapping
from typing import Any, Protocol

from ._command import binary
from ._scratch import StrPath, scratch_directory

# Larger inputs go to the command, which uses all cores and does not keep other threads waiting.
MAX_ROWS = 1024
MAX_BYTES = 4 << 20
# A child that is silent for so long is replaced.
TIMEOUT_SECONDS = 30


class Savable(Protocol):
    """What the child needs of a model."""

    def save(self, path: StrPath) -> None:
        """Write the model's directory."""


class Child:
    """A `parley pipe` process. It exits when its socket is closed, so it cannot outlive this process."""

    def __init__(self) -> None:
        self._socket, theirs = socket.socketpair()
        self._socket.settimeout(TIMEOUT_SECONDS)
        with theirs:
            theirs.setblocking(True)  # despite socket.setdefaulttimeout
            process = subprocess.Popen(
                [binary(), "pipe"],
                stdin=theirs.fileno(),
                stdout=theirs.fileno(),
                stderr=subprocess.DEVNULL,
                cwd="/",
                start_new_session=True,  # Ctrl-C at a prompt is not meant for it.
            )
        self.pid, self.parent = process.pid, os.getpid()
        #: Ends the process. Garbage collection and the interpreter's exit call it too.
        self.close = weakref.finalize(self, _close, process, self._socket, self.parent)
        self._loaded: dict[weakref.ref[Savable], int] = {}
        self._collected: list[weakref.ref[Savable]] = []
        self._numbers = itertools.count()

    def ask(self, model: Savable, request: dict[str, Any], stream: bytes) -> Any:
        """Return the response to a request. The child loads the model if it is new, and drops the collected ones."""
        request["Release"] = [self._loaded.pop(self._collected.pop()) for _ in range(len(self._collected))]
        if (number := self._loaded.get(weakref.ref(model))) is not None:
            return self._exchange(request | {"Model": number}, stream)
        number = self._loaded[weakref.ref(model, self._collected.append)] = next(self._numbers)
        with scratch_directory() as scratch:
            model.save(scratch)
            return self._exchange(request | {"Model": number, "Load": str(scratch.absolute())}, stream)

    def _exchange(self, request: Mapping[str, Any], stream: bytes) -> Any:
        self._socket.sendall(json.dumps(request).encode() + b"\n" + stream, getattr(socket, "MSG_NOSIGNAL", 0))
        response = bytearray()
        while not response.endswith(b"\n"):
            if not (chunk := self._socket.recv(65536)):
                raise ConnectionError("the parley process has ended")
            response += chunk
        return json.loads(response)


def _close(process: subprocess.Popen[bytes], connection: socket.socket, parent: int) -> None:
    connection.close()
    if os.getpid() == parent:
        process.kill()
        process.wait()
    else:
        process.returncode = 0  # After a fork it is not ours to wait for.


class Predictor:
    """Shares one child among all models and threads of this process, and starts it on demand."""

    def __init__(self) -> None:
        self._reset()
        os.register_at_fork(
            before=lambda: self._lock.acquire(),
            after_in_parent=lambda: self._lock.release(),
            after_in_child=self._reset,
        )

    def _reset(self) -> None:
        self._lock = threading.RLock()  # A signal handler may predict too.
        self.child: Child | None = None

    def ask(self, model: Savable, options: Mapping[str, object], rows: int, stream: bytes) -> Any:
        """Return the response for the rows of an Arrow stream, or None if the caller must run the command."""
        with self._lock:
            # It is put back only after a whole exchange, so no caller can read the response to an interrupted one.
            child, self.child = self.child, None
            try:
                if child is None or child.parent != os.getpid():  # A fork in C code runs no hooks.
                    child = Child()
                response = child.ask(model, {**options, "Rows": rows, "Bytes": len(stream)}, stream)
                self.child = child
                return response
            except OSError:
                return None
            finally:
                if child is not None and child is not self.child:
                    child.close()


predictor = Predictor()
