"""Runs a job."""

import json
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from . import _command
from ._errors import ParleyError, warn
from ._job import Job
from ._model import Model
from ._scratch import StrPath, scratch_directory


class Run:
    """A finished job. It keeps its model and events in memory, independent of the output directory."""

    def __init__(self, report: dict[str, Any], output: str, temporary: bool) -> None:
        #: All of report.json.
        self.report = report
        #: The final metrics by set and name, as in `metrics["test"]["auc"]`.
        self.metrics: dict[str, dict[str, float]] = report["metrics"]
        #: The report's warnings: a `code` and a `message` for each.
        self.warnings: list[dict[str, str]] = report.get("warnings") or []
        #: The output directory or URL. It is None if the job named none.
        self.output = None if temporary else output
        load = Model._just_trained if temporary else Model
        self._results = None if "://" in output else (load(output), Path(output, "events.jsonl").read_bytes())

    @property
    def model(self) -> Model:
        """The trained model."""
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


def train(
    job: StrPath | Mapping[str, Any],
    *,
    cluster: str | None = None,
    shared: StrPath | None = None,
    force: bool = False,
    progress: bool = True,
    **overrides: Any,
) -> Run:
    """Run a job to completion, as `parley train` does.

    Args:
        job: The path of a job file, or a dict with its keys. A dict needs no `output`.
        cluster: The address of an agent. Without it the job runs on this machine.
        shared: A directory that all nodes can access at this path. Without it, in-memory data is uploaded.
        force: Whether to overwrite an existing model in the output directory.
        progress: Whether to show progress on standard error.
        **overrides: Job keys. `run={"epochs": 3}` changes only that key, and None removes a key.

    `data.train` and `data.test` may be a table, or a tuple (X, y) of a matrix and its labels. Paths that are given
    in Python are relative to the working directory, and those in a job file to the file.
    """
    with scratch_directory(shared) as scratch:
        temporary = isinstance(job, Mapping) and overrides.get("output", job.get("output")) is None
        if temporary:
            overrides["output"] = scratch / "output"
        prepared = Job(job, overrides, scratch)
        flags = ["--json", f"--force={bool(force)}"]
        if cluster is not None:
            flags.append(f"--cluster={cluster}")
        elif "train" in prepared.in_memory:
            # The user's cache would fill with copies of rows that no later job asks for.
            flags.append(f"--data-dir={scratch / 'cache'}")
        if temporary:
            output = str(overrides["output"])
        else:
            output = json.loads(_command.run("train", "--dry-run", *prepared.arguments, scratch=scratch))["output"]
        # A node that does not find a file must name all of its path.
        hidden = None if cluster else scratch
        printed: list[str] = []
        arguments = ["train", *flags, *prepared.arguments]
        report = _command.run(*arguments, progress=progress, scratch=hidden, on_warning=printed.append)
        run = Run(json.loads(report), output, temporary)
    _issue_warnings(run, printed, hidden)
    return run


def _issue_warnings(run: Run, printed: list[str], scratch: Path | None) -> None:
    """Issue the warnings of the report with their codes, and those that the command has only printed."""
    for warning in run.warnings:
        warning["message"] = _command.strip_scratch(warning["message"], scratch)
        warn(warning["message"], warning["code"])
    for text in printed:
        if not any(warning["message"] in text for warning in run.warnings):
            warn(text)
