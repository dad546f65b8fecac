"""What the recorded runs of a part say about it at the commit that is checked."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from enum import StrEnum
from itertools import takewhile
from pathlib import Path

from .parts import Part

SHORT_COMMIT_DIGITS = 8


@dataclass(frozen=True)
class Run:
    """One run of a part that came to its end. An interrupted one is not recorded."""

    part: str
    commit: str
    seed: int | None
    started_at: datetime
    duration: timedelta
    exit_code: int
    machine: str
    # It has the log, and the part's outputs.
    folder: Path

    @property
    def has_passed(self) -> bool:
        return self.exit_code == 0

    @property
    def log(self) -> Path:
        return log_in(self.folder)

    @property
    def outputs(self) -> Path:
        return outputs_in(self.folder)


def log_in(run_folder: Path) -> Path:
    return run_folder / "log"


def outputs_in(run_folder: Path) -> Path:
    return run_folder / "outputs"


def short(commit: str) -> str:
    return commit[:SHORT_COMMIT_DIGITS]


class Outcome(StrEnum):
    NOT_RUN = "not run"
    # It has passed, but not yet often enough in a row.
    UNFINISHED = "unfinished"
    FAILED = "failed"
    PASSED = "passed"


@dataclass(frozen=True)
class Status:
    """Where a part stands: at the checked commit if it has run there, and otherwise at the commit of its last run."""

    part: Part
    # The runs at that one commit, the oldest first.
    runs: tuple[Run, ...]
    is_at_checked_commit: bool

    @property
    def streak(self) -> list[Run]:
        """The runs since the last failure."""
        newest_first = list(takewhile(lambda run: run.has_passed, reversed(self.runs)))
        return newest_first[::-1]

    @property
    def outcome(self) -> Outcome:
        """The outcome at the commit of `runs`, which need not be the checked one."""
        if not self.runs:
            return Outcome.NOT_RUN
        if not self.streak:
            return Outcome.FAILED
        if len(self.streak) < self.part.required_runs:
            return Outcome.UNFINISHED
        return Outcome.PASSED

    @property
    def is_green(self) -> bool:
        return self.is_at_checked_commit and self.outcome is Outcome.PASSED


def status_of(part: Part, runs: Iterable[Run], commit: str) -> Status:
    own_runs = sorted((run for run in runs if run.part == part.name), key=lambda run: run.started_at)
    has_run_at_commit = any(run.commit == commit for run in own_runs)
    shown_commit = commit if has_run_at_commit or not own_runs else own_runs[-1].commit
    shown_runs = tuple(run for run in own_runs if run.commit == shown_commit)
    return Status(part, shown_runs, is_at_checked_commit=has_run_at_commit)


def statuses_of(parts: Sequence[Part], runs: Sequence[Run], commit: str) -> list[Status]:
    return [status_of(part, runs, commit) for part in parts]
