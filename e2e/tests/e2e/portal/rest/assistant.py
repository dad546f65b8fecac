"""Uses `iono mcp` through the official client.

Arguments: the program `iono`, an image with a shell, and a lease of the user.
"""

import asyncio
import json
import os
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

from mcp import ClientSession, StdioServerParameters
from mcp.client.stdio import stdio_client

Json = Any

IONO, IMAGE, USERS_LEASE = sys.argv[1:]
SMALL = {"image": IMAGE, "cpus": 0.25, "memory": "64m", "disk": "64m"}


class Tools:
    def __init__(self, session: ClientSession) -> None:
        self.session = session

    async def texts(self, name: str, arguments: dict[str, Json], *, is_error: bool) -> list[str]:
        result = (await self.session.call_tool(name, arguments)).model_dump(by_alias=True)
        assert bool(result["isError"]) == is_error, result
        return [block["text"] for block in result["content"]]

    async def call(self, name: str, /, **arguments: Json) -> tuple[Json, Json]:
        """The facts of a reply, and its untrusted part."""
        facts, untrusted = await self.texts(name, arguments, is_error=False)
        notice, content = untrusted.split("\n")
        assert notice.startswith("UNTRUSTED")
        return json.loads(facts), json.loads(content)

    async def refusal(self, name: str, /, **arguments: Json) -> str:
        [text] = await self.texts(name, arguments, is_error=True)
        return json.loads(text)["error"]["message"]


async def runs_a_job(tools: Tools, folder: Path) -> None:
    (folder / "name").write_text("world")
    command = ["sh", "-c", "echo hello $(cat name) | tee results/greeting"]
    job, written = await tools.call("run_job", **SMALL, command=command, inputs=["name"], outputs="results")
    while job["state"] == "running":
        job, written = await tools.call("get_job", job=job["job"])
    assert job["state"] == "done", (job, written)
    assert "hello" not in json.dumps(job)
    assert written["log"] == "hello world\n"
    assert (folder / "results/greeting").read_text() == "hello world\n"
    _, output = await tools.call("read_job_output", job=job["job"], path="greeting")
    assert output == {"text": "hello world\n"}


async def runs_a_job_anew_only_after_an_edit(tools: Tools, folder: Path) -> None:
    async def run() -> tuple[str, str]:
        while True:
            job, written = await tools.call("run_job", **SMALL, command=["sh", "script"], inputs=["script"])
            if "pending" not in job:
                return job["job"], written["log"]

    (folder / "script").write_text("echo first")
    first = await run()
    assert await run() == first
    (folder / "script").write_text("echo second")
    assert (await run())[1] == "second\n"


async def is_refused_above_the_limit(tools: Tools) -> None:
    service = {"name": "web", "port": 8080, "daily_limit": "20", "duration": 3600}
    assert "server's limit" in await tools.refusal("run_job", **SMALL, command=["true"], budget="5")
    assert "server's limit" in await tools.refusal("rent_lease", **SMALL, duration=30 * 86_400)
    assert "server's limit" in await tools.refusal("rent_lease", **SMALL, renew={"budget": "5"})
    assert "server's limit" in await tools.refusal("start_service", **SMALL, **service)


async def reaches_only_its_own(tools: Tools, folder: Path) -> None:
    (folder / "link").symlink_to("/etc")
    for path in ["/etc/passwd", "..", "link/passwd"]:
        assert "not below" in await tools.refusal("run_job", **SMALL, command=["true"], inputs=[path])
    assert "no tool takes" in await tools.refusal("rent_lease", file="deploy.yaml")
    assert "not created by" in await tools.refusal("exec_in_lease", lease=int(USERS_LEASE), command=["true"])
    assert "not created by" in await tools.refusal("close_lease", lease=int(USERS_LEASE))

    lease, _ = await tools.call("rent_lease", **SMALL)
    ended, output = await tools.call("exec_in_lease", lease=lease["lease"], command=["echo", "mine"])
    assert ended == {"exit_code": 0}
    assert output["stdout"] == "mine\n"


async def until_only_the_users_lease_runs() -> None:
    """The client gives the server only two seconds to end, and a close may be mined after those."""
    while True:
        listed = json.loads(subprocess.run([IONO, "ps", "--json"], capture_output=True, check=True).stdout)
        if [lease["lease"] for lease in listed] == [int(USERS_LEASE)]:
            return
        await asyncio.sleep(1)


async def main(folder: Path) -> None:
    arguments = ["mcp", "--limit", "5", "--folder", str(folder)]
    server = StdioServerParameters(command=IONO, args=arguments, env=dict(os.environ))
    async with stdio_client(server) as streams, ClientSession(*streams) as session:
        await session.initialize()
        assert "run_job" in [tool.name for tool in (await session.list_tools()).tools]
        tools = Tools(session)
        await runs_a_job(tools, folder)
        await runs_a_job_anew_only_after_an_edit(tools, folder)
        await is_refused_above_the_limit(tools)
        await reaches_only_its_own(tools, folder)
    await asyncio.wait_for(until_only_the_users_lease_runs(), 120)


with tempfile.TemporaryDirectory() as name:
    asyncio.run(main(Path(name)))
