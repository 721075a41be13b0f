"""The threads that wait for a signal. One of them polls the leases of all, and the others sleep."""

import threading
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager

from .fork import is_forked
from .threads import Latch, native_lock

POLL_INTERVAL = 0.1
"""Seconds between two polls. One long sleep would not count a suspend of the machine."""
_MAX_SLEEP = 24 * 3600
"""Seconds. A lock refuses an infinite timeout."""

ExpiryCheck = Callable[[], object]
"""Returns a true value once a lease has expired. Any thread may call it."""


class Waiter:
    """One waiting thread. After each sleep it calls `rearm`, and only then checks its condition."""

    def __init__(self) -> None:
        self.rearm()

    def rearm(self) -> None:
        self.latch = Latch()

    def wake(self) -> None:
        self.latch.set()


class WaitingThreads:
    """The oldest waiter polls each lease once. So all notice an expiry even while the client's loop is blocked."""

    def __init__(self) -> None:
        self._lock = native_lock()
        self._waiters: dict[Waiter, None] = {}
        self._by_check: dict[ExpiryCheck, set[Waiter]] = {}

    @contextmanager
    def joined(self, waiter: Waiter, checks: Sequence[ExpiryCheck]) -> Iterator[Callable[[float], None]]:
        """Yields a function that sleeps for at most the given seconds. It returns early after an expiry or a `wake`."""
        # The main thread must wake for signal handlers, which may also block it. A fork loses the polling thread.
        if threading.get_ident() == threading.main_thread().ident or is_forked():
            yield lambda seconds: waiter.latch.wait(min(seconds, POLL_INTERVAL))
            return
        self._add(waiter, checks)
        try:
            yield lambda seconds: self._sleep(waiter, seconds)
        finally:
            self._remove(waiter, checks)

    def _sleep(self, waiter: Waiter, seconds: float) -> None:
        with self._lock:
            is_poller = self._poller() is waiter
        if is_poller:
            self._wake_expired()
        waiter.latch.wait(min(seconds, POLL_INTERVAL if is_poller else _MAX_SLEEP))

    def _poller(self) -> Waiter | None:
        return next(iter(self._waiters), None)

    def _wake_expired(self) -> None:
        with self._lock:
            checks = list(self._by_check)
        for check in checks:
            if check():
                with self._lock:
                    for waiter in self._by_check.get(check, ()):
                        waiter.wake()

    def _add(self, waiter: Waiter, checks: Sequence[ExpiryCheck]) -> None:
        with self._lock:
            self._waiters[waiter] = None
            for check in checks:
                self._by_check.setdefault(check, set()).add(waiter)

    def _remove(self, waiter: Waiter, checks: Sequence[ExpiryCheck]) -> None:
        with self._lock:
            was_poller = self._poller() is waiter
            del self._waiters[waiter]
            for check in set(checks):
                self._by_check[check].remove(waiter)
                if not self._by_check[check]:
                    del self._by_check[check]
            if was_poller and (successor := self._poller()):
                successor.wake()


waiting_threads = WaitingThreads()
