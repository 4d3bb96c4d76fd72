"""A child process that keeps models loaded, so that rows in memory are predicted without starting the command.

The child is only a cache. Where it has no answer, because of a bad row or because it was killed, the caller runs the
command, which also words the errors. cmd/parley/pipe.go is the other side.
"""

import contextlib
import itertools
import json
import os
import socket
import subprocess
import tempfile
import threading
import weakref
from collections.abc import Iterator, Mapping, Sequence
from typing import IO, Any, Literal, NamedTuple, Protocol

import numpy as np

from ._command import binary
from ._scratch import StrPath, scratch_directory

# The child scores the parts of a request in parallel. Other threads wait for one request, not for a whole input.
REQUEST_PARTS = min(4 * (os.cpu_count() or 1), 32)
# A child that is silent for so long is replaced.
TIMEOUT_SECONDS = 30


class Part(NamedTuple):
    """Some rows, as pipePart in pipe.go describes them."""

    form: Literal["table", "dense", "sparse"]
    rows: int
    arrays: Sequence[memoryview]


class Savable(Protocol):
    """What the child needs of a model."""

    def save(self, path: StrPath) -> None:
        """Write the model's directory."""


class Child:
    """A `parley pipe` process. It exits when its socket is closed, so it cannot outlive this process."""

    def __init__(self) -> None:
        self._arrays = _file_in_memory()
        self._socket, theirs = socket.socketpair()
        self._socket.settimeout(TIMEOUT_SECONDS)
        with theirs:
            theirs.setblocking(True)  # despite socket.setdefaulttimeout
            process = subprocess.Popen(
                [binary(), "pipe", str(self._arrays.fileno())],
                pass_fds=[self._arrays.fileno()],
                stdin=theirs.fileno(),
                stdout=theirs.fileno(),
                stderr=subprocess.DEVNULL,
                cwd="/",
                start_new_session=True,  # Ctrl-C at a prompt is not meant for it.
            )
        self.pid, self.parent = process.pid, os.getpid()
        #: Ends the process. Garbage collection and the interpreter's exit call it too.
        self.close = weakref.finalize(self, _close, process, self._socket, self._arrays, self.parent)
        self._loaded: dict[weakref.ref[Savable], int] = {}
        self._collected: list[weakref.ref[Savable]] = []
        self._numbers = itertools.count()

    def ask(self, model: Savable, request: dict[str, Any], arrays: Sequence[memoryview]) -> Any:
        """Return the response to a request. The child loads the model if it is new, and drops the collected ones."""
        request["Release"] = [self._loaded.pop(self._collected.pop()) for _ in range(len(self._collected))]
        if (number := self._loaded.get(weakref.ref(model))) is not None:
            return self._exchange(request | {"Model": number}, arrays)
        number = self._loaded[weakref.ref(model, self._collected.append)] = next(self._numbers)
        with scratch_directory() as scratch:
            model.save(scratch)
            return self._exchange(request | {"Model": number, "Load": str(scratch.absolute())}, arrays)

    def _exchange(self, request: Mapping[str, Any], arrays: Sequence[memoryview]) -> Any:
        self._arrays.seek(0)
        self._arrays.writelines(arrays)
        self._arrays.flush()
        self._socket.sendall(json.dumps(request).encode() + b"\n", getattr(socket, "MSG_NOSIGNAL", 0))
        line = bytearray()
        while not line.endswith(b"\n"):
            if not (chunk := self._socket.recv(65536)):
                raise ConnectionError("the parley process has ended")
            line += chunk
        if (response := json.loads(line)) is None:
            return None
        data = np.empty(sum(response["Bytes"]), np.uint8)
        if os.preadv(self._arrays.fileno(), [data.data], 0) != len(data):
            return None
        bounds = itertools.pairwise(itertools.accumulate(response["Bytes"], initial=0))
        return response | {"Arrays": [data[start:end] for start, end in bounds]}


def _file_in_memory() -> IO[bytes]:
    """Return a file without a name, through which arrays pass. A socket would wake the reader for each small piece."""
    if hasattr(os, "memfd_create"):
        return open(os.memfd_create("parley"), "wb")
    return tempfile.TemporaryFile("wb")


def _close(process: subprocess.Popen[bytes], connection: socket.socket, arrays: IO[bytes], parent: int) -> None:
    with contextlib.suppress(OSError):  # It flushes what a failed request has left.
        arrays.close()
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

    def ask(self, model: Savable, options: Mapping[str, object], parts: Iterator[Part]) -> Any:
        """Return the last response with the `Arrays` of bytes of all parts, or None if the command must run."""
        results: list[Any] = []
        response = None
        while some := list(itertools.islice(parts, REQUEST_PARTS)):
            described = [{"Form": p.form, "Rows": p.rows, "Bytes": [a.nbytes for a in p.arrays]} for p in some]
            request = {**options, "Parts": described, "Notes": response["Notes"] if response else None}
            response = self._request(model, request, [array for part in some for array in part.arrays])
            if response is None:
                return None
            results += response["Arrays"]
        return response and response | {"Arrays": results}

    def _request(self, model: Savable, request: dict[str, Any], arrays: Sequence[memoryview]) -> Any:
        with self._lock:
            # It is put back only after a whole exchange, so no caller can read the response to an interrupted one.
            child, self.child = self.child, None
            try:
                if child is None or child.parent != os.getpid():  # A fork in C code runs no hooks.
                    child = Child()
                response = child.ask(model, request, arrays)
                self.child = child
                return response
            except OSError:
                return None
            finally:
                if child is not None and child is not self.child:
                    child.close()


predictor = Predictor()
