"""The Python runner's words for a program that shuts down: see "Scripts of work" in ../README.md."""

import asyncio
import signal
import threading
from collections.abc import Callable, Coroutine
from typing import Any
from unittest.mock import patch

from modes import USES_THREADS, result_of

WORDS = ("flag", "awaitFlag", "endAll", "signal", "second", "closeSecond")

_handlers: dict[int, Any] = {}
"""The simulated handlers of signals. Only the main thread could set real ones, and it reads the referee's commands."""


class Program:
    """The state that all work of one case shares. `open_second` connects a client whose task follows a script."""

    def __init__(self, open_second: Callable[[str], Coroutine[Any, Any, Any]]) -> None:
        self.schedules: list[Any] = []
        self._open_second = open_second
        self._flag: Any = threading.Event() if USES_THREADS else asyncio.Event()
        self._second: Any = None
        # With the program's own handler, a signal does not end the runner.
        _handlers.update(dict.fromkeys((signal.SIGTERM, signal.SIGINT), lambda *_: self._flag.set()))

    async def run_word(self, verb: str, argument: str, cluster: Any) -> None:
        if verb == "flag":
            self._flag.set()
        elif verb == "awaitFlag":
            await result_of(self._flag.wait())
        elif verb == "endAll":
            for schedule in self.schedules:
                schedule.stop()
        elif verb == "signal":
            _handlers[signal.SIGTERM](signal.SIGTERM, None)
            await result_of(cluster.wait_closed())
        elif verb == "second":
            self._second = await self._open_second(f"sleep:{argument}")
        else:
            await result_of(self._second.close())


def simulate_signals() -> None:
    patch("signal.signal", _handlers.__setitem__).start()
    patch("signal.getsignal", _handlers.get).start()
