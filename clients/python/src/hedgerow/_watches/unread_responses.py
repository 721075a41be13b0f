"""Limits the memory of the responses that a client's feeds have read, and its consumers have not."""

from collections import OrderedDict
from typing import Any, Protocol

_MAX_UNREAD_BYTES = 24 * 1024 * 1024
"""Limit for all items of a client. Python's objects need more than a response counts, but less than twice as much."""
_ITEM_OVERHEAD = 16
"""Bytes that a shared response counts for each item, for the references between them."""


class ResponseReader(Protocol):
    def drop_if_oldest(self, response: UnreadResponse[Any]) -> None: ...


class UnreadResponse[Response]:
    """A response in the queues of one or many items."""

    __slots__ = ("readers", "size", "unread_by", "value")

    def __init__(self, value: Response, size: int, readers: list[ResponseReader]) -> None:
        self.value = value
        self.size = size
        self.readers = readers
        self.unread_by = len(readers)


class UnreadResponses:
    """Each response counts once, until its last item has taken or dropped it."""

    def __init__(self) -> None:
        self._bytes = 0
        self._responses: OrderedDict[UnreadResponse[Any], int] = OrderedDict()
        """The responses with their counted bytes, oldest first."""

    def add(self, response: UnreadResponse[Any]) -> None:
        """Counts a response that its items have queued. Above the limit, the items furthest behind drop theirs."""
        self._responses[response] = size = response.size + _ITEM_OVERHEAD * len(response.readers)
        self._bytes += size
        while self._bytes > _MAX_UNREAD_BYTES:
            oldest = next(iter(self._responses))
            for reader in oldest.readers:
                reader.drop_if_oldest(oldest)

    def release(self, response: UnreadResponse[Any]) -> None:
        """Called by each item that no longer has the response in its queue."""
        response.unread_by -= 1
        if response.unread_by == 0:
            self._bytes -= self._responses.pop(response)
