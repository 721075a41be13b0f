"""Ends the program's waits for locks, permits, watches, subscriptions and streams."""

import asyncio
import threading
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager

from .._errors import HedgerowError, closed_error
from .event_poller import EventPoller
from .signal import Signal, ThreadSignal
from .timers import Timer

Until = asyncio.Event | threading.Event | None

_END_WAITS_AFTER = 3
"""Seconds after its `lost`, and after the last grace, from which work counts as stuck in a wait.

The work then has 2 seconds left to return. An earlier end would fail the program's other waits whenever some work
takes a moment to clean up.
"""


class ProgramWaits:
    """A job that waits without passing its `lost` cannot return when its client closes, and would count as crashed.

    A wait does not tell which work it belongs to, so `close` ends all waits while any work is stuck. A job within
    its grace may need its waits, so no work counts as stuck before the last grace is over.
    """

    def __init__(self) -> None:
        self.ended = Signal()
        """Set when a wait that begins now must end."""
        self._stuck = 0
        """Number of jobs, tasks and handlers that are stuck."""
        self._jobs_in_grace: set[Signal] = set()
        """The `lost` of each running job, until it is set."""
        self._deferred: set[Callable[[], object]] = set()
        """Each starts a timer of `after_graces`."""

    @contextmanager
    def sparing_job(self, lost: Signal) -> Iterator[None]:
        """The block runs a job. No wait ends before `lost`, the job's, is set."""

        def end_grace() -> None:
            self._jobs_in_grace.discard(lost)
            while self._deferred and not self._jobs_in_grace:
                self._deferred.pop()()

        self._jobs_in_grace.add(lost)
        try:
            with lost.listening(end_grace):
                yield
        finally:
            end_grace()

    @contextmanager
    def after_graces(self, seconds: float, callback: Callable[[], object]) -> Iterator[None]:
        """Calls `callback` if the block lasts for `seconds` after the last job's grace."""
        with ExitStack() as timer:

            def start() -> None:
                timer.callback(Timer(seconds, callback).cancel)

            if self._jobs_in_grace:
                self._deferred.add(start)
                timer.callback(self._deferred.discard, start)
            else:
                start()
            yield

    @contextmanager
    def ending_if_stuck(self) -> Iterator[None]:
        """The block waits for work that `close` has signaled. If it lasts `_END_WAITS_AFTER`, the waits end."""
        is_stuck = False

        def end_waits() -> None:
            nonlocal is_stuck
            is_stuck = True
            self._stuck += 1
            self.ended.abort(closed_error())

        try:
            with self.after_graces(_END_WAITS_AFTER, end_waits):
                yield
        finally:
            self._stuck -= is_stuck
            if is_stuck and self._stuck == 0:  # the work that `close` signals next may need locks to clean up
                self.ended = Signal()

    @contextmanager
    def following(self, what: str, until: Until, end: Callable[[HedgerowError], object]) -> Iterator[None]:
        """Calls `end` with the error of one wait, if the caller's `until` is set or all waits end within the block."""

        def cancel() -> None:
            end(until_error(what))

        with self.ended.listening(lambda: end(closed_error())):
            if until is None:
                yield
            elif isinstance(until, Signal):
                with until.listening(cancel):
                    yield
            else:
                (poller := EventPoller()).add(cancel, until)
                try:
                    if until.is_set():
                        cancel()
                    yield
                finally:
                    poller.remove(cancel)


def until_of(until: object) -> Until:
    """Checks the argument `until`. The `lost` of a thread becomes its source, which notifies listeners."""
    until = until.source if isinstance(until, ThreadSignal) else until
    if until is not None and not isinstance(until, asyncio.Event | threading.Event):
        raise TypeError(f"until is {type(until).__name__}: pass an Event, such as the `lost` of a lock")
    return until


def until_error(what: str) -> HedgerowError:
    return HedgerowError("canceled", f"the wait for {what} has ended, since its `until` is set")
