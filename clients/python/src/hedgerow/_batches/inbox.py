"""The items that have arrived, until the program reads them."""

import asyncio
from collections import deque
from collections.abc import AsyncIterator, Callable, Coroutine, Iterator
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass
from typing import Any

from .._errors import HedgerowError, closed_error
from .._runtime.fork import ForkGuard
from .._runtime.free_threading import shared_iterator
from .._runtime.signal import Signal, interrupted_by
from .._runtime.wakeup import Wakeup
from .._transport.calls import Calls


@dataclass(eq=False, slots=True)
class _Batch[Item]:
    items: Iterator[Item]
    start: int
    """Bytes of all earlier batches."""


class Inbox[Item]:
    """The loop adds whole batches, and any thread takes single items. Other methods belong to the loop.

    A batch stays until its last item was taken, and a wait takes nothing. So an interrupted read loses no item.
    """

    def __init__(self) -> None:
        self.fork_guard = ForkGuard.of_this_process()
        self.loop = asyncio.get_running_loop()
        self.changed = Wakeup()
        self.stopped = Signal()
        """Set when no more items are wanted."""
        self.taken = 0
        """Number of the items that the program has taken."""
        self.was_awaited = False
        """Whether the program has ever waited for an item."""
        self.has_ended = False
        self.error: BaseException | None = None
        """Follows the last item."""
        self._batches: deque[_Batch[Item]] = deque()
        self._added_bytes = 0

    @property
    def batch_count(self) -> int:
        return len(self._batches)

    @property
    def unread_bytes(self) -> int:
        """Includes the whole batch that the program is reading."""
        try:
            return self._added_bytes - self._batches[0].start
        except IndexError:
            return 0

    def take(self) -> Item | None:
        """Returns None if no item is there."""
        while True:
            try:
                batch = self._batches[0]
            except IndexError:
                return None
            if (item := next(batch.items, None)) is not None:
                self.taken += 1
                return item
            with suppress(ValueError):  # another reader was first
                self._batches.remove(batch)
            self.changed.notify()

    def is_complete(self) -> bool:
        """Whether all items were taken. Raises the error that follows them. Any thread may call it."""
        if not self.has_ended or self._batches:
            return False
        if self.error is not None:
            raise self.error
        return True

    async def wait_for_items(self) -> None:
        """Also returns at the end."""
        self.was_awaited = True
        self.changed.notify()  # a KeyboardInterrupt may have cut `take` short
        await self.changed.until(lambda: self._batches or self.has_ended)

    def add(self, items: Iterator[Item], size: int = 0) -> None:
        if not self.has_ended:
            self._batches.append(_Batch(shared_iterator(items), self._added_bytes))
            self._added_bytes += size
            self.changed.notify()

    def end(self, error: BaseException | None = None) -> None:
        """Only the first end counts."""
        if not self.has_ended:
            self.error, self.has_ended = error, True
            self.changed.notify()

    def fail(self, error: BaseException) -> None:
        """Stops the source. The error follows the items that have arrived."""
        self.end(error)
        self.stopped.abort(HedgerowError("canceled", "no more items are wanted"))

    def abort(self, error: HedgerowError) -> None:
        """Stops the source. The error takes the place of the unread items."""
        if self._batches:
            self.error, self.has_ended = error, True
            self._batches.clear()
            self.changed.notify()
        self.fail(error)

    @asynccontextmanager
    async def filling(self) -> AsyncIterator[None]:
        """Runs the block until `stopped`, and ends the inbox with the block's outcome."""
        try:
            async with interrupted_by(self.stopped):
                yield
        except Exception as error:
            self.end(error)
        except asyncio.CancelledError:
            self.end(closed_error())
            raise
        self.end()


def start_inbox[Item](calls: Calls, fill: Callable[[Inbox[Item]], Coroutine[Any, Any, None]]) -> Inbox[Item]:
    """Returns an inbox that a task fills. A closing client stops it, and waits for the task's last calls."""
    inbox = Inbox[Item]()
    calls.closing.raise_if_set()

    def stop(_: object = None) -> None:
        calls.closing.remove_listener(stop)
        inbox.fail(closed_error())

    async def fill_unless_stopped() -> None:
        if not inbox.stopped.is_set():  # `filling` cannot skip its block
            await fill(inbox)

    calls.closing.add_listener(stop)
    calls.start_awaited_task(fill_unless_stopped()).add_done_callback(stop)
    return inbox
