"""The CPU or the GPU on which a model computes, with the settings that make its results reproducible."""

from __future__ import annotations

import contextlib
import os
import platform
import sys
import warnings
from collections.abc import Iterator
from typing import Any

import torch

from .errors import UsageError
from .loading import seed_all

# PyTorch has no type for the error of an operation without a deterministic algorithm. Its name precedes these words.
NO_ALGORITHM = " does not have a deterministic implementation"


class Device:
    """model.device and model.precision. Parley shows a process at most one GPU."""

    def __init__(self, kind: str, precision: str) -> None:
        self.kind = kind
        self.is_gpu = kind == "cuda"
        self.precision = precision
        # The first operation of the model that has no deterministic algorithm, or "".
        self.nondeterministic = ""
        if self.is_gpu and not torch.cuda.is_available():
            cause = "finds no GPU: check the driver with nvidia-smi"
            if not torch.version.cuda:
                cause = "is built without CUDA: install a build with it (pip install torch)"
            raise UsageError(f"the device is cuda, but PyTorch {torch.__version__} of {sys.executable} {cause}")
        if self.is_gpu:
            # A CUDA graph cannot be captured on the default stream.
            torch.cuda.set_stream(torch.cuda.Stream())
            torch.use_deterministic_algorithms(False)  # the first call imports much, which is better done at the start
            torch.utils.deterministic.fill_uninitialized_memory = False

    def runtime(self) -> str:
        """Names what determines the bits of the results."""
        if self.is_gpu:
            return f"PyTorch {torch.__version__} on {torch.cuda.get_device_name()}"
        capability = getattr(getattr(torch.backends, "cpu", None), "get_cpu_capability", platform.machine)()
        # The libraries for matrix products choose their instructions apart from PyTorch.
        names = ("MKL_CBWR", "MKL_ENABLE_INSTRUCTIONS", "ONEDNN_MAX_CPU_ISA", "DNNL_MAX_CPU_ISA", "OPENBLAS_CORETYPE")
        settings = "".join(f", {name}={os.environ[name]}" for name in names if name in os.environ)
        return f"PyTorch {torch.__version__} with {capability}{settings}"

    def seed(self, seed: int) -> None:
        seed_all(seed)
        if self.is_gpu:
            torch.cuda.manual_seed(seed)

    def move_attributes(self, module: torch.nn.Module) -> None:
        """Moves the tensors that are neither parameters nor buffers, which module.to() would leave behind."""
        for layer in module.modules():
            for name, value in vars(layer).items():
                if isinstance(value, torch.Tensor) and value.device.type != self.kind:
                    vars(layer)[name] = value.to(self.kind)

    @contextlib.contextmanager
    def algorithms(self, training: bool) -> Iterator[None]:
        """Chooses the algorithms of a forward and a backward pass. Those of a CPU with one thread are deterministic."""
        if not self.is_gpu:
            yield
            return
        # These are set for each batch, since the user's file may have changed them.
        tf32 = training and self.precision == "tf32"
        torch.set_float32_matmul_precision("high" if tf32 else "highest")
        torch.backends.cudnn.allow_tf32 = tf32
        torch.backends.cudnn.benchmark = False
        # With warn_only from the start, attention would take its faster algorithm although it has a deterministic one.
        torch.use_deterministic_algorithms(True, warn_only=bool(self.nondeterministic))
        try:
            yield
        finally:
            torch.use_deterministic_algorithms(False)

    @contextlib.contextmanager
    def forward_pass(self, training: bool) -> Iterator[None]:
        """Surrounds forward and loss. Tensors that they make, as by torch.arange, are on the device."""
        with contextlib.ExitStack() as stack:
            if self.is_gpu:
                stack.enter_context(torch.device(self.kind))
            if training and self.precision == "bf16":
                # A CUDA graph must convert the weights in each step, and not take them from a cache.
                stack.enter_context(torch.autocast(self.kind, torch.bfloat16, cache_enabled=False))
            yield

    def tolerates(self, error: Exception) -> bool:
        """Reports whether the error is the first one for a nondeterministic operation, and allows these from now on."""
        operation, found, _ = str(error).partition(NO_ALGORITHM)
        if not found or self.nondeterministic:
            return False
        self.nondeterministic = operation
        warnings.filterwarnings("ignore", message=".*" + NO_ALGORITHM)
        return True

    def host_tensor(self, shape: Any, dtype: torch.dtype) -> torch.Tensor:
        """Returns main memory for a small array, which the device can fetch while the program goes on."""
        return torch.empty(shape, dtype=dtype, device="cpu", pin_memory=self.is_gpu)

    def room(self, held: int) -> int:
        """Returns how many bytes the GPU has for the rows of a round, or 0 for a CPU.

        held is what the last round's rows have taken. The rest of the peak since the last call is needed by a step.
        """
        if not self.is_gpu:
            return 0
        free, total = torch.cuda.mem_get_info()
        reserved = torch.cuda.memory_reserved()
        allowed = min(free + reserved, total * torch.cuda.get_per_process_memory_fraction())
        for_steps = max(0, torch.cuda.max_memory_allocated() - held)
        torch.cuda.reset_peak_memory_stats()
        return max(1, int(allowed - for_steps))
