"""Calls a program's observers in the background."""

import asyncio
from collections import deque
from collections.abc import Callable
from functools import partial
from typing import Generic, TypeVar

from .._callbacks import Callback, log_failure
from .._signal import Signal
from .._tasks import Background, BackgroundGroup

Value = TypeVar("Value")


class _Observer(Generic[Value]):
    def __init__(self) -> None:
        self.pending: deque[tuple[Value, asyncio.Future[None]]] = deque()
        self.woken = asyncio.Event()

    def skip_pending(self) -> None:
        while self.pending:
            self.pending.popleft()[1].set_result(None)


class Observers(Generic[Value]):
    """Each observer gets the values in order, one at a time. With `latest_only`, a busy one skips outdated values."""

    def __init__(self, name: str, group: BackgroundGroup, *, latest_only: bool) -> None:
        self._name = name
        self._group = group
        self._latest_only = latest_only
        self._observers: list[_Observer[Value]] = []

    def add(self, function: Callable[[Value], object]) -> Background:
        observer = _Observer[Value]()
        background = self._group.start(partial(self._run, observer, function))
        self._observers.append(observer)
        return background

    def notify(self, value: Value) -> list[asyncio.Future[None]]:
        """Returns a future for each observer, which is done when the observer has handled or skipped the value."""
        futures = []
        for observer in self._observers:
            if self._latest_only:
                observer.skip_pending()
            futures.append(handled := asyncio.get_running_loop().create_future())
            observer.pending.append((value, handled))
            observer.woken.set()
        return futures

    async def _run(self, observer: _Observer[Value], function: Callable[[Value], object], stopping: Signal) -> None:
        try:
            with stopping.listening(observer.woken.set):
                while not stopping.is_set():
                    if not observer.pending:
                        observer.woken.clear()
                        await observer.woken.wait()
                        continue
                    value, handled = observer.pending.popleft()
                    if (error := await Callback(partial(function, value), stopping).error()) is not None:
                        log_failure(f"{self._name} failed", error)
                    handled.set_result(None)
        finally:
            self._observers.remove(observer)
            observer.skip_pending()
