"""What the watches, mirrors and subscriptions of a client share."""

import asyncio
from collections.abc import Mapping
from typing import Any

from .._log import logger
from .._runtime.event_poller import EventPoller
from .._transport.calls import Calls
from .._transport.connection import Connection
from .._transport.service import encode
from .address_feeds import AddressFeeds
from .pacer import Pacer
from .position_reads import PositionReads
from .single_stream import SingleStream
from .stream_attempt import StreamAttempt
from .stream_kinds import StreamKind
from .unread_responses import UnreadResponses

_MAX_ITEM_BYTES = 64 * 1024
"""A larger request goes alone. Only a wrong key or cursor is that large, and its refusal must not end a feed."""


class Streams:
    """It belongs to one event loop."""

    def __init__(self, calls: Calls) -> None:
        self.calls = calls
        self.pacer = Pacer(asyncio.get_running_loop())
        self.position_reads = PositionReads(calls)
        self.event_poller = EventPoller()
        self._unread = UnreadResponses()
        self._feeds: dict[Connection, AddressFeeds] = {}
        self._warned: set[str] = set()

    def open[Response](
        self,
        connection: Connection,
        kind: StreamKind[Response],
        request: Any,
        first_timeout: float | None,
        headers: Mapping[str, str] | None,
    ) -> StreamAttempt[Response]:
        """Starts one stream, in a feed if possible. `first_timeout` limits the wait for its first response.

        The caller must read the `headers` if the token needs a thread.
        """
        self.calls.closed.raise_if_set()
        if connection not in self._feeds:
            self._feeds[connection] = AddressFeeds(self.calls, connection, self.pacer, self._unread)
        feeds, size = self._feeds[connection], len(encode(request))
        if connection.shares_requests and not feeds.is_refused and size <= _MAX_ITEM_BYTES:
            headers = connection.headers() if headers is None else headers
            feed = feeds.open_feed(headers, is_subscription=kind.field == "topic")
            return feed.add(kind, request, size, first_timeout)
        return SingleStream(self.calls, connection, self.pacer, kind, request, first_timeout)

    def warn_once(self, code: str, message: str, *arguments: object) -> None:
        """Many streams with one cause share a warning, until `end_warning`."""
        if code not in self._warned:
            self._warned.add(code)
            logger.warning(message, *arguments)

    def end_warning(self, code: str) -> None:
        self._warned.discard(code)
