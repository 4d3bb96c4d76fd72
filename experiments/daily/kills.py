"""Kills parley at each step of a publication, on a disk and on S3, and checks what it leaves behind.

    python experiments/daily/kills.py PARLEY WORK [--faults disk-kill,s3-kill,s3-error] [--scenarios NAMES]

On a disk a step is a call that renames or deletes something in the output. In S3 it is a request that writes or
deletes. It needs Linux and strace. WORK/kills is replaced, and keeps the cases that fail. The exit code is 1 if there
is one.
"""

import argparse
import dataclasses
import http.client
import json
import os
import re
import shutil
import signal
import subprocess
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass
from functools import partial
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

from harness import PATIENCE_SECONDS, REFUSED, REJECTED, Checks, Failed, Parley, s3_server

DATA = Path(__file__).resolve().parents[2] / "examples/deliveries"
BUCKET = "models"
# The first command after a kill on S3 waits 12 s for the lock to expire, so many cases run side by side.
CASES_AT_ONCE = 8
RACES = 5
# strace holds each renaming or deleting call for this long, which is the time to kill the command before the next step.
HOLD_MICROSECONDS = 30_000

JOB = """\
data:
  train: {{path: ../lake-4, last_partitions: 4}}
  label: late
  features: [{{numeric: km}}, {{numeric: stops}}, {{category: depot}}]
  holdout: 0.2
  split: {{time: departure}}
  refit: true
model: {{kind: logistic, start_from: "{output}"}}
run:
  publish: {{require: "auc>=0.7, difference.logloss.low<=0", keep: 2}}
output: "{output}"
"""


def train(lake: str, *overrides: str) -> tuple[str, ...]:
    return ("train", "delay.yaml", f"data.train.path=../{lake}", *overrides)


@dataclass(frozen=True)
class Scenario:
    """A command, and those that prepare its output. {} in an argument stands for the output."""

    name: str
    before: tuple[tuple[str, ...], ...]
    command: tuple[str, ...]
    exit_code: int = 0


# These leave two versions and a rejected model.
THREE_DAYS = (train("lake-4"), train("lake-5"), train("broken-6"))
SCENARIOS = [
    Scenario("publication", THREE_DAYS, train("lake-6")),
    Scenario("rejection", THREE_DAYS, train("broken-7"), REJECTED),
    Scenario("adoption", (train("lake-4", "run.publish=null"),), train("lake-5")),
    Scenario("rollback", THREE_DAYS, ("model", "rollback", "{}", "--to", "1")),
    Scenario("promotion", THREE_DAYS, ("model", "promote", "{}/rejected", "{}")),
]


def write_lakes(work: Path) -> None:
    """lake-N ends with day N. In broken-N that day has shuffled labels."""
    days = sorted((DATA / "days").iterdir())
    for last in range(4, 8):
        for day in days[:last]:
            shutil.copytree(day, work / f"lake-{last}" / day.name)
        shutil.copytree(work / f"lake-{last}", work / f"broken-{last}")
        rows = (DATA / "broken.csv").read_text().replace("2026-03-07", f"2026-03-{last:02}")
        (work / f"broken-{last}" / days[last - 1].name / "part-0.csv").write_text(rows)


@dataclass(frozen=True)
class State:
    """What the users of an output see."""

    versions: list[str]  # their hashes; the number of an interrupted upload is passed over
    predictions: str
    rejected: str  # the hash of the rejected model, if there is one


class Case:
    """An output, and a directory with its job file."""

    def __init__(self, root: Parley, buckets: Path | None, name: str) -> None:
        """buckets is the data directory of the S3 server, or None for an output on the disk."""
        self.root = root
        self.buckets = buckets
        self.name = name
        self.parley = dataclasses.replace(root, directory=root.directory / name)
        self.files = buckets / BUCKET / name if buckets else self.parley.directory / "output"
        self.output = f"s3://{BUCKET}/{name}" if buckets else str(self.files)
        self.parley.directory.mkdir()
        (self.parley.directory / "delay.yaml").write_text(JOB.format(output=self.output))

    def copy(self, suffix: str) -> Case:
        other = Case(self.root, self.buckets, f"{self.name}-{suffix}")
        shutil.copytree(self.files, other.files)  # with the extended attributes, in which the server keeps ETags
        return other

    def remove(self) -> None:
        shutil.rmtree(self.files)
        shutil.rmtree(self.parley.directory)

    def arguments(self, command: tuple[str, ...]) -> list[str]:
        return [argument.format(self.output) for argument in command]

    def run(self, command: tuple[str, ...], *codes: int) -> subprocess.CompletedProcess[str]:
        return self.parley.run(*self.arguments(command), codes=codes or (0,))

    def predict(self) -> str:
        self.run(("model", "verify", "{}"))
        return self.run(("predict", "{}", str(DATA / "late-rows.csv"))).stdout

    def state(self) -> State:
        versions = [v["model_sha256"] for v in self.parley.versions(self.output)]
        report = self.files / "rejected/report.json"
        rejected = json.loads(report.read_text())["model_sha256"] if report.exists() else ""
        return State(versions, self.predict(), rejected)

    def file_names(self) -> set[str]:
        """Returns the names of all files. Complete versions are named by their order, as in versions/#0."""
        numbers = sorted(int(path.parent.name) for path in self.files.glob("versions/*/model.json"))
        names = {str(path.relative_to(self.files)) for path in self.files.rglob("*") if path.is_file()}
        for order, number in enumerate(numbers):
            names = {name.replace(f"versions/{number}/", f"versions/#{order}/") for name in names}
        return names


# A Hook is called at each step of a command, with the step's number from 1 and the command's process ID. If it returns
# False, a request to S3 is answered with an error.
Hook = Callable[[int, int], bool]
DISK_STEP = re.compile(r"\d+ +(rename|unlink).* = 0")


def watch_disk(case: Case, command: tuple[str, ...], hook: Hook, hold: int) -> tuple[int, list[str]]:
    """Runs a command, and calls the hook after each step. Returns the exit code and the steps."""
    calls = "/^(rename|unlink)"
    # strace can kill at the Nth call itself, but it counts for each thread, and goroutines move between threads.
    strace = ("strace", "-f", "-y", "--seccomp-bpf", "--successful-only", "-o", "/dev/stdout", "-e", f"trace={calls}")
    strace_with_hold = (*strace, "-e", f"inject={calls}:delay_enter={hold}")
    steps: list[str] = []
    pid = 0
    with case.parley.start(*case.arguments(command), under=strace_with_hold) as process:
        assert process.stdout
        for line in process.stdout:
            if DISK_STEP.match(line) and case.output in line:
                pid = pid or int(Path(f"/proc/{process.pid}/task/{process.pid}/children").read_text() or 0)
                steps.append(line.split(maxsplit=1)[1].strip().replace(case.output, "OUTPUT"))
                if pid:
                    hook(len(steps), pid)
    return process.returncode, steps


@contextmanager
def proxy(port: int, admit: Callable[[str, str], bool]) -> Iterator[int]:
    """Yields the port of a proxy to the S3 server. It refuses the requests whose method and path are not admitted."""

    class Handler(BaseHTTPRequestHandler):
        def forward(self) -> None:
            body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            if not admit(self.command, self.path):
                # Clients retry a status of 500 by themselves, so that would not reach the code under test.
                error = b"<Error><Code>AccessDenied</Code><Message>injected</Message></Error>"
                self.reply(403, [("Content-Length", str(len(error)))], error)
                return
            connection = http.client.HTTPConnection("127.0.0.1", port, timeout=PATIENCE_SECONDS)
            connection.request(self.command, self.path, body, dict(self.headers))  # the signature covers Host
            response = connection.getresponse()
            self.reply(response.status, response.getheaders(), response.read())
            connection.close()

        def reply(self, status: int, headers: list[tuple[str, str]], body: bytes) -> None:
            self.send_response_only(status)
            for name, value in headers:
                if name.lower() not in ("transfer-encoding", "connection"):
                    self.send_header(name, value)
            self.end_headers()
            self.wfile.write(body)

        do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = forward

    class Server(ThreadingHTTPServer):
        request_queue_size = 128

        def handle_error(self, request: Any, client_address: Any) -> None:
            """A killed command leaves broken connections."""

    with Server(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever).start()
        try:
            yield server.server_port
        finally:
            server.shutdown()


def watch_s3(case: Case, command: tuple[str, ...], hook: Hook) -> tuple[int, list[str]]:
    """Runs a command, and calls the hook before each step. Returns the exit code and the steps."""
    steps: list[str] = []
    one_at_a_time = threading.Lock()

    def admit(method: str, path: str) -> bool:
        # The lock is renewed by the clock, so counting its writes would shift the numbers of the steps.
        if method in ("GET", "HEAD") or (method == "PUT" and "/.locks/" in path):
            return True
        with one_at_a_time:
            if process.poll() is not None:
                return False
            steps.append(f"{method} {path.replace(f'/{BUCKET}/{case.name}', 'OUTPUT')}")
            return hook(len(steps), process.pid)

    with proxy(case.parley.s3_port, admit) as port:
        with one_at_a_time:
            process = dataclasses.replace(case.parley, s3_port=port).start(*case.arguments(command))
        process.communicate(timeout=PATIENCE_SECONDS)
    return process.returncode, steps


def watch(case: Case, command: tuple[str, ...], hook: Hook, hold: int = HOLD_MICROSECONDS) -> tuple[int, list[str]]:
    return watch_s3(case, command, hook) if case.buckets else watch_disk(case, command, hook, hold)


def send(pid: int, number: signal.Signals) -> None:
    """Signals a command, which may have ended by itself."""
    try:
        os.kill(pid, number)
    except ProcessLookupError:
        return


class Experiment:
    """A scenario on one storage. The constructor prepares its output, and runs the command undisturbed on a copy."""

    def __init__(self, root: Parley, buckets: Path | None, scenario: Scenario) -> None:
        self.scenario = scenario
        self.prepared = Case(root, buckets, f"{'s3' if buckets else 'disk'}-{scenario.name}")
        for command in scenario.before:
            self.prepared.run(command, 0, REJECTED)
        self.old_predictions = self.prepared.predict()
        undisturbed = self.prepared.copy("undisturbed")
        code, self.steps = watch(undisturbed, scenario.command, lambda step, pid: True)
        if code != scenario.exit_code or not self.steps:
            raise Failed(f"{undisturbed.name} has exited with {code} after {len(self.steps)} steps")
        self.expected = undisturbed.state()
        self.expected_files = undisturbed.file_names()

    def disturb(self, is_kill: bool, target: int) -> tuple[Case, int]:
        """Runs the command on a copy of the output, with a fault at one step. Returns the copy and the exit code."""

        def hook(step: int, pid: int) -> bool:
            if step == target and is_kill:
                send(pid, signal.SIGKILL)
            return step != target

        for attempt in range(1, 5):
            case = self.prepared.copy(f"{'kill' if is_kill else 'error'}-{target}")
            code, steps = watch(case, self.scenario.command, hook, HOLD_MICROSECONDS * attempt**2)
            # A run may end before the target, since a job claims its checkpoints once or twice.
            if case.buckets or len(steps) <= target:
                return case, code
            case.remove()  # on a busy machine, the command has taken a further step before the signal came
        raise Failed("the fault has missed its step")

    def try_fault(self, is_kill: bool, target: int) -> tuple[str, set[str]]:
        """Returns what is wrong after a fault and a repetition, or "", and the files that an undisturbed run lacks."""
        try:
            case, code = self.disturb(is_kill, target)
            predictions = case.predict()
            if predictions not in (self.old_predictions, self.expected.predictions):
                raise Failed("the predictions are neither those of the old version nor of the new one")
            if code == 0 and predictions != self.expected.predictions:
                raise Failed("the command has succeeded, but the old version is still the current one")
            case.run(self.scenario.command, self.scenario.exit_code)
            self.check_state(case)
        except Failed as error:
            return f"step {target}, {self.steps[target - 1]}: {error}", set()
        left_over = case.file_names() - self.expected_files
        if not left_over:
            case.remove()
        return "", left_over

    def check_state(self, case: Case) -> None:
        state = case.state()
        if state.versions != self.expected.versions:
            raise Failed(f"the versions are {state.versions}, instead of {self.expected.versions}")
        if state != self.expected:
            raise Failed("the predictions or the rejected model differ from those of an undisturbed run")
        if missing := self.expected_files - case.file_names():
            raise Failed(f"these files are missing: {sorted(missing)}")

    def check_each_step(self, checks: Checks, fault: str) -> None:
        with ThreadPoolExecutor(CASES_AT_ONCE) as pool:
            results = list(pool.map(partial(self.try_fault, fault.endswith("kill")), range(1, len(self.steps) + 1)))
        problems = [problem for problem, _ in results if problem]
        left_over = [min(files) for _, files in results if files]
        claim = f"{fault}, {self.scenario.name}: {len(results) - len(problems)} of {len(results)} steps"
        checks.check(not problems, "\n         ".join([claim, *problems]))
        if left_over:
            examples = {name.split("/")[0][:8]: name for name in left_over}  # one of each family of names
            print(
                f"       {len(left_over)} of them leave unused files, such as {', '.join(examples.values())}",
                flush=True,
            )

    def check_two_at_once(self, checks: Checks) -> None:
        """Runs the command while another one is paused in its work, and then starts pairs at the same moment."""
        case = self.prepared.copy("paused")
        second: list[subprocess.CompletedProcess[str]] = []

        def hook(step: int, pid: int) -> bool:
            if step == len(self.steps) // 2:
                # On S3 the command waits for the proxy, and goes on renewing its lock.
                if not case.buckets:
                    send(pid, signal.SIGSTOP)
                try:
                    second.append(case.run(self.scenario.command, *range(256)))
                finally:
                    send(pid, signal.SIGCONT)
            return True

        code, _ = watch(case, self.scenario.command, hook)
        is_refused = second[0].returncode == REFUSED and "another command" in second[0].stderr
        checks.check(
            is_refused and code == 0 and case.state() == self.expected,
            f"{case.name}: a second run exits with {second[0].returncode}, and the first with {code}",
        )
        outcomes = [self.race(number) for number in range(RACES)]
        checks.check(
            all(codes in ([0, 0], [0, REFUSED]) and state == self.expected for codes, state in outcomes),
            f"{self.prepared.name}: two runs at the same moment add one version: {[codes for codes, _ in outcomes]}",
        )

    def race(self, number: int) -> tuple[list[int], State]:
        """Returns the sorted exit codes of two runs, and their result. Both succeed if one waits for the other."""
        case = self.prepared.copy(f"race-{number}")
        pair = [case.parley.start(*case.arguments(self.scenario.command)) for _ in range(2)]
        for process in pair:
            process.communicate(timeout=PATIENCE_SECONDS)
        return sorted(process.returncode for process in pair), case.state()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("parley", type=Path)
    parser.add_argument("work", type=Path)
    parser.add_argument("--faults", default="disk-kill,s3-kill,s3-error")
    parser.add_argument("--scenarios", default=",".join(scenario.name for scenario in SCENARIOS))
    options = parser.parse_args()

    work = options.work.resolve() / "kills"
    server = options.work.resolve() / "kills-s3"
    shutil.rmtree(work, ignore_errors=True)
    shutil.rmtree(server / "data", ignore_errors=True)
    (server / "data" / BUCKET).mkdir(parents=True)
    write_lakes(work)
    scenarios = {scenario.name: scenario for scenario in SCENARIOS}
    checks = Checks()
    with s3_server(server) as port:
        root = Parley(options.parley.resolve(), work, port)
        for name in options.scenarios.split(","):
            for storage, buckets in (("disk", None), ("s3", server / "data")):
                faults = [fault for fault in options.faults.split(",") if fault.startswith(storage)]
                if not faults:
                    continue
                experiment = Experiment(root, buckets, scenarios[name])
                for fault in faults:
                    experiment.check_each_step(checks, fault)
                if name == "publication":
                    experiment.check_two_at_once(checks)
    checks.exit()


if __name__ == "__main__":
    main()
