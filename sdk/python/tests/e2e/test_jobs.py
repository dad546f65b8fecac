"""Jobs and arrays."""

import asyncio
import threading
from collections.abc import Iterator
from decimal import Decimal
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest
from market import IMAGE, PROGRAM, SMALL, TIMEOUT_SECONDS, iono, open_leases, shell, wait_until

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
        cloud.run(IMAGE, ["true"], wait_for_limit=False, **SMALL)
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


def test_jobs_beyond_a_small_limit_wait_for_each_other(caplog: pytest.LogCaptureFixture) -> None:
    with ionosphere.Client(limit=1, program=PROGRAM) as cloud:
        jobs = [cloud.run(IMAGE, ["echo", number], **SMALL) for number in range(3)]
        assert jobs[2].cancel()["leases"] == []
        assert [list(job.logs()) for job in jobs[:2]] == [["0"], ["1"]]
    assert f"job {jobs[1].id} waits for jobs that hold the rest of the limit; with a `budget`" in caplog.text


def test_warnings_reach_a_program_that_reads_no_log(cloud: ionosphere.Client, caplog: pytest.LogCaptureFixture) -> None:
    for name, content in [(".gitignore", "data/"), ("data/rows", "1"), ("state/epoch", "20")]:
        Path(name).parent.mkdir(exist_ok=True)
        Path(name).write_text(content)
    job = cloud.run(IMAGE, "true", inputs=".", checkpoint="state", **SMALL)
    wait_until(lambda: job.status()["state"] == "done")
    assert "because of .gitignore; `include` sends it" in caplog.text
    assert "is older than this job" in caplog.text


class EmptyRegistry(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        body = b'{"errors": [{"code": "MANIFEST_UNKNOWN", "message": "manifest unknown"}]}'
        self.send_response(200 if self.path == "/v2/" else 404)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_HEAD(self) -> None:
        self.send_error(404)


@pytest.fixture
def absent_image() -> Iterator[str]:
    with ThreadingHTTPServer(("127.0.0.1", 0), EmptyRegistry) as registry:
        threading.Thread(target=registry.serve_forever).start()
        yield f"127.0.0.1:{registry.server_port}/absent:1"
        registry.shutdown()


def test_a_missing_image_is_not_ordered(cloud: ionosphere.Client, absent_image: str) -> None:
    with pytest.raises(ionosphere.ManifestError, match="absent"):
        cloud.run(absent_image, "true", **SMALL).wait(timeout=TIMEOUT_SECONDS)
    assert Decimal(cloud.spending()["left"]) == Decimal(cloud.spending()["limit"])


def test_a_job_whose_provider_lacks_the_image_keeps_its_reason(cloud: ionosphere.Client, absent_image: str) -> None:
    # A provider that the tenant has chosen may have an image that no registry has.
    job = cloud.run(absent_image, "true", allow=[1], **SMALL)
    with pytest.raises(ionosphere.WorkloadError) as failure:
        job.wait(timeout=TIMEOUT_SECONDS)
    assert "is billed" not in str(failure.value)
    shown = iono("jobs", "show", job.id)
    assert (shown["state"], shown["error"]["message"]) == ("failed", failure.value.message)


def test_refusals_have_their_classes(cloud: ionosphere.Client) -> None:
    with pytest.raises(ionosphere.UsageError, match="gpuu"):
        cloud.run(IMAGE, gpuu="h100")
    with pytest.raises(ionosphere.NotFoundError):
        cloud.job("absent")
    with pytest.raises(ionosphere.SetupError, match="no key `absent`"):
        ionosphere.Client(limit=1, key="absent", program=PROGRAM)
