"""A subscription to a topic. It continues at the next node, after a gap unless its node has stopped as planned."""

import math
from collections.abc import Iterator

from .._errors import HedgerowError
from .._gen.hedgerow.v1 import hedgerow_pb as pb
from .._runtime.clock import now
from .._transport.calls import has_time_for_retry, share_of
from .._transport.connection import Connection
from .._transport.retry_rules import is_transient
from .._types import TopicMessage
from .resumed_stream import ResumedStream
from .stream_kinds import TOPIC, TopicResponse
from .streams import Streams

_GAP = TopicMessage(gap=True, data=b"")


class Subscription(ResumedStream[TopicResponse, TopicMessage]):
    """The first response of each stream is a confirmation. Until the first of them, it fails like a read."""

    def __init__(self, streams: Streams, topic: str) -> None:
        super().__init__(streams, TOPIC)
        self._topic = topic
        self.is_confirmed = False
        self._is_resuming = False
        """Whether the next response is a further confirmation."""
        self._interrupted_at = 0.0
        self._resume_token = ""
        """The token of the last response, which only a stopping node sends."""
        self._messages: Iterator[TopicMessage] = iter(())
        """The rest of the last response."""

    def take(self) -> TopicMessage | None:
        while (message := next(self._messages, None)) is None:
            if not self._read():
                return None
        return message

    def try_start(self) -> bool:
        while not self.is_confirmed:
            if not self._read():
                return False
        return True

    def _begin_stream(self) -> pb.SubscribeRequest:
        if not self._is_resuming:
            self._interrupted_at = now()
        self._is_resuming = self.is_confirmed
        token = self._resume_token or None
        return pb.SubscribeRequest(topic=self._topic, heartbeats=True, resumable=True, resume_token=token)

    def _first_timeout(self) -> float | None:
        if self.is_confirmed or self._give_up_at is None:
            return None
        return share_of(max(0.001, self._give_up_at - now()))

    def _read(self) -> bool:
        """Returns False if the consumer must wait."""
        response = self._take_response()
        if isinstance(response, TopicResponse):
            has_gap = response.gap or (self._is_resuming and not response.resumed)
            self._resume_token = response.resume_token
            self._messages = iter((_GAP, *response.messages) if has_gap else response.messages)
            self._is_resuming = False
        return response is not None

    def _note_response(self) -> None:
        self.is_confirmed = True
        self.streams.end_warning("outage")
        super()._note_response()

    def _note_heartbeat(self) -> None:
        if self.is_confirmed:
            super()._note_heartbeat()

    def _may_try_token(self) -> bool:
        return self.is_confirmed and super()._may_try_token()

    def _may_retry(self, error: HedgerowError, connection: Connection, pause: float) -> bool:
        if not self.is_confirmed:
            return is_transient(error) and has_time_for_retry(pause, self._give_up_at or math.inf)
        self._log_outage(error)
        return super()._may_retry(error, connection, pause)

    def _log_outage(self, error: HedgerowError) -> None:
        is_outage = self._is_resuming and is_transient(error) and error.code != "overloaded"
        if is_outage and now() - self._interrupted_at >= self.streams.calls.timeout:
            self.streams.warn_once("outage", "subscriptions have no node, and miss messages: trying again: %s", error)
