"""Reads requests and writes replies. It works without PyTorch, so that its absence can be reported."""

from __future__ import annotations

import ctypes
import json
import os
import struct
import sys
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    import torch

REQUESTS, REPLIES = 3, 4
MAGIC = b"PMP\x01"
PREFIX = struct.Struct("<4sIQ")
# The most buffers of one readv or writev, on Linux and macOS.
MOST_BUFFERS = 1024
# Slices of this type give access to a tensor's memory without numpy. A type for each length would be slow to make.
MEMORY = ctypes.c_ubyte * (1 << 40)

Header = dict[str, Any]
Arrays = list[tuple[str, "torch.Tensor"]]


def memory_of(tensor: torch.Tensor) -> memoryview:
    """Returns the bytes of a contiguous tensor, which must outlive them."""
    size = tensor.numel() * tensor.element_size()
    return memoryview(MEMORY.from_address(tensor.data_ptr()))[:size] if size else memoryview(b"")


def transfer(call: Any, descriptor: int, buffers: list[memoryview]) -> None:
    """Fills or writes all buffers, with os.readv or os.writev. The process ends if Parley has closed the pipe."""
    buffers = [buffer for buffer in buffers if len(buffer)]
    first = 0
    while first < len(buffers):
        try:
            done = call(descriptor, buffers[first : first + MOST_BUFFERS])
        except BrokenPipeError:
            done = 0
        if done == 0:
            os._exit(0)
        while first < len(buffers) and done >= len(buffers[first]):
            done -= len(buffers[first])
            first += 1
        if done:
            buffers[first] = buffers[first][done:]


def read_bytes(size: int) -> bytearray:
    data = bytearray(size)
    transfer(os.readv, REQUESTS, [memoryview(data)])
    return data


def read_header() -> Header:
    magic, size, _ = PREFIX.unpack(read_bytes(PREFIX.size))
    if magic != MAGIC:
        sys.exit(f"a request begins with {magic!r}: the model must not read file descriptor {REQUESTS}")
    header: Header = json.loads(read_bytes(size))
    return header


def read_arrays(tensors: list[torch.Tensor]) -> None:
    """Reads the arrays of the request into contiguous tensors in main memory."""
    transfer(os.readv, REQUESTS, [memory_of(tensor) for tensor in tensors])


def send(header: Header, arrays: Arrays) -> None:
    """Sends a reply. The arrays are contiguous, and float32 except for the loss."""
    header["arrays"] = [
        {"name": name, "dtype": "float64" if name == "loss" else "float32", "shape": values.shape}
        for name, values in arrays
    ]
    text = json.dumps(header, separators=(",", ":")).encode()
    data = [memory_of(values) for _, values in arrays]
    prefix = PREFIX.pack(MAGIC, len(text), sum(map(len, data)))
    transfer(os.writev, REPLIES, [memoryview(prefix + text), *data])
