"""The results as a table in Markdown, and as JSON."""

from collections import Counter
from collections.abc import Sequence
from datetime import timedelta

from .status import Outcome, Run, Status, short

HEADINGS = ("part", "result", "commit", "minutes", "seeds", "machine")


def minutes(duration: timedelta) -> str:
    return f"{duration / timedelta(minutes=1):.1f}"


def describe_outcome(status: Status) -> str:
    required_runs = status.part.required_runs
    text = str(status.outcome)
    if status.streak and required_runs > 1:
        text += f", {min(len(status.streak), required_runs)} of {required_runs}"
    failures = sum(not run.has_passed for run in status.runs)
    if status.streak and failures:
        text += f", after {failures} failed"
    if status.runs and not status.is_at_checked_commit:
        return f"not run (before: {text})"
    return text


def row_of(status: Status) -> tuple[str, ...]:
    deciding_runs = status.streak[-status.part.required_runs :] or status.runs[-1:]
    if not deciding_runs:
        return (status.part.name, describe_outcome(status), "", "", "", "")
    duration = sum((run.duration for run in deciding_runs), timedelta(0))
    seeds = " ".join(str(run.seed) for run in deciding_runs if run.seed is not None)
    machines = ", ".join(sorted({run.machine for run in deciding_runs}))
    commit = short(deciding_runs[-1].commit)
    return (status.part.name, describe_outcome(status), commit, minutes(duration), seeds, machines)


def table(statuses: Sequence[Status]) -> list[str]:
    rows = [HEADINGS, *(row_of(status) for status in statuses)]
    widths = [max(len(cell) for cell in column) for column in zip(*rows, strict=True)]
    rows.insert(1, tuple("-" * width for width in widths))
    padded_rows = [[cell.ljust(width) for cell, width in zip(row, widths, strict=True)] for row in rows]
    return ["| " + " | ".join(cells) + " |" for cells in padded_rows]


def failure_logs(statuses: Sequence[Status]) -> list[str]:
    last_runs = [status.runs[-1] for status in statuses if status.outcome is Outcome.FAILED]
    return [f"The log of {run.part}: {run.log}" for run in last_runs]


def summary(statuses: Sequence[Status], commit: str) -> list[str]:
    """Counts the parts that stand at each other commit, and the green ones."""
    elsewhere = [status for status in statuses if status.runs and not status.is_at_checked_commit]
    parts_by_commit = Counter(status.runs[-1].commit for status in elsewhere)
    lines = [
        f"Last run at {short(other)}: {count} of the parts. `git diff {short(other)} {short(commit)}` has the changes."
        for other, count in parts_by_commit.items()
    ]
    green_parts = sum(status.is_green for status in statuses)
    return [*lines, f"{green_parts} of {len(statuses)} parts are green at {short(commit)}."]


def as_text(shown: Sequence[Status], all_statuses: Sequence[Status], commit: str) -> str:
    return "\n".join([*table(shown), "", *failure_logs(shown), *summary(all_statuses, commit)])


def run_as_json(run: Run) -> dict[str, object]:
    return {
        "commit": run.commit,
        "seed": run.seed,
        "started_at": run.started_at.isoformat(),
        "seconds": run.duration.total_seconds(),
        "exit_code": run.exit_code,
        "machine": run.machine,
        "log": str(run.log),
    }


def status_as_json(status: Status) -> dict[str, object]:
    return {
        "name": status.part.name,
        "green": status.is_green,
        # At the checked commit. Each run names its own.
        "result": status.outcome if status.is_at_checked_commit else Outcome.NOT_RUN,
        "required_runs": status.part.required_runs,
        "runs": [run_as_json(run) for run in status.runs],
    }


def as_json(shown: Sequence[Status], all_statuses: Sequence[Status], commit: str) -> dict[str, object]:
    is_green = all(status.is_green for status in all_statuses)
    return {"commit": commit, "green": is_green, "parts": [status_as_json(status) for status in shown]}
