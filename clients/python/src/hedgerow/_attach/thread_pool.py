"""Threads that start on demand, and end when idle."""

import math
import threading
from _thread import LockType
from collections import OrderedDict
from collections.abc import Callable

from .._log import logger

Work = Callable[[], None]

_IDLE_TIMEOUT = 10
"""Seconds after which an idle thread ends. Bursts reuse their threads, and a quiet process keeps none."""


class ThreadPool:
    """Work waits only while `limit` threads are busy. The threads are daemons, so stuck work cannot block the exit.

    `submit` wakes or starts at most one thread, and that thread wakes the next. So a burst of work does not keep the
    submitting loop from its renewals, and quick work needs few threads.
    """

    def __init__(self, limit: float = math.inf) -> None:
        self._limit = limit
        self._lock = threading.Lock()
        self._queue: OrderedDict[Work, bool] = OrderedDict()
        self._idle: list[LockType] = []
        """The gate at which each idle thread waits. The last one is woken first, so surplus threads time out."""
        self._threads = 0
        self._is_waking = False
        self._is_closed = False

    def submit(self, work: Work) -> None:
        with self._lock:
            self._queue[work] = True
        self._wake()

    def withdraw(self, work: Work) -> bool:
        """Returns False if the work has started."""
        with self._lock:
            return self._queue.pop(work, False)

    def close(self) -> None:
        """Ends each thread as soon as it is idle."""
        with self._lock:
            self._is_closed = True
            while self._idle:
                self._idle.pop().release()

    def _wake(self) -> None:
        with self._lock:
            if self._is_waking or not self._queue or (not self._idle and self._threads >= self._limit):
                return
            self._is_waking = True
            if self._idle:
                self._idle.pop().release()
                return
            self._threads += 1
        try:
            threading.Thread(target=self._serve, name="hedgerow-work", daemon=True).start()
        except RuntimeError as error:
            with self._lock:
                self._threads -= 1
                self._is_waking = False
            logger.error("work waits for a thread (%s): raise the process's limit of threads", error)

    def _serve(self) -> None:
        gate = threading.Lock()
        gate.acquire()
        while True:
            with self._lock:
                self._is_waking = False
            while work := self._take(gate):
                self._wake()
                work()
            if not self._sleep(gate):
                return

    def _take(self, gate: LockType) -> Work | None:
        """Without work, the thread counts as idle."""
        with self._lock:
            if self._queue:
                return self._queue.popitem(last=False)[0]
            self._idle.append(gate)
            return None

    def _sleep(self, gate: LockType) -> bool:
        """Returns False if the thread must end."""
        if gate.acquire(timeout=0 if self._is_closed else _IDLE_TIMEOUT):
            return True
        with self._lock:
            if gate not in self._idle:  # it was woken after the timeout
                return gate.acquire()
            self._idle.remove(gate)
            self._threads -= 1
            return False
