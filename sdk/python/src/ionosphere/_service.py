"""A service: replicas at several providers behind one address."""

from collections.abc import Iterator
from typing import cast

from . import types
from ._api import Api, path_of
from ._compat import Unpack
from ._keywords import with_keywords


@with_keywords
class Service:
    """Replicas behind one address. A service outlives its client, and is billed until `down`."""

    def __init__(self, api: Api, name: str, started: types.StartedService | None = None) -> None:
        self.name = name
        """The name by which `iono service` knows the service."""
        self.started = started
        """The answer to its start, with its address and a new API key; `None` for `Client.service`."""
        self._api = api
        self._path = path_of("services", name)

    def __repr__(self) -> str:
        return f"<ionosphere.Service {self.name}>"

    def status(self) -> types.Service:
        """Returns the service's status."""
        return cast(types.Service, self._api.get(self._path))

    def scale(self, replicas: int | str, *, no_wait: bool = False) -> types.Service:
        """Sets the number of replicas, or a range such as `"0-4"` within which the load decides."""
        request = {"replicas": replicas, "no_wait": no_wait}
        return cast(types.Service, self._api.put(f"{self._path}/replicas", request))

    def logs(self, *, follow: bool = False, **options: Unpack[types.LogOptions]) -> Iterator[types.ReplicaLine]:
        """Yields what the replicas have written, and with `follow` new lines without end."""
        return self._api.items(f"{self._path}/logs", options, follow)

    def api_keys(self) -> types.ApiKeys:
        """Returns the labels of its gateway's API keys."""
        return cast(types.ApiKeys, self._api.get(f"{self._path}/api-keys"))

    def add_api_key(self, label: str) -> types.NewApiKey:
        """Makes an API key. From the first one on, every visitor needs a key."""
        return cast(types.NewApiKey, self._api.post(f"{self._path}/api-keys", {"label": label}))

    def remove_api_key(self, label: str) -> types.ApiKeys:
        """Removes an API key. Without the last one, the gateway refuses everybody."""
        return cast(types.ApiKeys, self._api.delete(self._path + path_of("api-keys", label)))

    def down(self, *, no_snapshot: bool = False) -> types.EndedService:
        """Closes the service's leases, and returns its money. `no_snapshot` gives up what its latest snapshot lacks."""
        return cast(types.EndedService, self._api.delete(self._path, {"no_snapshot": no_snapshot}))
