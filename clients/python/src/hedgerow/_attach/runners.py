"""Runs handlers as tasks or on threads."""

import asyncio
import contextvars
import inspect
import math
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from typing import Any, Protocol

from .._log import WARNING_INTERVAL, logger
from .._runtime.clock import now
from .._runtime.program_exit import ends_program
from .._runtime.signal import Signal
from .._runtime.threads import has_greenlets, work_starter
from .._runtime.timers import Timer
from .thread_pool import ThreadPool

OnEnd = Callable[[object, BaseException | None], None]
"""Called on the loop, with a function's result or error."""


class NoThreadError(Exception):
    """A function was not called, since it has waited too long for a thread."""


class HandlerRunner(Protocol):
    def event_of(self, signal: Signal) -> Any:
        """Returns the event that the program's functions get. Any thread may call it."""

    def start(self, function: Callable[[], object], on_end: OnEnd, max_wait: float) -> Callable[[], object]:
        """Runs the function in a context of its own. Returns a function that cancels it, where that is possible.

        A function that has no thread after `max_wait` seconds ends with `NoThreadError`.
        """


class TaskRunner:
    def event_of(self, signal: Signal) -> Any:
        return signal

    def start(self, function: Callable[[], object], on_end: OnEnd, max_wait: float) -> Callable[[], object]:
        async def call() -> object:
            result = function()
            return await result if inspect.isawaitable(result) else result

        def end(task: asyncio.Task[object]) -> None:
            try:
                result = task.result()
            except BaseException as error:
                on_end(None, error)
            else:
                on_end(result, None)

        task = asyncio.create_task(call())
        task.add_done_callback(end)
        return task.cancel


class ThreadRunner:
    """Under gevent each handler is a greenlet, and `limit` does not apply."""

    def __init__(self, limit: int) -> None:
        self._pool = ThreadPool(limit)
        self._limit = math.inf if has_greenlets() else limit
        self._open = 0
        """Number of functions that run or wait."""
        self._warn_at = -math.inf
        self._submit = work_starter() if has_greenlets() else self._pool.submit
        self._ended: deque[tuple[OnEnd, object, BaseException | None]] = deque()
        self._is_report_requested = False
        """One thread wakes the loop for all, since each wake-up releases the GIL."""

    def event_of(self, signal: Signal) -> Any:
        return signal.for_threads

    def start(self, function: Callable[[], object], on_end: OnEnd, max_wait: float) -> Callable[[], object]:
        def end(result: object, error: BaseException | None) -> None:
            self._open -= 1
            if timer is not None:
                timer.cancel()
            on_end(result, error)

        def give_up() -> None:
            if self._pool.withdraw(work):
                end(None, self._no_thread_error())

        def work() -> None:
            try:
                self._ended.append((end, contextvars.Context().run(function), None))
            except BaseException as error:
                self._ended.append((end, None, error))
                if has_greenlets() and ends_program(error):
                    raise
            finally:
                self._report_soon(loop)

        def cancel() -> None:
            if self._pool.withdraw(work):
                loop.call_soon(end, None, asyncio.CancelledError())

        loop = asyncio.get_running_loop()
        self._open += 1
        timer = Timer(max_wait, give_up) if self._open > self._limit and max_wait < math.inf else None
        self._submit(work)
        return (lambda: None) if has_greenlets() else cancel

    def close(self) -> None:
        self._pool.close()

    def _no_thread_error(self) -> NoThreadError:
        fix = "raise max_handler_threads, or let fewer handlers wait for other messages"
        error = NoThreadError(f"all {self._limit} threads for handlers are busy: {fix}")
        if now() >= self._warn_at:
            self._warn_at = now() + WARNING_INTERVAL
            logger.warning("messages fail, since %s", error)
        return error

    def _report_soon(self, loop: asyncio.AbstractEventLoop) -> None:
        if not self._is_report_requested:
            self._is_report_requested = True
            with suppress(RuntimeError):  # the client has closed
                loop.call_soon_threadsafe(self._report)

    def _report(self) -> None:
        self._is_report_requested = False
        while self._ended:
            on_end, result, error = self._ended.popleft()
            on_end(result, error)
