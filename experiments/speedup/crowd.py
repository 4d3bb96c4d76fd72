#!/usr/bin/env python3
"""Trains one job on many nodes on loopback, and says how much processor time and memory each needed.

Write the arguments of parley train after --. It needs Linux, but no root. README.md describes the method.
"""

import argparse
import json
import os
import signal
import statistics
import subprocess
import sys
import tempfile
import time
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path

Options = argparse.Namespace
IDLE_SECONDS = 10  # for which the nodes are measured before the job


@dataclass
class Node:
    process: subprocess.Popen[str]
    address: str
    idle_share: float = 0  # of a core, which gossip and heartbeats take
    seconds_before: float = 0  # the processor time when the job began
    peak_bytes: int = 0

    def seconds(self) -> float:
        fields = Path(f"/proc/{self.process.pid}/stat").read_text().rpartition(")")[2].split()
        user, system = fields[11:13]
        return (int(user) + int(system)) / os.sysconf("SC_CLK_TCK")

    def job_seconds(self, elapsed: float) -> float:
        return self.seconds() - self.seconds_before - self.idle_share * elapsed

    def sample_memory(self) -> None:
        for line in Path(f"/proc/{self.process.pid}/status").read_text().splitlines():
            if line.startswith("RssAnon:"):
                self.peak_bytes = max(self.peak_bytes, 1024 * int(line.split()[1]))


def environment(cache: Path) -> dict[str, str]:
    return dict(os.environ, GOMAXPROCS="1", XDG_CACHE_HOME=str(cache))


def start_node(stack: ExitStack, parley: list[str], directory: Path, flags: list[str]) -> Node:
    command = [*parley, "agent", "--bind", "127.0.0.1:0", "--data-dir", str(directory), *flags]
    process = subprocess.Popen(
        command, env=environment(directory), text=True, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL
    )
    stack.enter_context(process)
    stack.callback(process.kill)
    if not process.stdout or not (line := process.stdout.readline()):
        sys.exit(f"error: this node did not start: {' '.join(command)}")
    return Node(process, json.loads(line)["bind"])


def start_cluster(stack: ExitStack, o: Options, work: Path) -> list[Node]:
    """Returns the coordinator and then the other nodes, when they are ready and their idle load is known."""
    coordinator = start_node(stack, [o.parley], work / "coordinator", ["--roles", "coordinator", "--all-nodes"])
    humble = ["nice", "-n", "19", o.parley]  # or else the crowd would starve the coordinator
    flags = ["--roles", "trainer,ps", "--join", coordinator.address]
    nodes = [coordinator, *(start_node(stack, humble, work / f"node{i}", flags) for i in range(o.nodes))]
    time.sleep(10 + o.nodes / 4)  # for gossip to settle

    before = [node.seconds() for node in nodes]
    time.sleep(IDLE_SECONDS)
    for node, seconds in zip(nodes, before, strict=True):
        node.seconds_before = node.seconds()
        node.idle_share = (node.seconds_before - seconds) / IDLE_SECONDS
    return nodes


def train(o: Options, work: Path, nodes: list[Node]) -> float:
    """Runs the job while it samples the nodes' memory, and returns its elapsed seconds."""
    command = [o.parley, "train", *o.job, f"output={work}/out", "--cluster", nodes[0].address]
    began = time.monotonic()
    with subprocess.Popen(command, env=environment(work / "command"), stdout=subprocess.DEVNULL) as client:
        try:
            while client.poll() is None and time.monotonic() - began < o.seconds:
                for node in nodes:
                    node.sample_memory()
                time.sleep(0.5)
        finally:
            client.kill()
    if client.returncode != 0:
        sys.exit("error: the job has failed, or has not finished within --seconds")
    return time.monotonic() - began


def describe(nodes: list[Node], elapsed: float, report_path: Path) -> None:
    coordinator, *others = (node.job_seconds(elapsed) for node in nodes)
    print(f"all nodes: {coordinator + sum(others):.0f} processor seconds, in {elapsed:.0f} s")
    print(f"busiest node: {max(others):.1f} s; median node: {statistics.median(others):.1f} s")
    print(f"largest node: {max(node.peak_bytes for node in nodes[1:]) / 1e9:.2f} GB")
    print(f"coordinator: {coordinator:.1f} s, {nodes[0].peak_bytes / 1e9:.2f} GB")
    report = json.loads(report_path.read_text())
    print(json.dumps({key: report.get(key) for key in ("model_sha256", "restarts", "bytes")}))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("parley", help="the binary")
    parser.add_argument("--nodes", type=int, default=64)
    parser.add_argument("--seconds", type=float, default=600, help="the time limit")
    if "--" not in sys.argv[:-1]:
        parser.parse_known_args()  # for --help
        parser.error("give a job after --")
    cut = sys.argv.index("--")
    o = parser.parse_args(sys.argv[1:cut], Options(job=sys.argv[cut + 1 :]))
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # so that the nodes are ended
    with tempfile.TemporaryDirectory() as directory, ExitStack() as stack:
        work = Path(directory)
        nodes = start_cluster(stack, o, work)
        describe(nodes, train(o, work, nodes), work / "out/report.json")


if __name__ == "__main__":
    main()
