"""Calls a mirror's `on_change` and `on_error`."""

import asyncio
from collections import deque
from collections.abc import Callable, Iterable
from contextlib import suppress
from functools import partial

from .._errors import HedgerowError, closed_error
from .._runtime.callbacks import Callback, is_interruption, with_blocking_warning
from .._runtime.clock import backoff
from .._runtime.signal import Signal, interrupted_by
from .._runtime.timers import sleep
from .._types import MirrorChange

OnChange = Callable[[list[MirrorChange]], object]
OnError = Callable[[HedgerowError], object]

FIRST_PAUSE, LONGEST_PAUSE = 0.1, 5
"""Seconds before a failed watch starts again, and before `on_change` gets failed changes again."""


class MirrorCallbacks:
    """Each callback gets one call at a time. The mirror does not wait for them."""

    def __init__(self, prefix: str, on_change: OnChange | None, on_error: OnError | None) -> None:
        self._what = f"the mirror of {prefix!r}"
        self._on_change = None if on_change is None else with_blocking_warning(f"on_change of {self._what}", on_change)
        self._on_error = None if on_error is None else with_blocking_warning(f"on_error of {self._what}", on_error)
        self._changes: dict[str, MirrorChange] = {}
        """The changes for the next call of `on_change`. Each key has one, so a slow callback fills no queue."""
        self._failed_keys: set[str] = set()
        """Keys of the calls that have failed since the last success. Such a call may have handled some of them."""
        self._errors: deque[HedgerowError] = deque()
        self._notifying: asyncio.Task[None] | None = None
        self._reporting: asyncio.Task[None] | None = None
        self._is_muted = False
        self._cancels_on_change = Signal()
        self._cancels_on_error = Signal()

    @property
    def wants_changes(self) -> bool:
        return self._on_change is not None

    def notify(self, changes: Iterable[MirrorChange]) -> None:
        """Passes the changes to `on_change`. A busy callback later gets each key's changes as one."""
        self._merge(changes)
        if self._changes and self._on_change is not None and not _is_running(self._notifying):
            self._notifying = asyncio.create_task(self._deliver_changes(self._on_change))

    def report(self, error: HedgerowError) -> None:
        """Passes the error to `on_error`."""
        if self._on_error is not None:
            self._errors.append(error)
            if not _is_running(self._reporting):
                self._reporting = asyncio.create_task(self._deliver_errors(self._on_error))

    def mute(self) -> None:
        """Starts no further call. Any thread may call it."""
        self._is_muted = True

    async def close(self) -> None:
        """Cancels `on_change`, delivers the remaining errors, and waits for both callbacks."""
        self._changes.clear()
        self._cancels_on_change.abort(closed_error())
        try:
            while tasks := [task for task in (self._notifying, self._reporting) if task and not task.done()]:
                await asyncio.wait(tasks)
        finally:  # a closing client waits only for a short time
            self._cancels_on_error.abort(closed_error())

    def _merge(self, changes: Iterable[MirrorChange]) -> None:
        for change in changes:
            previous = self._changes.get(change.key, change).previous
            if previous is not None or change.entry is not None:
                self._changes[change.key] = MirrorChange(change.key, change.entry, previous)
            elif change.key in self._failed_keys:
                self._changes[change.key] = change
            else:  # the callback has never seen this key
                self._changes.pop(change.key, None)

    async def _deliver_changes(self, on_change: OnChange) -> None:
        stop, failures = self._cancels_on_change, 0
        while self._changes and not self._is_muted and not stop.is_set():
            changes, self._changes = self._changes, {}
            failure = await Callback(partial(on_change, list(changes.values())), stop).failure()
            if failure is None:
                self._failed_keys.clear()
                failures = 0
            elif not (stop.is_set() and is_interruption(failure.error)):
                newer, self._changes = self._changes, changes
                self._failed_keys.update(changes)
                self._merge(newer.values())
                problem = f"on_change of {self._what} failed"
                failure.log(problem)
                error = HedgerowError("handler_failed", f"{problem}: {failure.message}")
                error.__cause__ = failure.error
                self.report(error)
                with suppress(HedgerowError):  # the mirror has ended
                    async with interrupted_by(stop):
                        await sleep(backoff(failures, FIRST_PAUSE, LONGEST_PAUSE))
                failures += 1

    async def _deliver_errors(self, on_error: OnError) -> None:
        while self._errors and not self._is_muted:
            failure = await Callback(partial(on_error, self._errors.popleft()), self._cancels_on_error).failure()
            if failure is not None:
                failure.log(f"on_error of {self._what} failed")


def _is_running(task: asyncio.Task[None] | None) -> bool:
    return task is not None and not task.done()
