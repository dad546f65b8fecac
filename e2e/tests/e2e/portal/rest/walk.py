"""Sends every request of `iono serve` to a real market, and compares each answer with the description.

Afterwards schemathesis sends random requests.
Arguments: the program `iono`, and an image with a shell and a web server.
"""

import base64
import json
import os
import pty
import shutil
import signal
import subprocess
import sys
import tempfile
import urllib.request
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from decimal import Decimal
from pathlib import Path
from typing import Any

import jsonschema_rs
import schemathesis

Json = Any

IONO, IMAGE = sys.argv[1:]
LIMIT = Decimal(60)
SMALL = {"image": IMAGE, "cpus": 0.25, "memory": "64m", "disk": "64m"}
MANIFEST = (Path(__file__).parents[5] / "examples/hello.yaml").read_text()
# A hang has to end, and nothing here takes this long on a busy machine.
TIMEOUT_SECONDS = 600


class Server:
    """A server that shares a folder."""

    def __init__(self, folder: Path, limit: Decimal = LIMIT, stdin: int = subprocess.DEVNULL) -> None:
        command = [IONO, "serve", "--json", "--port", "0", "--limit", str(limit), "--folder", str(folder)]
        self.process = subprocess.Popen(command, stdin=stdin, stdout=subprocess.PIPE, text=True)
        location = json.loads(self.process.stdout.readline())
        self.url = location["url"]
        self.authorization = "Bearer " + Path(location["token_file"]).read_text().strip()
        self.schema = schemathesis.openapi.from_url(f"{self.url}/openapi.json")
        self.unused = {entry.ok().definition.raw["operationId"] for entry in self.schema.get_all_operations()}

    def call(
        self, name: str, body: Json = None, *, query: dict | None = None, key: str | None = None, **path: Json
    ) -> Json:
        """The answer to a request, which may be an error."""
        operation = self.schema.find_operation_by_id(name)
        headers = {"Authorization": self.authorization} | ({"Idempotency-Key": key} if key else {})
        content = {} if body is None else {"body": body}
        case = operation.Case(path_parameters=path, query=query, headers=headers, **content)
        response = case.call(timeout=TIMEOUT_SECONDS)
        operation.validate_response(response)
        is_json = response.headers["content-type"] == ["application/json"]
        if response.status_code < 300:
            self.unused.discard(name)
        return response.json() if is_json else response.content

    def get(self, name: str, body: Json = None, **options: Json) -> Json:
        """The answer to a request that has to succeed."""
        answer = self.call(name, body, **options)
        assert not is_error(answer), (name, answer)
        return answer

    def refusal(self, name: str, body: Json = None, **options: Json) -> str:
        answer = self.call(name, body, **options)
        assert is_error(answer), (name, answer)
        return answer["error"]["message"]

    def stream(self, name: str, **path: Json) -> Iterator[Json]:
        operation = self.schema.find_operation_by_id(name)
        line = operation.definition.raw["responses"]["200"]["content"]["application/x-ndjson"]["schema"]
        validator = jsonschema_rs.validator_for(line | {"components": self.schema.raw_schema["components"]})
        url = self.url.removesuffix("/v1") + operation.path.format(**path)
        request = urllib.request.Request(url, headers={"Authorization": self.authorization})
        self.unused.discard(name)
        with urllib.request.urlopen(request, timeout=TIMEOUT_SECONDS) as response:
            for text in response:
                document = json.loads(text)
                validator.validate(document)
                assert not is_error(document), document
                yield document

    def spent(self) -> Decimal:
        return LIMIT - Decimal(self.get("getSpending")["left"])

    def end(self) -> None:
        self.process.terminate()
        assert self.process.wait(TIMEOUT_SECONDS) == 0


def is_error(answer: Json) -> bool:
    return isinstance(answer, dict) and list(answer) == ["error"]


def market(server: Server) -> str:
    """Returns the provider's region."""
    region = server.get("getMarket")["providers"][0]["region"]
    assert server.get("getMarket", query={"gpu": "h100"})["providers"] == []
    assert "web" in [template["name"] for template in server.get("listTemplates")]
    assert Decimal(server.get("getQuote", SMALL)["reserve"]) > 0
    assert server.spent() == 0
    return region


def lease_is_ordered_once(server: Server, region: str) -> int:
    # In a shorter lease the provider's gas would be most of the price, and more resources could cost less.
    request = {"manifest": {"text": MANIFEST}, "duration": 86_400, "region": region, "name": "walk"}
    with ThreadPoolExecutor() as pool:
        first, second = pool.map(lambda _: server.get("createLease", request, key="first"), range(2))
    assert first == second
    assert [lease["name"] for lease in server.get("listLeases")] == ["walk"]
    assert server.spent() == Decimal(first["cost_at_end"])
    assert "another request" in server.refusal("createLease", SMALL, key="first")
    return first["lease"]


def lease_is_used(server: Server, lease: int, folder: Path) -> None:
    command = {"command": ["sh", "-c", "cat; echo ü >&2; exit 3"], "stdin": "x" * 100_000}
    ended = server.get("execInLease", command, lease=lease)
    assert ended == {"exit_code": 3, "stdout": command["stdin"], "stderr": "ü\n", "is_truncated": False}
    assert "has not ended" in server.refusal("execInLease", {"command": ["sleep", "99"], "timeout": 1}, lease=lease)

    server.get("writeLeaseFile", b"\xff\x00", query={"path": "/tmp/a b"}, lease=lease)
    assert server.get("readLeaseFile", query={"path": "/tmp/a b"}, lease=lease) == b"\xff\x00"
    server.get("execInLease", {"command": ["ln", "-s", "/etc/passwd", "/tmp/link"]}, lease=lease)
    server.refusal("readLeaseFile", query={"path": "/tmp/link"}, lease=lease)

    (folder / "sent").mkdir()
    (folder / "sent/file").write_text("content")
    server.get("uploadToLease", {"local": "sent", "remote": "/tmp/"}, lease=lease)
    server.get("downloadFromLease", {"local": "back", "remote": "/tmp/sent"}, lease=lease)
    assert (folder / "back/file").read_text() == "content"
    assert "not below" in server.refusal("uploadToLease", {"local": "/etc/passwd", "remote": "/tmp/"}, lease=lease)
    assert "not below" in server.refusal("downloadFromLease", {"local": "../x", "remote": "/tmp/sent"}, lease=lease)

    server.get("getLeaseStats", lease=lease)
    assert next(server.stream("streamLeaseLogs", lease=lease)) == server.get("getLeaseLogs", lease=lease)[0]
    assert next(server.stream("streamLeaseEvents", lease=lease)) == server.get("getLeaseEvents", lease=lease)[0]


def lease_is_changed_within_the_limit(server: Server, lease: int) -> None:
    before = server.spent()
    extended = server.get("extendLease", {"seconds": 600}, lease=lease, key="more")
    assert server.get("extendLease", {"seconds": 600}, lease=lease, key="more") == extended
    assert server.spent() == before + Decimal(extended["locked"])
    assert "server's limit" in server.refusal("extendLease", {"seconds": 170 * 86_400}, lease=lease)

    before = server.spent()
    larger = {"manifest": {"text": MANIFEST.replace("units: 0.25", "units: 1.5")}}
    updated = server.get("updateLease", larger, lease=lease)
    assert Decimal(updated["rate_per_hour"]) > Decimal(updated["old_rate_per_hour"]), updated
    assert server.spent() > before
    server.get("restartLease", lease=lease)
    assert server.get("getLease", lease=lease)["state"] == "active"

    closed = server.get("closeLease", lease=lease)
    assert server.spent() == Decimal(closed["cost"])
    # A lease of seconds is too short for a rating.
    server.refusal("rateLease", {"stars": 5}, lease=lease)
    server.unused.discard("rateLease")


def renewals_count(server: Server) -> None:
    assert "server's limit" in server.refusal("createLease", SMALL | {"renew": {"budget": str(LIMIT)}})
    before = server.spent()
    rented = server.get("createLease", SMALL | {"duration": 3600, "renew": {"budget": "2"}})
    lease = rented["lease"]
    assert server.spent() == before + Decimal(rented["cost_at_end"]) + 2
    assert server.get("getLeaseRenewal", lease=lease)["renewal"]["budget"] == "2"
    assert server.get("endLeaseRenewal", lease=lease)["renewal"] is None
    assert "server's limit" in server.refusal("renewLease", {"budget": str(LIMIT)}, lease=lease)
    assert server.get("renewLease", {"budget": "10"}, lease=lease)["renewal"]["budget"] == "10"
    closed = server.get("closeLease", lease=lease)
    assert server.spent() == before + Decimal(closed["cost"])


def array_reports_its_tasks(server: Server, folder: Path, region: str) -> None:
    before = server.spent()
    (folder / "factor").write_text("3")
    script = "echo task $IONO_TASK; echo $((IONO_TASK * $(cat factor))) > results/n; [ $IONO_TASK != 2 ]"
    request = {"command": ["sh", "-c", script], "array": "1-3", "parallel": 1, "retries": 1, "region": region}
    job = server.get("createJob", SMALL | request | {"inputs": ["factor"], "outputs": "results"})["job"]
    events = list(server.stream("streamJobEvents", job=job))
    results = [event["result"] for event in events if event["kind"] == "task_ended"]
    assert sorted((result["task"], result["exit_code"]) for result in results) == [(1, 0), (2, 1), (3, 0)]
    assert len(server.get("listJobResults", job=job)) == 3
    ended = events[-1]["job"]
    assert ended == server.get("getJob", job=job)
    assert server.spent() == before + Decimal(ended["cost"])
    assert (folder / "results/3/n").read_text() == "9\n"
    assert server.get("getJobLog", job=job, task=3) == b"task 3\n"


def job_is_stopped_and_resumed(server: Server) -> None:
    before = server.spent()
    files = {"name": base64.b64encode(b"world").decode()}
    command = ["sh", "-c", "cat name > out/copy; echo started; exec sleep 1000"]
    job = server.get("createJob", SMALL | {"command": command, "files": files, "name": "long"})["job"]
    assert "nothing of the server's limit" in server.refusal("createJob", SMALL | {"command": command})
    assert any(event.get("text") == "started\n" for event in server.stream("streamJobEvents", job="long"))
    assert server.get("stopJob", job=job)["state"] == "stopped"
    assert server.get("listJobOutputs", job=job) == ["copy"]
    assert server.get("getJobOutput", job=job, path="copy") == b"world"

    assert server.get("resumeJob", {"budget": "3"}, job=job)["state"] == "running"
    assert server.spent() == before + 3
    assert any(event.get("text") == "started\n" for event in server.stream("streamJobEvents", job=job))
    assert server.spent() == before + 3
    cancelled = server.get("cancelJob", job=job)
    assert server.spent() == before + Decimal(cancelled["cost"])
    server.get("removeJob", job=job)
    assert job not in [other["job"] for other in server.get("listJobs")]


def service_counts_with_its_deposit(server: Server) -> None:
    before = server.spent()
    request = SMALL | {"port": 8080, "daily_limit": "20", "duration": 3600, "listen": "127.0.0.1:0"}
    assert "server's limit" in server.refusal("startService", request | {"deposit": str(LIMIT)}, service="web")
    assert server.get("listServices") == []
    try:
        started = server.get("startService", request | {"deposit": "25"}, service="web")
        assert started["serving"] == 1, started
        assert server.spent() == before + 25
        assert server.get("scaleService", {"replicas": "1-2"}, service="web")["max"] == 2
        assert server.get("getService", service="web")["name"] == "web"
        assert next(server.stream("streamServiceLogs", service="web")) in server.get("getServiceLogs", service="web")
        assert server.get("createApiKey", {"label": "ann"}, service="web")["api_key"]
        assert server.get("listApiKeys", service="web") == {"open": False, "labels": ["ann"]}
        assert server.get("removeApiKey", service="web", label="ann") == {"open": False, "labels": []}
    finally:
        ended = server.call("endService", service="web")
    assert server.spent() == before + 25 - Decimal(ended["returned"])


def costs_are_what_the_limit_has_counted(server: Server) -> None:
    [total] = server.get("getCosts", query={"by": "service"})["totals"]
    assert Decimal(total["total"]) == server.spent(), (total, server.spent())


def job_of_another_computer_is_fetched(server: Server, other_home: Path) -> None:
    options = ["--cpus", "0.25", "--memory", "64m", "--disk", "64m", "--out", "out", "--detach"]
    options += ["--duration", "1h", "--budget", "2"]
    command = [IONO, "run", "--home", other_home, *options, IMAGE, "--", "sh", "-c", "echo far > out/place"]
    subprocess.run(command, cwd=other_home, check=True)
    [found] = server.get("listJobsElsewhere")["jobs"]
    job = found["job"]
    assert "no other computer has a job" in server.refusal("adoptJob", job="00000000")
    server.get("adoptJob", job=job)
    before = server.spent()
    server.get("resumeJob", {}, job=job)
    assert server.spent() == before
    assert server.get("getJob", query={"wait": TIMEOUT_SECONDS}, job=job)["state"] == "done"
    assert server.get("getJobOutput", job=job, path="place") == b"far\n"


def vaults_are_out_of_reach(server: Server) -> None:
    """The tests of the Python package use them, through a server that is attached."""
    refusals = [
        server.refusal("createJob", SMALL | {"inputs": ["iono://data"]}),
        server.refusal("createLease", {"manifest": {"text": MANIFEST}, "snapshot": "db"}),
        server.refusal("takeSnapshot", {}, lease=1),
        server.refusal("listSnapshots"),
        server.refusal("removeSnapshot", series="db", number=1),
    ]
    assert all("beyond a limit and a folder" in refusal for refusal in refusals), refusals
    server.unused -= {"takeSnapshot", "listSnapshots", "removeSnapshot"}


def random_requests_get_described_answers(server: Server, folder: Path, lease: int) -> None:
    checks = "status_code_conformance,content_type_conformance,response_schema_conformance,ignored_auth,no_crash"
    command = [
        *[sys.executable, "-m", "schemathesis.cli", "run", f"{server.url}/openapi.json"],
        *["--header", f"Authorization: {server.authorization}", "--checks", checks],
        *["--phases", "fuzzing", "--max-examples", "20", "--seed", "1"],
        *["--request-timeout", str(TIMEOUT_SECONDS), "--suppress-health-check", "all"],
    ]
    hooks = {"SCHEMATHESIS_HOOKS": str(Path(__file__).with_name("hooks.py")), "IMAGE": IMAGE, "LEASE": str(lease)}
    subprocess.run(command, cwd=folder, env=os.environ | hooks, check=True)


def temporary_lease_ends_with(server: Server, ending: signal.Signals) -> None:
    server.get("createLease", SMALL | {"temporary": True})
    server.process.send_signal(ending)
    assert server.process.wait(TIMEOUT_SECONDS) == 0
    listed = subprocess.run([IONO, "ps", "--json"], capture_output=True, check=True)
    assert json.loads(listed.stdout) == []


def main() -> None:
    with tempfile.TemporaryDirectory() as name:
        folder, other_home = Path(name, "shared"), Path(name, "other-home")
        folder.mkdir()
        shutil.copytree(os.environ["IONO_HOME"], other_home)
        server = Server(folder)
        try:
            region = market(server)
            lease = lease_is_ordered_once(server, region)
            lease_is_used(server, lease, folder)
            lease_is_changed_within_the_limit(server, lease)
            renewals_count(server)
            array_reports_its_tasks(server, folder, region)
            job_is_stopped_and_resumed(server)
            service_counts_with_its_deposit(server)
            costs_are_what_the_limit_has_counted(server)
            job_of_another_computer_is_fetched(server, other_home)
            vaults_are_out_of_reach(server)
            assert server.unused == set(), server.unused
            temporary_lease_ends_with(server, signal.SIGTERM)

            _, terminal = pty.openpty()
            server = Server(folder, stdin=terminal)
            temporary_lease_ends_with(server, signal.SIGHUP)

            server = Server(folder)
            lease = server.get("createLease", SMALL | {"duration": 86_400})["lease"]
            server.end()
            # With this limit no random request rents anything.
            server = Server(folder, Decimal(0))
            random_requests_get_described_answers(server, folder, lease)
            server.get("closeLease", lease=lease)
        finally:
            server.end()


main()
