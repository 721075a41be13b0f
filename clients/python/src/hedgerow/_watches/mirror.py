"""A live copy of the keys under a prefix."""

import asyncio
import math
from collections.abc import ItemsView, Iterator, Mapping, ValuesView
from contextlib import suppress
from typing import Self

from .._errors import HedgerowError
from .._log import logger
from .._runtime.clock import backoff, now
from .._runtime.fork import ForkGuard
from .._runtime.signal import Signal, interrupted_by
from .._runtime.timers import Timer, sleep, time_limit
from .._tasks import BackgroundGroup
from .._types import Entry, MirrorChange
from .freshness import MAX_LAG
from .mirror_callbacks import FIRST_PAUSE, LONGEST_PAUSE, MirrorCallbacks
from .mirror_entries import MirrorEntries
from .streams import Streams
from .watches import PrefixWatch

FIRST_COPY_TIMEOUT = 30
"""Default seconds for a mirror's first copy. A large prefix needs longer than a call."""
_MAX_PREFIX_BYTES = 4096
"""The nodes' limit for a prefix."""


class Mirror(Mapping[str, Entry]):
    """A read-only mapping from whole keys to their newest versions. Any thread may read it, without a request."""

    def __init__(
        self,
        streams: Streams,
        prefix: str,
        group: BackgroundGroup,
        callbacks: MirrorCallbacks,
        *,
        in_background: bool = False,
    ) -> None:
        self._fork_guard = ForkGuard.of_this_process()
        self._callbacks = callbacks
        self._reported_codes: set[str] = set()
        """The codes that `on_error` has got since the copy was last synced."""
        self._has_copy = False
        self._in_background = in_background
        self._error: HedgerowError | None = None
        self._fresh_until = math.inf
        """Time at which the copy is too old, unless another batch is synced."""
        self._lag_timer: Timer | None = None
        self._streams = streams
        self._prefix = prefix
        self._entries = MirrorEntries()
        self._opened = asyncio.get_running_loop().create_future()
        """Done when no caller waits for the first copy."""
        if in_background:
            self._opened.set_result(None)
        self._background = group.start(self._run)

    @property
    def synced(self) -> bool:
        """Whether the copy is at most 5 seconds behind the cluster. If not, it keeps its last entries."""
        return self.error is None

    @property
    def error(self) -> HedgerowError | None:
        """The reason why the copy is not synced."""
        if not self._has_copy:
            problem = f"the mirror of {self._prefix!r} has no copy yet"
            return self._error or HedgerowError("unavailable", f"{problem}: wait until it is synced")
        is_late = now() >= self._fresh_until  # no timer has run yet after a pause
        return self._error or (self._lag_error() if is_late else None)

    def __getitem__(self, key: str) -> Entry:
        self._fork_guard.check()
        return self._entries[key]

    def __iter__(self) -> Iterator[str]:
        return iter(self.snapshot())

    def __len__(self) -> int:
        self._fork_guard.check()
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
        """Returns the entries of one moment. Between two separate reads, a key may disappear."""
        self._fork_guard.check()
        return self._entries.copy()

    def close(self) -> None:
        """Stops the updates and the callbacks. Closing the client does the same, but first calls `on_error`."""
        self._callbacks.mute()
        self._background.stop()

    @property
    def _is_open(self) -> bool:
        """Whether the program gets this mirror. Before that, `open_mirror` reports the first copy or the error."""
        return self._has_copy or self._in_background

    async def _run(self, stopping: Signal) -> None:
        with suppress(HedgerowError):
            async with interrupted_by(stopping):
                await self._follow_forever()
        self._error = stopping.reason
        self._set_fresh_until(math.inf)
        if stopping.reason and not self._opened.done():
            self._opened.set_exception(stopping.reason)
        elif stopping.reason and self._is_open:
            self._callbacks.report(stopping.reason.copy())
        await self._callbacks.close()

    async def _follow_forever(self) -> None:
        failures = 0
        while True:
            try:
                await self._follow()
            except HedgerowError as error:
                if not self._opened.done() and error.code != "expired":
                    self._opened.set_exception(error)
                    return
                failures = 0 if self._error is None else failures + 1
                self._fail(error)
            await sleep(backoff(failures, FIRST_PAUSE, LONGEST_PAUSE))

    async def _follow(self) -> None:
        """Watches without a cursor. The first synced state replaces all entries."""
        changes: dict[str, Entry] = {}
        is_first = True
        watch = PrefixWatch(self._streams, self._prefix, "", timed=True, is_established=self._in_background)
        try:
            while True:
                while (batch := watch.take()) is None:
                    await watch.wait()
                for entry in batch.entries:  # at most one change for each key
                    if entry.deleted and entry.key not in self._entries.for_loop:
                        changes.pop(entry.key, None)
                    else:
                        changes[entry.key] = entry
                if batch.error is not None:
                    self._fail(batch.error)
                elif batch.synced:
                    self._apply(changes, replace=is_first)
                    self._mark_synced(watch.fresh_until)
                    changes, is_first = {}, False
                elif now() + MAX_LAG < self._fresh_until < math.inf:
                    self._set_fresh_until(now() + MAX_LAG)
        finally:
            watch.suspend()

    def _apply(self, changes: Mapping[str, Entry], *, replace: bool) -> None:
        if self._is_open and self._callbacks.wants_changes:
            differences = _differences(self._entries.for_loop, changes, replace=replace)
            self._callbacks.notify(differences)  # it calls in a later turn
        if replace:
            self._entries.replace(changes)
        else:
            self._entries.update(changes)

    def _mark_synced(self, fresh_until: float) -> None:
        # The margin keeps a mirror near the limit from flapping.
        if self._error is None or fresh_until - now() >= MAX_LAG / 2:
            self._set_fresh_until(fresh_until)
            self._error = None
            self._reported_codes.clear()
        self._has_copy = True
        if not self._opened.done():
            self._opened.set_result(None)

    def _set_fresh_until(self, time: float) -> None:
        self._fresh_until = time
        if self._lag_timer is not None:
            self._lag_timer.cancel()
        if time < math.inf:
            self._lag_timer = Timer(time - now(), lambda: self._fail(self._lag_error()))
            self._streams.calls.blocks.watch(time)

    def _lag_error(self) -> HedgerowError:
        problem = f"the copy of {self._prefix!r} may be more than {MAX_LAG} s old"
        blocked = self._streams.calls.blocks.blocked_error(self._fresh_until - MAX_LAG, "unavailable", problem)
        fix = "check the node and the network, or write less to the prefix"
        return blocked or HedgerowError("unavailable", f"{problem}: {fix}")

    def _fail(self, error: HedgerowError) -> None:
        is_logged = error.code == "overloaded"  # by the watch
        if not is_logged and (self._error is None or self._error.code != error.code):
            state = "is out of date" if self._has_copy else "has no copy yet"
            logger.warning("the mirror of %r %s, and tries again: %s", self._prefix, state, error)
        self._error = error
        self._set_fresh_until(math.inf)
        if self._is_open and error.code not in self._reported_codes:
            self._reported_codes.add(error.code)
            self._callbacks.report(error)


def _differences(
    entries: Mapping[str, Entry], versions: Mapping[str, Entry], *, replace: bool
) -> Iterator[MirrorChange]:
    """Yields what the versions change in the entries. With `replace` they are a snapshot, which omits deleted keys."""
    if replace:
        yield from (MirrorChange(key, None, previous) for key, previous in entries.items() if key not in versions)
    for key, version in versions.items():
        entry, previous = None if version.deleted else version, entries.get(key)
        if entry != previous:
            yield MirrorChange(key, entry, previous)


async def open_mirror(
    streams: Streams, prefix: str, group: BackgroundGroup, callbacks: MirrorCallbacks, timeout: float
) -> Mirror:
    """Returns the mirror when it is synced."""
    mirror = Mirror(streams, prefix, group, callbacks)
    try:
        async with time_limit(timeout):
            await mirror._opened
    except BaseException as error:
        mirror.close()
        if isinstance(error, TimeoutError):
            message = f"the mirror of {prefix!r} was not synced in time: see `hedgerow doctor`, or raise the timeout"
            raise mirror._error or HedgerowError("timeout", message) from None
        raise
    return mirror


def check_prefix_size(prefix: str) -> None:
    if (size := len(prefix.encode())) > _MAX_PREFIX_BYTES:
        raise HedgerowError("too_large", f"prefix is {size} bytes, the limit is {_MAX_PREFIX_BYTES}: shorten it")
