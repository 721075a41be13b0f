"""The event that stops work, for asyncio and for threads."""

import asyncio
import math
import threading
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from typing import Any

from .._errors import HedgerowError
from .clock import now
from .timers import time_limit
from .waiting_threads import ExpiryCheck, Waiter, waiting_threads


class _ThreadState(threading.local):
    cancellation: threading.Event | None = None
    """Set when the caller of this thread's function is canceled."""


_thread = _ThreadState()


@contextmanager
def signals_set_by(cancellation: threading.Event) -> Iterator[None]:
    """After `cancellation`, each signal counts as set for the calling thread. Other threads and tasks see no change."""
    _thread.cancellation = cancellation
    try:
        yield
    finally:
        _thread.cancellation = None


class Signal(asyncio.Event):
    """An event with a reason. Reading it calls `poll`, so it is correct after a pause, before any timer has run."""

    def __init__(
        self, poll: Callable[[], HedgerowError | None] | None = None, expiry_checks: Sequence[ExpiryCheck] = ()
    ) -> None:
        super().__init__()
        self.expiry_checks = expiry_checks
        """The leases whose expiry makes `poll` return a reason. Signals of one lease have equal checks."""
        self._poll = poll or (lambda: None)
        self._reason: HedgerowError | None = None
        self._listeners: set[Callable[[], object]] = set()
        self._thread_waiters: set[Waiter] = set()

    @property
    def for_threads(self) -> ThreadSignal:
        return ThreadSignal(self)

    @property
    def reason(self) -> HedgerowError | None:
        """Any thread may read it."""
        return self._reason or self._poll()

    @property
    def is_aborted(self) -> bool:
        """Whether the listeners were called. Unlike `is_set`, it does not poll."""
        return self._reason is not None

    def is_set(self) -> bool:
        return self.reason is not None or (_thread.cancellation is not None and _thread.cancellation.is_set())

    def clear(self) -> None:
        """Has no effect, since a loss is final."""

    def raise_if_set(self) -> None:
        if reason := self.reason:
            raise reason.copy()

    def abort(self, reason: HedgerowError) -> None:
        if self._reason is not None:
            return
        self._reason = self._poll() or reason
        self.set()
        self._wake_threads()
        for listener in list(self._listeners):
            listener()

    def _wake_threads(self) -> None:
        for waiter in list(self._thread_waiters):
            waiter.wake()

    def add_listener(self, listener: Callable[[], object]) -> None:
        """Calls `listener` at a later `abort`."""
        self._listeners.add(listener)

    def remove_listener(self, listener: Callable[[], object]) -> None:
        self._listeners.discard(listener)

    @contextmanager
    def listening(self, listener: Callable[[], object]) -> Iterator[None]:
        """Calls `listener` when the signal is set within the block, or was set before."""
        if self.is_set():
            listener()
        else:
            self._listeners.add(listener)
        try:
            yield
        finally:
            self._listeners.discard(listener)


class ThreadSignal(threading.Event):
    """A thread's view of a `Signal`. Each message has one, so it creates no lock until a thread waits."""

    def __init__(self, source: Signal) -> None:
        self.source = source
        self._is_set = False

    def __eq__(self, other: object) -> bool:
        return isinstance(other, ThreadSignal) and other.source is self.source

    def __hash__(self) -> int:
        return hash(self.source)

    def __repr__(self) -> str:
        return f"<Event: {'set' if self.is_set() else 'unset'}>"

    def set(self) -> None:
        self._is_set = True
        self.source._wake_threads()

    def clear(self) -> None:
        """Has no effect, since a loss is final."""

    def is_set(self) -> bool:
        return self._is_set or self.source.is_set()

    def wait(self, timeout: float | None = None) -> bool:
        """Notices a loss even while the client's loop is blocked."""
        deadline = math.inf if timeout is None else now() + timeout
        self.source._thread_waiters.add(waiter := Waiter())
        try:
            with waiting_threads.joined(waiter, self.source.expiry_checks) as sleep:
                while not self.is_set() and (remaining := deadline - now()) > 0:
                    sleep(remaining)
                    waiter.rearm()
        finally:
            self.source._thread_waiters.discard(waiter)
        return self.is_set()


@contextmanager
def any_signal(*sources: Signal) -> Iterator[Signal]:
    """Yields a signal that is set with the first of `sources`."""
    signal = Signal(
        lambda: next((reason for source in sources if (reason := source.reason)), None),
        [check for source in sources for check in source.expiry_checks],
    )

    def follow() -> None:
        if reason := signal.reason:
            signal.abort(reason)

    with ExitStack() as stack:
        for source in sources:
            stack.enter_context(source.listening(follow))
        yield signal


class interrupted_by:  # noqa: N801
    """Cancels the block when `signal` or `other` is set, and raises its reason. Raises TimeoutError after `timeout`.

    It is a class, since each call uses it, and generators cost several times as much.
    """

    def __init__(self, signal: Signal, timeout: float | None = None, *, other: Signal | None = None) -> None:
        self._signals = (signal,) if other is None else (signal, other)
        self._limit = time_limit(timeout)

    async def __aenter__(self) -> None:
        for signal in self._signals:
            signal.raise_if_set()
        await self._limit.__aenter__()
        for signal in self._signals:
            signal.add_listener(self._limit.expire)

    async def __aexit__(self, *failure: Any) -> None:
        for signal in self._signals:
            signal.remove_listener(self._limit.expire)
        try:
            await self._limit.__aexit__(*failure)
        except TimeoutError:
            for signal in self._signals:
                if reason := signal.reason:
                    raise reason.copy() from None
            raise
