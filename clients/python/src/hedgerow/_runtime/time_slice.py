"""Keeps a task that never has to wait from starving the event loop."""

import asyncio

from .clock import now

_SLICE = 0.005
"""Seconds after which a busy task gives other tasks a turn, such as the renewals of leases."""


class TimeSlice:
    """Use it as in `if now() > time_slice.ends_at: await time_slice.yield_turn()`, which is cheap for each item."""

    __slots__ = ("ends_at",)

    def __init__(self) -> None:
        self.ends_at = now() + _SLICE

    async def yield_turn(self) -> None:
        await asyncio.sleep(0)
        self.ends_at = now() + _SLICE
