"""A live copy of the keys under a prefix."""

import asyncio
import threading
from collections.abc import ItemsView, Iterator, Mapping, ValuesView
from contextlib import aclosing, suppress
from typing import Self

from ._calls import Calls
from ._claim import logger
from ._clock import backoff
from ._errors import HedgerowError
from ._fork import check_process
from ._signal import Signal, interrupted_by
from ._tasks import BackgroundGroup
from ._types import Entry
from ._watches import PrefixWatch


class Mirror(Mapping[str, Entry]):
    """A read-only mapping from whole keys to their newest versions. Any thread may read it, without a request."""

    def __init__(self, calls: Calls, prefix: str, group: BackgroundGroup) -> None:
        self.synced = False
        """False while the copy may be out of date. It then keeps its entries."""
        self.error: HedgerowError | None = None
        """The reason why the copy is not synced."""
        self._calls = calls
        self._prefix = prefix
        self._entries: dict[str, Entry] = {}
        self._lock = threading.Lock()  # no reader sees half a transaction
        self._opened = asyncio.get_running_loop().create_future()
        self._background = group.start(self._run)

    def __getitem__(self, key: str) -> Entry:
        check_process()
        with self._lock:
            return self._entries[key]

    def __iter__(self) -> Iterator[str]:
        return iter(self.snapshot())

    def __len__(self) -> int:
        check_process()
        with self._lock:
            return len(self._entries)

    def __repr__(self) -> str:
        return f"<Mirror of {self._prefix!r}: {len(self)} keys, synced={self.synced}>"

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def items(self) -> ItemsView[str, Entry]:
        return self.snapshot().items()

    def values(self) -> ValuesView[Entry]:
        return self.snapshot().values()

    def snapshot(self) -> dict[str, Entry]:
        """Returns the entries of one moment. Between two other reads a key may disappear."""
        check_process()
        with self._lock:
            return self._entries.copy()

    def close(self) -> None:
        """Stops the updates. Closing the client does the same."""
        self._background.stop()

    async def _run(self, stopping: Signal) -> None:
        with suppress(HedgerowError):
            async with interrupted_by(stopping):
                await self._follow_forever()
        self.synced, self.error = False, stopping.reason
        if stopping.reason and not self._opened.done():
            self._opened.set_exception(stopping.reason)

    async def _follow_forever(self) -> None:
        failures = 0
        while True:
            try:
                await self._follow()
            except HedgerowError as error:
                if not self._opened.done() and error.code != "expired":
                    self._opened.set_exception(error)
                    return
                failures = 0 if self.synced else failures + 1
                self._fail(error)
            await asyncio.sleep(backoff(failures, 0.05, 5))

    async def _follow(self) -> None:
        """Begins without a cursor. The first synced state replaces all entries."""
        changes: dict[str, Entry] = {}
        is_first = True
        async with aclosing(await PrefixWatch(self._calls, self._prefix, "").batches()) as batches:
            async for batch in batches:
                changes.update((entry.key, entry) for entry in batch.entries)
                if batch.error is not None:
                    self._fail(batch.error)
                elif batch.synced:
                    self._apply(changes, replace=is_first)
                    changes, is_first = {}, False

    def _apply(self, changes: Mapping[str, Entry], *, replace: bool) -> None:
        with self._lock:
            if replace:
                self._entries.clear()
            for key, entry in changes.items():
                if entry.deleted:
                    self._entries.pop(key, None)
                else:
                    self._entries[key] = entry
        self.synced, self.error = True, None
        if not self._opened.done():
            self._opened.set_result(None)

    def _fail(self, error: HedgerowError) -> None:
        if self.error is None or self.error.code != error.code:
            logger.warning("the mirror of %r is out of date, and tries again: %s", self._prefix, error)
        self.synced, self.error = False, error


async def open_mirror(calls: Calls, prefix: str, group: BackgroundGroup, timeout: float) -> Mirror:
    """Returns the mirror when it is synced."""
    mirror = Mirror(calls, prefix, group)
    try:
        async with asyncio.timeout(timeout):
            await mirror._opened
    except BaseException as error:
        mirror.close()
        if isinstance(error, TimeoutError):
            message = f"the mirror of {prefix!r} was not synced in time: see that the node runs, or raise the timeout"
            raise mirror.error or HedgerowError("timeout", message) from None
        raise
    return mirror
