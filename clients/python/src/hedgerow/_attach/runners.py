"""Runs handlers as tasks or on threads."""

import asyncio
import contextvars
import inspect
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from typing import Any, Protocol

from .._signal import Signal
from .._threads import has_greenlets, work_starter
from .thread_pool import ThreadPool

OnEnd = Callable[[object, BaseException | None], None]
"""Called on the loop, with a function's result or error."""


class HandlerRunner(Protocol):
    def event_of(self, signal: Signal) -> Any:
        """Returns the event that the program's functions get. Any thread may call it."""

    def start(self, function: Callable[[], object], on_end: OnEnd) -> Callable[[], object]:
        """Runs the function in a context of its own. Returns a function that cancels it, where that is possible."""


class TaskRunner:
    def event_of(self, signal: Signal) -> Any:
        return signal

    def start(self, function: Callable[[], object], on_end: OnEnd) -> Callable[[], object]:
        async def call() -> object:
            result = function()
            return await result if inspect.isawaitable(result) else result

        def end(task: asyncio.Task[object]) -> None:
            error = asyncio.CancelledError() if task.cancelled() else task.exception()
            on_end(task.result() if error is None else None, error)

        task = asyncio.create_task(call())
        task.add_done_callback(end)
        return task.cancel


class ThreadRunner:
    """Under gevent each handler is a greenlet, and `limit` does not apply."""

    def __init__(self, limit: int) -> None:
        self._pool = ThreadPool(limit)
        self._submit = work_starter() if has_greenlets() else self._pool.submit
        self._ended: deque[tuple[OnEnd, object, BaseException | None]] = deque()
        self._is_report_requested = False
        """One thread wakes the loop for all, since each wake-up releases the GIL."""

    def event_of(self, signal: Signal) -> Any:
        return signal.for_threads

    def start(self, function: Callable[[], object], on_end: OnEnd) -> Callable[[], object]:
        def work() -> None:
            try:
                self._ended.append((on_end, contextvars.Context().run(function), None))
            except BaseException as error:
                self._ended.append((on_end, None, error))
            if not self._is_report_requested:
                self._is_report_requested = True
                with suppress(RuntimeError):  # the client has closed
                    loop.call_soon_threadsafe(self._report)

        def cancel() -> None:
            if self._pool.withdraw(work):
                loop.call_soon(on_end, None, asyncio.CancelledError())

        loop = asyncio.get_running_loop()
        self._submit(work)
        return (lambda: None) if has_greenlets() else cancel

    def close(self) -> None:
        self._pool.close()

    def _report(self) -> None:
        self._is_report_requested = False
        while self._ended:
            on_end, result, error = self._ended.popleft()
            on_end(result, error)
