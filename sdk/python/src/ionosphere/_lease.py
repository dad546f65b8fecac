"""A lease: containers that run until it is closed."""

import json
from collections.abc import Iterator
from types import TracebackType
from typing import cast

from . import types
from ._api import Api, path_of
from ._compat import Self, Unpack
from ._encoding import command_words, content_bytes
from ._failures import command_failure
from ._fields import Content, Duration, LocalPath, Words
from ._job import log_warnings
from ._keywords import with_keywords
from .errors import Error


@with_keywords
class Lease:
    """Containers that are billed until the lease is closed. The end of its `with` block closes it."""

    def __init__(self, api: Api, number: int, rented: types.Rented | None = None) -> None:
        self.id = number
        """The number by which `iono` knows the lease."""
        self.rented = rented
        """The answer to its order, with its price and its template's secret; `None` for `Client.lease`."""
        self._api = api
        self._path = path_of("leases", number)
        self._is_closed = False

    def __repr__(self) -> str:
        return f"<ionosphere.Lease {self.id}>"

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        self._close_unless_over()

    @property
    def url(self) -> str | None:
        """The page to open, as `Client.rent` has got it. `status` has all URLs."""
        return None if self.rented is None else self.rented["url"]

    def status(self) -> types.Status:
        """Returns the lease's state, URLs and cost."""
        return cast(types.Status, self._api.get(self._path))

    def stats(self) -> types.LeaseUsage | None:
        """Returns the resources in use, if the provider reports them."""
        return cast(types.LeaseUsage | None, self._api.get(f"{self._path}/stats"))

    def exec(self, command: Words, *, check: bool = True, **options: Unpack[types.ExecOptions]) -> types.Executed:
        """Runs a program in a container, and waits for its end. With `check`, a failure raises an exception."""
        result: types.Executed = self._api.post(f"{self._path}/exec", {"command": command, **options})
        if check and result["exit_code"] != 0:
            raise command_failure(command_words(command), result)
        return result

    def upload(self, local: LocalPath, remote: str, **options: Unpack[types.ReplicaOptions]) -> types.Uploaded:
        """Copies a file or a folder into a container. It keeps its name if `remote`, an absolute path, ends in `/`."""
        request = {"local": local, "remote": remote, **options}
        return cast(types.Uploaded, self._api.post(f"{self._path}/upload", request))

    def download(self, remote: str, local: LocalPath, **options: Unpack[types.ReplicaOptions]) -> types.Downloaded:
        """Copies a file or a folder out of a container."""
        request = {"local": local, "remote": remote, **options}
        return cast(types.Downloaded, self._api.post(f"{self._path}/download", request))

    def read(self, path: str, **options: Unpack[types.ReplicaOptions]) -> bytes:
        """Returns a file of at most 32 MiB in a container."""
        return self._api.transfer("GET", f"{self._path}/file", {"path": path, **options})

    def write(self, path: str, content: Content, **options: Unpack[types.ReplicaOptions]) -> types.Uploaded:
        """Writes a file of at most 32 MiB in a container."""
        answer = self._api.transfer("PUT", f"{self._path}/file", {"path": path, **options}, content_bytes(content))
        return cast(types.Uploaded, json.loads(answer))

    def logs(self, *, follow: bool = False, **options: Unpack[types.LogOptions]) -> Iterator[types.LogLine]:
        """Yields what the containers have written, and with `follow` new lines until the lease ends."""
        return self._api.items(f"{self._path}/logs", options, follow)

    def events(self, *, follow: bool = False) -> Iterator[types.LeaseEvent]:
        """Yields what has happened to the containers, and with `follow` new events until the lease ends."""
        return self._api.items(f"{self._path}/events", {}, follow)

    def extend(self, seconds: Duration) -> types.Extended:
        """Pays for more time."""
        return cast(types.Extended, self._api.pay(f"{self._path}/extend", {"seconds": seconds}))

    def update(self, **request: Unpack[types.UpdateRequest]) -> types.Updated:
        """Replaces the manifest, and waits until the provider runs it."""
        return cast(types.Updated, self._api.put(f"{self._path}/manifest", request))

    def restart(self, **request: Unpack[types.RestartRequest]) -> types.Restarted:
        """Restarts the lease's containers."""
        return cast(types.Restarted, self._api.post(f"{self._path}/restart", request))

    def snapshot(self, **request: Unpack[types.TakeSnapshotRequest]) -> types.TakenSnapshot:
        """Copies the lease's persistent volumes into a vault. Without a `hook`, the workload stops meanwhile."""
        taken: types.TakenSnapshot = self._api.pay(f"{self._path}/snapshots", request)
        log_warnings(taken["warnings"])
        return taken

    def close(self) -> types.Closed:
        """Ends the lease's billing, and deletes its data."""
        closed: types.Closed = self._api.delete(self._path)
        self._is_closed = True
        return closed

    def _close_unless_over(self) -> None:
        if self._is_closed or not self._api.server.is_own:
            return
        try:
            self.close()
        except Error:
            # Its time may have run out, or somebody else may have closed it.
            if self.status()["state"] != "closed":
                raise
