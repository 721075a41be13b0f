"""The interface of the runners of handlers, and the one with threads."""

import asyncio
import contextvars
import math
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from typing import Any, NamedTuple, Protocol

from .._log import WARNING_INTERVAL, logger
from .._runtime.clock import now
from .._runtime.program_exit import ends_program
from .._runtime.signal import Signal
from .._runtime.threads import has_greenlets, work_starter
from .._runtime.timers import Timer
from .thread_pool import ThreadPool

OnEnd = Callable[[object, BaseException | None], None]
"""Called on the loop, with a function's result or error."""


class HandlerKind(NamedTuple):
    """One function of the program, such as `on_key` or a prefix's `on_alarm`. No kind may stop another."""

    name: str
    is_attempt: bool
    """Whether it handles alarms, queued calls or activities."""
    has_own_thread: bool = False
    """True for streams, activities and the steps of Django's tasks, to which the limit of threads does not apply."""


class NoThreadError(Exception):
    """A function was not called, since it has waited too long for a thread."""


class HandlerRunner(Protocol):
    def event_of(self, signal: Signal) -> Any:
        """Returns the event that the program's functions get. Any thread may call it."""

    def start(
        self, function: Callable[[], object], on_end: OnEnd, kind: HandlerKind, max_wait: float
    ) -> Callable[[], object]:
        """Runs the function in a context of its own. Returns a function that cancels it, where that is possible.

        A function that has no thread after `max_wait` seconds ends with `NoThreadError`.
        """


class ThreadRunner:
    """Under gevent each handler is a greenlet, and `limit` does not apply."""

    def __init__(self, limit: int) -> None:
        self._pool = ThreadPool(limit)
        self._unlimited_pool = ThreadPool()
        self._limit = math.inf if has_greenlets() else limit
        self._open = 0
        """Number of functions that run or wait, without those that have their own threads."""
        self._warn_at = {False: -math.inf, True: -math.inf}
        """Times of the next warnings, by `is_attempt`."""
        self._start_greenlet = work_starter() if has_greenlets() else None
        self._ended: deque[tuple[OnEnd, object, BaseException | None]] = deque()
        self._is_report_requested = False
        """One thread wakes the loop for all, since each wake-up releases the GIL."""

    def event_of(self, signal: Signal) -> Any:
        return signal.for_threads

    def start(
        self, function: Callable[[], object], on_end: OnEnd, kind: HandlerKind, max_wait: float
    ) -> Callable[[], object]:
        def end(result: object, error: BaseException | None) -> None:
            self._open -= slots
            if timer is not None:
                timer.cancel()
            on_end(result, error)

        def give_up() -> None:
            if pool.withdraw(work, kind.name):
                end(None, self._no_thread_error(kind))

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
            if pool.withdraw(work, kind.name):
                loop.call_soon(end, None, asyncio.CancelledError())

        loop = asyncio.get_running_loop()
        pool, slots = (self._unlimited_pool, 0) if kind.has_own_thread else (self._pool, 1)
        self._open += slots
        timer = Timer(max_wait, give_up) if self._open > self._limit and max_wait < math.inf else None
        if self._start_greenlet is not None:
            self._start_greenlet(work)
            return lambda: None
        pool.submit(work, kind.name)
        return cancel

    def close(self) -> None:
        self._pool.close()
        self._unlimited_pool.close()

    def _no_thread_error(self, kind: HandlerKind) -> NoThreadError:
        other_fix = "lower max_concurrent_alarms" if kind.is_attempt else "let fewer handlers wait for other messages"
        fix = f"raise max_handler_threads, or {other_fix}"
        error = NoThreadError(f"all {self._limit} threads for handlers are busy: {fix}")
        if now() >= self._warn_at[kind.is_attempt]:
            self._warn_at[kind.is_attempt] = now() + WARNING_INTERVAL
            effect = "queued calls or alarms are postponed" if kind.is_attempt else "messages fail"
            logger.warning("%s, since %s", effect, error)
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
