"""Lets tasks wait for a condition that other threads change."""

import asyncio
from collections.abc import Callable
from contextlib import suppress

from .timers import time_limit


def call_on_loop(loop: asyncio.AbstractEventLoop, callback: Callable[[], object]) -> None:
    """Any thread may call it, between any two lines. It does nothing once the loop has closed."""
    with suppress(RuntimeError):
        loop.call_soon_threadsafe(callback)


class Wakeup:
    """It has no lock, which a signal handler could interrupt. Only the first `notify` of a wait reaches the loop."""

    def __init__(self) -> None:
        self._wait: tuple[asyncio.AbstractEventLoop, asyncio.Event] | None = None
        self._notified: object = None

    def notify(self) -> None:
        """Any thread may call it, after its change."""
        wait = self._wait
        if wait is not self._notified and wait is not None:
            loop, event = wait
            if asyncio._get_running_loop() is loop:
                event.set()
            else:
                call_on_loop(loop, event.set)
            self._notified = wait

    async def until(self, condition: Callable[[], object], timeout: float | None = None) -> bool:
        """Returns whether the condition has come true."""
        if not condition():
            with suppress(TimeoutError):
                async with time_limit(timeout):
                    while (event := self._next_event()) and not condition():
                        await event.wait()
        return bool(condition())

    def _next_event(self) -> asyncio.Event:
        loop = asyncio.get_running_loop()
        if self._wait is None or self._wait[0] is not loop or self._wait[1].is_set():
            self._wait = loop, asyncio.Event()
        return self._wait[1]
