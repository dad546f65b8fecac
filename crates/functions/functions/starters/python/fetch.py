"""HTTP requests through wasi:http, since a function has no sockets."""

from urllib.parse import urlsplit

from componentize_py_types import Err, Ok
from wit_world.imports import outgoing_handler, streams, types

WRITE_BYTES = 4096
READ_BYTES = 65536


def fetch(
    url: str, method: str = "GET", headers: dict[str, str] | None = None, body: bytes = b""
) -> tuple[int, bytes]:
    """Returns the response's status and body. Raises OSError if the request is denied or fails."""
    parts = urlsplit(url)
    fields = {**(headers or {}), **({"Content-Length": str(len(body))} if body else {})}
    try:
        request = types.OutgoingRequest(types.Fields.from_list([(k, v.encode()) for k, v in fields.items()]))
        request.set_method(types.Method_Other(method))
        request.set_scheme(types.Scheme_Other(parts.scheme))
        request.set_authority(parts.netloc)
        request.set_path_with_query((parts.path or "/") + (f"?{parts.query}" if parts.query else ""))
        outgoing = request.body() if body else None
        with outgoing_handler.handle(request, None) as pending:
            if outgoing:
                _write(outgoing, body)
            with pending.subscribe() as ready:
                ready.block()
            match pending.get():
                case Ok(Ok(response)):
                    return response.status(), _read(response.consume())
                case failure:
                    raise Err(failure)
    except Err as error:
        raise OSError(f"the request to {parts.netloc} failed: {error.value}") from None


def _write(body: types.OutgoingBody, data: bytes) -> None:
    with body.write() as stream:
        for start in range(0, len(data), WRITE_BYTES):
            stream.blocking_write_and_flush(data[start : start + WRITE_BYTES])
    types.OutgoingBody.finish(body, None)


def _read(body: types.IncomingBody) -> bytes:
    data = bytearray()
    with body, body.stream() as stream:
        try:
            while True:
                data += stream.blocking_read(READ_BYTES)
        except Err as error:
            if not isinstance(error.value, streams.StreamError_Closed):
                raise
    return bytes(data)
