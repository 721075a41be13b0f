"""What a Python without the GIL needs in addition. With the GIL it costs nothing."""

import sys
from collections.abc import Iterator

from .threads import native_lock

IS_FREE_THREADED = "free-threading" in sys.version


def shared_iterator[Item](items: Iterator[Item]) -> Iterator[Item]:
    """Lets threads share an iterator that is written in C, such as a `map` of two others."""
    return _LockedIterator(items) if IS_FREE_THREADED else items


class _LockedIterator[Item](Iterator[Item]):
    def __init__(self, items: Iterator[Item]) -> None:
        self._items = items
        self._lock = native_lock(reentrant=True)  # a signal handler may read

    def __next__(self) -> Item:
        with self._lock:
            return next(self._items)
