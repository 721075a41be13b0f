"""Threads for the program's code that a client's loop would otherwise run, such as log handlers."""

import os
from collections.abc import Callable
from contextlib import AbstractContextManager, nullcontext, suppress
from queue import Empty, SimpleQueue

from .threads import native_lock, native_queue, start_native_thread

_IDLE_TIMEOUT = 10
"""Seconds after which an idle thread ends."""

program_context: Callable[[], AbstractContextManager[object]] = nullcontext
"""Surrounds the program's code on these threads. Django's app replaces it, to close database connections."""


class HelperThreads:
    """Native threads of the whole process, which start when needed. They take their work in order."""

    def __init__(self, name: str, limit: int) -> None:
        self._name = name
        self._limit = limit
        self._reset()
        if hasattr(os, "register_at_fork"):
            os.register_at_fork(after_in_child=self._reset)

    def _reset(self) -> None:
        self.open = 0
        """Number of functions that run or wait."""
        self._threads = 0
        self._lock = native_lock(reentrant=True)  # a finalizer may log
        self._queue: SimpleQueue[Callable[[], None]] = native_queue()

    def submit(self, work: Callable[[], None]) -> None:
        """`work` must not raise. If the process can start no thread, the next call tries again."""
        with self._lock:
            self.open += 1
            self._queue.put(work)
            if self._threads < min(self.open, self._limit):
                with suppress(RuntimeError):
                    start_native_thread(self._name, self._serve)
                    self._threads += 1

    def _serve(self) -> None:
        while True:
            try:
                self._queue.get(timeout=_IDLE_TIMEOUT)()
            except Empty:
                with self._lock:
                    if self._threads > self.open:
                        self._threads -= 1
                        return
            else:
                with self._lock:
                    self.open -= 1
