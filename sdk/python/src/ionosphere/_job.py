"""A job, and the tasks of an array."""

import contextlib
import logging
import math
import time
from collections.abc import Iterable, Iterator
from concurrent.futures import Future
from dataclasses import dataclass
from pathlib import Path
from types import TracebackType
from typing import cast

from . import types
from ._api import Api, broken_connection, path_of
from ._compat import Self
from ._failures import has_succeeded, job_failure
from ._lines import output_lines
from ._threads import start_thread
from .errors import Error, NotFoundError, TimedOutError

logger = logging.getLogger("ionosphere")

LOG_LEVELS = {"waiting": logging.DEBUG, "warning": logging.WARNING}
# The number of the task that `join=True` adds to an array, and the name of its folder.
JOIN_TASK = 2**32 - 1
JOIN_FOLDER = "joined"
LEFT_RUNNING = "job %s still runs, and is stopped now unless it is unattended; `iono jobs resume %s` continues it"


def log_warnings(warnings: Iterable[str]) -> None:
    for warning in warnings:
        logger.warning("%s", warning)


@dataclass(frozen=True)
class Task:
    """A task that has ended, and whose outputs have arrived."""

    number: int
    """What the command has found in `IONO_TASK`."""
    ok: bool
    """Whether it has succeeded."""
    exit_code: int | None
    """`None` if the command has not ended."""
    error: str | None
    """Why it has failed, if its code does not tell."""
    outputs: Path
    """The folder with its outputs on this machine."""
    job: str
    """The id of its job."""


class Job:
    """A command that runs on rented machines. Its `with` block waits for it, or stops it after an exception."""

    def __init__(self, api: Api, status: types.Job) -> None:
        self.id = status["job"]
        """The id by which `iono jobs` knows it."""
        self._api = api
        self._path = path_of("jobs", self.id)
        # As it was at the start, or at the end once that was seen.
        self._status = status
        # Each reader gets all events, and the logger gets each of them once.
        self._logged_events = 0
        # Whether the program has been told how it has ended.
        self._is_reported = False
        # Whether the program has ended it, which is no failure.
        self._is_given_up = False
        self._background_stop: Future[types.Job] | None = None

    def __repr__(self) -> str:
        return f"<ionosphere.Job {self.id}>"

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        try:
            if error is None:
                self._wait_unless_reported()
        finally:
            self._stop_unless_reported()

    @property
    def outputs(self) -> Path:
        """The folder on this machine in which the outputs arrive."""
        folder = self._status["output"]
        if folder is None:
            raise NotFoundError(f"job {self.id} has no output folder")
        return Path(folder)

    def status(self) -> types.Job:
        """Returns its state, results and cost as they are now."""
        return cast(types.Job, self._api.get(self._path))

    def logs(self, *, check: bool = True) -> Iterator[str]:
        """Yields the lines that the command writes, from its start to its end. For an array, use `log`.

        With `check`, a job that has failed raises an exception after its last line.
        """
        yield from output_lines(self.events())
        self._report_end(check)

    def wait(self, timeout: float | None = None, *, check: bool = True) -> types.Job:
        """Waits until the job has ended and its outputs are here. With `check`, a failure raises an exception.

        After `timeout` seconds this raises `TimedOutError`, and the job goes on.
        """
        if timeout is not None:
            self._wait_at_most(timeout)
        for _ in self.events():
            pass
        self._report_end(check)
        return self._status

    def results(self, *, check: bool = True) -> Iterator[Task]:
        """Yields each task once, as it ends.

        With `check` only those that have succeeded come, and a failure raises an exception after the last of them.
        """
        seen: set[int] = set()
        for result in self._final_results():
            if result["task"] not in seen and (has_succeeded(result) or not check):
                seen.add(result["task"])
                yield self._task(result)
        self._report_end(check)

    def events(self) -> Iterator[types.JobEvent]:
        """Yields all that happens in the job, from its start to its end."""
        position = 0
        event: types.JobEvent
        for event in self._api.stream(f"{self._path}/events/stream"):
            position += event["events"] if event["kind"] == "skipped" else 1
            self._log(event, position)
            if event["kind"] == "ended":
                self._status = event["job"]
                yield event
                return
            yield event
        raise broken_connection(f"the events of job {self.id} have ended before it")

    def log(self, task: int = 0) -> str:
        """Returns what the latest attempt of a task has written."""
        return self._api.transfer("GET", f"{self._path}/logs/{task}").decode(errors="replace")

    def stop(self) -> types.Job:
        """Sends SIGTERM to the command, fetches the outputs and closes the leases. `Client.resume` continues it."""
        self._is_given_up = True
        self._status = cast(types.Job, self._api.post(f"{self._path}/stop", {}))
        self._is_reported = True
        return self._status

    def cancel(self) -> types.Job:
        """Ends its billing, also if that loses outputs."""
        self._is_given_up = True
        self._status = cast(types.Job, self._api.delete(self._path))
        self._is_reported = True
        return self._status

    def remove(self) -> None:
        """Forgets a job that is over, with its logs. Its outputs stay."""
        self._api.post(f"{self._path}/remove", {})
        self._is_reported = True

    def _wait_at_most(self, seconds: float) -> None:
        deadline = time.monotonic() + seconds
        while True:
            # The server takes whole seconds, and answers earlier than a long wait asks for.
            seconds_left = max(0, math.ceil(deadline - time.monotonic()))
            status: types.Job = self._api.get(self._path, {"wait": seconds_left})
            if status["state"] != "running":
                return
            if time.monotonic() >= deadline:
                raise TimedOutError(f"job {self.id} still runs after {seconds} seconds", "it goes on until you stop it")

    def _final_results(self) -> Iterator[types.TaskResult]:
        """Yields results that no further attempt replaces, some of them several times."""
        for event in self.events():
            if event["kind"] == "task_ended":
                yield event["result"]
            elif event["kind"] == "skipped":
                yield from filter(has_succeeded, self._saved_results())
        # These include the failures that were skipped, and the results of earlier runs.
        yield from self._saved_results()

    def _saved_results(self) -> list[types.TaskResult]:
        return cast(list[types.TaskResult], self._api.get(f"{self._path}/results"))

    def _task(self, result: types.TaskResult) -> Task:
        number = result["task"]
        outputs = self.outputs
        if self._status["is_array"]:
            outputs /= JOIN_FOLDER if number == JOIN_TASK else str(number)
        return Task(number, has_succeeded(result), result["exit_code"], result["error"], outputs, self.id)

    def _log(self, event: types.JobEvent, position: int) -> None:
        if event["kind"] == "skipped":
            logger.warning("job %s: %d events are skipped; `log()` has the saved output", self.id, event["events"])
        elif event["kind"] == "message" and position > self._logged_events:
            logger.log(LOG_LEVELS.get(event["level"], logging.INFO), "%s", event["text"])
        self._logged_events = max(self._logged_events, position)

    def _report_end(self, check: bool) -> None:
        self._is_reported = True
        is_done = self._status["state"] == "done" and self._status["error"] is None
        if check and not is_done and not self._is_given_up:
            raise job_failure(self._status, self._log_of_first_failure())

    def _log_of_first_failure(self) -> str:
        if not self._status["failed"]:
            return ""
        try:
            return self.log(self._status["failed"][0]["task"])
        except Error:
            # A task that has never started has none, and the failure itself matters more.
            return ""

    # The methods below are for the `with` blocks of jobs and clients, in both forms.

    @property
    def _needs_attention(self) -> bool:
        return not self._is_reported and self._api.server.is_own

    def _wait_unless_reported(self) -> None:
        if self._needs_attention:
            self.wait()

    def _stop_unless_reported(self) -> None:
        if self._needs_attention:
            self.stop()

    def _stop_in_background(self) -> None:
        """A stop can take a minute, and the garbage collector may be the caller."""
        if self._needs_attention:
            self._is_given_up = True
            self._background_stop = start_thread(self.stop)

    def _wait_for_background_stop(self) -> None:
        if self._background_stop is not None:
            # A stop that fails is tried again at the client's end.
            self._background_stop.exception()

    def _warn_unless_reported(self) -> None:
        """Says what becomes of the job when its client closes without having waited for it."""
        if not self._needs_attention or self._is_given_up:
            return
        with contextlib.suppress(Error):
            state = self.status()["state"]
            if state == "running":
                logger.warning(LEFT_RUNNING, self.id, self.id)
            elif state != "done":
                logger.warning("job %s is %s; `iono jobs show %s` says more", self.id, state, self.id)
