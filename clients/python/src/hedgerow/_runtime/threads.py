"""Threads and waits that also work after gevent has replaced threads by greenlets."""

import importlib
import sys
import threading
from collections.abc import Callable
from contextlib import AbstractContextManager, suppress
from typing import Any, cast

SIGNAL_POLL = 0.25
"""Maximum seconds of one sleep. The handler of a signal that another thread receives waits for the main thread."""


def _gevent() -> Any:
    """The module gevent if it has patched the threads, else None. A server may patch them after `connect`."""
    monkey = sys.modules.get("gevent.monkey")
    return sys.modules["gevent"] if monkey is not None and monkey.is_module_patched("threading") else None


def unpatched(module: str, name: str) -> Any:
    """A module's member as it is without gevent."""
    if _gevent() is None:
        return getattr(importlib.import_module(module), name)
    return sys.modules["gevent.monkey"].get_original(module, name)


def has_greenlets() -> bool:
    return _gevent() is not None


def native_lock(*, reentrant: bool = False) -> AbstractContextManager[object]:
    """A lock between native threads. Its holder must not wait, since that could switch to another greenlet."""
    return cast(AbstractContextManager[object], unpatched("_thread", "RLock" if reentrant else "allocate_lock")())


def native_queue() -> Any:
    """A `SimpleQueue` whose `get` switches to no other greenlet."""
    return importlib.import_module("_queue").SimpleQueue()


def start_native_thread(name: str, function: Callable[[], None]) -> None:
    if has_greenlets():
        unpatched("_thread", "start_new_thread")(function, ())
    else:
        threading.Thread(target=function, name=name, daemon=True).start()


def work_starter() -> Callable[[Callable[[], None]], object]:
    """Returns a function with which any thread starts the program's work: as a thread, or as a greenlet."""
    if (gevent := _gevent()) is None:
        return lambda work: threading.Thread(target=work, name="hedgerow-work", daemon=True).start()
    loop = gevent.get_hub().loop
    return lambda work: loop.run_callback_threadsafe(gevent.spawn, work)


def keep_hub_running() -> Callable[[], object]:
    """Keeps gevent's hub running until the result is called. A hub that only awaits a thread raises `LoopExit`."""
    if (gevent := _gevent()) is None:
        return lambda: None
    watcher = gevent.get_hub().loop.async_()
    watcher.start(lambda: None)
    return cast(Callable[[], object], watcher.stop)


def hide_in_greenlets(is_hidden: Callable[[BaseException], bool]) -> None:
    """Keeps gevent from printing such errors when they end a greenlet."""
    if (gevent := _gevent()) is None:
        return
    hub = gevent.get_hub()
    print_exception = hub.print_exception

    def print_unless_hidden(context: object, kind: object, error: BaseException, stack: object) -> None:
        if not is_hidden(error):
            print_exception(context, kind, error, stack)

    hub.print_exception = print_unless_hidden


class Latch:
    """An event that any native thread may set, once. A wait blocks only its thread or greenlet."""

    def __init__(self) -> None:
        self._is_set = False
        self._gates: list[threading.Lock] = []
        """The waiting threads. They take no lock, since a signal handler may interrupt one and wait for `set`."""
        self._wakers: list[Callable[[], object]] = []
        """The waiting greenlets."""
        self._lock = native_lock(reentrant=True)  # a signal handler may set it

    def is_set(self) -> bool:
        return self._is_set

    def set(self) -> None:
        self._is_set = True
        with suppress(IndexError):  # a waiter has left
            while self._gates:
                self._gates.pop().release()
        if self._wakers:
            with self._lock, suppress(IndexError):
                while self._wakers:
                    self._wakers.pop()()

    def wait(self, timeout: float | None = None) -> None:
        if (gevent := _gevent()) is None:
            gate = threading.Lock()
            gate.acquire()
            self._gates.append(gate)
            try:
                while not self._is_set:
                    if gate.acquire(timeout=SIGNAL_POLL if timeout is None else timeout) or timeout is not None:
                        break
            finally:
                with suppress(ValueError):  # `set` has taken it
                    self._gates.remove(gate)
            return
        woken = importlib.import_module("gevent.event").Event()
        with gevent.get_hub().loop.async_() as watcher:  # only its `send` is safe on another thread
            watcher.start(woken.set)
            try:
                self._block(watcher.send, lambda: woken.wait(timeout))
            finally:
                watcher.stop()

    def _block(self, wake: Callable[[], object], block: Callable[[], object]) -> None:
        self._wakers.append(wake)
        try:
            if not self._is_set:
                block()
        finally:
            try:
                self._wakers.remove(wake)
            except ValueError:
                with self._lock:  # `set` has taken it, and must finish its call before the watcher closes
                    pass
