"""The main loop, which makes the model and answers one request after another."""

from __future__ import annotations

import contextlib
import faulthandler
import gc
import os
import sys
import warnings
from typing import Any

from .errors import Sources, is_full
from .protocol import REPLIES, REQUESTS, Header, read_header, send


def remove_openmp_marker() -> None:
    """Removes the shared memory that LLVM's OpenMP library would leave behind if this process were killed."""
    with contextlib.suppress(OSError):  # other builds of PyTorch have none
        os.remove(f"/dev/shm/__KMP_REGISTERED_LIB_{os.getpid()}_{os.getuid()}")


def refuse(text: str) -> None:
    """Answers the first request with an error, and waits for Parley to end the process."""
    send({"type": "error", "error": text}, [])
    read_header()


def serve(start: Header) -> None:
    from .model import Model
    from .steps import Stepper
    from .tracing import trace

    sources = Sources(start["torch"]["file"], start["torch"].get("paths", {}))
    try:
        model = Model(start)
    except BaseException as error:  # a script's sys.exit or argparse deserves its line too
        refuse(sources.describe(error))
        return
    stepper = Stepper(model)
    remove_openmp_marker()
    send({"type": "result", "module": model.describe(), "runtime": model.device.runtime()}, [])
    gc.freeze()  # or else each full collection would visit all of PyTorch's objects
    while True:
        header = read_header()
        handler: Any = stepper if header["type"] in ("load", "step", "store") else model
        received = handler.receive(header)
        try:
            if header["type"] == "graph":
                fields, arrays = trace(model, header, received)
            else:
                fields, arrays = handler.reply(header, received)
        except Exception as error:
            fields, arrays = {"type": "error", "error": sources.describe(error), "full": is_full(error)}, []
        if fields.get("full"):  # the exception has held on to the batch's tensors until here
            stepper.abandon()
        send({"type": "result", **fields}, arrays)


def main() -> None:
    faulthandler.enable()
    os.set_inheritable(REQUESTS, False)
    os.set_inheritable(REPLIES, False)
    start = read_header()
    try:
        with warnings.catch_warnings():
            warnings.filterwarnings("ignore", message="Failed to initialize NumPy")
            import torch
    except (ImportError, OSError) as error:
        refuse(
            f"{sys.executable} cannot import torch ({error}): install PyTorch for it on every node "
            "(pip install torch), or name an interpreter that has it in model.python or in the variable PARLEY_PYTHON"
        )
        return
    torch.set_num_threads(1)
    serve(start)
