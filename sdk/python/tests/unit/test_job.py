"""What a job makes of its events."""

import pickle
from collections.abc import Iterator
from typing import Any

import pytest

from ionosphere import Job, JobFailedError, NoMatchError, ServerError

STARTED = {
    "job": "7e1f",
    "output": "/out",
    "is_array": True,
    "tasks": 3,
    "task_numbers": "0-2",
    "done": 0,
    "failed": [],
    "differing": [],
    "warnings": [],
    "ended": None,
}


class RecordedApi:
    """Has the events of one job, and the successive answers about its results."""

    def __init__(self, events: list[Any], results: list[Any]) -> None:
        self.events = events
        self.results = results

    def stream(self, path: str) -> Iterator[Any]:
        return iter(self.events)

    def get(self, path: str) -> Any:
        return self.results.pop(0)

    def transfer(self, method: str, path: str) -> bytes:
        return b"out of memory\n"


def job_with(*events: Any, results: list[Any] | None = None) -> Job:
    return Job(RecordedApi(list(events), results or []), STARTED)


def output(text: str, is_stderr: bool = False) -> Any:
    return {"kind": "output", "rank": 0, "is_stderr": is_stderr, "text": text}


def result(task: int, exit_code: int) -> Any:
    return {"task": task, "exit_code": exit_code, "error": None}


def ended(state: str, **fields: Any) -> Any:
    return {"kind": "ended", "job": {**STARTED, "state": state, "error": None, **fields}}


def test_pieces_become_the_lines_of_their_stream() -> None:
    job = job_with(output("a"), output("1%\r2%\r", True), output("b\r"), output("\n\nlast"), ended("done"))
    assert list(job.logs()) == ["1%", "ab", "", "last", "2%"]


def test_a_failure_quotes_the_log_and_can_leave_a_worker_process() -> None:
    job = job_with(ended("failed", failed=[result(1, 137)]))
    with pytest.raises(JobFailedError, match=r"task 1: exit code 137\n  \| out of memory\nhint: ") as failure:
        job.wait()
    assert str(pickle.loads(pickle.dumps(failure.value))) == str(failure.value)
    assert job.wait(check=False)["state"] == "failed"


@pytest.mark.parametrize(
    ("events", "error_class"),
    [
        ([ended("stopped")], JobFailedError),
        ([ended("stopped", error={"code": "no_match", "message": "nobody has bid"})], NoMatchError),
        ([output("the stream breaks off here")], ServerError),
    ],
)
def test_only_a_job_that_is_done_ends_quietly(events: list[Any], error_class: type[Exception]) -> None:
    with pytest.raises(error_class):
        list(job_with(*events).logs())


def test_skipped_results_come_once_and_no_attempt_that_is_repeated() -> None:
    job = job_with(
        {"kind": "skipped", "events": 9},
        {"kind": "task_ended", "result": result(0, 0)},
        {"kind": "task_ended", "result": result(1, 0)},
        ended("failed"),
        results=[[result(0, 0), result(1, 1), result(2, 1)], [result(0, 0), result(1, 0), result(2, 1)]],
    )
    tasks = [(task.number, task.ok, str(task.outputs)) for task in job.results(check=False)]
    assert tasks == [(0, True, "/out/0"), (1, True, "/out/1"), (2, False, "/out/2")]


def test_a_task_that_succeeds_in_a_later_run_comes_once_as_a_success() -> None:
    attempts = [{"kind": "task_ended", "result": result(0, code)} for code in (1, 0)]
    job = job_with(*attempts, ended("done"), results=[[result(0, 0)]])
    assert [(task.number, task.ok) for task in job.results(check=False)] == [(0, True)]


def test_each_task_that_has_not_succeeded_tells_why() -> None:
    stopped = ended("stopped", error={"code": "funds", "message": "the budget is used up"})
    job = job_with(stopped, results=[[result(0, 0), result(1, 3)]])
    errors = [task.error for task in job.results(check=False)]
    assert errors == [None, "exit code 3", "it has not run: the budget is used up"]


def test_the_log_of_a_detached_job_ends_with_a_failure_only_if_its_command_has_failed() -> None:
    def detached(exit_code: int) -> Job:
        return job_with(output("a\n"), ended("detached", ended={"exit_code": exit_code, "are_outputs_gone": False}))

    assert list(detached(0).logs()) == ["a"]
    with pytest.raises(JobFailedError, match="exit code 3"):
        list(detached(3).logs())


def test_a_warning_is_logged_once_for_all_readers(caplog: pytest.LogCaptureFixture) -> None:
    job = job_with({"kind": "message", "level": "warning", "text": "100% full"}, ended("done", warnings=["100% full"]))
    job.wait()
    job.wait()
    assert caplog.messages == ["100% full"]
