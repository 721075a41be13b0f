"""A client's state that belongs to an event loop."""

import asyncio
from collections.abc import Callable

from .fork import ForkGuard


class PerLoop[State]:
    """Creates the state at its first use on a loop. Some programs use one client in several calls of `asyncio.run`."""

    def __init__(self, create: Callable[[], State]) -> None:
        self._create = create
        self._fork_guard = ForkGuard()
        self._states: dict[asyncio.AbstractEventLoop, State] = {}

    def get(self) -> State:
        """Returns the state of the running loop. Raises in a forked child, which must not use its parent's state."""
        self._fork_guard.check()
        return self.of(asyncio.get_running_loop())

    def of(self, loop: asyncio.AbstractEventLoop) -> State:
        """The same without the check for a fork, which costs a system call."""
        if loop not in self._states:
            for closed in [each for each in list(self._states) if each.is_closed()]:
                self._states.pop(closed, None)
            self._states[loop] = self._create()
        return self._states[loop]
