"""One stream of a watch or subscription as its consumer sees it, in a feed or alone."""

import asyncio
from abc import ABC, abstractmethod

from .._errors import HedgerowError
from .._runtime.clock import now
from .._runtime.timers import Timer
from .._transport.calls import Calls
from .._transport.connection import Connection
from .._transport.retry_rules import as_outage, is_transient
from .._transport.wire_errors import interrupted_error
from .freshness import StreamFreshness
from .pacer import Pacer

_MIN_REOPEN_DELAY = 0.05
"""Minimum seconds between two streams. A node that ends each stream at once must cause no busy loop."""
_FREE_WAITERS, _SECONDS_PER_WAITER = 1000, 0.0001
"""Each further waiter lengthens a back-off by twice the cost of its attempt. Else an outage would occupy a core."""


class Pause:
    """The time before the next streams. One timer serves all its waiters."""

    def __init__(self, seconds: float) -> None:
        self.seconds = seconds
        """By the rules of retries, so 0 in the first round over the addresses."""
        self._due_at = now() + max(_MIN_REOPEN_DELAY, seconds)
        self._waiters: list[asyncio.Future[None]] = []

    @property
    def is_over(self) -> bool:
        return now() >= self._due_at

    def wait(self, pacer: Pacer) -> asyncio.Future[None]:
        if not self._waiters:
            self._end_later(pacer)
        elif len(self._waiters) >= _FREE_WAITERS and self.seconds > 0:
            self._due_at += _SECONDS_PER_WAITER
        self._waiters.append(waiter := pacer.loop.create_future())
        return waiter

    def _end_later(self, pacer: Pacer) -> None:
        due_at = self._due_at
        Timer(due_at - now(), lambda: self._end(pacer) if self._due_at == due_at else self._end_later(pacer))

    def _end(self, pacer: Pacer) -> None:
        self._due_at = now()  # a timer may be a little early
        waiters, self._waiters = self._waiters, []
        for waiter in waiters:
            pacer.wake(waiter)


class StreamEnd:
    """The end of one or many streams. They share their pauses, so they resume together, in one feed."""

    def __init__(self, error: HedgerowError | None) -> None:
        self.error = error
        self.pauses: dict[int, Pause] = {}
        """The pause for each number of earlier failures."""


REOPEN = StreamEnd(None)
"""The end of a stream that has not failed. The next one opens at the same address, without a pause."""


def fail_streams(calls: Calls, connection: Connection, error: HedgerowError) -> StreamEnd:
    """Returns the end of the streams that have this error. It moves the address once for all of them."""
    if is_transient(as_outage(error)):
        calls.fail_over(connection)
    if error.code == "unavailable":
        connection.reconnect()  # another pod behind the address may reach the database
    return StreamEnd(error)


def task_error(address: str, task: asyncio.Task[None]) -> HedgerowError:
    """The error of streams whose task has ended before them. A program may cancel all tasks of its loop."""
    if task.cancelled():
        return interrupted_error(address, "its task was canceled")
    return HedgerowError("internal", f"the stream from {address} has failed ({task.exception()!r}): report this defect")


class StreamAttempt[Response](ABC):
    """Its consumer calls `take`, and awaits `wait` if that has nothing. So a canceled wait loses no response."""

    __slots__ = ("_end", "_next", "_pacer", "_waiter", "connection", "freshness", "had_heartbeat")

    def __init__(self, connection: Connection, pacer: Pacer, freshness: StreamFreshness) -> None:
        self.connection = connection
        self.freshness = freshness
        self.had_heartbeat = False
        """Whether a single stream would have had a heartbeat, which a feed does not pass on. Valid after the end."""
        self._pacer = pacer
        self._next: Response | None = None
        self._end: StreamEnd | None = None
        self._waiter: asyncio.Future[None] | None = None

    @abstractmethod
    def take(self) -> Response | StreamEnd | None:
        """Returns the next response, or after the last one the end. None if the consumer must wait."""

    def wait(self) -> asyncio.Future[None]:
        self._waiter = self._pacer.loop.create_future()
        return self._waiter

    @abstractmethod
    def avoid_feed(self) -> None:
        """Keeps later watches out of this stream's feed, since its node lacks the database."""

    def abort(self, end: StreamEnd) -> None:
        """Stops the stream, and drops its unread responses."""
        self._next = None
        self._stop()
        self.finish(end)

    def finish(self, end: StreamEnd) -> None:
        """Ends the stream after its unread responses."""
        self._end = end
        self._wake()

    @abstractmethod
    def _stop(self) -> None: ...

    def _wake(self) -> None:
        if self._waiter is not None:
            self._pacer.wake(self._waiter)
            self._waiter = None
