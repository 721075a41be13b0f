"""Watches of a key or a prefix. They continue at the next node without a gap or a repetition."""

import asyncio
import threading
from collections.abc import AsyncGenerator, Awaitable, Callable
from contextlib import aclosing, nullcontext
from typing import Generic, Self, TypeVar

from ._calls import Calls
from ._errors import HedgerowError
from ._freshness import StreamFreshness
from ._from_wire import entry_of
from ._gen.hedgerow.v1 import hedgerow_pb as pb
from ._resumed_stream import ResumedStream
from ._retry_rules import is_transient
from ._service import Service
from ._signal import Signal, ThreadSignal, any_signal, interrupted_by, polling
from ._types import Batch, Entry

Item = TypeVar("Item")

_NO_APPEND_ID = "-"
"""Id of the version that `no_append` overwrites. No stream can start after it."""


class AsyncWatch(Generic[Item]):
    """An iterator that starts at `async with`, or else at its first item. It ends with `close` or its `until`."""

    def __init__(self, start: Callable[[], Awaitable[AsyncGenerator[Item, None]]], calls: Calls, until: object) -> None:
        until = until.source if isinstance(until, ThreadSignal) else until
        if until is not None and not isinstance(until, asyncio.Event | threading.Event):
            raise TypeError(f"until is {type(until).__name__}: pass an Event, such as the `lost` of a lock")
        self._start = start
        self._calls = calls
        self._closed = Signal(lambda: _ended_error() if until is not None and until.is_set() else None)
        self._ends = [self._closed, until] if isinstance(until, Signal) else [self._closed]
        self._is_polled = until is not None and not isinstance(until, Signal)
        """Whether `until` is a plain event, which notifies no listeners."""
        self._reading = asyncio.Lock()
        self._items: AsyncGenerator[Item, None] | None = None

    async def __aenter__(self) -> Self:
        await self._open()
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> Item:
        try:
            with (
                any_signal(*self._ends, self._calls.closed) as stop,
                polling(self._closed) if self._is_polled else nullcontext(),
            ):
                async with self._reading, interrupted_by(stop):
                    item = await self._read()
                stop.raise_if_set()
                return item
        except HedgerowError:
            has_ended = any(end.is_set() for end in self._ends)
            await self.close()
            if has_ended:
                raise StopAsyncIteration from None
            raise

    async def close(self) -> None:
        """Ends the iteration, also in another task."""
        self._closed.abort(_ended_error())
        await self._close_stream()

    async def _close_stream(self) -> None:
        async with self._reading:
            if self._items is not None:
                await self._items.aclose()

    async def _read(self) -> Item:
        try:
            return await anext(await self._open())
        except asyncio.CancelledError:
            self._items = None  # it has ended the generator; the next read continues at the position
            raise

    async def _open(self) -> AsyncGenerator[Item, None]:
        if self._items is None:
            self._items = await self._start()
            self._calls.watches.add(self)
        return self._items


def _ended_error() -> HedgerowError:
    return HedgerowError("canceled", "the watch is closed")


class KeyWatch:
    """The position in a key's versions."""

    def __init__(self, calls: Calls, key: str, from_id: str | None) -> None:
        self._calls = calls
        self._key = key
        self._after = from_id
        self._newest: Entry | None = None
        self._is_established = False

    async def versions(self) -> AsyncGenerator[Entry, None]:
        """Sets the position, and returns the versions after it. Another call continues where the last one ended."""
        if self._after is None:
            newest = await self._read_newest()
            self._newest = newest[0] if newest else None
            self._after = next((entry.id for entry in newest if entry.id != _NO_APPEND_ID), "")
        return self._follow()

    async def _follow(self) -> AsyncGenerator[Entry, None]:
        def request() -> pb.WatchLogRequest:
            return pb.WatchLogRequest(key=self._key, from_id=self._after, heartbeats=True)

        while True:
            stream = ResumedStream(self._calls, Service.watch_log, request, is_established=self._is_established)
            try:
                async with aclosing(stream.responses()) as responses:
                    async for response in responses:
                        if isinstance(response, HedgerowError):
                            continue
                        self._is_established = True
                        if response.entry is not None and self._advance(entry := entry_of(response.entry)):
                            yield entry
            except HedgerowError as error:
                # A node refuses a version that no longer exists.
                if error.code != "invalid_argument" or self._newest is None or not self._after:
                    raise
                await self._skip_erased(self._newest)

    def _advance(self, entry: Entry) -> bool:
        """Returns whether the version is new."""
        if self._newest and (entry.timestamp, entry.id) <= (self._newest.timestamp, self._newest.id):
            return False
        self._newest = entry
        if entry.id != _NO_APPEND_ID:
            self._after = entry.id
        return True

    async def _skip_erased(self, last: Entry) -> None:
        """Continues after an erased version, such as a purge's. Raises `expired` if a later one may be missing."""
        newest = await self._read_newest()
        if any(entry.id != _NO_APPEND_ID for entry in newest) or not (newest or last.deleted):
            problem = f"versions of {self._key!r} after {self._after!r} may have been deleted"
            raise HedgerowError("expired", f"{problem}: start a new watch")
        self._after = ""

    async def _read_newest(self) -> list[Entry]:
        """Reads two versions, since at most one of them is from `no_append`."""
        response = await self._calls.call(Service.get, pb.GetRequest(key=self._key, limit=2), "read")
        self._is_established = True
        return [entry_of(entry) for entry in response.entries]


class PrefixWatch:
    """The position in the changes under a prefix."""

    def __init__(
        self, calls: Calls, prefix: str, cursor: str, *, timed: bool = False, is_established: bool = False
    ) -> None:
        """A `timed` watch also yields heartbeats. An established one outlasts any outage, as after a first batch."""
        self.fresh_until = 0.0
        """Time at which the last batch is too old for a mirror."""
        self._timed = timed
        self._is_established = is_established
        self._freshness = StreamFreshness()
        self._calls = calls
        self._prefix = prefix
        self._cursor = cursor
        self._state: tuple[str, bool, bool] | None = None
        """The part of the last batch that a heartbeat repeats."""
        self._outages = 0

    async def batches(self) -> AsyncGenerator[Batch, None]:
        """Returns whole batches. Another call continues where the last one ended."""
        return self._follow()

    async def _follow(self) -> AsyncGenerator[Batch, None]:
        entries: list[Entry] = []
        breaks = 0
        stream = ResumedStream(
            self._calls,
            Service.watch_prefix,
            self._request,
            is_established=self._is_established,
            responds_immediately=not self._cursor,
            error_of=self._outage_error_of,
        )
        async with aclosing(stream.responses()) as responses:
            async for response in responses:
                if isinstance(response, HedgerowError):
                    entries, breaks = [], breaks + 1
                    if breaks == 1 or not self._reports(response):
                        continue
                    code = "overloaded" if response.code == "overloaded" else "unavailable"
                    batch = Batch([], self._cursor, False, HedgerowError(code, response.message))
                else:
                    breaks = 0
                    entries.extend(map(entry_of, response.entries))
                    if response.partial:
                        continue
                    outage, elapsed = response.outage, response.elapsed
                    self.fresh_until = self._freshness.fresh_until(None if elapsed is None else elapsed.to_seconds())
                    error = None if outage is None else HedgerowError(outage.code, outage.message)
                    batch, entries = Batch(entries, response.cursor, response.synced, error), []
                state = (batch.cursor, batch.synced, batch.error is None)
                if batch.entries or state != self._state or self._timed:
                    self._cursor, self._state, self._is_established = batch.cursor, state, True
                    yield batch

    def _reports(self, error: HedgerowError) -> bool:
        """Whether a batch reports the error. Before the first batch, only a mirror needs to know why it waits."""
        if self._state is not None:
            return True
        return self._timed and (error.code == "overloaded" or (self._is_established and is_transient(error)))

    def _request(self) -> pb.WatchPrefixRequest:
        self._outages, self._freshness = 0, StreamFreshness()
        return pb.WatchPrefixRequest(prefix=self._prefix, cursor=self._cursor, heartbeats=True, timed=self._timed)

    def _outage_error_of(self, response: pb.WatchPrefixResponse) -> HedgerowError | None:
        """Fails the stream at the second consecutive outage, since another node may reach the database."""
        self._outages = 0 if response.outage is None else self._outages + 1
        return HedgerowError("unavailable", response.outage.message) if response.outage and self._outages > 1 else None
