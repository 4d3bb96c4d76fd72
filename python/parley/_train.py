"""Runs a job."""

import contextlib
import json
import numbers
import os
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any, Literal, overload

from . import _command
from ._errors import UNMET, InputError, ParleyError, warn, warn_printed
from ._job import Job
from ._model import Model, version_directory
from ._scratch import StrPath, scratch_directory

# The value of `cluster` for a program that a scheduler starts several times.
SCHEDULER = "env://"
# The command can keep the parsed rows of files of this size in memory.
UNCACHED_BYTES = 100 << 20


class Run:
    """A finished job. It keeps its model and events in memory, independent of the output directory."""

    def __init__(self, report: dict[str, Any], output: str, temporary: bool, allow_exec: bool = False) -> None:
        #: All of report.json.
        self.report = report
        #: The final metrics by set and name, as in `metrics["test"]["auc"]`.
        self.metrics: dict[str, dict[str, float]] = report["metrics"]
        #: The report's warnings: a `code` and a `message` for each.
        self.warnings: list[dict[str, str]] = report.get("warnings") or []
        #: The output directory or URL. It is None if the job named none.
        self.output = None if temporary else output
        self._results = None if "://" in output else self._load(Path(output), temporary)
        if self._results and allow_exec:
            self.model.allow_exec = True

    def _load(self, output: Path, temporary: bool) -> tuple[Model, bytes]:
        """Read the model of the report, which is not the output's current one after a rejection or a repetition."""
        directory = output
        if publication := self.report.get("publication"):
            directory = version_directory(output, publication["version"] if publication["published"] else "rejected")
        model = Model._just_trained(directory) if temporary else Model(directory)
        if publication and model.sha256 != self.report["model_sha256"]:
            raise ParleyError(f"another job has replaced {directory} since this one has ended: train again")
        events = (output if "stream" in self.report else directory) / "events.jsonl"
        return model, events.read_bytes()

    @property
    def version(self) -> int | None:
        """The number of the model in its output. It is None if it is rejected, or if the job publishes no versions."""
        return (self.report.get("publication") or self.report.get("stream") or {}).get("version") or None

    @property
    def model(self) -> Model:
        """The trained model. With `run.publish` it is this run's, even if another one is the current version."""
        return self._local()[0]

    def events(self) -> list[dict[str, Any]]:
        """Return the job's events in order, as in events.jsonl."""
        return [json.loads(line) for line in self._local()[1].splitlines()]

    def _local(self) -> tuple[Model, bytes]:
        if self._results is None:
            raise ParleyError(
                f"the model and the events are in {self.output}: copy them to a local directory to open them"
            )
        return self._results

    def __repr__(self) -> str:
        return f"<parley.Run {self.report['job']}: {self.report['rows']} rows, {self.report['epochs']} epochs>"


class RejectedError(ParleyError):
    """A job's model fails `run.publish.require`, and is not published. Corresponds to exit code 4."""

    #: The finished job, with the rejected `model`.
    run: Run

    @property
    def report(self) -> dict[str, Any]:
        """All of the job's report.json. Its `publication` has the requirements and what was measured."""
        return self.run.report


@overload
def train(job: StrPath | Mapping[str, Any], *, cluster: Literal["env://"], **options: Any) -> Run | None: ...
@overload
def train(
    job: StrPath | Mapping[str, Any],
    *,
    cluster: str | None = None,
    hosts: str | Sequence[str] | None = None,
    shared: StrPath | None = None,
    force: bool = False,
    resume: bool | None = None,
    progress: bool = True,
    n_jobs: int | None = None,
    allow_exec: bool = False,
    **overrides: Any,
) -> Run: ...
def train(
    job: StrPath | Mapping[str, Any],
    *,
    cluster: str | None = None,
    hosts: str | Sequence[str] | None = None,
    shared: StrPath | None = None,
    force: bool = False,
    resume: bool | None = None,
    progress: bool = True,
    n_jobs: int | None = None,
    allow_exec: bool = False,
    **overrides: Any,
) -> Run | None:
    """Run a job to completion, as `parley train` does.

    Args:
        job: The path of a job file, or a dict with its keys. A dict needs no `output`.
        cluster: The address of an agent. Without it or `hosts` the job runs on this machine. With "env://", the
            processes that a scheduler starts with this program form a cluster, and all but rank 0 return None.
        hosts: The hosts on which ssh starts a cluster for this job: a list, "host1,host2" or "@FILE".
        shared: A directory that all nodes can access at this path. Without it, in-memory data is uploaded.
        force: Whether to overwrite an existing model in the output directory. With `run.publish`, whether to train
            although the job and the rows are those of a kept model.
        resume: Whether to continue from the output's checkpoint, or to return its result if the job has finished
            there. The default is True with "env://", and False otherwise.
        progress: Whether to show progress on standard error.
        n_jobs: The most cores of this machine to train on. -1 means all, and -2 all but one.
        allow_exec: Whether stored code of a custom model may run: that of the result's `model` when it predicts, and
            with `run.publish` that of a current version with other code. Training the job's own code needs no consent.
        **overrides: Job keys. `run={"epochs": 3}` changes only that key, and None removes a key.

    `data.train` and `data.test` may be a table, or a tuple (X, y) of a matrix and its labels. Paths that are given
    in Python are relative to the working directory, and those in a job file to the file. On this machine, the module of
    `model.torch` runs in the calling interpreter if that has PyTorch, unless `model.python` names another.

    With `run.publish`, the model becomes the next version of the output, or `RejectedError` is raised.
    """
    cores = _cores(n_jobs, local=not cluster and hosts is None)
    with scratch_directory(shared) as scratch, _without_job_lines(scratch, job):
        temporary = isinstance(job, Mapping) and overrides.get("output", job.get("output")) is None
        if temporary:
            _check_without_output(cluster, resume)
            overrides["output"] = scratch / "output"
        prepared = Job(job, overrides, scratch)
        flags = ["--json", f"--force={bool(force)}"]
        if allow_exec:
            flags.append("--allow-exec")
        if resume is not None:
            flags.append(f"--resume={bool(resume)}")
        if cluster is not None:
            flags.append(f"--cluster={cluster}")
        if hosts is not None:
            flags.append(f"--hosts={_host_list(hosts)}")
        local = not cluster and hosts is None
        if local and "train" in prepared.in_memory:
            # The user's cache would fill with copies of rows that no later job asks for.
            flags.append(f"--data-dir={scratch / 'cache'}")
            if sum(file.stat().st_size for file in scratch.iterdir()) <= UNCACHED_BYTES:
                flags.append("--cache-limit=0")
        if temporary:
            output = str(overrides["output"])
        else:
            output = json.loads(_command.run("train", "--dry-run", *prepared.arguments, scratch=scratch))["output"]
        # A node that does not find a file must name all of its path.
        hidden = scratch if local else None
        printed: list[str] = []
        arguments = ["train", *flags, *prepared.arguments]
        report = _command.run(
            *arguments,
            progress=progress,
            scratch=hidden,
            on_warning=printed.append,
            accept=UNMET,
            cores=cores,
            own_python=local or cluster == SCHEDULER,
            reuse=local and temporary and "train" in prepared.in_memory,
        )
        run = Run(json.loads(report), output, temporary, allow_exec) if report or cluster != SCHEDULER else None
    try:
        _issue_warnings(run.warnings if run else [], printed, hidden)
    finally:  # A warning that is raised as an error must not hide a rejection.
        if run:
            _check_publication(run)
    return run


def _check_publication(run: Run) -> None:
    """Raise the error of a rejected model. Warn of requirements that a job without an output can never check."""
    publication = run.report.get("publication")
    if not publication:
        return
    if not publication["published"]:
        error = RejectedError(f"the model is rejected: {publication['refusal']}")
        error.run = run
        raise error
    if run.output is None and publication.get("skipped"):
        warn(
            f"{', '.join(publication['skipped'])} was not checked, since a job without an output has no version to "
            "compare with: use parley.train with an output"
        )


@contextlib.contextmanager
def _without_job_lines(scratch: Path, job: object) -> Iterator[None]:
    """Remove places such as job:13: from errors if the job is a dict, whose file the user has never seen."""
    try:
        yield
    except ParleyError as error:
        if isinstance(job, Mapping):
            place = rf"(?<!\S)({re.escape(str(scratch))}/)?job(:\d+)+: |^({re.escape(str(scratch))}/)?job: "
            error.args = (re.sub(place, "", str(error), flags=re.MULTILINE),)
        raise


def _cores(n_jobs: int | None, local: bool) -> int | None:
    """Return the limit that n_jobs sets, or None. As in LightGBM, 0 is the default."""
    if n_jobs is None or n_jobs in (0, -1):
        return None
    if not isinstance(n_jobs, numbers.Integral):
        raise InputError(f"n_jobs must be an integer, such as 4, or -1 for all cores, not {n_jobs!r}")
    if not local:
        raise InputError('n_jobs limits the cores of this machine: on a cluster, use run={"max_trainers": N}')
    available = os.cpu_count() or 1
    return int(min(n_jobs, available) if n_jobs > 0 else max(1, available + 1 + n_jobs))


def _check_without_output(cluster: str | None, resume: bool | None) -> None:
    """Reject the arguments that cannot work with a temporary output directory."""
    if resume:
        raise InputError("resume needs the output directory of the earlier run: set output")
    if cluster == SCHEDULER and not os.environ.get("PARLEY_SECRET", "").strip():
        raise InputError(
            "env:// needs a secret: set an output that all ranks share, "
            "or give all ranks the same random text in PARLEY_SECRET"
        )


def _host_list(hosts: str | Sequence[str]) -> str:
    """Return the value of --hosts. The command checks each host, but could not tell an item from a list or a file."""
    if isinstance(hosts, str):
        return hosts
    items = list(hosts) if isinstance(hosts, Iterable) else [hosts]
    for host in items:
        if not isinstance(host, str) or "," in host or host.startswith("@"):
            raise InputError(f'hosts: {host!r} is not a host: pass ["host1", "user@host2"], or the string "@FILE"')
    return ",".join(items)


def _issue_warnings(reported: list[dict[str, str]], printed: list[str], scratch: Path | None) -> None:
    """Issue the warnings of the report with their codes, and those that the command has only printed."""
    for warning in reported:
        warning["message"] = _command.strip_scratch(warning["message"], scratch)
        warn(warning["message"], warning["code"])
    for text in printed:
        if not any(warning["message"] in text for warning in reported):
            warn_printed(text)
