"""Sends a request again beside an attempt that has no response.

So a silent connection costs a call part of its time, and a slow node still has all of it.
"""

import asyncio
import contextvars
import math
from collections.abc import Awaitable, Callable, Coroutine
from dataclasses import dataclass
from typing import Any, cast

from .._errors import HedgerowError
from .._runtime.clock import now
from .._runtime.timers import Timer
from .retry_rules import is_transient

_MAX_DUPLICATES = 3
"""Maximum duplicates of one attempt. Each adds to the load of a node that is only slow."""
_LATE = 0.25
"""A duplicate that is this many seconds late waits as long again, since a blocked process may have unread responses."""
_LIMITED = 10
"""Seconds for which duplicates are limited after a useless one. A slow node would get each call four times."""
_LIMITED_INTERVAL = 1
"""Minimum seconds between two limited duplicates. A single caller's duplicates are no closer."""


@dataclass(eq=False, slots=True)
class _Race:
    """The duplicates of one attempt."""

    caller: asyncio.Task[Any] | None
    """The task that awaits the attempt. None once the attempt has ended, or a duplicate has won."""
    due_at: float
    duplicates: tuple[asyncio.Task[Any], ...] = ()
    due_duplicates: int = 0
    """Also counts those that the limit has dropped."""
    winner: asyncio.Task[Any] | None = None

    def add(self, duplicate: asyncio.Task[Any]) -> None:
        duplicate.add_done_callback(self._on_done)
        self.duplicates += (duplicate,)

    def end(self) -> None:
        self.caller = None
        for duplicate in self.duplicates:
            duplicate.cancel()

    def _on_done(self, duplicate: asyncio.Task[Any]) -> None:
        if duplicate.cancelled() or (isinstance(error := duplicate.exception(), HedgerowError) and is_transient(error)):
            return
        if self.caller is not None:
            self.caller.cancel()
            self.caller, self.winner = None, duplicate


class DuplicatedAttempts[Call]:
    """The attempts of one event loop. They share one timer, since almost all end before their first duplicate.

    `duplicate_time` returns the time of the duplicate that follows a call's request of the given time, or infinity.
    It is at least `min_delay` seconds later.
    """

    def __init__(
        self,
        send_duplicate: Callable[[Call], Coroutine[Any, Any, object]],
        duplicate_time: Callable[[Call, float], float],
        min_delay: float,
    ) -> None:
        self._send_duplicate, self._duplicate_time, self._min_delay = send_duplicate, duplicate_time, min_delay
        self._attempts: dict[Call, tuple[asyncio.Task[Any], contextvars.Context, float]] = {}
        self._races: dict[Call, _Race] = {}
        """Only of the attempts that the timer has found."""
        self._timer: Timer | None = None
        self._due_at = math.inf
        self._limited_until = self._sent_at = -math.inf

    async def run[Response](self, call: Call, attempt: Awaitable[Response], sent_at: float) -> Response:
        """Ends like the attempt, or earlier with a duplicate's success or a node's decision."""
        # A winner interrupts the caller as `time_limit` does, whose scope would cost each call several objects.
        caller = asyncio.current_task()
        assert caller is not None
        earlier_cancellations = caller.cancelling()
        self._attempts[call] = (caller, contextvars.copy_context(), sent_at)
        if sent_at + self._min_delay < self._due_at:
            self._wake_at(sent_at + self._min_delay)
        try:
            return await attempt
        except asyncio.CancelledError:
            winner = self._races[call].winner if call in self._races else None
            if winner is None or caller.cancelling() > earlier_cancellations + 1:
                raise
        finally:
            del self._attempts[call]
            if call in self._races:
                self._end_race(self._races.pop(call), caller)
        return cast(Response, winner.result())

    def duplicates_of(self, call: Call) -> tuple[asyncio.Task[Any], ...]:
        """The duplicates of the call's current attempt."""
        return self._races[call].duplicates if call in self._races else ()

    def _end_race(self, race: _Race, caller: asyncio.Task[Any]) -> None:
        race.end()
        if race.winner is not None:
            caller.uncancel()
            self._limited_until = -math.inf
        elif race.due_duplicates > 0:
            self._limited_until = now() + _LIMITED

    def _wake_at(self, time: float) -> None:
        if self._timer is not None:
            self._timer.cancel()
        self._due_at, self._timer = time, Timer(time - now(), self._start_duplicates)

    def _start_duplicates(self) -> None:
        time, self._due_at = max(self._due_at, now()), math.inf  # a timer may be a little early
        for call, (caller, context, sent_at) in self._attempts.items():
            if (race := self._races.get(call)) is None:
                race = self._races[call] = _Race(caller, self._duplicate_time(call, sent_at))
            if race.due_at < time - _LATE:
                race.due_at = time + _LATE
            elif race.due_at <= time:
                if time >= min(self._limited_until, self._sent_at + _LIMITED_INTERVAL):
                    self._sent_at = time
                    race.add(asyncio.create_task(self._send_duplicate(call), context=context.copy()))
                race.due_duplicates += 1
                race.due_at = self._duplicate_time(call, time) if race.due_duplicates < _MAX_DUPLICATES else math.inf
        if (due_at := min((race.due_at for race in self._races.values()), default=math.inf)) < math.inf:
            self._wake_at(due_at)
