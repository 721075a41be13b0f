"""The iterator of a watch or subscription."""

import asyncio
import weakref
from collections.abc import Callable
from contextlib import suppress
from typing import Any, Self

from .._errors import HedgerowError
from .._runtime.clock import now
from .._runtime.fork import ForkGuard
from .._runtime.per_loop import PerLoop
from .._runtime.program_waits import Until, until_of
from .._runtime.signal import Signal
from .resumed_stream import ResumedStream
from .streams import Streams
from .subscription import Subscription

_TIME_SLICE = 0.005
"""Seconds after which a consumer with unread items gives other tasks a turn, such as the renewals of leases."""


class AsyncWatch[Item]:
    """An iterator that ends with `close`, its `async with` block, or its `until`.

    Within `async with` a canceled read, as by `wait_for`, changes nothing. Without it, the node stops sending
    until the next read, and the watch then continues at its position.
    """

    def __init__(
        self, create: Callable[[Streams], ResumedStream[Any, Item]], streams: PerLoop[Streams], until: object
    ) -> None:
        self._create = create
        self._streams = streams
        self._until = until_of(until)
        self._is_entered = False
        self._is_closed = False
        self._reading = asyncio.Lock()
        self._reader: _Reader[Item] | None = None
        self._finalizer: weakref.finalize[Any, Any] | None = None
        self._slice_ends_at = 0.0
        self._is_awaited = False
        """Whether a read waits for the start."""
        self._starting: asyncio.Task[None] | None = None
        """Reads the position at the watch's creation."""
        self._may_start_late = False
        self._start_error: HedgerowError | None = None

    def _start_now(self, *, may_start_late: bool) -> asyncio.Task[None] | None:
        """Reads the position in the returned task. Without a running loop, the watch starts at its first use."""
        try:
            asyncio.get_running_loop()
        except RuntimeError:
            return None
        self._may_start_late = may_start_late
        self._starting = self._streams.get().calls.start_task(self._read_position())
        return self._starting

    async def _read_position(self) -> None:
        """Leaves the node unless a read waits. So a watch that is never iterated holds nothing there."""
        try:
            stream = await self._open()
            try:
                while not self._has_ended(stream) and not stream.try_read_position():
                    await stream.wait()
            finally:
                if self._is_stopped():
                    self._stop_reader()
                elif not self._is_awaited:
                    stream.suspend()
        except HedgerowError as error:
            self._start_error = error
            self._stop_reader()
        finally:
            self._starting = None

    async def _open_started(self) -> ResumedStream[Any, Item]:
        if self._starting is not None and self._starting.get_loop() is asyncio.get_running_loop():
            await asyncio.wait([self._starting])  # a canceled read must not cancel the start
        if (error := self._start_error) is not None and not self._is_stopped():
            self._close()
            raise error
        return await self._open()

    async def __aenter__(self) -> Self:
        if self._may_start_late:  # the start may wait out an outage
            self._is_entered = True
            return self
        try:
            async with self._reading:
                stream = await self._open_started()
                while not self._has_ended(stream) and not stream.try_start():
                    await stream.wait()
            if isinstance(stream, Subscription) and not stream.is_confirmed:
                problem = "the subscription has ended before a node confirmed it"
                raise HedgerowError("canceled", f"{problem}: check its `until`, and that the node runs")
        except BaseException:  # no `__aexit__` follows
            self._close()
            raise
        self._is_entered = True
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> Item:
        async with self._reading:
            self._is_awaited = True
            try:
                stream = await self._open_started()
            finally:
                self._is_awaited = False
            try:
                if now() > self._slice_ends_at:
                    await stream.streams.pacer.yield_turn()
                    self._slice_ends_at = now() + _TIME_SLICE
                while not self._has_ended(stream):
                    if (item := stream.take()) is not None:
                        return item
                    await stream.wait()
                    self._slice_ends_at = now() + _TIME_SLICE
            except asyncio.CancelledError:
                if not self._is_entered:  # the task's exception may keep this iterator alive for long
                    stream.suspend()
                raise
            except HedgerowError:
                if not self._is_stopped():
                    self._close()
                    raise
            self._close()
            raise StopAsyncIteration

    async def close(self) -> None:
        """Ends the iteration, also in another task."""
        self._close()

    async def aclose(self) -> None:
        """The same as `close`, for `contextlib.aclosing` and for servers that expect an async generator."""
        self._close()

    def _close(self) -> None:
        self._is_closed = True
        self._stop_reader()

    def _stop_reader(self) -> None:
        if self._reader is not None and self._finalizer is not None and self._finalizer.detach():
            self._reader.close()

    def _is_stopped(self) -> bool:
        """Whether the program has ended the iteration."""
        return self._is_closed or self._was_until_set()

    def _was_until_set(self) -> bool:
        has_noticed_until = self._reader is not None and self._reader.has_noticed_until
        return has_noticed_until or (self._until is not None and self._until.is_set())

    def _has_ended(self, stream: ResumedStream[Any, Item]) -> bool:
        """Raises if the client is closed, or its close has ended the program's waits."""
        if self._is_stopped():
            return True
        stream.streams.calls.closed.raise_if_set()
        if self._reader is not None:
            self._reader.waits_ended.raise_if_set()
        return False

    async def _open(self) -> ResumedStream[Any, Item]:
        streams = self._streams.get()
        if self._reader is None:
            await streams.pacer.admit()  # a program may start thousands of watches in one turn
            return self._start(self._create(streams))
        stream = self._reader.stream
        if stream.streams is streams or self._is_stopped():
            return stream
        if not stream.streams.pacer.loop.is_closed():
            raise RuntimeError("the watch belongs to another event loop: start a new watch on this loop")
        self._stop_reader()
        stream.move_to(streams)
        return self._start(stream)

    def _start(self, stream: ResumedStream[Any, Item]) -> ResumedStream[Any, Item]:
        self._reader = _Reader(stream, self._until)
        self._finalizer = weakref.finalize(self, self._reader.close_soon)
        self._finalizer.atexit = False
        self._slice_ends_at = now() + _TIME_SLICE
        return stream


class _Reader[Item]:
    """The part of an iterator that the client refers to. So an abandoned iterator is collected, and closes this."""

    def __init__(self, stream: ResumedStream[Any, Item], until: Until) -> None:
        self.stream = stream
        self._fork_guard = ForkGuard.of_this_process()
        self.has_noticed_until = False
        """A plain event may be cleared again."""
        self._until = until
        self.waits_ended = stream.streams.calls.waits.ended
        self.waits_ended.add_listener(self.close)
        stream.streams.calls.closed.add_listener(self.close)
        if isinstance(until, Signal):
            until.add_listener(self._notice_until)
        elif until is not None:
            stream.streams.event_poller.add(self._notice_until, until)

    def close(self) -> None:
        streams = self.stream.streams
        streams.calls.closed.remove_listener(self.close)
        self.waits_ended.remove_listener(self.close)
        if isinstance(self._until, Signal):
            self._until.remove_listener(self._notice_until)
        if not streams.pacer.loop.is_closed() and not self._fork_guard.is_inherited:
            streams.event_poller.remove(self._notice_until)
            self.stream.suspend()

    def close_soon(self) -> None:
        """Any thread may call it, between any two lines."""
        if not self._fork_guard.is_inherited:
            with suppress(RuntimeError):  # the loop has closed, and its streams with it
                self.stream.streams.pacer.loop.call_soon_threadsafe(self.close)

    def _notice_until(self) -> None:
        self.has_noticed_until = True
        self.close()
