"""Opens a broken stream again, at the next address."""

import math
from collections.abc import AsyncGenerator, AsyncIterator, Callable
from contextlib import aclosing
from typing import Generic

from ._calls import Calls
from ._clock import now
from ._connection import Connection, Method
from ._errors import HedgerowError
from ._log import logger
from ._retry_rules import is_transient
from ._service import Request, Response
from ._timers import sleep

_MIN_REOPEN_DELAY = 0.05
"""Minimum seconds between two streams. A node that ends each stream at once must cause no busy loop."""
_MAX_UNAUTHENTICATED_REOPENS = 3
"""Maximum consecutive reopens after `unauthenticated`. A node ends the streams of a token that was replaced, and
each new stream reads the current token. An idle stream may be valid, and yet have no response."""


class ResumedStream(Generic[Request, Response]):
    """The streams of one watch. Each opens with a new `request()`, which has the watch's position.

    A watch gives up after the client's timeout, since the address may be wrong. It outlasts any outage once a node has
    responded, or if it `is_established` from the start. `error_of` may fail a stream after one of its responses.
    """

    def __init__(
        self,
        calls: Calls,
        method: Method[Request, AsyncIterator[Response]],
        request: Callable[[], Request],
        *,
        is_established: bool,
        responds_immediately: bool = False,
        error_of: Callable[[Response], HedgerowError | None] = lambda _: None,
    ) -> None:
        self._calls = calls
        self._method = method
        self._request = request
        self._responds_immediately = responds_immediately
        self._error_of = error_of
        self._give_up_at = math.inf if is_established else now() + calls.timeout
        self._failures = 0
        """Transient errors since the last response."""
        self._token_refusals = 0
        """Errors `unauthenticated` since the last response."""

    async def responses(self) -> AsyncGenerator[Response | HedgerowError, None]:
        """Yields each stream's responses, and its error when it breaks. Raises the error that ends the watch."""
        while True:
            connection, is_first = self._calls.connection, True
            try:
                async with aclosing(connection.stream(self._method, self._request(), self._first_timeout())) as stream:
                    async for response in stream:
                        self._give_up_at, self._failures, self._token_refusals = math.inf, 0, 0
                        if is_first:
                            is_first = self._calls.is_watch_limit_logged = False
                        yield response
                        if failure := self._error_of(response):
                            raise failure
            except HedgerowError as error:
                if (pause := self._pause_after(error, connection)) is None:
                    raise
                yield error
                await sleep(max(_MIN_REOPEN_DELAY, pause))

    def _first_timeout(self) -> float | None:
        """Seconds for the first response. A paused node must not use up the time of a watch that can give up."""
        if self._responds_immediately and self._give_up_at < math.inf:
            return self._calls.attempt_timeout(self._calls.timeout)
        return None

    def _pause_after(self, error: HedgerowError, connection: Connection) -> float | None:
        """Returns the seconds before the next stream, or None if the error ends the watch."""
        pause = self._calls.retry_delay(error, self._failures)
        if error.code == "unauthenticated" and self._token_refusals < _MAX_UNAUTHENTICATED_REOPENS:
            self._token_refusals += 1
            return pause
        if error.code == "overloaded":
            self._give_up_at = math.inf  # the address is right
            if not self._calls.is_watch_limit_logged:
                self._calls.is_watch_limit_logged = True
                logger.warning("%s has refused a watch: %s", connection.address, error)
        if not is_transient(error) or (pause > 0 and now() + pause >= self._give_up_at):
            return None
        self._calls.fail_over(connection)
        self._failures += 1
        return pause
