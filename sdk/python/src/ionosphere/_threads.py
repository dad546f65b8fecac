"""Runs blocking calls in threads, and ends or undoes them when their caller is interrupted."""

import contextlib
import socket
import threading
import weakref
from collections.abc import Callable
from concurrent.futures import Future
from contextvars import Context, ContextVar
from typing import TypeVar

from .errors import Error

T = TypeVar("T")


def start_thread(work: Callable[[], T]) -> Future[T]:
    """Runs a call in its own thread. An executor would limit waiting calls, and delay the exit of the interpreter."""
    future: Future[T] = Future()
    future.set_running_or_notify_cancel()

    def run() -> None:
        try:
            future.set_result(work())
        except BaseException as error:
            future.set_exception(error)

    # The thread must not inherit a cancellation, as it would in some builds of Python.
    threading.Thread(target=Context().run, args=[run], name="ionosphere", daemon=True).start()
    return future


def undo_when_done(future: Future[T], undo: Callable[[T], object]) -> None:
    """Ends what a call makes after its caller has gone. If that fails, the end of the server tries it again."""

    def wait_and_undo() -> None:
        # Raising the call's own exception here would add this thread to the traceback that its caller shows.
        if future.exception() is None:
            with contextlib.suppress(Error):
                undo(future.result())

    start_thread(wait_and_undo)


def create_or_undo(create: Callable[[], T], undo: Callable[[T], object]) -> T:
    """Ctrl-C ends the waiting at once. The server goes on with the request, so a thread stays to undo it."""
    future = start_thread(create)
    try:
        return future.result()
    except BaseException:
        undo_when_done(future, undo)
        raise


class Cancellation:
    """Breaks the connections of a call whose task is cancelled, so that its thread ends."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._sockets: weakref.WeakSet[socket.socket] = weakref.WeakSet()
        self._is_cancelled = False

    def run(self, work: Callable[[], T]) -> T:
        """Calls `work`, whose connections then belong to this."""
        current_cancellation.set(self)
        return work()

    def watch(self, connection: socket.socket) -> None:
        with self._lock:
            if self._is_cancelled:
                raise ConnectionAbortedError("the task is cancelled")
            self._sockets.add(connection)

    def cancel(self) -> None:
        with self._lock:
            self._is_cancelled = True
            for connection in self._sockets:
                with contextlib.suppress(OSError):
                    connection.shutdown(socket.SHUT_RDWR)


current_cancellation: ContextVar[Cancellation | None] = ContextVar("cancellation", default=None)
