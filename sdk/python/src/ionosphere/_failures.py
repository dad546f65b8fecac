"""Decides whether a job or a command has failed, and says how."""

from collections.abc import Sequence

from . import types
from .errors import CommandFailedError, Error, JobFailedError, error_from_json

MAX_NAMED_TASKS = 5
# A traceback or a compiler's error fits into this number of last lines.
QUOTED_LINES = 10
MAX_QUOTED_CHARACTERS = 2000


def has_succeeded(result: types.TaskResult) -> bool:
    return result["exit_code"] == 0 and result["error"] is None


def has_failed(job: types.Job) -> bool:
    """Whether a job that has stopped running has gone wrong, as far as is known before its outputs are fetched."""
    if job["state"] != "detached" or job["ended"] is None:
        return job["state"] != "done" or job["error"] is not None
    # Without a code and without outputs, another computer has fetched it.
    if job["ended"]["exit_code"] is None:
        return not job["ended"]["are_outputs_gone"]
    return job["ended"]["exit_code"] != 0


def job_failure(job: types.Job, log: str) -> Error:
    """Returns the exception for a job that is not done. `log` is that of its first failed task."""
    if job["error"] is not None:
        return error_from_json(job["error"])
    job_id = job["job"]
    hint = f'`Job.log` has its log; `Client.resume("{job_id}")` tries again with the same size'
    return JobFailedError(f"job {job_id} {_what_went_wrong(job)}{_quote_end(log)}", hint, job)


def command_failure(command: Sequence[str], result: types.Executed) -> CommandFailedError:
    message = f"`{command[0]}` has ended with exit code {result['exit_code']}{_quote_end(result['stderr'])}"
    return CommandFailedError(message, "`check=False` returns the result instead", result)


def _what_went_wrong(job: types.Job) -> str:
    failed = job["failed"]
    if job["state"] == "detached" and job["ended"] is not None:
        code = job["ended"]["exit_code"]
        return "has lost its lease before its end" if code is None else f"has failed: exit code {code}"
    if job["state"] == "detached":
        return "has a lease, but no command that runs there now"
    if failed and not job["is_array"]:
        return f"has failed: {cause_of(failed[0])}"
    if failed:
        causes = "; ".join(f"task {result['task']}: {cause_of(result)}" for result in failed[:MAX_NAMED_TASKS])
        return f"has failed in {len(failed)} of {job['tasks']} tasks: {causes}"
    if job["differing"]:
        return f"has other results at a second provider in {len(job['differing'])} tasks"
    return f"is {job['state']}, with {job['done']} of {job['tasks']} tasks done"


def cause_of(result: types.TaskResult) -> str:
    return result["error"] or f"exit code {result['exit_code']}"


def _quote_end(log: str) -> str:
    lines = log[-MAX_QUOTED_CHARACTERS:].splitlines()[-QUOTED_LINES:]
    return "".join(f"\n  | {line}" for line in lines)
