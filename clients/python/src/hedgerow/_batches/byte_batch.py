"""Records or messages in the layout of an Arrow Binary column. All supported machines are little-endian."""

from array import array
from bisect import bisect_right
from collections.abc import Iterator
from itertools import accumulate

from .._errors import HedgerowError
from .._gen.hedgerow.v1 import hedgerow_pb as pb

MAX_BATCH_BYTES = 1_000_000
"""Maximum bytes of a sent batch's values and offsets, unless it has only one item. nginx accepts 1 MiB by default."""
_OFFSET_BYTES = 4
_MAX_ITEMS_BYTES = MAX_BATCH_BYTES - _OFFSET_BYTES
"""The same without the first offset, so each item counts with one offset."""


def offsets_of(batch: pb.ByteBatch) -> memoryview:
    """Returns a view of a received batch's offsets. Raises if they do not describe its values."""
    if len(batch.offsets) % _OFFSET_BYTES == 0:
        offsets = memoryview(batch.offsets or bytes(_OFFSET_BYTES)).cast("i")
        listed = offsets.tolist()
        if listed[0] == 0 and listed[-1] == len(batch.values) and listed == sorted(listed):
            return offsets
    raise invalid_response_error("invalid offsets")


def invalid_response_error(content: str) -> HedgerowError:
    return HedgerowError("internal", f"the node's response has {content}: check that no proxy changes it")


def items_of(values: bytes, offsets: memoryview) -> Iterator[bytes]:
    """Copies each item when it is read. Unlike a generator, the iterator survives a KeyboardInterrupt."""
    return map(values.__getitem__, map(slice, offsets, offsets[1:], strict=False))


class BatchBuffer:
    """Collects the items of the next batch. Any thread may add items while the loop takes them.

    It needs no lock, since each change of the list is atomic. `_bytes` only decides when the buffer is full: a race or
    a KeyboardInterrupt may falsify it until the next `take`, which measures the items itself.
    """

    __slots__ = ("_bytes", "_items", "_max_bytes", "_max_item_bytes")

    def __init__(self, max_item_bytes: int) -> None:
        self._max_item_bytes = max_item_bytes
        self._max_bytes = _MAX_ITEMS_BYTES
        self._items: list[bytes] = []
        self._bytes = 0

    def __len__(self) -> int:
        return len(self._items)

    @property
    def is_closed(self) -> bool:
        return self._max_item_bytes < 0

    def add(self, item: bytes) -> bool:
        """Returns False if the item is too large, or the buffer is full or closed."""
        size = len(item)
        total = self._bytes + size + _OFFSET_BYTES
        if size > self._max_item_bytes or (total > self._max_bytes and self._items):
            return False
        self._bytes = total
        self._items.append(item)
        return True

    def has_space(self, size: int) -> bool:
        return not self._items or self._bytes + size + _OFFSET_BYTES <= self._max_bytes

    def follow_advice(self, batch_bytes: int) -> None:
        """From now on the buffer is full at these bytes. 0: at the maximum."""
        self._max_bytes = min(batch_bytes or _MAX_ITEMS_BYTES, _MAX_ITEMS_BYTES)

    def take(self) -> tuple[pb.ByteBatch, int]:
        """Removes the items of one batch. Returns it with their number."""
        self._bytes = 0
        if not (items := self._items[:]):
            return pb.ByteBatch(), 0
        offsets = array("i", accumulate(map(len, items), initial=0))

        def bytes_of_first(count: int) -> int:
            return offsets[count] + _OFFSET_BYTES * count

        count = max(1, bisect_right(range(len(offsets)), _MAX_ITEMS_BYTES, key=bytes_of_first) - 1)
        del self._items[:count]
        self._bytes += bytes_of_first(len(items)) - bytes_of_first(count)
        return pb.ByteBatch(values=b"".join(items[:count]), offsets=offsets[: count + 1].tobytes()), count

    def close(self) -> None:
        """Refuses further items."""
        self._max_item_bytes = -1

    def drop(self) -> None:
        """Closes the buffer, and forgets its items."""
        self.close()
        self._items.clear()
