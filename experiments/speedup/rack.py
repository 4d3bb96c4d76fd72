#!/usr/bin/env python3
"""Trains on a scale model of a cluster, and says what each machine needed. README.md describes the method.

Write the arguments of parley train after --, or with --tune those of parley tune. It needs root, cgroup v1, ip and tc.
"""

import argparse
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import IO, Any

MBITS_PER_CORE = 500
PERIOD = 20_000  # of a processor quota, in microseconds
SLOWDOWN = 5
SIGNALS = {"kill": signal.SIGKILL, "freeze": signal.SIGSTOP, "drain": signal.SIGTERM}
PORT = 7700

Options = argparse.Namespace
Output = IO[str] | int


def run(command: str) -> str:
    return subprocess.run(command.split(), check=True, stdout=subprocess.PIPE, text=True).stdout


def own_group(controller: str) -> Path:
    """Returns this process's cgroup. New groups go below it, so that its limits still apply."""
    for line in Path("/proc/self/cgroup").read_text().splitlines():
        _, controllers, path = line.split(":", 2)
        if controller in controllers.split(","):
            return Path(f"/sys/fs/cgroup/{controller}{path}")
    sys.exit(f"error: this system has no cgroup v1 controller {controller}")


@dataclass(frozen=True)
class Limits:
    gigabytes: float
    share: float = 0  # of a core; 0 for no quota
    mbits: float = 0  # of the link; 0 to follow the share


class Machine:
    """Cgroups, a network namespace and a directory, which run one process at a time."""

    process: subprocess.Popen[str]

    def __init__(self, stack: ExitStack, switch: str, work: Path, number: int, limits: Limits) -> None:
        self.stack, self.switch, self.work, self.limits = stack, switch, work, limits
        self.name, self.port, self.address = f"{switch}-{number}", f"port{number}", f"10.213.0.{number + 1}"
        self.peak = self.killed = 0
        self.directory = work / self.name
        self.directory.mkdir()
        self.groups = {controller: own_group(controller) / self.name for controller in ("memory", "cpu", "cpuacct")}
        for group in {group.resolve() for group in self.groups.values()}:  # controllers may share a hierarchy
            group.mkdir()
            stack.callback(group.rmdir)
        self.control("memory.limit_in_bytes").write_text(str(int(limits.gigabytes * 2**30)))
        if limits.share:
            self.set_share(limits.share)
        self.connect(limits.mbits or limits.share * MBITS_PER_CORE)

    def control(self, name: str) -> Path:
        return self.groups[name.partition(".")[0]] / name

    def set_share(self, share: float) -> None:
        period = max(PERIOD, round(1000 / share) + 1)  # the least quota is a millisecond
        for key, value in ("cfs_period_us", period), ("cfs_quota_us", int(period * share)), ("shares", 20_000):
            self.control(f"cpu.{key}").write_text(str(value))

    def connect(self, mbits: float) -> None:
        run(f"ip netns add {self.name}")
        self.stack.callback(run, f"ip netns del {self.name}")
        run(f"ip -n {self.switch} link add {self.port} type veth peer name eth0 netns {self.name}")
        run(f"ip -n {self.switch} link set {self.port} master br0 up")
        for setting in f"addr add {self.address}/24 dev eth0", "link set eth0 up", "link set lo up":
            run(f"ip -n {self.name} {setting}")
        if mbits:
            for space, device in (self.switch, self.port), (self.name, "eth0"):
                run(f"tc -n {space} qdisc add dev {device} root tbf rate {mbits}mbit burst 128k latency 100ms")

    def start(self, command: list[str], stdout: Output, stderr: Output | None) -> None:
        """Runs a command that sees this machine's directory, and no other's, in place of the work directory."""
        self.started = command, stdout, stderr
        steps = [f"echo $$ > '{group}/cgroup.procs'" for group in self.groups.values()]
        script = " && ".join([*steps, f"mount --bind '{self.directory}' '{self.work}'", 'exec "$@"'])
        confined = ["nsenter", f"--net=/run/netns/{self.name}", "unshare", "-m", "sh", "-c", script, "-", *command]
        environment = dict(os.environ, GOMAXPROCS="1", XDG_CACHE_HOME=str(self.work), TMPDIR=str(self.work))
        self.process = subprocess.Popen(confined, env=environment, text=True, stdout=stdout, stderr=stderr)
        self.stack.enter_context(self.process)
        self.stack.callback(self.process.kill)

    def watch(self, restart: bool) -> None:
        """Samples the memory, and notes whether the process was killed."""
        sizes = dict(line.split() for line in self.control("memory.stat").read_text().splitlines())
        self.peak = max(self.peak, int(sizes["total_rss"]))
        if self.process.poll() == -signal.SIGKILL and (restart or not self.killed):
            self.killed += 1
            if restart:
                self.start(*self.started)

    def seconds(self) -> float:
        return int(self.control("cpuacct.usage").read_text()) / 1e9

    def link_bytes(self) -> int:
        link = json.loads(run(f"ip -n {self.switch} -j -s link show {self.port}"))[0]["stats64"]
        return int(max(link["rx"]["bytes"], link["tx"]["bytes"]))


@contextmanager
def rack(limits: list[Limits]) -> Iterator[list[Machine]]:
    with tempfile.TemporaryDirectory() as work, ExitStack() as stack:
        switch = f"rack{os.getpid()}"
        run(f"ip netns add {switch}")
        stack.callback(run, f"ip netns del {switch}")
        run(f"ip -n {switch} link add br0 type bridge")
        run(f"ip -n {switch} link set br0 up")
        yield [Machine(stack, switch, Path(work), number, each) for number, each in enumerate(limits)]


def node_limits(o: Options) -> list[Limits]:
    return [Limits(o.gb[i % len(o.gb)], o.share[i % len(o.share)], o.mbits) for i in range(o.nodes)]


def apart(o: Options, limits: list[Limits]) -> float:
    """Returns the mean processor time of the job when each machine trains it by itself."""
    with rack(limits) as machines:
        for m in machines:
            m.start([o.parley, o.verb, *o.job, f"output={m.work}/out"], subprocess.DEVNULL, subprocess.DEVNULL)
        if any(m.process.wait() for m in machines):
            sys.exit("error: the job failed")
        return sum(m.seconds() for m in machines) / len(machines)


def start_agents(o: Options, agents: list[Machine]) -> None:
    """Starts the coordinator on the first machine, and a trainer and a server on each of the others."""
    for number, m in enumerate(agents):
        roles = ["trainer,ps", "--join", f"{agents[0].address}:{PORT}"] if number else ["coordinator"]
        place = ["--bind", f"{m.address}:{PORT}", "--data-dir", f"{m.work}/node"]
        place += ["--allow-exec"] if o.allow_exec else []
        log = m.stack.enter_context((o.logs / f"{number}.log").open("w")) if o.logs else subprocess.DEVNULL
        m.start([o.parley, "agent", "--insecure", *place, "--roles", *roles], subprocess.PIPE, log)
    if not all(m.process.stdout and m.process.stdout.readline() for m in agents):
        sys.exit("error: a node did not start: see --logs")
    time.sleep(5 + len(agents) / 4)  # for the nodes to join


def follow(o: Options, client: Machine, agents: list[Machine]) -> float:
    """Prints the command's log, causes the faults when it has their text, and returns the job's seconds."""
    began = time.monotonic()
    faults = {(kind, number, text) for kind in (*SIGNALS, "slow") for number, text in getattr(o, kind)}

    def echo() -> None:
        for line in client.process.stderr or ():
            print(f"{time.monotonic() - began:6.0f} {line}", end="", file=sys.stderr, flush=True)
            for kind, number, text in [fault for fault in faults if fault[2] in line]:
                faults.remove((kind, number, text))
                if kind in SIGNALS:
                    agents[number].process.send_signal(SIGNALS[kind])
                else:
                    agents[number].set_share((agents[number].limits.share or 1) / SLOWDOWN)

    thread = threading.Thread(target=echo)
    thread.start()
    while thread.is_alive() and time.monotonic() - began < o.seconds:
        thread.join(0.2)
        for m in client, *agents:
            m.watch(o.restart and m is not client)
    if thread.is_alive():
        print("not finished in time", file=sys.stderr)
        client.process.kill()
    thread.join()
    for kind, number, text in faults:
        print(f"--{kind} {number}:{text} did not happen: the log has no such text", file=sys.stderr)
    return time.monotonic() - began


@dataclass(frozen=True)
class Outcome:
    code: int
    seconds: float
    processor: float  # the seconds of all machines
    link_bytes: list[int]  # for each trainer, the larger of what it has sent and received
    report: dict[str, Any]  # empty if the job has failed


def train(o: Options, keep: Path | None = None) -> Outcome:
    """Runs the job, and prints its costs. If keep is given, the job's output is copied there."""
    roles = [Limits(gb or max(o.gb), max(o.share), o.mbits) for gb in (o.command_gb, o.coordinator_gb)]
    with rack(roles + node_limits(o)) as machines:
        client, *agents = machines
        start_agents(o, agents)
        command = [o.parley, o.verb, *o.job, f"output={client.work}/out", "--cluster", f"{agents[0].address}:{PORT}"]
        client.start(command, sys.stdout if o.verb == "tune" else subprocess.DEVNULL, subprocess.PIPE)
        seconds, code = follow(o, client, agents), client.process.wait()
        processor, killed = sum(m.seconds() for m in machines), sum(m.killed for m in machines)
        print(f"exit {code}: {seconds:.0f} s, processor {processor:.0f} s, {killed} killed")
        print(f"all nodes: {sum(m.seconds() for m in agents):.1f} processor seconds")
        for name, some in ("largest node", agents[1:]), ("coordinator", agents[:1]), ("command", [client]):
            memory, link = max(m.peak for m in some) / 1e9, max(m.link_bytes() for m in some) / 1e9
            print(f"{name}: {memory:.2f} GB, {max(m.seconds() for m in some):.0f} s, link {link:.2f} GB")
        report = {}
        if (path := client.directory / "out/report.json").exists():
            report = json.loads(path.read_text())
            print(json.dumps({key: report.get(key) for key in ("model_sha256", "restarts", "bytes", "metrics")}))
            print(report.get("utilization", {}).get("summary", "The nodes were not measured."))
            if keep:
                shutil.copytree(path.parent, keep)
        return Outcome(code, seconds, processor, [m.link_bytes() for m in agents[1:]], report)


def numbers(text: str) -> list[float]:
    return [float(number) for number in text.split(",")]


def node_and_text(text: str) -> tuple[int, str]:
    number, _, rest = text.partition(":")
    return int(number), rest


def parse_options(arguments: list[str]) -> Options:
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("parley", help="the binary")
    add("--tune", dest="verb", action="store_const", const="tune", default="train", help="run parley tune")
    add("--nodes", type=int, default=8)
    add("--gb", type=numbers, default=[2], help="the memory of a node in GiB; the nodes take turns at a list, as 2,1")
    add("--share", type=numbers, default=[0], help="a node's share of a core, or such a list")
    add("--mbits", type=float, default=0, help=f"the speed of each link; by default {MBITS_PER_CORE} times the share")
    for role in "coordinator", "command":
        add(f"--{role}-gb", type=float, help="by default that of the largest node")
    faults = {kind: f"send {number.name} to node N" for kind, number in SIGNALS.items()}
    faults["slow"] = f"divide the share of node N by {SLOWDOWN}"
    for kind, what in faults.items():
        when = f"{what} when the command logs TEXT; 0 is the coordinator"
        add(f"--{kind}", type=node_and_text, action="append", default=[], metavar="N:TEXT", help=when)
    add("--restart", action="store_true", help="start a killed node again, with its directory")
    add("--allow-exec", action="store_true", help="let the nodes run the code of a custom model")
    add("--logs", type=Path, help="a directory for the nodes' logs")
    add("--seconds", type=float, default=600, help="the time limit")
    add("--ceiling", action="store_true", help="print the speed-up of independent copies of the job, one on each node")
    cut = arguments.index("--") if "--" in arguments else len(arguments)
    o = parser.parse_args(arguments[:cut], Options(job=arguments[cut + 1 :]))
    if not o.job or any(not 0 <= number <= o.nodes for kind in faults for number, _ in getattr(o, kind)):
        parser.error("give a job after --, and name only nodes from 0 to --nodes")
    return o


def main() -> None:
    o = parse_options(sys.argv[1:])
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # so that the machines are removed
    if o.logs:
        o.logs.mkdir(parents=True, exist_ok=True)
    if o.ceiling:
        print(f"{o.nodes * apart(o, [Limits(max(o.gb))]) / apart(o, node_limits(o)):.1f}")
    else:
        sys.exit(train(o).code != 0)


if __name__ == "__main__":
    main()
