"""Calls a program's observers in the background."""

import asyncio
from collections import deque
from collections.abc import Callable
from functools import partial

from .._runtime.callbacks import Callback
from .._runtime.signal import Signal
from .._tasks import Background, BackgroundGroup


class _Observer[Value]:
    def __init__(self) -> None:
        self.pending: deque[tuple[Value, asyncio.Future[None]]] = deque()
        self.woken = asyncio.Event()

    def push(self, value: Value) -> asyncio.Future[None]:
        handled: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        self.pending.append((value, handled))
        self.woken.set()
        return handled

    def skip_pending(self) -> None:
        while self.pending:
            self.pending.popleft()[1].set_result(None)


class Observers[Value]:
    """Each observer gets the values in order, one at a time. With `latest_only`, a busy one skips outdated values."""

    def __init__(self, name: str, group: BackgroundGroup, *, latest_only: bool) -> None:
        self._name = name
        self._group = group
        self._latest_only = latest_only
        self._observers: list[_Observer[Value]] = []

    def add(self, function: Callable[[Value], object], first: Value | None = None) -> Background:
        """Only the new observer gets `first`, before all later values."""
        observer = _Observer[Value]()
        background = self._group.start(partial(self._run, observer, function))
        self._observers.append(observer)
        if first is not None:
            observer.push(first)
        return background

    def notify(self, value: Value) -> list[asyncio.Future[None]]:
        """Returns a future for each observer, which is done when the observer has handled or skipped the value."""
        if self._latest_only:
            for observer in self._observers:
                observer.skip_pending()
        return [observer.push(value) for observer in self._observers]

    async def _run(self, observer: _Observer[Value], function: Callable[[Value], object], stopping: Signal) -> None:
        try:
            with stopping.listening(observer.woken.set):
                while not stopping.is_set():
                    if not observer.pending:
                        observer.woken.clear()
                        await observer.woken.wait()
                        continue
                    value, handled = observer.pending.popleft()
                    if (failure := await Callback(partial(function, value), stopping).failure()) is not None:
                        failure.log(f"{self._name} failed")
                    handled.set_result(None)
        finally:
            self._observers.remove(observer)
            observer.skip_pending()
