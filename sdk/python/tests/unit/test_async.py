"""The async form, and calls that are given up."""

import asyncio
import inspect
import queue
import socket
import threading
from collections.abc import Iterator

import pytest

import ionosphere
from ionosphere._bridge import Wrapper, streamed, wrapping
from ionosphere._threads import current_cancellation

# This only ends a hang.
TIMEOUT_SECONDS = 60


def public_names(of_class: type) -> set[str]:
    return {name for name in vars(of_class) if not name.startswith("_")}


@pytest.mark.parametrize("name", ["Client", "Job", "Lease", "Service"])
def test_it_has_all_that_the_plain_form_has(name: str) -> None:
    assert public_names(getattr(ionosphere, name)) <= public_names(getattr(ionosphere, f"Async{name}"))


@pytest.mark.parametrize("client", [ionosphere.Client, ionosphere.AsyncClient])
def test_notebooks_find_the_real_keywords(client: type) -> None:
    keywords = inspect.signature(client.run).parameters
    assert {"array", "detach", "gpu", "unattended"} <= keywords.keys()
    assert "options" not in keywords


def test_what_a_cancelled_task_has_ordered_is_undone() -> None:
    may_answer = threading.Event()
    undone: queue.Queue[str] = queue.Queue()

    def order(plain: None) -> str:
        may_answer.wait()
        return "lease"

    with pytest.raises(asyncio.TimeoutError):
        asyncio.run(asyncio.wait_for(wrapping(str, order, undo=undone.put)(Wrapper(None)), 0.05))
    may_answer.set()
    assert undone.get(timeout=TIMEOUT_SECONDS) == "lease"


def test_a_cancelled_task_ends_the_thread_that_reads_its_stream() -> None:
    is_reading = threading.Event()
    has_ended = threading.Event()

    def read(connection: socket.socket) -> Iterator[bytes]:
        current_cancellation.get().watch(connection)
        is_reading.set()
        try:
            yield connection.recv(1)
        finally:
            has_ended.set()

    async def cancel_a_reader(connection: socket.socket) -> None:
        reader = asyncio.ensure_future(anext(streamed(read)(Wrapper(connection))))
        await asyncio.to_thread(is_reading.wait)
        reader.cancel()

    connection, silent_peer = socket.socketpair()
    with connection, silent_peer:
        asyncio.run(cancel_a_reader(connection))
        assert has_ended.wait(TIMEOUT_SECONDS)
