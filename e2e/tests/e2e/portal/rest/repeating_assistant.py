"""Repeats each tool of `iono mcp` that spends, with workloads that take longer than the client waits for an answer.

Arguments: the program `iono`, and the image of `examples/hello`.
"""

import asyncio
import json
import os
import subprocess
import sys
import time
from decimal import Decimal
from typing import Any

from mcp import ClientSession, StdioServerParameters
from mcp.client.stdio import stdio_client

Json = Any

IONO, IMAGE = sys.argv[1:]
CLIENT_TIMEOUT_SECONDS = 60
WORKLOAD_SECONDS = 90
LIMIT = 100
DEPOSIT = 25
SMALL = {"image": IMAGE, "cpus": 0.25, "memory": "64m", "disk": "64m"}
SLOW_SERVER = f"""
services:
  web:
    image: {IMAGE}
    entrypoint: [sh, -c, "sleep {WORKLOAD_SECONDS}; exec /serve"]
    ports: [8080]
    healthcheck: {{test: "wget -qO- localhost:8080", start_period: 5m}}
    cpus: 0.25
    mem_limit: 64m
    storage_opt: {{size: 64m}}
"""


def iono(*arguments: str) -> Json:
    return json.loads(subprocess.run([IONO, *arguments, "--json"], capture_output=True, check=True).stdout)


async def call(session: ClientSession, tool: str, arguments: Json) -> dict[str, Json]:
    """All fields of an answer, trusted or not. The client raises an error if the answer comes too late."""
    result = await session.call_tool(tool, arguments, read_timeout_seconds=CLIENT_TIMEOUT_SECONDS)
    answer = result.model_dump(by_alias=True)
    assert not answer["isError"], answer
    documents = [json.loads(block["text"].splitlines()[-1]) for block in answer["content"]]
    return {name: value for document in documents for name, value in document.items()}


async def answers_until_done(session: ClientSession, tool: str, arguments: Json) -> list[Json]:
    """The answers to a call that is repeated until it has ended, and then once more."""
    answers = [await call(session, tool, arguments)]
    while "pending" in answers[-1]:
        answers.append(await call(session, tool, arguments))
    answers.append(await call(session, tool, arguments))
    assert "repeated" in answers[-1], answers
    return answers


def only_value(answers: list[Json], field: str) -> Json:
    """The value of a field, which is the same in each answer that has it."""
    [value] = {answer[field] for answer in answers if field in answer}
    return value


async def starts_each_slow_workload_once(session: ClientSession) -> int:
    """Returns the number of the lease."""
    job = SMALL | {"command": ["sleep", str(WORKLOAD_SECONDS)], "budget": "1"}
    lease = {"name": "slow", "duration": 3600, "manifest": {"text": SLOW_SERVER}}
    service = {"name": "slow-service", "manifest": {"text": SLOW_SERVER}, "api_key": True}
    service |= {"duration": 3600, "daily_limit": "20", "deposit": str(DEPOSIT)}
    started = time.monotonic()
    jobs, leases, services = await asyncio.gather(
        answers_until_done(session, "run_job", job),
        answers_until_done(session, "rent_lease", lease),
        answers_until_done(session, "start_service", service),
    )
    assert time.monotonic() - started > WORKLOAD_SECONDS
    assert all("pending" in answers[0] for answers in (jobs, leases, services))

    assert jobs[-1]["state"] == "done", jobs
    assert [listed["job"] for listed in iono("jobs")] == [only_value(jobs, "job")]
    assert services[-1]["serving"] == 1, services
    assert services[-1]["api_key"] == only_value(services, "api_key") is not None
    assert [listed["name"] for listed in iono("ps", "--all")].count("slow") == 1
    return int(only_value(leases, "lease"))


async def extends_once_unless_asked_anew(session: ClientSession, lease: int) -> None:
    extension = {"lease": lease, "seconds": 600}
    end = iono("status", str(lease))["ends_at"]
    await answers_until_done(session, "extend_lease", extension)
    assert iono("status", str(lease))["ends_at"] == end + 600
    await answers_until_done(session, "extend_lease", extension | {"request_id": "second"})
    assert iono("status", str(lease))["ends_at"] == end + 1200


async def uses_each_tool_that_spends(session: ClientSession) -> None:
    lease = await starts_each_slow_workload_once(session)
    await extends_once_unless_asked_anew(session, lease)
    scaled = await answers_until_done(session, "scale_service", {"name": "slow-service", "replicas": "1-2"})
    assert scaled[-1]["max"] == 2
    spending = await call(session, "get_spending", {})
    assert DEPOSIT < LIMIT - Decimal(spending["left"]) < 2 * DEPOSIT, spending
    assert spending["paid_with"].startswith("the main key"), spending


async def main() -> None:
    server = StdioServerParameters(command=IONO, args=["mcp", "--limit", str(LIMIT)], env=dict(os.environ))
    async with stdio_client(server) as streams, ClientSession(*streams) as session:
        await session.initialize()
        try:
            await uses_each_tool_that_spends(session)
        finally:
            # The service's controller would outlive this script.
            await session.call_tool("end_service", {"name": "slow-service"})


asyncio.run(main())
