"""Spreads the wake-ups of many tasks over turns of the event loop."""

import asyncio
from collections import deque

_MAX_WAKES = 128
"""Maximum wake-ups in one turn. A renewal needs about ten turns, which then take a fraction of a second."""


class Pacer:
    """A broken feed wakes thousands of consumers. In one turn they would delay the renewals of leases for seconds."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self.loop = loop
        self._queued: deque[asyncio.Future[None]] = deque()
        self._wakes = 0

    def wake(self, waiter: asyncio.Future[None]) -> None:
        """Resolves the future at once, or else in a later turn, in FIFO order."""
        if waiter.done():
            return
        if self._wakes == _MAX_WAKES:
            self._queued.append(waiter)
            return
        if self._wakes == 0:
            self.loop.call_soon(self._begin_turn)
        self._wakes += 1
        waiter.set_result(None)

    async def admit(self) -> None:
        """Returns at once, unless this turn has had all its wake-ups."""
        self.wake(waiter := self.loop.create_future())
        await waiter

    async def drain(self) -> None:
        """Waits for the wake-ups that are queued now."""
        if self._queued:
            self._queued.append(waiter := self.loop.create_future())
            await waiter

    async def yield_turn(self) -> None:
        """Lets all woken tasks run first."""
        await asyncio.sleep(0)
        await self.drain()

    def _begin_turn(self) -> None:
        self._wakes = 0
        while self._queued and self._wakes < _MAX_WAKES:
            self.wake(self._queued.popleft())
