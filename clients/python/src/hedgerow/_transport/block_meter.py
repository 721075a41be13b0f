"""Measures for how long the process was blocked, so that no error blames a healthy node."""

import asyncio
import math

from .._errors import HedgerowError
from .._runtime.clock import now
from .._runtime.timers import Timer

_TICK_INTERVAL = 0.25
"""Seconds. A block counts from the tick that it delays, so up to this much of it is missed."""
_MIN_BLOCK = 0.05
"""Seconds by which a tick must be late to count. A busy loop's timers are late by less."""
_MAX_BLOCKS = 32
"""Number of blocks that are kept. Ticks find at most that many in 8 seconds, which is most of a default lease."""
_MIN_CAUSE = 0.5
"""Minimum seconds of blocks that explain a failure. Below that, the node or the network is the likelier cause."""
_MAX_READ_TIME = 1
"""Seconds within which the process reads the responses that have arrived during a block."""
_FIX = (
    "look for calls that keep the GIL, or a suspended process; with asyncio, move blocking work to hedgerow.to_thread"
)


def is_caused_by_block(error: HedgerowError) -> bool:
    """Whether the cause of a timeout or loss is that this process was blocked."""
    return error._is_caused_by_block


class BlockMeter:
    """Ticks on a client's loop while a lease or timeout runs. A late tick is a block. Any thread may read it."""

    def __init__(self) -> None:
        self._blocks: tuple[tuple[float, float], ...] = ()
        """Start and end of the last blocks."""
        self._due_at = math.inf
        self._watched_until = 0.0
        self._loop: asyncio.AbstractEventLoop | None = None
        self._timer: Timer | None = None

    def watch(self, until: float) -> None:
        """Ticks at least until this time. Call it on the loop."""
        self._watched_until = max(self._watched_until, until)
        if self._loop is not (loop := asyncio.get_running_loop()):
            self.stop()
            self._loop = loop
            self._schedule()

    def stop(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
        self._loop, self._timer, self._due_at = None, None, math.inf

    def blocked_error(
        self, start: float, code: str, problem: str, *, due_at: float = math.inf, minimum: float = 0
    ) -> HedgerowError | None:
        """Returns an error if the process was blocked for a third of the time since `start`, and for `minimum` seconds.

        `due_at` is the time at which a timer of the caller's own should have run.
        """
        time, blocked, counted_until = now(), 0.0, start
        for begin, end in sorted([(min(self._due_at, due_at), time), *self._blocks]):
            blocked += max(0, end - max(begin, counted_until))
            counted_until = max(counted_until, end) if begin < end else counted_until
        if blocked < max(_MIN_CAUSE, minimum, (time - start) / 3):
            return None
        error = HedgerowError(code, f"{problem}, since this process was blocked for at least {blocked:.1f} s: {_FIX}")
        error._is_caused_by_block = True
        return error

    def timeout_error(self, sent_at: float, due_at: float, problem: str) -> HedgerowError | None:
        """The same for a call that has timed out. A block explains that only if it has lasted almost until `due_at`."""
        is_late = now() >= due_at + _MIN_BLOCK
        if not is_late and not any(end >= due_at - _MAX_READ_TIME for _, end in self._blocks):
            return None
        return self.blocked_error(sent_at, "timeout", problem, due_at=due_at)

    def _schedule(self) -> None:
        self._due_at = now() + _TICK_INTERVAL
        self._timer = Timer(_TICK_INTERVAL, self._tick)

    def _tick(self) -> None:
        if (time := now()) >= self._due_at + _MIN_BLOCK:
            self._blocks = (*self._blocks[1 - _MAX_BLOCKS :], (self._due_at, time))
        if time < self._watched_until:
            self._schedule()
        else:
            self.stop()
