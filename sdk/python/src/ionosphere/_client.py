"""The plain client. It has all the logic; the async form runs its methods in threads."""

import atexit
import contextlib
import os
import sys
from collections.abc import Iterator
from types import TracebackType
from typing import TypedDict, cast

from . import types
from ._api import Api, path_of
from ._compat import Self, Unpack
from ._encoding import number_text, task_ranges
from ._fields import LocalPath, Number, Tasks, Words
from ._job import Job, Task, log_warnings, logger
from ._keywords import with_keywords
from ._lease import Lease
from ._server import Server, find_program
from ._service import Service
from ._threads import create_or_undo
from .errors import Error, NotFoundError


class ClientOptions(TypedDict, total=False):
    """Options of a client. What is left out comes from the environment and the configuration, as for `iono`."""

    token: str
    """The symbol, number or address of the token that pays."""
    key: str
    """The name of the key that signs."""
    home: LocalPath
    """The folder with the configuration and the keys, in place of `IONO_HOME`."""
    passphrase_file: LocalPath
    """The file with the keystore's passphrase."""
    devnet: bool
    """Whether the client uses the devnet although another network is configured."""
    program: LocalPath
    """Another `iono` than that of the wheel."""


def _expanded(path: LocalPath | None) -> str | None:
    return None if path is None else os.path.expanduser(path)


def server_options(limit: Number, options: ClientOptions) -> list[str]:
    values = {
        "--limit": number_text(limit),
        "--token": options.get("token"),
        "--key": options.get("key"),
        "--home": _expanded(options.get("home")),
        "--passphrase-file": _expanded(options.get("passphrase_file")),
    }
    # A misspelt `key` or `devnet` would let another account pay.
    if unknown := options.keys() - ClientOptions.__annotations__.keys():
        raise TypeError(f"a client has no option {', '.join(sorted(unknown))}")
    arguments = [f"{name}={value}" for name, value in values.items() if value is not None]
    if options.get("devnet"):
        arguments.append("--devnet")
    return arguments


@with_keywords
class Client:
    """Starts an `iono serve` of its own, which spends at most `limit` whole tokens beside gas.

    The end of its `with` block waits for its jobs and then closes it. After an exception it closes at once.
    Threads may share a client.
    """

    def __init__(self, *, limit: Number, **options: Unpack[ClientOptions]) -> None:
        program = _expanded(options.get("program")) or find_program()
        self._api = Api(Server(program, server_options(limit, options)))
        # Those that it has started or resumed, by their ids.
        self._jobs: dict[str, Job] = {}
        # Those of them that are meant to outlive it.
        self._unattended: list[Job] = []
        atexit.register(self._close_at_exit)

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        try:
            if error is None:
                self.wait()
        except BaseException as failure:
            error = failure
            raise
        finally:
            self._close_after(error)

    def wait(self) -> None:
        """Waits for the client's jobs, and raises the first failure of which the program has not been told."""
        failures: list[Error] = []
        for job in list(self._jobs.values()):
            try:
                job._wait_unless_reported()
            except Error as failure:
                failures.append(failure)
        for further_failure in failures[1:]:
            logger.error("%s", further_failure)
        if failures:
            raise failures[0]

    def close(self) -> None:
        """Stops its jobs and fetches their outputs, closes its temporary leases, and ends its server.

        Unattended jobs go on, and this first waits until their commands have started.
        """
        self._close_after(None)

    def _close_at_exit(self) -> None:
        self._close_after(getattr(sys, "last_value", None))

    def _close_after(self, error: BaseException | None) -> None:
        # Ctrl-C and a cancelled task are no `Exception`, and want no waiting.
        is_interrupted = error is not None and not isinstance(error, Exception | SystemExit)
        starting = [] if is_interrupted else [job for job in self._unattended if job._needs_attention]
        try:
            for job in list(self._jobs.values()):
                if job not in starting:
                    job._warn_unless_reported()
                    # It may hold the limit for which an unattended job waits.
                    if starting:
                        job._stop_in_background()
            for job in starting:
                with contextlib.suppress(Error):
                    job._wait_for_start()
                job._warn_unless_reported()
        finally:
            atexit.unregister(self._close_at_exit)
            self._api.server.stop()

    def run(
        self,
        image: str | None = None,
        command: Words = (),
        *,
        array: Tasks | None = None,
        **options: Unpack[types.JobOptions],
    ) -> Job:
        """Starts a job, and returns while it runs. Without `budget` it reserves all that is left of the limit.

        With `detach=True` this returns when the command has started, and the job needs this program no more.
        """
        request = {"image": image, "command": command, "wait_for_limit": True, **options}
        request["directory"] = options.get("directory") or os.getcwd()
        request["array"] = None if array is None else task_ranges(array)
        self._wait_for_stops()
        job = create_or_undo(lambda: self._own_job(self._api.pay("/jobs", request)), Job.cancel)
        if options.get("detach"):
            job._detach()
            del self._jobs[job.id]
        elif options.get("unattended") is not None or options.get("renew"):
            self._unattended.append(job)
        return job

    def map(
        self,
        image: str | None,
        command: Words,
        tasks: Tasks,
        *,
        check: bool = True,
        **options: Unpack[types.JobOptions],
    ) -> Iterator[Task]:
        """Starts an array, and yields its tasks as `Job.results` does. Leaving the loop early stops the job."""
        job = self.run(image, command, array=tasks, **options)
        return _results_or_stop(job, check)

    def resume(self, job: str, **request: Unpack[types.ResumeRequest]) -> Job:
        """Continues a job that was stopped or has failed, by its id or its name."""
        path = path_of("jobs", job, "resume")
        self._wait_for_stops()
        return create_or_undo(lambda: self._own_job(self._api.post(path, request)), Job.stop)

    def job(self, job: str) -> Job:
        """Finds a job by its id or its name, also one that another computer has started with this key."""
        try:
            status: types.Job = self._api.get(path_of("jobs", job))
        except NotFoundError as missing:
            try:
                return self.adopt(job)
            except NotFoundError as elsewhere:
                raise NotFoundError(f"{missing.message}, here or on another computer", elsewhere.hint) from None
        if own := self._jobs.get(status["job"]):
            return own
        with contextlib.suppress(Error):
            if newer := self._newer_elsewhere(status, job):
                return self.adopt(newer)
        return Job(self._api, status, runs_here=False)

    def jobs(self) -> list[types.Job]:
        """Lists the jobs of this machine, oldest first."""
        return cast(list[types.Job], self._api.get("/jobs"))

    def jobs_elsewhere(self) -> list[types.Job]:
        """Lists the jobs that other computers have started with this key, and that still have a lease or outputs."""
        found: types.JobsElsewhere = self._api.get("/jobs-elsewhere")
        log_warnings([failure["message"] for failure in found["failures"]])
        return found["jobs"]

    def adopt(self, job: str) -> Job:
        """Saves a job of another computer on this machine by its id or its name, as `job` does."""
        return Job(self._api, self._api.post(path_of("jobs", job, "adopt"), {}), runs_here=False)

    def rent(self, image: str | None = None, **options: Unpack[types.LeaseOptions]) -> Lease:
        """Orders a lease, and waits until its workload is ready. It ends with the client unless `temporary=False`."""
        request = {"image": image, **options}
        request["temporary"] = options.get("temporary") is not False

        def order() -> Lease:
            rented: types.Rented = self._api.pay("/leases", request)
            log_warnings(rented["warnings"])
            return Lease(self._api, rented["lease"], rented)

        self._wait_for_stops()
        return create_or_undo(order, Lease.close)

    def quote(self, image: str | None = None, **options: Unpack[types.LeaseOptions]) -> types.Quote:
        """Returns what `rent` would cost, and orders nothing."""
        return cast(types.Quote, self._api.post("/quotes", {"image": image, **options}))

    def lease(self, number: int) -> Lease:
        """Finds a lease by its number."""
        lease = Lease(self._api, number)
        lease.status()
        return lease

    def leases(self, *, all: bool = False) -> list[types.LeaseSummary]:
        """Lists the key's leases and orders, with `all` also those that have ended."""
        return cast(list[types.LeaseSummary], self._api.get("/leases", {"all": all}))

    def snapshots(self, *, vault: str = "default") -> list[types.Snapshot]:
        """Lists the snapshots in a vault. `rent` starts a lease from one."""
        return cast(list[types.Snapshot], self._api.get("/snapshots", {"vault": vault}))

    def remove_snapshot(self, series: str, number: int, *, vault: str = "default") -> None:
        """Removes one snapshot, such as number 3 of `db`."""
        self._api.delete(path_of("snapshots", series, number), {"vault": vault})

    def up(self, name: str, image: str | None = None, **options: Unpack[types.ServiceOptions]) -> Service:
        """Starts or updates a service, and waits for its replicas. It outlives the client."""
        self._wait_for_stops()
        started: types.StartedService = self._api.put(path_of("services", name), {"image": image, **options})
        log_warnings(started["warnings"])
        return Service(self._api, name, started)

    def service(self, name: str) -> Service:
        """Finds a service by its name."""
        service = Service(self._api, name)
        service.status()
        return service

    def services(self, *, all: bool = False) -> list[types.Service]:
        """Lists the key's services, with `all` also those that have ended."""
        return cast(list[types.Service], self._api.get("/services", {"all": all}))

    def market(self, **options: Unpack[types.MarketOptions]) -> types.Market:
        """Returns the providers, their free capacity, and prices."""
        return cast(types.Market, self._api.get("/market", options))

    def templates(self) -> list[types.Template]:
        """Lists the templates of jobs, leases and services."""
        return cast(list[types.Template], self._api.get("/templates"))

    def costs(self, **options: Unpack[types.CostOptions]) -> types.CostReport:
        """Returns all that the key has paid in a period, also through other programs."""
        return cast(types.CostReport, self._api.get("/costs", options))

    def spending(self) -> types.Spending:
        """Returns what is left of the limit."""
        return cast(types.Spending, self._api.get("/spending"))

    def _newer_elsewhere(self, saved: types.Job, id_or_name: str) -> str | None:
        """Another computer may have changed its job since, or have given the name of an ended job to a new one."""
        if saved["state"] == "detached":
            return saved["job"] if saved["is_from_elsewhere"] else None
        if saved["state"] == "running" or saved["name"] != id_or_name:
            return None
        namesakes = [job for job in self.jobs_elsewhere() if job["name"] == id_or_name]
        newest = max([saved, *namesakes], key=_last_lease)
        return None if newest is saved else newest["job"]

    def _wait_for_stops(self) -> None:
        """The job of a loop that was left early holds its budget until it has stopped."""
        for job in list(self._jobs.values()):
            job._wait_for_background_stop()

    def _own_job(self, status: types.Job) -> Job:
        job = Job(self._api, status)
        self._jobs[job.id] = job
        return job


def _last_lease(job: types.Job) -> int:
    """The chain numbers leases in the order of their orders, whatever the computers' clocks say."""
    return max((lease["lease"] or 0 for lease in job["leases"]), default=0)


def _results_or_stop(job: Job, check: bool) -> Iterator[Task]:
    try:
        yield from job.results(check=check)
    finally:
        job._stop_in_background()
