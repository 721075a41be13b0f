"""Limits how many of a client's schedules at once ask a node to start their job, or report its outcome.

Without the limits, thousands of due schedules would open a connection each. A running job counts towards no limit, so a
long job delays no other.
"""

import asyncio
import math
from collections import deque
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

from .._claims.renewer import Renewer
from .._runtime.clock import now
from .._runtime.signal import Signal, interrupted_by
from .._tasks import pause
from .._transport.calls import Calls
from .run_renewals import RunRenewals
from .shared_waits import SharedWaits

_MAX_RUN_CALLS = 32
"""Maximum callers inside `SharedRuns.start` at once, and also inside `SharedRuns.finish`."""
_SLOW_START_INTERVAL = 0.25
"""Seconds between two starts of jobs while the renewals of running jobs' locks are slow.

Each further job needs renewals too, so starting them at full speed could let all locks expire.
"""


class _CallLimit:
    """A FIFO semaphore. `asyncio.Semaphore` searches its waiters, so thousands would need quadratic time."""

    def __init__(self) -> None:
        self._free = _MAX_RUN_CALLS
        self._waiting: deque[asyncio.Future[None]] = deque()

    async def enter(self) -> None:
        if self._free > 0:
            self._free -= 1
            return
        self._waiting.append(turn := asyncio.get_running_loop().create_future())
        try:
            await turn
        except asyncio.CancelledError:
            if not turn.cancelled():
                self.leave()
            raise

    def leave(self) -> None:
        while self._waiting:
            if not (turn := self._waiting.popleft()).cancelled():
                turn.set_result(None)
                return
        self._free += 1


class SharedRuns:
    def __init__(self, calls: Calls, renewer: Renewer) -> None:
        self.renewer = renewer
        self.waits = SharedWaits(calls)
        self.renewals = RunRenewals(calls)
        self._starts = _CallLimit()
        self._finishes = _CallLimit()
        self._next_slow_start_at = -math.inf

    @asynccontextmanager
    async def start(self, stopping: Signal) -> AsyncIterator[None]:
        """Wraps the calls that ask a node for a due job and its lock. Waits while `_MAX_RUN_CALLS` callers are inside.

        If `stopping` is set while the caller waits for a free place, raises its reason.
        """
        async with interrupted_by(stopping):
            await self._starts.enter()
        try:
            if now() < self.renewals.slow_until:
                self._next_slow_start_at = max(self._next_slow_start_at, now()) + _SLOW_START_INTERVAL
                await pause(self._next_slow_start_at - now(), stopping)
            yield
        finally:
            self._starts.leave()

    @asynccontextmanager
    async def finish(self) -> AsyncIterator[None]:
        """Wraps the call that reports a job's outcome to a node. Waits while `_MAX_RUN_CALLS` callers are inside."""
        await self._finishes.enter()
        try:
            yield
        finally:
            self._finishes.leave()
