"""One short way through a job and a lease, in both forms."""

import asyncio
from pathlib import Path

import pytest
from market import IMAGE, PROGRAM, SMALL, shell

import ionosphere


def run_a_job(cloud: ionosphere.Client) -> None:
    Path("name").write_text("Ada")
    script = 'echo "hello $(cat name)"; echo 42 > results/answer; exit 3'
    job = cloud.run(IMAGE, shell(script), inputs=["."], outputs="results", **SMALL)
    lines = job.logs()
    assert next(lines) == "hello Ada"
    with pytest.raises(ionosphere.JobFailedError, match="exit code 3"):
        next(lines)
    assert Path("results/answer").read_text() == "42\n"


async def use_a_lease() -> None:
    async with ionosphere.AsyncClient(limit=5, program=PROGRAM) as cloud:
        async with await cloud.rent(IMAGE, max_rate=1, **SMALL) as lease:
            result = await lease.exec(["cat"], stdin="echo")
            assert result["stdout"] == "echo"
        assert (await lease.status())["state"] == "closed"


def test_a_job_and_a_lease(cloud: ionosphere.Client) -> None:
    # A notebook's cell also runs within an event loop.
    async def cell() -> None:
        run_a_job(cloud)
        await use_a_lease()

    asyncio.run(cell())
