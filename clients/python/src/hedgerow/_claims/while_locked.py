"""The task of `while_locked`, across the holds of its lock."""

import asyncio
import math
from collections.abc import Callable

from .._arguments import Seconds
from .._errors import HedgerowError
from .._log import logger
from .._retried_task import FailureCounts, RetriedTask
from .._runtime.clock import backoff, now
from .._runtime.signal import Signal, any_signal, interrupted_by
from .._tasks import pause
from .._types import Held
from .claim import Claim
from .claims import Claims

_FIRST_PAUSE, _LONGEST_PAUSE = 1, 10
"""Seconds after a failed acquisition. That call has made its own quick retries already."""
_YIELD_INTERVAL = 300
"""Minimum seconds between two releases by a failing task. The lock must not circle if it fails in all processes."""


class WhileLocked:
    """Keeps the lock when the task returns. After a loss it waits for the task's end, then for the lock.

    A task that keeps failing releases the lock, and waits for it again after its back-off.
    """

    def __init__(
        self,
        claims: Claims,
        name: str,
        lease: Seconds,
        label: str | None,
        task: Callable[[Held[asyncio.Event]], object],
        failures: FailureCounts,
    ) -> None:
        self._claims = claims
        self._name = name
        self._lease = lease
        self._label = label
        self._task = task
        self._failures = failures
        self._what = f"the task of lock {name!r}"
        self._may_yield_at = -math.inf

    async def run(self, stopping: Signal) -> None:
        pauses = 0
        while claim := await self._acquire(stopping):
            yielded = await self._hold(claim, pauses, stopping)
            if yielded is not None:
                self._may_yield_at = now() + _YIELD_INTERVAL
                await yielded.back_off(stopping)
            pauses = 0 if yielded is None else yielded.pauses

    async def _acquire(self, stopping: Signal) -> Claim | None:
        """Returns None after a stop."""
        failures = 0
        while not stopping.is_set():
            try:
                async with interrupted_by(stopping):
                    return await self._claims.lock(self._name, self._lease, self._label, None)
            except HedgerowError as error:
                if not stopping.is_set():
                    logger.warning("%s cannot acquire the lock, and tries again: %s", self._what, error)
                    await pause(backoff(failures, _FIRST_PAUSE, _LONGEST_PAUSE), stopping)
                    failures += 1
        return None

    async def _hold(self, claim: Claim, pauses: int, stopping: Signal) -> RetriedTask | None:
        """Runs the task, and releases the lock. Returns the task if it has yielded the lock."""

        def call(lost: Signal) -> object:
            return self._task(Held[asyncio.Event](self._name, claim.id, lost))

        with any_signal(claim.lost, stopping) as held:
            task = RetriedTask(self._what, call, held, lambda: self._failures.update(["lock"]), pauses)
            try:
                await task.run(lambda: now() >= self._may_yield_at)
                if task.keeps_failing:
                    logger.warning("%s keeps failing, and releases the lock for other waiters", self._what)
                    return task
                await held.wait()
                if not stopping.is_set():
                    logger.warning("%s; its task waits for it again", claim.lost.reason)
                return None
            finally:
                if task.is_running and claim.has_work:  # the loop ends
                    claim.leave_to_expire("the event loop ends")
                await self._claims.release(claim)
