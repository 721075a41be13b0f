"""Threads that start on demand, and end when idle."""

import math
import threading
from _thread import LockType

from .._log import logger
from .work_queue import Work, WorkQueue

_IDLE_TIMEOUT = 10
"""Seconds after which an idle thread ends. Bursts reuse their threads, and a quiet process keeps none."""


class ThreadPool:
    """Work waits only by the rule of `WorkQueue`. The threads are daemons, so stuck work cannot block the exit.

    `submit` wakes or starts at most one thread, and that thread wakes the next. So a burst of work does not keep the
    submitting loop from its renewals, and quick work needs few threads.
    """

    def __init__(self, limit: float = math.inf) -> None:
        self._lock = threading.Lock()
        self._queue = WorkQueue(limit)
        self._idle: list[LockType] = []
        """The gate at which each idle thread waits. The last one is woken first, so surplus threads time out."""
        self._is_waking = False
        self._is_closed = False

    def submit(self, work: Work, kind: str = "") -> None:
        with self._lock:
            self._queue.add(work, kind)
        self._wake()

    def withdraw(self, work: Work, kind: str = "") -> bool:
        """Returns False if the work has started."""
        with self._lock:
            return self._queue.remove(work, kind)

    def close(self) -> None:
        """Ends each thread as soon as it is idle."""
        with self._lock:
            self._is_closed = True
            while self._idle:
                self._idle.pop().release()

    def _wake(self) -> None:
        with self._lock:
            if self._is_waking or self._queue.next_kind() is None:
                return
            self._is_waking = True
            if self._idle:
                self._idle.pop().release()
                return
        try:
            threading.Thread(target=self._serve, name="hedgerow-work", daemon=True).start()
        except RuntimeError as error:
            with self._lock:
                self._is_waking = False
            logger.error("work waits for a thread (%s): raise the process's limit of threads", error)

    def _serve(self) -> None:
        gate = threading.Lock()
        gate.acquire()
        while True:
            with self._lock:
                self._is_waking = False
            kind = None
            while taken := self._take(gate, kind):
                work, kind = taken
                self._wake()
                work()
            if not self._sleep(gate):
                return

    def _take(self, gate: LockType, ended_kind: str | None) -> tuple[Work, str] | None:
        """Without work, the thread counts as idle."""
        with self._lock:
            if ended_kind is not None:
                self._queue.end(ended_kind)
            if (kind := self._queue.next_kind()) is not None:
                return self._queue.start(kind), kind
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
            return False
