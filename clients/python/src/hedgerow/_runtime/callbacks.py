"""Runs a program's functions on the event loop, or beside it."""

import asyncio
import concurrent.futures
import contextvars
import inspect
import threading
from collections.abc import Callable
from contextlib import suppress

from .._errors import HedgerowError, closed_error
from .._log import logger
from .program_failure import ProgramFailure
from .signal import Signal, interrupted_by, signals_set_by
from .timers import wait_all

WORK_CLOSE_TIMEOUT = 5
"""Seconds that a closing client waits for the program's work. Docker kills a container after 10."""


_BLOCKING_WARNING_AFTER = 1
"""Seconds for which a plain function may block the loop without a warning. Two can cost a process its grants."""
_INTERRUPTION_CODES = ("canceled", "stopped", "claim_lost", "fenced", "outcome_unknown")
"""Codes of calls that fail because their task was stopped, or its lock was lost."""


async def to_thread[**Arguments, Result](
    function: Callable[Arguments, Result], /, *args: Arguments.args, **kwargs: Arguments.kwargs
) -> Result:
    """Runs a blocking function on a thread, as `asyncio.to_thread` does. But a cancellation waits for the thread's end.

    So a task, job or block keeps its lock while the thread runs, and a handler its key's turn. A closing client waits
    for 5 seconds, and then leaves the lock to expire. The function should return when `lost.is_set()`, which on its
    thread is also true after a cancellation.

    Example:
        async def export(held: hedgerow.Held[asyncio.Event]) -> None:
            await hedgerow.to_thread(write_files, held.lost.is_set)
    """
    if is_async(function):
        raise TypeError("function is an async function: await it, without hedgerow.to_thread")
    start, cancellation = concurrent.futures.Future[None](), threading.Event()

    def call() -> Result:
        if not start.set_running_or_notify_cancel():
            raise concurrent.futures.CancelledError
        try:
            with signals_set_by(cancellation):
                return function(*args, **kwargs)
        except StopIteration as error:  # a future cannot carry it
            raise RuntimeError("the function raised StopIteration") from error

    running = asyncio.get_running_loop().run_in_executor(None, contextvars.copy_context().run, call)
    try:
        await asyncio.wait([running])
    except asyncio.CancelledError:
        if start.cancel():
            running.cancel()
            raise
        cancellation.set()
        while not running.done():
            with suppress(asyncio.CancelledError):
                await asyncio.wait([running])
        running.result()  # the function's error takes the place of the cancellation
        raise
    return running.result()


def is_async(function: Callable[..., object]) -> bool:
    """Also recognizes a decorated async function, and an object with an async `__call__`."""
    return any(map(inspect.iscoroutinefunction, (function, inspect.unwrap(function), type(function).__call__)))


def with_blocking_warning[**Arguments](what: str, function: Callable[Arguments, object]) -> Callable[Arguments, object]:
    """Warns once if a plain function blocks the loop. A thread logs it, since the function may never return."""
    has_warned = False

    def warn() -> None:
        nonlocal has_warned
        has_warned = True
        fix = "use async def, and await hedgerow.to_thread(...) for its blocking work"
        logger.warning("%s is a plain function that blocks the event loop, so no lease is renewed: %s", what, fix)

    def call(*args: Arguments.args, **kwargs: Arguments.kwargs) -> object:
        if has_warned:
            return function(*args, **kwargs)
        watchdog = threading.Timer(_BLOCKING_WARNING_AFTER, warn)
        watchdog.daemon = True
        watchdog.start()
        try:
            return function(*args, **kwargs)
        finally:
            watchdog.cancel()

    return function if is_async(function) else call


class Callback:
    """One call of a program's function, as a task. `stop` cancels it."""

    def __init__(self, function: Callable[[], object], stop: Signal) -> None:
        self._stop = stop
        self._task = asyncio.create_task(self._call(function))

    @property
    def is_running(self) -> bool:
        return not self._task.done()

    async def failure(self, given_up: Signal | None = None) -> ProgramFailure | None:
        """Waits for the function's end, and returns its failure. `given_up` ends the wait after the cancellation."""
        try:
            with suppress(HedgerowError):  # the stop
                async with interrupted_by(self._stop):
                    await asyncio.wait([self._task])
        except asyncio.CancelledError:  # the loop ends, and has canceled all tasks
            self._stop.abort(closed_error())
            await wait_all([self._task], WORK_CLOSE_TIMEOUT)
            raise
        if self._task.cancel():
            with suppress(HedgerowError):  # the caller has given up
                async with interrupted_by(given_up or Signal()):
                    await asyncio.wait([self._task])
        return None if self.is_running or self._task.cancelled() else self._task.result()

    async def _call(self, function: Callable[[], object]) -> ProgramFailure | None:
        try:
            if not self._stop.is_set() and inspect.isawaitable(result := function()):
                await result
        except KeyboardInterrupt, SystemExit:  # they end the loop, as in any task of asyncio
            raise
        except ProgramFailure as failure:
            return failure
        except BaseException as error:
            return None if isinstance(error, asyncio.CancelledError) and self._stop.is_set() else ProgramFailure(error)
        return None


def is_interruption(error: BaseException) -> bool:
    return isinstance(error, HedgerowError) and error.code in _INTERRUPTION_CODES
