"""A watch or subscription in a feed."""

from collections import deque
from typing import Any, Protocol

from .._runtime.clock import now
from .._runtime.timers import Timer
from .._transport.connection import Connection
from .._transport.retry_rules import is_transient
from .freshness import StreamFreshness
from .pacer import Pacer
from .stream_attempt import REOPEN, StreamAttempt, StreamEnd
from .stream_kinds import StreamKind
from .unread_responses import UnreadResponse, UnreadResponses

_HEARTBEAT_INTERVAL = 8
"""Seconds after which a quiet stream gets a heartbeat. A feed that is busy with other items gets none."""


class ItemOwner(Protocol):
    """The part of a feed that its items use."""

    connection: Connection
    pacer: Pacer
    freshness: StreamFreshness
    unread: UnreadResponses
    heard_at: float
    heartbeats: int

    def remove(self, item: FeedItem[Any]) -> None: ...

    def avoid(self) -> None: ...


class FeedItem[Response](StreamAttempt[Response]):
    """It queues the responses that arrive while its consumer is busy. It has no task."""

    __slots__ = ("_feed", "_opened", "_unread", "_unread_bytes", "added_at", "first_response_timer", "id", "kind")

    def __init__(self, feed: ItemOwner, id: int, kind: StreamKind[Response]) -> None:
        super().__init__(feed.connection, feed.pacer, feed.freshness)
        self.id = id
        self.kind = kind
        self.added_at: float | None = None
        """Time of the response to its change. None if the delay of its `opened` does not measure the backlog."""
        self.first_response_timer: Timer | None = None
        self._feed = feed
        self._opened: tuple[float, int] | None = None
        """When the node opened this item, and the number of the feed's heartbeats until then."""
        self._unread: deque[UnreadResponse[Response]] = deque()
        self._unread_bytes = 0

    @property
    def is_full(self) -> bool:
        return self._unread_bytes > self.kind.max_unread_bytes

    def take(self) -> Response | StreamEnd | None:
        if (response := self._next) is not None:
            self._next = None
            return response
        if not self._unread:
            return self._end
        unread = self._unread.popleft()
        self._unread_bytes -= unread.size
        self._feed.unread.release(unread)
        return unread.value

    def finish(self, end: StreamEnd) -> None:
        if self._end is None and self._opened is not None:
            opened_at, heartbeats = self._opened
            feed = self._feed
            self.had_heartbeat = feed.heartbeats > heartbeats or feed.heard_at >= opened_at + _HEARTBEAT_INTERVAL
        self._cancel_timer()
        super().finish(end)

    def avoid_feed(self) -> None:
        self._feed.avoid()

    def mark_open(self) -> None:
        self._opened = now(), self._feed.heartbeats
        self.freshness.backlog = 0 if self.added_at is None else now() - self.added_at

    def offer(self, response: Response) -> bool:
        """Gives the response to a waiting consumer, whatever the limits. If it returns False, call `enqueue`."""
        self._cancel_timer()
        if self._waiter is None or self._waiter.done():
            return False
        self._next = response
        self._wake()
        return True

    def enqueue(self, response: UnreadResponse[Response]) -> None:
        self._unread.append(response)
        self._unread_bytes += response.size

    def drop_if_oldest(self, response: UnreadResponse[Any]) -> None:
        """Drops all unread responses if this is the first of them. The consumer resumes at its position."""
        if self._unread and self._unread[0] is response:
            self._stop()
            # A broken stream has left its address. A final error must follow the responses, so it is dropped too.
            if self._end is None or self._end.error is None or not is_transient(self._end.error):
                self.finish(REOPEN)

    def _stop(self) -> None:
        while self._unread:
            self._feed.unread.release(self._unread.popleft())
        self._unread_bytes = 0
        self._feed.remove(self)

    def _cancel_timer(self) -> None:
        if self.first_response_timer is not None:
            self.first_response_timer.cancel()
            self.first_response_timer = None
