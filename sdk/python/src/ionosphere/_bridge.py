"""Makes async methods from plain ones, with the same arguments. Each call runs in a thread of its own."""

import asyncio
import functools
from collections.abc import AsyncGenerator, Callable, Coroutine, Generator, Iterator
from concurrent.futures import Future
from typing import Any, Concatenate, Generic, ParamSpec, TypeVar

from ._threads import Cancellation, start_thread, undo_when_done

Plain = TypeVar("Plain")
Arguments = ParamSpec("Arguments")
Result = TypeVar("Result")
Wrapped = TypeVar("Wrapped")


class Wrapper(Generic[Plain]):
    """The async form of a plain object."""

    def __init__(self, plain: Plain) -> None:
        self._plain = plain

    def __repr__(self) -> str:
        return f"<async {self._plain!r}>"

    async def _get_plain(self) -> Plain:
        return self._plain


async def result_of(future: Future[Result]) -> Result:
    """Awaits the result of a thread. Cancelling this leaves the thread alone."""
    return await asyncio.wrap_future(future)


def awaitable(
    method: Callable[Concatenate[Plain, Arguments], Result],
) -> Callable[Concatenate[Wrapper[Plain], Arguments], Coroutine[Any, Any, Result]]:
    """Makes a method async. A cancelled task stops waiting, but the server still carries out its change."""

    @functools.wraps(method)
    async def call(self: Wrapper[Plain], /, *args: Arguments.args, **kwargs: Arguments.kwargs) -> Result:
        work = functools.partial(method, await self._get_plain(), *args, **kwargs)
        cancellation = Cancellation()
        try:
            return await result_of(start_thread(lambda: cancellation.run(work)))
        finally:
            cancellation.cancel()

    return call


def wrapping(
    wrap: Callable[[Result], Wrapped],
    method: Callable[Concatenate[Plain, Arguments], Result],
    undo: Callable[[Result], object] | None = None,
) -> Callable[Concatenate[Wrapper[Plain], Arguments], Coroutine[Any, Any, Wrapped]]:
    """Makes a method async that returns a job, a lease or a service. `undo` ends one whose task was cancelled."""

    @functools.wraps(method)
    async def call(self: Wrapper[Plain], /, *args: Arguments.args, **kwargs: Arguments.kwargs) -> Wrapped:
        future = start_thread(functools.partial(method, await self._get_plain(), *args, **kwargs))
        try:
            return wrap(await result_of(future))
        except asyncio.CancelledError:
            if undo is not None:
                undo_when_done(future, undo)
            raise

    return call


def streamed(
    method: Callable[Concatenate[Plain, Arguments], Iterator[Result]],
) -> Callable[Concatenate[Wrapper[Plain], Arguments], AsyncGenerator[Result, None]]:
    """Makes an iterator async. It reads an item only when asked, so a slow reader fills no memory."""

    @functools.wraps(method)
    async def call(
        self: Wrapper[Plain], /, *args: Arguments.args, **kwargs: Arguments.kwargs
    ) -> AsyncGenerator[Result, None]:
        plain = await self._get_plain()

        def read() -> Generator[Result, None, None]:
            yield from method(plain, *args, **kwargs)

        items = read()
        cancellation = Cancellation()
        try:
            while True:
                step = start_thread(lambda: cancellation.run(lambda: _next_or_none(items)))
                found = await result_of(step)
                if found is None:
                    return
                yield found[0]
        finally:
            cancellation.cancel()
            # A generator cannot be closed while its thread is in it.
            step.add_done_callback(lambda _: items.close())

    return call


def _next_or_none(items: Iterator[Result]) -> tuple[Result] | None:
    """Returns the next item or `None`, since `StopIteration` cannot pass through a future."""
    for item in items:
        return (item,)
    return None
