"""The streams that a feed can carry. Their responses become immutable values, which many consumers can share."""

import sys
from collections.abc import AsyncIterator, Callable, Sequence
from dataclasses import dataclass
from typing import Any, NamedTuple

from .._from_wire import entry_of
from .._gen.hedgerow.v1 import hedgerow_pb as pb
from .._transport.connection import Method
from .._transport.service import Service
from .._types import Entry, TopicMessage

_MAX_UNREAD_WATCH_BYTES = 1024 * 1024
"""Unread bytes above which a watch leaves its feed. The database keeps its versions, so it loses nothing."""
_MAX_UNREAD_TOPIC_BYTES = 4 * 1024 * 1024
"""The same for a subscription, which then loses messages. It is the size of a node's own buffer."""
_RESPONSE_OVERHEAD = 256
"""Bytes that an unread response and each of its entries count beyond their encoding, for their objects."""
MESSAGE_OVERHEAD = 64
"""The same for each message of a topic."""


class PrefixResponse(NamedTuple):
    entries: tuple[Entry, ...]
    cursor: str
    synced: bool
    partial: bool
    outage: pb.StreamFailure | None
    elapsed: float | None


class TopicResponse(NamedTuple):
    gap: bool
    messages: tuple[TopicMessage, ...]
    resume_token: str = ""
    resumed: bool = False


@dataclass(frozen=True, slots=True)
class StreamKind[Response]:
    field: Any
    """The name of its request in `FeedItem`, and of its response in `WatchFeedResponse`."""
    method: Method[Any, AsyncIterator[Any]]
    """The method of its single stream."""
    convert: Callable[[Any], Response]
    size_of: Callable[[Response, int], int]
    """Returns the bytes that an unread response counts. It gets the size of the encoding."""
    max_unread_bytes: int


def _versions_of(response: pb.WatchLogResponse) -> tuple[Entry, ...]:
    return () if response.entry is None else (entry_of(response.entry),)


def _prefix_response_of(response: pb.WatchPrefixResponse) -> PrefixResponse:
    entries = tuple(map(entry_of, response.entries))
    elapsed = None if response.elapsed is None else response.elapsed.to_seconds()
    return PrefixResponse(entries, response.cursor, response.synced, response.partial, response.outage, elapsed)


def _topic_response_of(response: pb.SubscribeResponse) -> TopicResponse:
    messages = tuple([TopicMessage(False, data) for data in response.data])
    return TopicResponse(response.gap, messages, response.resume_token, response.resumed)


def _size_of_entries(entries: Sequence[Entry], encoded: int) -> int:
    """One emoji makes Python store each character of its text in four bytes."""
    wide = sum(sys.getsizeof(entry.value) for entry in entries if not entry.value.isascii())
    return max(encoded, wide) + _RESPONSE_OVERHEAD * (1 + len(entries))


def _size_of_prefix_response(response: PrefixResponse, encoded: int) -> int:
    return _size_of_entries(response.entries, encoded)


def _size_of_topic_response(response: TopicResponse, encoded: int) -> int:
    return encoded + _RESPONSE_OVERHEAD + MESSAGE_OVERHEAD * len(response.messages)


KEY = StreamKind("log", Service.watch_log, _versions_of, _size_of_entries, _MAX_UNREAD_WATCH_BYTES)
PREFIX = StreamKind(
    "prefix", Service.watch_prefix, _prefix_response_of, _size_of_prefix_response, _MAX_UNREAD_WATCH_BYTES
)
TOPIC = StreamKind("topic", Service.subscribe, _topic_response_of, _size_of_topic_response, _MAX_UNREAD_TOPIC_BYTES)

KINDS_BY_FIELD: dict[str, StreamKind[Any]] = {"log": KEY, "prefix": PREFIX, "topic": TOPIC}
