"""Runs a job."""

import json
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from . import _command
from ._errors import ParleyError, warn
from ._job import Job
from ._model import Model
from ._scratch import StrPath, scratch_folder


class Run:
    """A finished job. It keeps its model and events, whatever becomes of the output folder."""

    def __init__(self, report: dict[str, Any], output: str, temporary: bool) -> None:
        #: All of report.json.
        self.report = report
        #: The final metrics by set and name, as in `metrics["test"]["auc"]`.
        self.metrics: dict[str, dict[str, float]] = report["metrics"]
        #: Why the model may not be what was meant: a `code` and a `message` for each warning of the report.
        self.warnings: list[dict[str, str]] = report.get("warnings") or []
        #: The output folder or URL. It is None if the job named none.
        self.output = None if temporary else output
        self._results = None if "://" in output else (Model(output), Path(output, "events.jsonl").read_bytes())

    @property
    def model(self) -> Model:
        """The model that was trained."""
        return self._local()[0]

    def events(self) -> list[dict[str, Any]]:
        """Return what happened, in order: the objects of events.jsonl."""
        return [json.loads(line) for line in self._local()[1].splitlines()]

    def _local(self) -> tuple[Model, bytes]:
        if self._results is None:
            raise ParleyError(f"the model and the events are in {self.output}: copy them to a folder to open them")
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
    """Run a job to its end, as `parley train` does.

    Args:
        job: The path of a job file, or a dict with its keys. A dict needs no `output`.
        cluster: The address of an agent. Without it the job runs on this machine.
        shared: A folder that all nodes see under this name. Rows in memory are handed over there.
        force: Whether to replace a finished model in the output folder.
        progress: Whether to show progress on standard error.
        **overrides: Keys of the job. `run={"epochs": 3}` changes that key alone, and None removes a key.

    `data.train` and `data.test` may be a table, or a pair of a matrix and its labels. Paths that are given
    in Python are relative to the current folder, and those in a job file to the file.
    """
    with scratch_folder(shared) as scratch:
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
        warning["message"] = _command.tidy(warning["message"], scratch)
        warn(warning["message"], warning["code"])
    for text in printed:
        if not any(warning["message"] in text for warning in run.warnings):
            warn(text)
