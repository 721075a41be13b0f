"""Sends a request again beside an attempt that has no response.

So a silent connection costs a call part of its time, and a slow node still has all of it.
"""

import asyncio
import contextvars
import math
from collections.abc import Awaitable, Callable, Coroutine
from dataclasses import dataclass
from typing import Any, Generic

from .._errors import HedgerowError
from .._runtime.clock import now
from .._runtime.timers import Timer
from .retry_rules import is_transient
from .service import Response

_MAX_HEDGES = 3
"""Maximum hedges of one attempt. Each adds to the load of a node that is only slow."""


@dataclass(eq=False, slots=True)
class _Race(Generic[Response]):
    """The hedges of one attempt."""

    send: Callable[[], Coroutine[Any, Any, Response]]
    next_time: Callable[[], float]
    due_at: float
    context: contextvars.Context
    caller: asyncio.Task[Any] | None
    """The task that awaits the attempt. None once the attempt has ended, or a hedge has won."""
    hedges: tuple[asyncio.Task[Response], ...] = ()
    winner: asyncio.Task[Response] | None = None

    def start_hedge(self) -> None:
        hedge = asyncio.create_task(self.send(), context=self.context.copy())
        hedge.add_done_callback(self._on_done)
        self.hedges += (hedge,)
        self.due_at = self.next_time() if len(self.hedges) < _MAX_HEDGES else math.inf

    def _on_done(self, hedge: asyncio.Task[Response]) -> None:
        if hedge.cancelled() or (isinstance(error := hedge.exception(), HedgerowError) and is_transient(error)):
            return
        if self.caller is not None:
            self.caller.cancel()
            self.caller, self.winner = None, hedge


class HedgedAttempts:
    """The attempts of one event loop. They share a timer, since almost all end before their first hedge."""

    def __init__(self) -> None:
        self._races: set[_Race[Any]] = set()
        self._timer: Timer | None = None
        self._due_at = math.inf

    async def run(
        self,
        attempt: Awaitable[Response],
        send_hedge: Callable[[], Coroutine[Any, Any, Response]],
        next_time: Callable[[], float],
    ) -> Response:
        """Ends like the attempt, or earlier with a hedge's success or a node's decision.

        `next_time` returns the time of the next hedge, or infinity.
        """
        # A winner interrupts the caller as `time_limit` does, whose scope would cost each call several objects.
        caller = asyncio.current_task()
        assert caller is not None
        earlier_cancellations = caller.cancelling()
        race = _Race(send_hedge, next_time, next_time(), contextvars.copy_context(), caller)
        self._races.add(race)
        self._wake_by(race.due_at)
        try:
            return await attempt
        except asyncio.CancelledError:
            if race.winner is None or caller.cancelling() > earlier_cancellations + 1:
                raise
        finally:
            self._races.discard(race)
            race.caller = None
            if race.winner is not None:
                caller.uncancel()
            for hedge in race.hedges:
                hedge.cancel()
        return race.winner.result()

    def _wake_by(self, time: float) -> None:
        if time < self._due_at:
            if self._timer is not None:
                self._timer.cancel()
            self._due_at, self._timer = time, Timer(time - now(), self._start_hedges)

    def _start_hedges(self) -> None:
        time, self._due_at = max(self._due_at, now()), math.inf  # a timer may be a little early
        for race in self._races:
            if race.due_at <= time:
                race.start_hedge()
        self._wake_by(min((race.due_at for race in self._races), default=math.inf))
