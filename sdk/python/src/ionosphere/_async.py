"""The async form, for `asyncio`. Each method has the arguments and the documentation of the plain one."""

import asyncio
from pathlib import Path
from types import TracebackType

from . import types
from ._bridge import Wrapper, awaitable, result_of, streamed, wrapping
from ._client import Client, ClientOptions
from ._compat import Self, Unpack
from ._fields import Number
from ._job import Job
from ._lease import Lease
from ._service import Service
from ._threads import start_thread, undo_when_done


class AsyncJob(Wrapper[Job]):
    """The async form of `Job`."""

    status = awaitable(Job.status)
    logs = streamed(Job.logs)
    wait = awaitable(Job.wait)
    results = streamed(Job.results)
    events = streamed(Job.events)
    log = awaitable(Job.log)
    stop = awaitable(Job.stop)
    cancel = awaitable(Job.cancel)
    remove = awaitable(Job.remove)
    _wait_unless_reported = awaitable(Job._wait_unless_reported)

    @property
    def id(self) -> str:
        return self._plain.id

    @property
    def outputs(self) -> Path:
        return self._plain.outputs

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        try:
            if error is None:
                await self._wait_unless_reported()
        finally:
            await result_of(start_thread(self._plain._stop_unless_reported))


class AsyncLease(Wrapper[Lease]):
    """The async form of `Lease`."""

    status = awaitable(Lease.status)
    stats = awaitable(Lease.stats)
    exec = awaitable(Lease.exec)
    upload = awaitable(Lease.upload)
    download = awaitable(Lease.download)
    read = awaitable(Lease.read)
    write = awaitable(Lease.write)
    logs = streamed(Lease.logs)
    events = streamed(Lease.events)
    extend = awaitable(Lease.extend)
    update = awaitable(Lease.update)
    restart = awaitable(Lease.restart)
    snapshot = awaitable(Lease.snapshot)
    close = awaitable(Lease.close)

    @property
    def id(self) -> int:
        return self._plain.id

    @property
    def rented(self) -> types.Rented | None:
        return self._plain.rented

    @property
    def url(self) -> str | None:
        return self._plain.url

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        await result_of(start_thread(self._plain._close_unless_over))


class AsyncService(Wrapper[Service]):
    """The async form of `Service`."""

    status = awaitable(Service.status)
    scale = awaitable(Service.scale)
    logs = streamed(Service.logs)
    api_keys = awaitable(Service.api_keys)
    add_api_key = awaitable(Service.add_api_key)
    remove_api_key = awaitable(Service.remove_api_key)
    down = awaitable(Service.down)

    @property
    def name(self) -> str:
        return self._plain.name

    @property
    def started(self) -> types.StartedService | None:
        return self._plain.started


class AsyncClient(Wrapper[Client]):
    """The async form of `Client`. Its server starts in the background; `async with` and each method wait for that."""

    wait = awaitable(Client.wait)
    run = wrapping(AsyncJob, Client.run, undo=Job.cancel)
    map = streamed(Client.map)
    resume = wrapping(AsyncJob, Client.resume, undo=Job.stop)
    job = wrapping(AsyncJob, Client.job)
    jobs = awaitable(Client.jobs)
    jobs_elsewhere = awaitable(Client.jobs_elsewhere)
    adopt = wrapping(AsyncJob, Client.adopt)
    rent = wrapping(AsyncLease, Client.rent, undo=Lease.close)
    quote = awaitable(Client.quote)
    lease = wrapping(AsyncLease, Client.lease)
    leases = awaitable(Client.leases)
    snapshots = awaitable(Client.snapshots)
    remove_snapshot = awaitable(Client.remove_snapshot)
    up = wrapping(AsyncService, Client.up)
    service = wrapping(AsyncService, Client.service)
    services = awaitable(Client.services)
    market = awaitable(Client.market)
    templates = awaitable(Client.templates)
    costs = awaitable(Client.costs)
    spending = awaitable(Client.spending)

    def __init__(self, *, limit: Number, **options: Unpack[ClientOptions]) -> None:
        self._start = start_thread(lambda: Client(limit=limit, **options))

    def __repr__(self) -> str:
        return "<ionosphere.AsyncClient>"

    async def __aenter__(self) -> Self:
        try:
            await self._get_plain()
        except asyncio.CancelledError:
            undo_when_done(self._start, Client.close)
            raise
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        try:
            if error is None:
                await self.wait()
        except BaseException as failure:
            error = failure
            raise
        finally:
            await self._close_after(error)

    async def close(self) -> None:
        """Does what `Client.close` does, and goes on with it if the task is cancelled."""
        await self._close_after(None)

    async def _close_after(self, error: BaseException | None) -> None:
        await result_of(start_thread(lambda: self._start.result()._close_after(error)))

    async def _get_plain(self) -> Client:
        return await result_of(self._start)
