"""What a sitting runs: which parts, in which order, how often and with which seed."""

from collections.abc import Sequence
from datetime import timedelta
from enum import IntEnum

from .status import Outcome, Status


class Urgency(IntEnum):
    """The parts that tell the most run first, since a sitting can end at any time."""

    # The new commit was probably made for it.
    FAILED_AT_ANOTHER_COMMIT = 0
    NEVER_FINISHED = 1
    PASSED_BEFORE = 2
    # It will probably fail again, and must not take up the start of each sitting.
    FAILED_AT_THIS_COMMIT = 3


def urgency_of(status: Status) -> Urgency:
    match status.outcome:
        case Outcome.FAILED if status.is_at_checked_commit:
            return Urgency.FAILED_AT_THIS_COMMIT
        case Outcome.FAILED:
            return Urgency.FAILED_AT_ANOTHER_COMMIT
        case Outcome.PASSED:
            return Urgency.PASSED_BEFORE
        case Outcome.NOT_RUN | Outcome.UNFINISHED:
            return Urgency.NEVER_FINISHED


def in_running_order(statuses: Sequence[Status]) -> list[Status]:
    return sorted(statuses, key=urgency_of)


def runs_to_do(status: Status, again: bool) -> int:
    """How many runs the part gets in this sitting, if none of them fails."""
    if again or not status.is_at_checked_commit:
        return status.part.required_runs
    return max(0, status.part.required_runs - len(status.streak))


def next_seed(status: Status, new_seed: int) -> int | None:
    """A seed that has failed is repeated until it passes. Otherwise a luckier one would look like a mend."""
    if not status.part.is_seeded:
        return None
    if status.outcome is Outcome.FAILED:
        return status.runs[-1].seed
    return new_seed


def fits(status: Status, time_left: timedelta | None) -> bool:
    """Whether a further run may start. It is expected to take as long as the part's last run that passed."""
    if time_left is None:
        return True
    durations = [run.duration for run in status.runs if run.has_passed]
    expected = durations[-1] if durations else timedelta(0)
    return expected < time_left
