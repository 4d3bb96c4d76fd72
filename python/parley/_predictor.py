"""A child process that keeps models loaded, so that rows in memory are predicted without starting the command.

The child is only a cache. Where it has no answer, because of a bad row or because it was killed, the caller runs the
command, which also words the errors. cmd/parley/pipe.go is the other side.
"""

import contextlib
import itertools
import json
import mmap
import os
import socket
import subprocess
import tempfile
import threading
import weakref
from collections.abc import Iterator, Mapping, Sequence
from typing import IO, Any, Literal, NamedTuple, Protocol

import numpy as np
import pyarrow as pa
from numpy.typing import NDArray

from ._command import binary
from ._process import end_child
from ._scratch import StrPath, scratch_directory

# The child scores the parts of a request in parallel. Other threads wait for one request, not for a whole input.
REQUEST_PARTS = min(4 * (os.process_cpu_count() or 1), 32)
# A child that is silent for so long is replaced.
TIMEOUT_SECONDS = 30
# Arrays begin at cache lines.
ALIGNMENT = 64


class Part(NamedTuple):
    """Some rows, as pipePart in pipe.go describes them."""

    form: Literal["table", "rows", "columns", "sparse"]
    rows: int
    #: Tables pass as Arrow streams, vectors of uint32 as they are, and all other numbers as float32.
    arrays: Sequence[pa.Table | NDArray[Any]]


class SharedFile:
    """A mapped file without a name, through which arrays pass. A socket would wake the reader for each small piece."""

    def __init__(self) -> None:
        self.file = _file_in_memory()
        self.memory: NDArray[np.uint8] = np.empty(0, np.uint8)
        #: Where the last array ends.
        self.end = 0

    def append(self, array: pa.Table | NDArray[Any]) -> tuple[int, int]:
        """Copy an array to the file, and return where it begins and ends."""
        start = -(-self.end // ALIGNMENT) * ALIGNMENT
        while (size := _copy(array, self.memory[start:])) is None:
            self._grow()
        self.end = start + size
        return start, self.end

    def _grow(self) -> None:
        more = max(len(self.memory), 1 << 16)
        self.file.seek(len(self.memory))
        self.file.write(bytes(more))  # A full disk is then an error, and not a signal at some later access.
        self.file.flush()
        self.memory = np.frombuffer(mmap.mmap(self.file.fileno(), len(self.memory) + more), np.uint8)


def _copy(array: pa.Table | NDArray[Any], room: NDArray[np.uint8]) -> int | None:
    """Write an array to some memory, and return its size, or None if it does not fit."""
    if isinstance(array, np.ndarray):
        if (size := 4 * array.size) >= len(room):
            return None
        cells = room[:size].view(np.uint32 if array.dtype == np.uint32 and array.ndim == 1 else np.float32)
        np.copyto(cells.reshape(array.shape), array, "unsafe")
        return size
    try:
        sink = pa.FixedSizeBufferWriter(pa.py_buffer(room))
        with pa.ipc.new_stream(sink, array.schema) as writer:
            writer.write_table(array)
    except OSError:
        return None
    return int(sink.tell())


class Savable(Protocol):
    """What the child needs of a model."""

    def save(self, path: StrPath) -> None:
        """Write the model's directory."""


class Child:
    """A `parley pipe` process. It exits when its socket is closed, so it cannot outlive this process."""

    def __init__(self) -> None:
        self._arrays = SharedFile()
        self._socket, theirs = socket.socketpair()
        self._socket.settimeout(TIMEOUT_SECONDS)
        with theirs:
            theirs.setblocking(True)  # despite socket.setdefaulttimeout
            process = subprocess.Popen(
                [binary(), "pipe", str(self._arrays.file.fileno())],
                pass_fds=[self._arrays.file.fileno()],
                stdin=theirs.fileno(),
                stdout=theirs.fileno(),
                stderr=subprocess.DEVNULL,
                cwd="/",
                start_new_session=True,  # Ctrl-C at a prompt is not meant for it.
            )
        self.pid, self.parent = process.pid, os.getpid()
        #: Ends the process. Garbage collection and the interpreter's exit call it too.
        self.close = weakref.finalize(self, _close, process, self._socket, self._arrays.file, self.parent)
        self._loaded: dict[weakref.ref[Savable], int] = {}
        self._collected: list[weakref.ref[Savable]] = []
        self._numbers = itertools.count()

    def ask(self, model: Savable, request: dict[str, Any], parts: Sequence[Part], room: Any) -> Any:
        """Return the response to a request. The child loads the model if it is new, and drops the collected ones."""
        request["Release"] = [self._loaded.pop(self._collected.pop()) for _ in range(len(self._collected))]
        if (number := self._loaded.get(weakref.ref(model))) is not None:
            return self._exchange(request | {"Model": number}, parts, room)
        number = self._loaded[weakref.ref(model, self._collected.append)] = next(self._numbers)
        with scratch_directory() as scratch:
            model.save(scratch)
            return self._exchange(request | {"Model": number, "Load": str(scratch.absolute())}, parts, room)

    def _exchange(self, request: Mapping[str, Any], parts: Sequence[Part], room: Any) -> Any:
        self._arrays.end = 0
        described = [{"Form": p.form, "Rows": p.rows, "Arrays": [*map(self._arrays.append, p.arrays)]} for p in parts]
        request = {**request, "Parts": described, "FileSize": len(self._arrays.memory)}
        self._socket.sendall(json.dumps(request).encode() + b"\n", getattr(socket, "MSG_NOSIGNAL", 0))
        line = bytearray()
        while not line.endswith(b"\n"):
            if not (chunk := self._socket.recv(65536)):
                raise ConnectionError("the parley process has ended")
            line += chunk
        if (response := json.loads(line)) is None:
            return None
        size = sum(response["Bytes"])
        data = np.empty(size, np.uint8) if room is None else room[:size]
        if os.preadv(self._arrays.file.fileno(), [data.data], 0) != size:
            return None
        bounds = itertools.pairwise(itertools.accumulate(response["Bytes"], initial=0))
        return response | {"Arrays": [data[start:end] for start, end in bounds]}


def _file_in_memory() -> IO[bytes]:
    """Return a file without a name."""
    if hasattr(os, "memfd_create"):
        return open(os.memfd_create("parley"), "w+b")
    return tempfile.TemporaryFile("w+b")


def _close(process: subprocess.Popen[bytes], connection: socket.socket, arrays: IO[bytes], parent: int) -> None:
    with contextlib.suppress(OSError):  # It flushes what a failed request has left.
        arrays.close()
    connection.close()
    end_child(process, parent)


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

    def ask(self, model: Savable, options: Mapping[str, object], parts: Iterator[Part], out: Any = None) -> Any:
        """Return the last response with the `Arrays` of bytes of all parts, or None if the command must run.

        They are views of `out`, if that is given, and must fill it.
        """
        results: list[Any] = []
        response = None
        room = None if out is None else out.reshape(-1).view(np.uint8)
        while some := list(itertools.islice(parts, REQUEST_PARTS)):
            request = {**options, "Notes": response["Notes"] if response else None}
            if (response := self._request(model, request, some, room)) is None:
                return None
            results += response["Arrays"]
            room = None if room is None else room[sum(response["Bytes"]) :]
        if response is None or (room is not None and len(room)):
            return None
        return response | {"Arrays": results}

    def _request(self, model: Savable, request: dict[str, Any], parts: Sequence[Part], room: Any) -> Any:
        with self._lock:
            # It is put back only after a whole exchange, so no caller can read the response to an interrupted one.
            child, self.child = self.child, None
            try:
                if child is None or child.parent != os.getpid():  # A fork in C code runs no hooks.
                    child = Child()
                response = child.ask(model, request, parts, room)
                self.child = child
                return response
            except OSError:
                return None
            finally:
                if child is not None and child is not self.child:
                    child.close()


predictor = Predictor()
