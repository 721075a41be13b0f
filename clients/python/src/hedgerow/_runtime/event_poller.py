"""Notices plain events, which notify no listeners."""

import asyncio
import threading
from collections.abc import Callable

from .timers import Timer
from .waiting_threads import POLL_INTERVAL


class EventPoller:
    """One timer polls the `until` of all watches."""

    def __init__(self) -> None:
        self._events: dict[Callable[[], object], asyncio.Event | threading.Event] = {}
        self._timer: Timer | None = None

    def add(self, listener: Callable[[], object], event: asyncio.Event | threading.Event) -> None:
        """Calls the listener at each poll while the event is set, until `remove`."""
        self._events[listener] = event
        self._timer = self._timer or Timer(POLL_INTERVAL, self._poll)

    def remove(self, listener: Callable[[], object]) -> None:
        self._events.pop(listener, None)
        if not self._events and self._timer is not None:
            self._timer.cancel()
            self._timer = None

    def _poll(self) -> None:
        self._timer = Timer(POLL_INTERVAL, self._poll)
        for listener in [listener for listener, event in self._events.items() if event.is_set()]:
            listener()
