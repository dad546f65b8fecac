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
from ._durations import seconds_of
from ._encoding import task_numbers
from ._failures import cause_of, has_failed, has_succeeded, job_failure
from ._fields import Duration
from ._lines import output_lines
from ._threads import start_thread
from .errors import Error, NotFoundError, TimedOutError, UsageError

logger = logging.getLogger("ionosphere")

# The number of the task that `join=True` adds to an array, and the name of its folder.
JOIN_TASK = 2**32 - 1
JOIN_FOLDER = "joined"
LEFT_RUNNING = "job %s still runs, and is stopped now; `iono jobs resume %s` continues it"
START_POLL_SECONDS = 0.2
# Each look at a job that no process runs asks the chain and its provider.
DETACHED_POLL_SECONDS = 5


def log_warnings(warnings: Iterable[str]) -> None:
    for warning in warnings:
        logger.warning("%s", warning)


@dataclass(frozen=True)
class Task:
    """A task that has ended, and whose outputs have arrived."""

    number: int
    """What the command has found in `IONO_TASK`."""
    ok: bool
    """Whether the task has succeeded."""
    exit_code: int | None
    """The command's exit code; `None` if it has not ended."""
    error: str | None
    """Why the task has failed; `None` if it has succeeded."""
    outputs: Path
    """The folder with the task's outputs on this machine."""
    job: str
    """The id of the task's job."""


class Job:
    """A command that runs on rented machines. Its `with` block waits for it, or stops it after an exception."""

    def __init__(self, api: Api, status: types.Job, *, runs_here: bool = True) -> None:
        self.id = status["job"]
        """The id by which `iono jobs` knows it."""
        self._api = api
        self._path = path_of("jobs", self.id)
        # As it was at the start, or at the end once that was seen.
        self._status = status
        # Otherwise another process runs it, or none, and waiting for it includes fetching its outputs.
        self._runs_here = runs_here
        # Each reader gets all events, and the logger gets each of them once.
        self._logged_events = 0
        self._logged_warnings: set[str] = set()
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
        """Returns the job's state, results and cost as they are now."""
        return self._noting_warnings(self._api.get(self._path))

    def logs(self, *, check: bool = True) -> Iterator[str]:
        """Yields the lines that the command writes, from its start to its end. For an array, use `log`.

        With `check`, a job that has failed raises an exception after its last line. The outputs of a job that runs
        without this client stay at its provider until `wait` fetches them.
        """
        yield from output_lines(self.events())
        self._report_end(check)

    def wait(self, timeout: Duration | None = None, *, check: bool = True) -> types.Job:
        """Waits until the job has ended and its outputs are here. With `check`, a failure raises an exception.

        After `timeout` this raises `TimedOutError`, and the job goes on.
        """
        if timeout is not None:
            self._wait_at_most(seconds_of(timeout))
        for _ in self._events_until_fetched():
            pass
        self._report_end(check)
        return self._status

    def results(self, *, check: bool = True) -> Iterator[Task]:
        """Yields each task once, after its last attempt.

        With `check` only those that have succeeded come, and a failure raises an exception after the last of them.
        Without it, the failed tasks come last, and then those that a failure has kept from running.
        """
        seen: set[int] = set()
        for result in self._final_results():
            if result["task"] not in seen and (has_succeeded(result) or not check):
                seen.add(result["task"])
                yield self._task(result)
        if not check:
            yield from self._tasks_without_result(seen)
        self._report_end(check)

    def events(self) -> Iterator[types.JobEvent]:
        """Yields all that happens in the job, from its start to its end."""
        position = 0
        event: types.JobEvent
        for event in self._api.stream(f"{self._path}/events/stream"):
            position += event["events"] if event["kind"] == "skipped" else 1
            self._log(event, position)
            if event["kind"] == "ended":
                self._status = self._noting_warnings(event["job"])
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
        """Ends the job's billing, also if that loses outputs."""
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
            status = self._noting_warnings(self._api.get(self._path, {"wait": seconds_left}))
            runs_alone = status["state"] == "detached" and status["ended"] is None and not self._runs_here
            if status["state"] != "running" and not runs_alone:
                return
            if time.monotonic() >= deadline:
                raise TimedOutError(
                    f"job {self.id} still runs after {seconds:g} seconds", "it goes on until you stop it"
                )
            if runs_alone:
                time.sleep(min(DETACHED_POLL_SECONDS, seconds_left))

    def _events_until_fetched(self) -> Iterator[types.JobEvent]:
        yield from self.events()
        is_fetched = self._runs_here
        while not is_fetched and self._status["state"] in ("running", "detached"):
            # The other computer is before an attempt, and a fetch would start the earlier one again.
            if self._status["is_from_elsewhere"] and not self._status["is_array"] and self._status["ended"] is None:
                time.sleep(DETACHED_POLL_SECONDS)
                self._api.post(f"{self._path}/adopt", {})
            else:
                self._require_outputs()
                is_fetched = self._start_fetch()
            yield from self.events()

    def _require_outputs(self) -> None:
        """A fetch would count a job as failed whose outputs are gone."""
        ended = self._status["ended"]
        if ended is not None and ended["exit_code"] == 0 and ended["are_outputs_gone"]:
            raise NotFoundError(
                f"job {self.id} has succeeded, but its provider has its outputs no more",
                "another computer has fetched them, or their time is over; `cancel()` frees the job's name",
            )

    def _start_fetch(self) -> bool:
        """Returns whether this client fetches the outputs, and not another process that was faster."""
        try:
            # Without money, the run buys no more time, and needs nothing of the limit.
            self._api.post(f"{self._path}/resume", {"only_fetch": True, "budget": 0})
        except UsageError:
            if self.status()["state"] == "detached":
                raise
            return False
        return True

    def _final_results(self) -> Iterator[types.TaskResult]:
        """Yields results that no further attempt replaces, some of them several times."""
        for event in self._events_until_fetched():
            if event["kind"] == "task_ended" and has_succeeded(event["result"]):
                yield event["result"]
            elif event["kind"] == "skipped":
                yield from filter(has_succeeded, self._saved_results())
        # A failure is final only now: a job that has waited for the limit, or was resumed, tries the task again.
        yield from self._saved_results()

    def _saved_results(self) -> list[types.TaskResult]:
        return cast(list[types.TaskResult], self._api.get(f"{self._path}/results"))

    def _task(self, result: types.TaskResult) -> Task:
        number = result["task"]
        error = None if has_succeeded(result) else cause_of(result)
        return Task(number, error is None, result["exit_code"], error, self._outputs_of(number), self.id)

    def _tasks_without_result(self, with_result: set[int]) -> Iterator[Task]:
        numbers = self._status["task_numbers"]
        # A job that is done without them has found what it searched for.
        if numbers is None or self._status["state"] == "done" or self._is_given_up:
            return
        error = self._status["error"]
        why = f"the job is {self._status['state']}" if error is None else error["message"]
        for number in task_numbers(numbers):
            if number not in with_result:
                yield Task(number, False, None, f"it has not run: {why}", self._outputs_of(number), self.id)

    def _outputs_of(self, task: int) -> Path:
        if not self._status["is_array"]:
            return self.outputs
        return self.outputs / (JOIN_FOLDER if task == JOIN_TASK else str(task))

    def _noting_warnings(self, status: types.Job) -> types.Job:
        for warning in status["warnings"]:
            self._warn_once(warning)
        return status

    def _warn_once(self, warning: str) -> None:
        if warning not in self._logged_warnings:
            self._logged_warnings.add(warning)
            logger.warning("%s", warning)

    def _log(self, event: types.JobEvent, position: int) -> None:
        if event["kind"] == "skipped":
            logger.warning("job %s: %d events are skipped; `log()` has the saved output", self.id, event["events"])
        elif event["kind"] == "message" and event["level"] == "warning":
            self._warn_once(event["text"])
        elif event["kind"] == "message" and position > self._logged_events:
            logger.log(logging.DEBUG if event["level"] == "waiting" else logging.INFO, "%s", event["text"])
        self._logged_events = max(self._logged_events, position)

    def _report_end(self, check: bool) -> None:
        # Another process has begun to fetch it, so how it has ended is not known yet.
        if self._status["state"] == "running":
            return
        is_failed = has_failed(self._status)
        # A job that has only been looked at still has to be fetched.
        self._is_reported = is_failed or self._status["state"] != "detached"
        if check and is_failed and not self._is_given_up:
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

    def _wait_for_start(self) -> types.Job:
        """Waits until the job goes on without this client, or has ended."""
        while True:
            status = self.status()
            if status["state"] != "running" or status["can_be_left"]:
                return status
            time.sleep(START_POLL_SECONDS)

    def _detach(self) -> None:
        """Returns when the server has left the job, and raises the failure of one that has not started."""
        try:
            self._status = self._wait_for_start()
            while self._status["state"] == "running":
                self._status = self._api.get(self._path, {"wait": 1})
        except BaseException:
            self._stop_in_background()
            raise
        if self._status["state"] != "detached" or self._status["error"] is not None:
            self._report_end(check=True)
        self._runs_here = False

    def _wait_unless_reported(self) -> None:
        if self._needs_attention:
            self.wait()

    def _stop_unless_reported(self) -> None:
        if self._needs_attention:
            self.stop()

    def _stop_in_background(self) -> None:
        """Stops the job without waiting. A stop can take a minute, and the garbage collector may be the caller."""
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
            status = self.status()
            if status["state"] == "running" and not status["can_be_left"]:
                logger.warning(LEFT_RUNNING, self.id, self.id)
            elif status["state"] not in ("running", "done"):
                logger.error("%s", job_failure(status, ""))
