"""Work in the background: the tasks of `while_locked`, and the helpers that they share with schedules."""

import asyncio
import inspect
import itertools
from collections.abc import Callable, Coroutine
from contextlib import suppress
from typing import Any

from ._arguments import Seconds
from ._claim import Claim, logger
from ._claims import Claims
from ._clock import backoff
from ._errors import HedgerowError, closed_error
from ._signal import Signal, any_signal, interrupted_by
from ._types import Held

_INTERRUPTION_CODES = ("canceled", "stopped", "claim_lost", "fenced", "outcome_unknown")
"""Codes of calls that fail because their task was stopped, or its lock was lost."""


class Background:
    """A task or schedule that runs until `stop`, or until its client closes."""

    def __init__(self, work: Callable[[Signal], Coroutine[Any, Any, None]]) -> None:
        self._stopping = Signal()
        self._task = asyncio.create_task(work(self._stopping))

    def stop(self) -> None:
        """Ends the work, without waiting for its end. Any thread may call it."""
        with suppress(RuntimeError):  # the loop has closed, and the work with it
            self._task.get_loop().call_soon_threadsafe(self._stopping.abort, HedgerowError("stopped", "it was stopped"))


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
        if self._running:
            _, late = await asyncio.wait([each._task for each in self._running], timeout=timeout)
            for task in late:
                task.cancel()


async def run_callback(callback: Callable[[], object], stop: Signal, linger: float | None = None) -> Exception | None:
    """Runs a program's function, and returns its error. `stop` cancels it, and `linger` limits the wait after that."""

    async def call() -> Exception | None:
        try:
            if not stop.is_set() and inspect.isawaitable(result := callback()):
                await result
        except Exception as error:
            return error
        return None

    task = asyncio.create_task(call())
    with suppress(HedgerowError):
        async with interrupted_by(stop):
            await asyncio.wait([task])
    if task.cancel():
        await asyncio.wait([task], timeout=linger)
    if not task.done() or task.cancelled():
        return None if stop.is_set() else RuntimeError("the function was canceled")
    return task.result()


def is_interruption(error: BaseException) -> bool:
    return isinstance(error, HedgerowError) and error.code in _INTERRUPTION_CODES


async def run_until_success(what: str, callback: Callable[[], object], stop: Signal) -> None:
    """Calls a program's function again after each error, until `stop` is set."""
    for failures in itertools.count():
        error = await run_callback(callback, stop)
        if error is None or (stop.is_set() and is_interruption(error)):
            return
        logger.error("%s failed%s", what, "" if stop.is_set() else ", and is called again", exc_info=error)
        await pause(backoff(failures, 0.2, 5), stop)


async def pause(seconds: float, stop: Signal) -> None:
    with suppress(TimeoutError):
        async with asyncio.timeout(seconds):
            await stop.wait()


async def run_while_locked(
    claims: Claims,
    name: str,
    lease: Seconds,
    label: str | None,
    task: Callable[[Held[asyncio.Event]], object],
    stopping: Signal,
) -> None:
    """Keeps the lock when the task returns. After a loss it waits for the task's end, then for the lock."""

    async def run_task(claim: Claim) -> None:
        with any_signal(claim.lost, stopping) as stop:
            held = Held[asyncio.Event](name, claim.id, stop)
            await run_until_success(f"the task of lock {name!r}", lambda: task(held), stop)
            await stop.wait()

    failures = 0
    while not stopping.is_set():
        try:
            async with interrupted_by(stopping):
                claim = await claims.lock(name, lease, label, None)
        except HedgerowError as error:
            if not stopping.is_set():
                logger.warning("the task of lock %r cannot acquire it, and tries again: %s", name, error)
                await pause(backoff(failures, 1, 10), stopping)
                failures += 1
            continue
        failures = 0
        try:
            await run_task(claim)
            if not stopping.is_set():
                logger.warning("%s; its task waits for it again", claim.lost.reason)
        finally:
            await claims.release(claim)
