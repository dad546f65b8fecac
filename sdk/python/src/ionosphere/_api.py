"""HTTP requests to the server.

Each has a connection of its own, so threads and forked children share nothing. `http.client` ignores the proxies of the
environment, which must not see the token.
"""

import contextlib
import http.client
import json
import secrets
from collections.abc import Generator, Iterator, Mapping
from typing import Any
from urllib.parse import quote, urlencode, urlsplit

from ._encoding import encode_request
from ._server import Server
from ._threads import current_cancellation
from .errors import Error, ServerError, UsageError, error_from_json

Fields = Mapping[str, Any]


def path_of(*parts: str | int) -> str:
    return "".join("/" + quote(str(part), safe="") for part in parts)


class Api:
    """A client of the REST API. Paths begin after `/v1`. A refusal is raised as its `Error`."""

    def __init__(self, server: Server) -> None:
        self.server = server
        self._url = urlsplit(server.url)

    def get(self, path: str, query: Fields | None = None) -> Any:
        return json.loads(self.transfer("GET", path, query))

    def delete(self, path: str, query: Fields | None = None) -> Any:
        return json.loads(self.transfer("DELETE", path, query))

    def put(self, path: str, fields: Fields) -> Any:
        return json.loads(self.transfer("PUT", path, body=_json_body(fields)))

    def post(self, path: str, fields: Fields) -> Any:
        return json.loads(self.transfer("POST", path, body=_json_body(fields)))

    def pay(self, path: str, fields: Fields) -> Any:
        """A POST that costs money. Its key makes it safe to ask for the answer again if the connection breaks."""
        body = _json_body(fields)
        headers = {"Idempotency-Key": secrets.token_hex()}
        try:
            answer = self.transfer("POST", path, body=body, headers=headers)
        except ServerError:
            answer = self.transfer("POST", path, body=body, headers=headers)
        return json.loads(answer)

    def stream(self, path: str, query: Fields | None = None) -> Generator[Any, None, None]:
        with self._exchange("GET", path, query, None, {}) as response:
            while line := response.readline():
                if not line.endswith(b"\n"):
                    raise http.client.IncompleteRead(line)
                document = json.loads(line)
                if document.keys() == {"error"}:
                    raise error_from_json(document["error"])
                yield document

    def items(self, path: str, query: Fields, follow: bool) -> Iterator[Any]:
        """Reads a list that also exists as a stream."""
        return self.stream(f"{path}/stream", query) if follow else iter(self.get(path, query))

    def transfer(
        self,
        method: str,
        path: str,
        query: Fields | None = None,
        body: bytes | None = None,
        headers: Mapping[str, str] | None = None,
    ) -> bytes:
        with self._exchange(method, path, query, body, headers or {}) as response:
            return response.read()

    @contextlib.contextmanager
    def _exchange(
        self, method: str, path: str, query: Fields | None, body: bytes | None, headers: Mapping[str, str]
    ) -> Iterator[http.client.HTTPResponse]:
        if not self.server.is_open:
            raise UsageError("the client is closed", "use its jobs and leases within its `with` block")
        target = self._url.path + path + _query_text(query or {})
        headers = {"Authorization": f"Bearer {self.server.token}", **headers}
        # The server limits each wait itself, and a log may be silent for days.
        connection = http.client.HTTPConnection(self._url.netloc, timeout=None)
        try:
            connection.connect()
            if cancellation := current_cancellation.get():
                cancellation.watch(connection.sock)
            connection.request(method, target, body, headers)
            with connection.getresponse() as response:
                if response.status >= http.HTTPStatus.BAD_REQUEST:
                    raise _refusal(response)
                yield response
        except (OSError, http.client.HTTPException) as error:
            raise broken_connection(repr(error)) from error
        finally:
            connection.close()


def broken_connection(cause: str) -> ServerError:
    message = f"the connection to `iono serve` has broken: {cause}"
    return ServerError(message, "if the server was killed, `iono ps` and `iono jobs` show what still runs")


def _json_body(fields: Fields) -> bytes:
    return json.dumps(encode_request(fields)).encode()


def _query_text(query: Fields) -> str:
    given = {name: value for name, value in query.items() if value is not None}
    texts = {name: json.dumps(value) if isinstance(value, bool) else value for name, value in given.items()}
    return f"?{urlencode(texts)}" if texts else ""


def _refusal(response: http.client.HTTPResponse) -> Error:
    body = response.read()
    try:
        return error_from_json(json.loads(body)["error"])
    except (ValueError, KeyError, TypeError):
        return Error(f"the server has answered {response.status}: {body.decode(errors='replace')}")
