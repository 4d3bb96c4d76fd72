"""A child process that keeps models loaded, so that rows in memory are predicted without starting the command.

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
from collections.abc import Iterator, Mapping
from typing import Any, Protocol

from ._command import binary
from ._scratch import StrPath, scratch_directory

# Rows are sent in parts of at most this size, each of which the child must be able to read as a single batch.
MAX_ROWS = 1024
MAX_BYTES = 4 << 20
# The child scores the parts of a request in parallel. Other threads wait for one request, not for a whole input.
REQUEST_PARTS = min(4 * (os.cpu_count() or 1), 32)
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

    def ask(self, model: Savable, options: Mapping[str, object], parts: Iterator[tuple[int, bytes]]) -> Any:
        """Return the response for Arrow streams with their numbers of rows, or None if the command must run."""
        results: list[Any] = []
        response = None
        while some := list(itertools.islice(parts, REQUEST_PARTS)):
            sizes = [{"Rows": rows, "Bytes": len(stream)} for rows, stream in some]
            request = {**options, "Parts": sizes, "Notes": response["Notes"] if response else None}
            response = self._request(model, request, b"".join(stream for _, stream in some))
            if response is None:
                return None
            results += response["Parts"]
        return response and response | {"Parts": results}

    def _request(self, model: Savable, request: dict[str, Any], streams: bytes) -> Any:
        with self._lock:
            # It is put back only after a whole exchange, so no caller can read the response to an interrupted one.
            child, self.child = self.child, None
            try:
                if child is None or child.parent != os.getpid():  # A fork in C code runs no hooks.
                    child = Child()
                response = child.ask(model, request, streams)
                self.child = child
                return response
            except OSError:
                return None
            finally:
                if child is not None and child is not self.child:
                    child.close()


predictor = Predictor()
