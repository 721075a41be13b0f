"""Watches of a key or a prefix. They continue at the next node without a gap or a repetition."""

import math
from collections.abc import Awaitable
from datetime import datetime
from typing import Literal, NamedTuple

from .._errors import HedgerowError
from .._gen.hedgerow.v1 import hedgerow_pb as pb
from .._runtime.timers import time_limit
from .._transport.retry_rules import is_transient
from .._types import Batch, Entry
from .position_reads import NO_APPEND_ID
from .resumed_stream import ResumedStream
from .stream_kinds import KEY, PREFIX, PrefixResponse
from .streams import Streams


class _Version(NamedTuple):
    """An entry without its value, which thousands of watches must not keep."""

    timestamp: datetime
    id: str
    deleted: bool


def _version_of(entry: Entry) -> _Version:
    return _Version(entry.timestamp, entry.id, entry.deleted)


def _is_passed(version: _Version, last: _Version, after: str) -> bool:
    """Whether this is `last`, or an earlier version `-` or `after`. After a promotion other earlier ones are new."""
    if version.id == last.id:
        return version.timestamp == last.timestamp
    return version.id in (NO_APPEND_ID, after) and version.timestamp <= last.timestamp


class KeyWatch(ResumedStream[tuple[Entry, ...], Entry]):
    """The position in a key's versions."""

    def __init__(self, streams: Streams, key: str, from_id: str | None, initial: bool = False) -> None:
        super().__init__(streams, KEY)
        self._key = key
        self._after = from_id or ""
        self._version = ""
        """Version of the last entry. Empty after a node has refused the position."""
        self._position: Literal["unread", "known", "erased"] = "unread" if from_id is None else "known"
        self._newest: _Version | None = None
        self._reading: time_limit | None = None
        self._initial = initial
        self._current: Entry | None = None
        """With `initial`: the value at the start, until the consumer takes it."""

    def take(self) -> Entry | None:
        if (current := self._current) is not None:
            self._current = None
            return current
        while self._position == "known":
            try:
                response = self._take_response()
            except HedgerowError as error:
                # A node refuses a version that no longer exists.
                if error.code != "invalid_argument" or self._newest is None or not self._from_id:
                    raise
                self._position, self._pause = "erased", None
                break
            if response is None:
                break
            if not isinstance(response, HedgerowError) and response and self._advance(response[0]):
                return response[0]
        return None

    def try_start(self) -> bool:
        return self._initial or self._position != "unread"

    def try_read_position(self) -> bool:
        return self._position != "unread"

    def wait(self) -> Awaitable[None]:
        return super().wait() if self._position == "known" else self._read_position()

    def suspend(self) -> None:
        if self._reading is not None:
            self._reading.expire()
        super().suspend()

    @property
    def _from_id(self) -> str:
        """Start of the next stream. It names a key's only `-` row, so the node notices if that row is lost."""
        return self._after or self._version

    def _begin_stream(self) -> pb.WatchLogRequest:
        request = pb.WatchLogRequest(key=self._key, from_id=self._from_id, heartbeats=True)
        if self._after and self._newest and self._newest.id == NO_APPEND_ID:
            request.last_version = self._version  # so the node notices if this row is lost
        return request

    def _advance(self, entry: Entry) -> bool:
        """Returns whether the version is new."""
        version = _version_of(entry)
        if self._newest and _is_passed(version, self._newest, self._after):
            return False
        self._newest, self._version = version, entry.version
        if entry.id != NO_APPEND_ID:
            self._after = entry.id
        return True

    async def _read_position(self) -> None:
        try:
            async with time_limit(None) as self._reading:
                newest = await self.streams.position_reads.await_newest(self._key, self._may_read_again)
        except TimeoutError:  # by `suspend`
            return
        finally:
            self._reading = None
        if self._position == "erased":
            self._skip_erased(newest)
        else:
            self._newest = _version_of(newest[0]) if newest else None
            self._version = newest[0].version if newest else ""
            self._after = next((entry.id for entry in newest if entry.id != NO_APPEND_ID), "")
            self._current = newest[0] if self._initial and newest and not newest[0].deleted else None
        self._position = "known"
        self._note_heartbeat()

    async def _may_read_again(self, error: HedgerowError) -> bool:
        if self._position == "erased":
            return True
        may_start_late = self._initial or error.code == "overloaded"
        return may_start_late and await self.streams.position_reads.check_address()

    def _skip_erased(self, newest: list[Entry]) -> None:
        """Continues after an erased version, such as a purge's. Raises `expired` if a later one may be missing."""
        last = self._newest
        was_deleted = last is not None and last.deleted
        # An earlier version is the newest only after a restore or promotion.
        may_have_gap = any(entry.id != NO_APPEND_ID or (last and entry.timestamp < last.timestamp) for entry in newest)
        if (self._after and may_have_gap) or not (newest or was_deleted):
            problem = f"versions of {self._key!r} after {self._from_id!r} may have been deleted"
            raise HedgerowError("expired", f"{problem}: start a new watch")
        self._after = self._version = ""


class PrefixWatch(ResumedStream[PrefixResponse, Batch]):
    """The position in the changes under a prefix. Its items are whole batches."""

    def __init__(
        self, streams: Streams, prefix: str, cursor: str, *, timed: bool = False, is_established: bool = False
    ) -> None:
        """A `timed` watch also yields heartbeats. An established one outlasts any outage, as after a first batch."""
        super().__init__(streams, PREFIX, is_established=is_established)
        self.fresh_until = 0.0
        """Time at which the last batch is too old for a mirror."""
        self._timed = timed
        self._is_established = is_established
        self._prefix = prefix
        self._cursor = cursor
        self._state: tuple[str, bool, bool] | None = None
        """The part of the last batch that a heartbeat repeats."""
        self._entries: list[Entry] = []
        """The entries of the present stream's `partial` responses."""
        self._breaks = 0
        """Broken streams since the last response."""
        self._outages = 0
        """Consecutive responses with an outage."""
        self._first: Batch | None = None
        """The batch that has fixed the position, until the consumer takes it."""

    def try_read_position(self) -> bool:
        self._first = self.take()
        return self._first is not None

    def take(self) -> Batch | None:
        if (first := self._first) is not None:
            self._first = None
            return first
        while (response := self._take_response()) is not None:
            batch = self._batch_after(response) if isinstance(response, HedgerowError) else self._batch_of(response)
            if batch is None:
                continue
            state = (batch.cursor, batch.synced, batch.error is None)
            if batch.entries or state != self._state or self._timed:
                self._cursor, self._state = batch.cursor, state
                return batch
        return None

    def _begin_stream(self) -> pb.WatchPrefixRequest:
        self._entries, self._outages = [], 0
        return pb.WatchPrefixRequest(prefix=self._prefix, cursor=self._cursor, heartbeats=True, timed=self._timed)

    def _first_timeout(self) -> float | None:
        """A paused node must not use up the time of a watch that can give up."""
        calls = self.streams.calls
        return None if self._cursor or self._give_up_at == math.inf else calls.attempt_timeout(calls.timeout)

    def _batch_of(self, response: PrefixResponse) -> Batch | None:
        self._breaks = 0
        self._count_outage(response)
        self._entries.extend(response.entries)
        if response.partial:
            return None
        assert self._attempt is not None
        self.fresh_until = self._attempt.freshness.fresh_until(response.elapsed)
        error = None if response.outage is None else HedgerowError(response.outage.code, response.outage.message)
        entries, self._entries = self._entries, []
        return Batch(entries, response.cursor, response.synced, error)

    def _batch_after(self, error: HedgerowError) -> Batch | None:
        self._entries, self._breaks = [], self._breaks + 1
        if self._breaks == 1 or not self._reports(error):
            return None
        code = "overloaded" if error.code == "overloaded" else "unavailable"
        return Batch([], self._cursor, False, HedgerowError(code, error.message))

    def _reports(self, error: HedgerowError) -> bool:
        """Whether a batch reports the error. Before the first batch, only a mirror needs to know why it waits."""
        if self._state is not None:
            return error.code != "unauthenticated"  # a replaced token is no outage, and a wrong one ends the watch
        return self._timed and (error.code == "overloaded" or (self._is_established and is_transient(error)))

    def _count_outage(self, response: PrefixResponse) -> None:
        """Fails the stream at the second consecutive outage, since another node may reach the database."""
        self._outages = 0 if response.outage is None else self._outages + 1
        if response.outage is not None and self._outages > 1:
            self._leave_node(HedgerowError("unavailable", response.outage.message))
