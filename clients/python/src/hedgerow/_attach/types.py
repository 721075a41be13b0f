"""The values that the handlers, tasks and observers of an attached process get."""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, overload

from .._types import Held
from .shards import shard_of

if TYPE_CHECKING:
    from .async_cluster import AsyncAttachedCluster
    from .cluster import AttachedCluster


@dataclass(frozen=True)
class Term[Event: threading.Event | asyncio.Event = threading.Event](Held[Event]):
    """One term of this process as leader. Pass it to a write as `fence`."""


@dataclass(frozen=True)
class Owned[Event: threading.Event | asyncio.Event = threading.Event](Held[Event]):
    """This process's ownership of a key. Pass it to a write as `fence`. `name` is the lock of the key's shard."""

    key: str


class _NodeProperty:
    """A property whose type depends on the type of the message's event."""

    @overload
    def __get__(
        self, message: Message[threading.Event] | StreamContext[threading.Event], owner: object
    ) -> AttachedCluster: ...
    @overload
    def __get__(
        self, message: Message[asyncio.Event] | StreamContext[asyncio.Event], owner: object
    ) -> AsyncAttachedCluster: ...
    def __get__(self, message: Any, owner: object) -> Any:
        return self if message is None else message._node


@dataclass(frozen=True)
class Message[Event: threading.Event | asyncio.Event = threading.Event]:
    """The context of a message. In asyncio its type is `Message[asyncio.Event]`."""

    lost: Event
    """Set when the sender stops waiting, and when the process loses the leadership, the key or its attachment."""
    id: str
    """All attempts of a message, and all receivers of a broadcast, have the same id."""
    attempt: int
    """Number of the attempt, from 1. If it is greater, a handler may have seen the message before."""
    sender: str
    """Address of the sending node."""
    timeout: float
    """Seconds from the call of the handler until the sender's timeout."""
    _node: object = field(repr=False, compare=False)

    node = _NodeProperty()
    """The client that has received the message."""


@dataclass(frozen=True)
class LeaderMessage[Event: threading.Event | asyncio.Event = threading.Event](Message[Event], Term[Event]):
    """The context of a message to the leader. Pass it to a write as `fence`, which raises `fenced` after the term.

    Example:
        def on_send(data: bytes, message: hedgerow.LeaderMessage) -> None:
            message.node.put("last-order", data.decode(), fence=message)
    """


@dataclass(frozen=True)
class KeyMessage[Event: threading.Event | asyncio.Event = threading.Event](Message[Event], Owned[Event]):
    """The context of a message to the owner of a key. For work that outlasts the handler, call `node.owned(key)`."""


@dataclass(frozen=True)
class StreamContext[Event: threading.Event | asyncio.Event = threading.Event]:
    """The context of a stream. In asyncio its type is `StreamContext[asyncio.Event]`."""

    lost: Event
    """Set when the sender has left, and when the process loses the leadership or its attachment."""
    id: str
    """The `id` of the metadata. All members of a stream see the same id."""
    metadata: Mapping[str, str] = field(hash=False)
    """The sender's data for the handler."""
    sender: str
    """Address of the node that has opened the stream."""
    _node: object = field(repr=False, compare=False)

    node = _NodeProperty()
    """The client that has received the stream."""


@dataclass(frozen=True)
class LeaderStreamContext[Event: threading.Event | asyncio.Event = threading.Event](StreamContext[Event], Term[Event]):
    """The context of a stream to the leader. Pass it to a write as `fence`, which raises `fenced` after the term.

    Example:
        def on_stream(messages: Iterator[bytes], context: hedgerow.LeaderStreamContext) -> Iterator[str]:
            for message in messages:
                yield context.node.put("last-order", message.decode(), fence=context).version
    """


@dataclass(frozen=True, slots=True)
class KeySet:
    """The keys of some shards. Use it as in `key in change.lost`. It is false if it has no shard."""

    _shards: frozenset[int]
    _shard_count: int

    def __contains__(self, key: str) -> bool:
        return shard_of(key, self._shard_count) in self._shards

    def __bool__(self) -> bool:
        return bool(self._shards)


@dataclass(frozen=True, slots=True)
class OwnedChange:
    """Keys that this process has gained or lost."""

    gained: KeySet
    lost: KeySet
