"""The program's end of an inbox, for threads and for asyncio."""

import weakref
from contextlib import suppress
from functools import partial
from typing import Any, Self

from .._errors import HedgerowError
from .._log import logger
from .._runtime.clock import now
from .._runtime.loop_thread import LoopThread
from .._runtime.time_slice import TimeSlice
from .._runtime.wakeup import call_on_loop
from .inbox import Inbox


class Stream[Item]:
    """An iterator over replies, messages or records, which arrive in the background.

    It ends without an error only after the last item. `close`, the end of its `with` block, or dropping the iterator
    cancels the rest. A handler that closes its messages can still reply. A read that Ctrl-C interrupts while it waits
    loses nothing.
    """

    def __init__(self, loop: LoopThread, inbox: Inbox[Item]) -> None:
        self._loop = loop
        self._inbox = inbox

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def __iter__(self) -> Self:
        return self

    def __next__(self) -> Item:
        while (item := self._inbox.take()) is None:
            if self._inbox.is_complete():
                raise StopIteration
            self._loop.run(self._inbox.wait_for_items())
        return item

    def close(self) -> None:
        """Cancels the rest. A later read, or one on another thread, raises `canceled`."""
        if not self._inbox.fork_guard.is_inherited:
            with suppress(HedgerowError):  # a closed client has ended its streams
                self._loop.run_function(partial(_cancel, self._inbox))


class AsyncStream[Item]:
    """The `Stream` of asyncio, for `async for` and `async with`. A canceled read, as by `wait_for`, loses nothing."""

    def __init__(self, inbox: Inbox[Item]) -> None:
        self._inbox = inbox
        self._slice = TimeSlice()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> Item:
        if now() > self._slice.ends_at:
            await self._slice.yield_turn()
        while (item := self._inbox.take()) is None:
            if self._inbox.is_complete():
                raise StopAsyncIteration
            self._inbox.fork_guard.check()
            await self._inbox.wait_for_items()
        return item

    async def close(self) -> None:
        """Cancels the rest. A later read, or one in another task, raises `canceled`."""
        if not self._inbox.fork_guard.is_inherited:
            _cancel(self._inbox)

    async def aclose(self) -> None:
        """The same as `close`, for `contextlib.aclosing` and for servers that expect an async generator."""
        await self.close()


def owning_stream[Item](loop: LoopThread, inbox: Inbox[Item], sender: str | None = None) -> Stream[Item]:
    """Returns an iterator that cancels its source when it is dropped. `sender` names the method that sends messages."""
    _cancel_when_dropped(stream := Stream(loop, inbox), inbox, sender)
    return stream


def owning_async_stream[Item](inbox: Inbox[Item], sender: str | None = None) -> AsyncStream[Item]:
    """The same for asyncio."""
    _cancel_when_dropped(stream := AsyncStream(inbox), inbox, sender)
    return stream


def _cancel(inbox: Inbox[Any]) -> None:
    inbox.abort(HedgerowError("canceled", "the iterator was closed before its end: read it before you close it"))


def _cancel_when_dropped(stream: object, inbox: Inbox[Any], sender: str | None) -> None:
    def on_dropped() -> None:
        if sender is not None and not (inbox.taken or inbox.was_awaited or inbox.has_ended):
            logger.warning("the result of %s() was dropped unread, which cancels the call: iterate over it", sender)
        _cancel(inbox)

    weakref.finalize(stream, call_on_loop, inbox.loop, on_dropped).atexit = False
