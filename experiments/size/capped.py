"""Runs a command on one core, with limited memory and empty caches, and measures what it costs."""

import argparse
import os
import signal
import subprocess
import tempfile
import time
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path


@dataclass
class Cost:
    """Times are in seconds, and sizes in bytes."""

    failure: str = ""
    clock: float = 0
    processor: float = 0
    memory: int = 0
    scratch: int = 0
    read: int = 0
    written: int = 0


def absolute(text: str) -> Path:
    return Path(text).resolve()


def add_options(parser: argparse.ArgumentParser, memory: float, timeout: float) -> None:
    """Adds the options that all scripts of the experiment have, with defaults for two of them."""
    add, here = parser.add_argument, Path(__file__).resolve().parent
    add("--parley", type=absolute, default=here.parents[1] / "bin/parley", help="the binary (default: bin/parley)")
    add("--work", type=absolute, default=here / "runs", help="where data and scratch files go")
    add("--memory", type=float, default=memory, help="the memory limit in GiB (default: %(default)s)")
    add("--core", type=int, default=max(os.sched_getaffinity(0)), help="the core to run on (default: the last)")
    add("--timeout", type=float, default=timeout, help="seconds after which a job is killed (default: %(default)s)")
    add("--verbose", action="store_true", help="print the output of each job when it ends")


@contextmanager
def memory_group(limit: int) -> Iterator[Path]:
    """Makes a control group whose memory limit includes the page cache. That needs root and cgroup v1."""
    own = [line.split(":")[2] for line in Path("/proc/self/cgroup").read_text().splitlines() if ":memory:" in line]
    if not own or os.geteuid() != 0:
        raise SystemExit("the memory limit needs root, and the memory controller of cgroup v1")
    group = Path(f"/sys/fs/cgroup/memory{own[0]}/size-{os.getpid()}")  # the limits of our own group still apply
    group.mkdir()
    try:
        (group / "memory.limit_in_bytes").write_text(str(limit))
        (group / "memory.swappiness").write_text("0")
        yield group
    finally:
        group.rmdir()


def forget(files: Iterable[Path]) -> None:
    """Drops files from the page cache, where they would be memory that the limit does not count."""
    for path in files:
        with path.open("rb") as f:
            os.fsync(f.fileno())
            os.posix_fadvise(f.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def scratch_bytes(home: str, pid: int) -> int:
    """Returns the size of the files under home, and of those that were there and are still open."""
    paths = [os.path.join(directory, name) for directory, _, names in os.walk(home) for name in names]
    for link in Path(f"/proc/{pid}/fd").glob("*"):
        with suppress(OSError):
            if os.readlink(link).startswith(home):
                paths.append(str(link))
    sizes = {}
    for path in paths:
        with suppress(OSError):
            stat = os.stat(path)
            sizes[stat.st_ino] = stat.st_blocks * 512
    return sum(sizes.values())


def run(command: list[str], log: Path, memory: int, core: int, seconds: float) -> Cost:
    """Runs a command in the directory of its log, which also gets its cache and its temporary files."""
    with memory_group(memory) as group, tempfile.TemporaryDirectory(dir=log.parent) as home, log.open("wb") as out:
        enter = ["sh", "-c", 'echo $$ >"$0" && exec "$@"', str(group / "cgroup.procs"), "taskset", "-c", str(core)]
        environment = os.environ | {"XDG_CACHE_HOME": home, "TMPDIR": home}
        with subprocess.Popen([*enter, *command], cwd=log.parent, env=environment, stdout=out, stderr=out) as child:
            try:
                return watch(child, group, home, seconds)
            finally:
                child.kill()


def watch(child: subprocess.Popen[bytes], group: Path, home: str, seconds: float) -> Cost:
    """Samples the memory and the scratch files of a process until it ends, and kills it after so many seconds."""
    cost, began, due = Cost(), time.monotonic(), 0.0
    while not (ended := os.wait4(child.pid, os.WNOHANG))[0]:
        counters = dict(line.split() for line in (group / "memory.stat").read_text().splitlines())
        cost.memory = max(cost.memory, int(counters["total_rss"]))
        if time.monotonic() > due:  # listing many files is slow, so it gets a fiftieth of a core
            before = time.process_time()
            cost.scratch = max(cost.scratch, scratch_bytes(home, child.pid))
            due = time.monotonic() + 50 * (time.process_time() - before)
        if time.monotonic() - began > seconds:
            cost.failure = "not finished"
            os.kill(child.pid, signal.SIGKILL)
        time.sleep(0.1)
    child.returncode, used = os.waitstatus_to_exitcode(ended[1]), ended[2]
    if child.returncode != 0 and not cost.failure:
        cost.failure = f"exit code {child.returncode}"
    cost.clock, cost.processor = time.monotonic() - began, used.ru_utime + used.ru_stime
    cost.read, cost.written = used.ru_inblock * 512, used.ru_oublock * 512
    return cost
