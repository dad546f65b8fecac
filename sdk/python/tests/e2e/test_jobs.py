"""Jobs and arrays."""

import asyncio
from decimal import Decimal
from pathlib import Path

import pytest
from market import IMAGE, PROGRAM, SMALL, open_leases, shell, wait_until

import ionosphere


def test_the_block_waits_for_its_jobs_and_raises_a_failure_that_nobody_saw() -> None:
    with (
        pytest.raises(ionosphere.JobFailedError, match="no such model") as failure,
        ionosphere.Client(limit=5, program=PROGRAM) as cloud,
    ):
        cloud.run(IMAGE, shell("echo no such model; exit 2"), budget=2, **SMALL)
        good = cloud.run(IMAGE, ["sh", "main"], files={"main": "sleep 3; echo done > out/note"}, budget=2.5, **SMALL)
    assert failure.value.job["failed"][0]["exit_code"] == 2
    assert (good.outputs / "note").read_text() == "done\n"


def test_map_yields_results_as_they_come_and_then_the_failure(cloud: ionosphere.Client) -> None:
    script = """
        [ $IONO_TASK != 2 ] || exit 1
        [ $IONO_TASK != 4 ] || until [ -e /dev/shm/go ]; do sleep 0.1; done
        echo $((IONO_TASK * IONO_TASK)) > out/square
    """
    squares = {}
    with pytest.raises(ionosphere.JobFailedError, match="1 of 4 tasks: task 2: exit code 1"):
        for task in cloud.map(IMAGE, shell(script), range(1, 5), parallel=1, retries=0, **SMALL):
            squares[task.number] = int((task.outputs / "square").read_text())
            # The last task ends only after the first has been yielded.
            if task.number == 1:
                lease = cloud.lease(cloud.leases()[0]["lease"])
                lease.exec(["touch", "/dev/shm/go"])
    assert squares == {1: 1, 3: 9, 4: 16}


def test_the_budget_of_a_map_that_was_left_is_free_for_the_next_job(cloud: ionosphere.Client) -> None:
    script = shell("[ $IONO_TASK = 0 ] || exec sleep 1000")
    for _ in cloud.map(IMAGE, script, 3, parallel=1, stop_grace=1, **SMALL):
        break
    assert cloud.run(IMAGE, ["true"], **SMALL).wait()["state"] == "done"


def test_leaving_an_async_map_stops_its_job() -> None:
    async def search() -> int:
        async with ionosphere.AsyncClient(limit=5, program=PROGRAM) as cloud:
            script = shell("[ $IONO_TASK = 0 ] || exec sleep 1000")
            async for task in cloud.map(IMAGE, script, 3, parallel=1, stop_grace=1, **SMALL):
                return task.number
        raise AssertionError("no task has ended")

    assert asyncio.run(search()) == 0


def test_a_stopped_job_resumes_and_gives_back_its_budget(cloud: ionosphere.Client) -> None:
    script = "[ ! -e state/begun ] || exit 0; touch state/begun; echo begun; exec sleep 1000"
    job = cloud.run(IMAGE, shell(script), checkpoint=Path("state"), stop_grace=1, **SMALL)
    assert next(job.logs()) == "begun"
    with pytest.raises(ionosphere.TimedOutError):
        job.wait(timeout=0)
    with pytest.raises(ionosphere.FundsError, match="hint: nothing is paid"):
        cloud.run(IMAGE, ["true"], **SMALL)
    assert job.stop()["state"] == "stopped"

    ended = cloud.resume(job.id).wait()
    assert Decimal(cloud.spending()["left"]) == 20 - Decimal(ended["cost"])
    cloud.job(job.id).remove()
    assert job.id not in [listed["job"] for listed in cloud.jobs()]


def test_an_exception_in_the_block_of_a_job_stops_it(cloud: ionosphere.Client) -> None:
    with pytest.raises(KeyError), cloud.run(IMAGE, ["sleep", "1000"], stop_grace=1, **SMALL):
        wait_until(open_leases)
        raise KeyError
    assert open_leases() == []


def test_refusals_have_their_classes(cloud: ionosphere.Client) -> None:
    with pytest.raises(ionosphere.UsageError, match="gpuu"):
        cloud.run(IMAGE, gpuu="h100")
    with pytest.raises(ionosphere.NotFoundError):
        cloud.job("absent")
    with pytest.raises(ionosphere.SetupError, match="no key `absent`"):
        ionosphere.Client(limit=1, key="absent", program=PROGRAM)
