"""Work in the background, such as tasks, schedules and mirrors."""

import asyncio
from collections.abc import Callable, Coroutine
from contextlib import suppress
from typing import Any

from ._errors import HedgerowError, closed_error
from ._runtime.program_work import callers_context
from ._runtime.signal import Signal
from ._runtime.timers import time_limit, wait_all


class Background:
    """A task or schedule that runs until `stop`, or until its client closes."""

    def __init__(self, work: Callable[[Signal], Coroutine[Any, Any, None]]) -> None:
        self._stopping = Signal()
        self._is_stopped = False
        """Whether `stop` was called. `_stopping` follows in the next turn of the event loop."""
        self._task = asyncio.create_task(work(self._stopping))

    def stop(self) -> None:
        """Ends the work, without waiting for its end. Any thread may call it."""
        self._is_stopped = True
        reason = HedgerowError("stopped", "it was stopped")
        with suppress(RuntimeError):  # the loop has closed, and the work with it
            self._task.get_loop().call_soon_threadsafe(self._stopping.abort, reason, context=callers_context())


class BackgroundGroup:
    """Background work that ends together."""

    def __init__(self) -> None:
        self._running: set[Background] = set()
        self._is_closed = False

    def start(self, work: Callable[[Signal], Coroutine[Any, Any, None]]) -> Background:
        if self._is_closed:
            raise closed_error()
        background = Background(work)
        self._running.add(background)
        background._task.add_done_callback(lambda _: self._running.discard(background))
        return background

    def stop(self) -> None:
        self._is_closed = True
        for background in self._running:
            background._stopping.abort(closed_error())

    async def close(self, timeout: float | None) -> None:
        """Stops the work. Cancels work that has not ended within `timeout`."""
        self.stop()
        tasks = [each._task for each in self._running]
        await wait_all(tasks, timeout)
        for task in tasks:
            task.cancel()


async def pause(seconds: float, stop: Signal) -> None:
    with suppress(TimeoutError):
        async with time_limit(seconds):
            await stop.wait()
