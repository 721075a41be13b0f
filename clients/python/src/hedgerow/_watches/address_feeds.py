"""Decides whether the watches of one address travel in a feed."""

import math
from collections.abc import Mapping

from .._errors import HedgerowError
from .._log import logger
from .._runtime.clock import now
from .._transport.calls import Calls
from .._transport.connection import Connection
from .feed import Feed
from .pacer import Pacer
from .unread_responses import UnreadResponses

_FALLBACK_TIME = 60
"""Seconds of single streams after a refused feed. A proxy gets few feeds, and its correction is noticed soon."""
_MAX_FAILED_CHANGES = 3
"""Feeds in a row that end by a failed change, as behind a balancer whose nodes cannot reach each other."""


class AddressFeeds:
    """The feeds of one address. There is one for each token in use, since a feed belongs to its token."""

    def __init__(self, calls: Calls, connection: Connection, pacer: Pacer, unread: UnreadResponses) -> None:
        self._calls = calls
        self._connection = connection
        self._pacer = pacer
        self._unread = unread
        self._feeds: dict[str | None, Feed] = {}
        self._avoided: dict[str | None, Feed] = {}
        """The feeds that watches avoid. They take the new subscriptions, each of which would keep another feed open."""
        self._failed_changes = 0
        self._refused_until = -math.inf
        self.has_served = False

    @property
    def is_refused(self) -> bool:
        return now() < self._refused_until

    def open_feed(self, headers: Mapping[str, str], *, is_subscription: bool) -> Feed:
        """Returns the feed of the headers' token, which it opens if necessary. The caller must add an item."""
        token = headers.get("authorization")
        if is_subscription and token in self._avoided:
            return self._avoided[token]
        if token not in self._feeds:
            self._feeds[token] = Feed(self._calls, self._connection, headers, self._pacer, self._unread, self)
        return self._feeds[token]

    def on_refused(self, error: HedgerowError) -> None:
        if not self.is_refused:
            problem = "%s serves no feed, so for %d s each new watch or subscription gets a connection of its own: %s"
            logger.warning(problem, self._connection.address, _FALLBACK_TIME, error)
        self._refused_until, self._failed_changes = now() + _FALLBACK_TIME, 0

    def on_changed(self) -> None:
        self._failed_changes = 0

    def on_change_failed(self, error: HedgerowError) -> bool:
        self._failed_changes += 1
        if self._failed_changes < _MAX_FAILED_CHANGES:
            return False
        self.on_refused(error)
        return True

    def on_avoided(self, feed: Feed) -> None:
        """Behind a Service only a new feed can reach another pod. The feed keeps its items, so none has a gap."""
        if self._feeds.get(token := feed.headers.get("authorization")) is feed:
            self._avoided.setdefault(token, self._feeds.pop(token))

    def on_ended(self, feed: Feed) -> None:
        token = feed.headers.get("authorization")
        for feeds in self._feeds, self._avoided:
            if feeds.get(token) is feed:
                del feeds[token]
