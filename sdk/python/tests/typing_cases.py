"""What mypy has to accept and to refuse. `--strict` reports an `ignore` that is not needed. Nothing runs this file."""

from pathlib import Path

import ionosphere


def plain(cloud: ionosphere.Client) -> list[str]:
    ionosphere.Client()  # type: ignore[call-arg]
    cloud.run("image", gpuu="h100")  # type: ignore[call-arg]
    cloud.run("image", cpus="many")  # type: ignore[arg-type]
    cloud.spending()["rest"]  # type: ignore[typeddict-item]
    job = cloud.run("image", ["true"], budget=0.5, inputs=[Path("data"), "."], files={"a": b"", "b": "text"})
    cloud.run("image", "python train.py", inputs=Path("data"), env={"RATE": 0.1}, unattended="2h")
    return list(job.logs())


async def with_await(cloud: ionosphere.AsyncClient) -> list[int]:
    await cloud.run("image", gpuu="h100")  # type: ignore[call-arg]
    async with await cloud.rent("image", max_rate=1, renew={"budget": 2}) as lease:
        await lease.exec(["sleep", 1], timeout="1m")
        await lease.exec(["true"], timeout=[1])  # type: ignore[arg-type]
        await lease.extend()  # type: ignore[call-arg]
    return [task.number async for task in cloud.map("image", ["true"], range(3), parallel=2)]
