"""Opens a broken stream again, at the next address."""

import asyncio
import math
from abc import ABC, abstractmethod
from collections.abc import Awaitable

from .._errors import HedgerowError
from .._runtime.clock import now
from .._transport.calls import LONGEST_PAUSE
from .._transport.connection import Connection
from .._transport.retry_rules import as_outage, is_transient
from .pending_headers import PendingHeaders
from .stream_attempt import REOPEN, Pause, StreamAttempt, StreamEnd, fail_streams
from .stream_kinds import TOPIC, StreamKind
from .streams import Streams

_MAX_UNAUTHENTICATED_REOPENS = 3
"""Maximum consecutive reopens after `unauthenticated`. A node ends the streams of a token that was replaced, and
each new stream reads the current token. An idle stream may be valid, and yet have no response."""


class ResumedStream[Response, Item](ABC):
    """The streams of one watch or subscription. A subclass has the position, and turns responses into items.

    Its consumer calls `take`, and awaits `wait` if that has nothing. Only `take` moves the position, so a canceled wait
    or a dropped response loses nothing.

    A watch gives up after the client's timeout, since the address may be wrong. It outlasts any outage once a node has
    responded, or if it `is_established` from the start.
    """

    def __init__(self, streams: Streams, kind: StreamKind[Response], *, is_established: bool = False) -> None:
        self.streams = streams
        self._kind = kind
        self._give_up_at: float | None = math.inf if is_established else None
        """None until the first stream opens."""
        self._has_reached_node = False
        """Whether a node has responded to this watch, which proves the address."""
        self._failures = 0
        """Transient errors since the last response."""
        self._early_breaks = 0
        """Streams in a row that have responded, and have broken within the longest pause after `_opened_at`."""
        self._opened_at = -math.inf
        self._token_refusals = 0
        """Errors `unauthenticated` since the last response."""
        self._attempt: StreamAttempt[Response] | None = None
        self._has_responded = False
        """Whether the present stream has had a response."""
        self._pause: Pause | None = None
        self._paused: asyncio.Future[None] | None = None
        self._next_connection: Connection | None = None
        """None: the client's current address."""
        self._headers: PendingHeaders | None = None
        """The headers of the next stream, if its token needs a thread."""

    @abstractmethod
    def take(self) -> Item | None:
        """Returns the next item, or None if the consumer must wait. Raises the error that ends the watch."""

    def try_start(self) -> bool:
        """Returns whether no later event can be missed. Otherwise the consumer must wait, and try again."""
        return True

    def try_read_position(self) -> bool:
        """Returns whether a suspended stream would continue at a fixed position. Otherwise wait, and try again."""
        return True

    def wait(self) -> Awaitable[None]:
        if self._attempt is not None:
            return self._attempt.wait()
        awaited = self._headers or self._pause
        assert awaited is not None
        self._paused = awaited.wait(self.streams.pacer)
        return self._paused

    def suspend(self) -> None:
        """Ends the present stream, and any `wait`. Another `take` continues at the position."""
        if self._paused is not None:
            self.streams.pacer.wake(self._paused)
        self._headers = None
        if self._attempt is not None:
            self._attempt.abort(REOPEN)
            self._forget_attempt(self._attempt)
        if self._give_up_at != math.inf:
            self._give_up_at = None

    def move_to(self, streams: Streams) -> None:
        """Continues on another event loop, after its own has closed."""
        self.streams, self._attempt, self._pause, self._paused = streams, None, None, None

    @abstractmethod
    def _begin_stream(self) -> object:
        """Returns the request of a new stream, with the position."""

    def _first_timeout(self) -> float | None:
        """Seconds for the first response of a stream. None if the node may have nothing to send."""
        return None

    def _take_response(self) -> Response | HedgerowError | None:
        """Returns each stream's responses, and its error when it breaks."""
        while True:
            if (attempt := self._attempt) is None:
                if self._pause is not None and not self._pause.is_over:
                    return None
                connection = self._next_connection or self.streams.calls.connection
                if connection.token.needs_thread and not self.streams.calls.closed.is_aborted:
                    self._headers = self._headers or PendingHeaders(self.streams.calls, connection)
                    if not self._headers.is_done:
                        return None
                try:
                    attempt = self._attempt = self._open(connection)
                except HedgerowError as error:  # as of the token function
                    return self._plan_retry(StreamEnd(error), error, connection)
            event = attempt.take()
            if not isinstance(event, StreamEnd):
                if event is not None and not self._has_responded:
                    self._note_response()
                return event
            self._forget_attempt(attempt)
            if event.error is not None:
                return self._plan_retry(event, event.error, attempt.connection)
            self._next_connection = attempt.connection

    def _leave_node(self, error: HedgerowError) -> None:
        """Fails the present stream after one of its responses."""
        assert self._attempt is not None
        self._attempt.avoid_feed()
        self._attempt.abort(fail_streams(self.streams.calls, self._attempt.connection, error))

    def _open(self, connection: Connection) -> StreamAttempt[Response]:
        if self._give_up_at is None:
            self._give_up_at = now() + self.streams.calls.timeout
        self._has_responded, self._pause, self._paused, self._next_connection = False, None, None, None
        self._opened_at = now()
        pending, self._headers = self._headers, None
        headers = None if pending is None else pending.result()
        return self.streams.open(connection, self._kind, self._begin_stream(), self._first_timeout(), headers)

    def _forget_attempt(self, attempt: StreamAttempt[Response]) -> None:
        self._attempt = None
        if attempt.had_heartbeat:
            self._note_heartbeat()

    def _note_response(self) -> None:
        self._has_responded = True
        self.streams.end_warning("overloaded")
        self.streams.end_warning("timeout")
        self._note_heartbeat()

    def _note_heartbeat(self) -> None:
        self._give_up_at, self._failures, self._token_refusals = math.inf, 0, 0
        self._has_reached_node = True

    def _plan_retry(self, end: StreamEnd, error: HedgerowError, connection: Connection) -> HedgerowError:
        """Sets the pause before the next stream, and returns the error. Raises it if it ends the watch."""
        calls = self.streams.calls
        error = as_outage(error) if self._has_reached_node else error
        failures = self._failures
        if self._has_responded and failures == 0:
            failures = self._early_breaks if now() < self._opened_at + LONGEST_PAUSE else 0
            self._early_breaks = failures + 1
        if failures not in end.pauses:
            end.pauses[failures] = Pause(calls.retry_delay(error, failures))
        self._pause = end.pauses[failures]
        if error.code == "unauthenticated" and self._may_try_token():
            self._token_refusals += 1
        elif not calls.closed.is_aborted and self._may_retry(error, connection, self._pause.seconds):
            self._failures += 1
        else:
            raise error.copy() from error.__cause__  # many streams may share the error
        return error

    def _may_try_token(self) -> bool:
        return self._token_refusals < _MAX_UNAUTHENTICATED_REOPENS

    def _may_retry(self, error: HedgerowError, connection: Connection, pause: float) -> bool:
        if error.code == "overloaded":
            self._give_up_at = math.inf  # the address is right
            self._has_reached_node |= error._is_from_node
            self.streams.warn_once("overloaded", "%s has refused a watch: %s", connection.address, error)
        elif error.code == "timeout" and not self._has_responded and self._kind is not TOPIC:
            self.streams.warn_once("timeout", "a watch has no response, and tries again: %s", error)
        assert self._give_up_at is not None
        return is_transient(error) and (pause == 0 or now() + pause < self._give_up_at)
