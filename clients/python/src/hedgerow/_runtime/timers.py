"""Timers that count real time. The client uses no others, since a test may fake the clock of the event loop."""

import asyncio
import math
import threading
import time
from collections.abc import Callable, Iterable
from contextlib import suppress
from types import BuiltinFunctionType
from typing import Any, Self

from .clock import now

_MAX_EARLY = 0.05
"""Seconds by which a timer of the loop may be early, unless the loop's clock has jumped."""


class Timer:
    """Calls `callback` on the running loop. Under fake time, as with freezegun, a thread counts the delay."""

    __slots__ = ("_callback", "_due_at", "_loop", "_pending")

    def __init__(self, delay: float, callback: Callable[[], object]) -> None:
        self._loop = asyncio.get_running_loop()
        self._due_at = now() + delay
        self._callback: Callable[[], object] | None = callback
        was_faked = _is_time_faked()  # another thread may start or end the fake time meanwhile
        self._pending: asyncio.TimerHandle | threading.Timer = self._loop.call_later(delay, self._fire)
        if was_faked or _is_time_faked():
            self._pending.cancel()
            self._start_thread()

    def cancel(self) -> None:
        self._callback = None
        self._pending.cancel()

    def _fire(self) -> None:
        if self._callback is None:
            return
        if now() < self._due_at - _MAX_EARLY:
            self._start_thread()
        else:
            callback, self._callback = self._callback, None
            callback()

    def _start_thread(self) -> None:
        self._pending = threading.Timer(min(self._due_at - now(), threading.TIMEOUT_MAX), self._wake_loop)
        self._pending.daemon = True
        self._pending.start()

    def _wake_loop(self) -> None:
        with suppress(RuntimeError):  # the loop has closed
            self._loop.call_soon_threadsafe(self._fire)


def _is_time_faked() -> bool:
    return not isinstance(time.monotonic, BuiltinFunctionType)


class time_limit:  # noqa: N801
    """Like `asyncio.timeout`. None and infinity are no limit."""

    def __init__(self, seconds: float | None) -> None:
        self._seconds = math.inf if seconds is None else seconds
        self._scope = asyncio.timeout(None)
        self._timer: Timer | None = None

    async def __aenter__(self) -> Self:
        await self._scope.__aenter__()
        if self._seconds < math.inf:
            self._timer = Timer(self._seconds, self.expire)
        return self

    async def __aexit__(self, *failure: Any) -> None:
        if self._timer is not None:
            self._timer.cancel()
        await self._scope.__aexit__(*failure)

    def expire(self) -> None:
        """Cancels the block in the next turn of the loop."""
        if not self._scope.expired():
            self._scope.reschedule(0)

    def has_expired(self) -> bool:
        return self._scope.expired()


async def sleep(seconds: float) -> None:
    if seconds <= 0:
        await asyncio.sleep(0)
    else:
        await wait_all([asyncio.get_running_loop().create_future()], seconds)


async def wait_all(futures: Iterable[asyncio.Future[Any]], timeout: float | None) -> None:
    """Returns when all futures are done, or after the timeout. It cancels none."""
    expired: asyncio.Future[None] = asyncio.get_running_loop().create_future()
    timer = None if timeout is None else Timer(timeout, lambda: expired.set_result(None))
    try:
        for future in futures:
            if not future.done() and not expired.done():
                await asyncio.wait([future, expired], return_when=asyncio.FIRST_COMPLETED)
    finally:
        if timer is not None:
            timer.cancel()


async def result_within[Result](task: asyncio.Task[Result], timeout: float) -> Result:
    """Like `asyncio.wait_for`: it cancels a late task, and raises TimeoutError."""
    try:
        await wait_all([task], timeout)
    finally:
        is_late = task.cancel()
    if is_late:
        await asyncio.wait([task])
    if task.cancelled():
        raise TimeoutError
    return task.result()
