"""The numbers of a client's `Publish` requests, which all of its event loops share."""

import asyncio
import secrets
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass, field

from .._runtime.clock import now
from .._runtime.threads import native_lock
from .._runtime.wakeup import Wakeup

_POLL_INTERVAL = 0.1
"""Seconds between two checks whether the loop at the head of the queue still runs."""
_MAX_WAITER_SILENCE = 1
"""Seconds after which a waiting loop counts as blocked, and the next loop passes it."""


@dataclass(eq=False, slots=True)
class SequenceTurn:
    """One event loop's right to send the request with the next number."""

    loop: asyncio.AbstractEventLoop
    wakeup: Wakeup = field(default_factory=Wakeup)
    expires_at: float = 0
    publisher: str = ""
    number: int = 0
    is_used: bool = False
    """Whether a node may have the request. Its number must then not be used again."""


class PublisherSequence:
    """Lets one loop at a time send. A number for each loop would lose the order of `async_to_sync`'s calls."""

    def __init__(self) -> None:
        self._lock = native_lock(reentrant=True)  # the garbage collector may end the task of a closed loop
        self._id = ""
        self._number = 1
        self._turns: list[SequenceTurn] = []

    @asynccontextmanager
    async def turn(self, timeout: float) -> AsyncIterator[SequenceTurn]:
        """Waits for the earlier turns. A turn also ends after `timeout` seconds, or when its loop stops."""
        turn = SequenceTurn(asyncio.get_running_loop())
        try:
            while not self._try_begin(turn, timeout):
                await turn.wakeup.until(lambda: self._turns[:1] == [turn], _POLL_INTERVAL)
            yield turn
        finally:
            self._end(turn)

    def _try_begin(self, turn: SequenceTurn, timeout: float) -> bool:
        with self._lock:
            if turn not in self._turns:
                self._turns.append(turn)
            while (first := self._turns[0]) is not turn:
                if first.loop.is_running() and now() < first.expires_at:
                    turn.expires_at = now() + _MAX_WAITER_SILENCE
                    return False
                self._end(first)
            self._id = self._id or secrets.token_urlsafe(16)  # forked workers would share an id of the constructor
            turn.publisher, turn.number, turn.expires_at = self._id, self._number, now() + timeout
            return True

    def _end(self, turn: SequenceTurn) -> None:
        with self._lock:
            if turn in self._turns:
                self._turns.remove(turn)
                self._number += turn.is_used
                for successor in self._turns[:1]:
                    successor.wakeup.notify()
