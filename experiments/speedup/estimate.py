"""Estimates on a small machine how long processes would take with a core for every thread. See README.md."""

import contextlib
import ctypes
import functools
import os
import platform
import struct
import subprocess
import sys
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass

CORE = max(os.sched_getaffinity(0))  # which all measured processes share
SCHED_SETATTR = {"x86_64": 314, "aarch64": 274}  # the number of this system call
SLICE_NANOSECONDS = 100_000  # the shortest time slice that Linux allows


def confine(nice: int = 0) -> None:
    """Puts the calling process on the shared core, with the shortest time slice."""
    os.sched_setaffinity(0, {CORE})
    attributes = struct.pack("IIQiIQQQ", 48, os.SCHED_OTHER, 0, nice, 0, SLICE_NANOSECONDS, 0, 0)  # struct sched_attr
    if ctypes.CDLL(None, use_errno=True).syscall(SCHED_SETATTR[platform.machine()], 0, attributes, 0) != 0:
        raise OSError(ctypes.get_errno(), "sched_setattr failed")


@contextlib.contextmanager
def ticker() -> Iterator[None]:
    """Wakes on the shared core every millisecond, so that the kernel switches threads more often than at its tick."""
    loop = "import os, time\nparent = os.getppid()\nwhile os.getppid() == parent: time.sleep(0.001)"
    nice = -20 if os.geteuid() == 0 else os.nice(0)
    with subprocess.Popen([sys.executable, "-c", loop], preexec_fn=functools.partial(confine, nice)) as child:
        try:
            yield
        finally:
            child.kill()


class Process:
    """A confined process that stands for a machine with some cores. It may end at any time."""

    def __init__(self, pid: int, cores: int) -> None:
        self.pid, self.cores = pid, cores
        self.threads: dict[str, int] = {}  # the open stat file of each
        self.used = 0.0
        self.spent()

    def spent(self) -> float:
        """Returns the processor seconds since the last call."""
        before = self.used
        with contextlib.suppress(OSError):
            self.used = time.clock_gettime((~self.pid << 3) | 2)  # the ID that clock_getcpuclockid returns
        return self.used - before

    def find_threads(self) -> None:
        with contextlib.suppress(OSError):
            for thread in set(os.listdir(f"/proc/{self.pid}/task")) - set(self.threads):
                self.threads[thread] = os.open(f"/proc/{self.pid}/task/{thread}/stat", os.O_RDONLY)

    def runnable(self) -> int:
        """Returns how many of its cores the process would use now."""
        count = 0
        for file in self.threads.values():
            with contextlib.suppress(OSError):
                count += b") R " in os.pread(file, 64, 0)
        return min(count, self.cores)

    def close(self) -> None:
        for file in self.threads.values():
            os.close(file)


@dataclass
class Estimate:
    seconds: float = 0
    processor_seconds: float = 0


def estimate(processes: Sequence[Process], running: Callable[[], bool]) -> Estimate:
    """Samples the processes for as long as running() is true.

    While R threads are runnable and together use t seconds of the shared core, R cores would need t / R. While none is
    runnable, the job waits for a timer or a disk, which takes as long on any machine.
    """
    total, sample = Estimate(), 0
    with ticker():
        then = time.monotonic()
        while running():
            if sample % 5 == 0:
                for process in processes:
                    process.find_threads()
            sample += 1
            time.sleep(0.004 + 0.0003 * len(processes))
            now = time.monotonic()
            runnable = sum(process.runnable() for process in processes)
            spent = sum(process.spent() for process in processes)
            total.seconds += spent / runnable if runnable else now - then
            total.processor_seconds += spent
            then = now
    for process in processes:
        process.close()
    return total


def estimate_burners(seconds: Sequence[float]) -> float:
    """Estimates processes that start together, and each compute for some seconds."""
    program = (
        "import sys, time\nprint(flush=True)\nsys.stdin.read()\nend = time.process_time() + float(sys.argv[1])\n"
        "while time.process_time() < end: sum(range(999))"
    )
    pipe = subprocess.PIPE
    children = [
        subprocess.Popen([sys.executable, "-S", "-c", program, str(s)], stdin=pipe, stdout=pipe, preexec_fn=confine)
        for s in seconds
    ]
    for child in children:
        assert child.stdout
        child.stdout.readline()  # the interpreter has started
    watched = [Process(child.pid, 1) for child in children]
    for child in children:
        assert child.stdin
        child.stdin.close()
    return estimate(watched, lambda: any(child.poll() is None for child in children)).seconds


def check() -> None:
    """Prints the estimate for programs whose time is known: that of their longest process."""
    cases = {"equal": [0.25] * 16, "one slow": [0.1] * 15 + [1], "ramp": [0.05 * i for i in range(1, 13)]}
    for name, seconds in cases.items():
        print(f"{name}: estimated {estimate_burners(seconds):.2f} s, right {max(seconds):.2f} s", flush=True)
