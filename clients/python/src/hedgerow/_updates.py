"""The steps of `update`. The clients for threads and asyncio call `change` between them, each in its own way."""

import asyncio
import inspect
import weakref
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator
from contextlib import asynccontextmanager, contextmanager
from contextvars import ContextVar
from typing import TYPE_CHECKING, Any

from ._arguments import Seconds, check_type, seconds_of
from ._errors import HedgerowError
from ._runtime.clock import backoff, now
from ._runtime.signal import interrupted_by
from ._runtime.timers import sleep, time_limit
from ._transport.calls import Calls
from ._types import Entry, Fence, Updated
from ._update_pacer import UpdatePacer

if TYPE_CHECKING:
    from ._async_cluster import AsyncCluster

_INITIAL_BACKOFF, _MAX_BACKOFF = 0.004, 0.1
"""Seconds of the pauses after conflicts. The first covers a commit, and the longest fits into the winner's rest."""
_RESERVED_SHARE = 0.1
"""Share of the timeout in which no read begins. A write that the deadline interrupts has an unknown outcome."""
_MAX_PAUSE_SHARE = 0.1
"""Maximum share of its remaining time for which an update pauses for other processes."""

_enclosing = ContextVar[tuple["Update", ...]]("hedgerow_updates", default=())
"""The updates whose `change` has called the current code, or has started its task."""


class Updates:
    """The updates of one client, which take turns for each key."""

    def __init__(self, cluster: AsyncCluster, calls: Calls) -> None:
        self.cluster = cluster
        self.calls = calls
        self.pacer = UpdatePacer()
        self._turns = weakref.WeakValueDictionary[str, asyncio.Lock]()

    @asynccontextmanager
    async def turn(self, update: Update) -> AsyncIterator[None]:
        """Holds the turn of the update's key during the block."""
        turn = self._turns.setdefault(update.key, asyncio.Lock())
        try:
            async with interrupted_by(self.calls.closed, update.last_start - now()):
                await turn.acquire()
        except TimeoutError:
            problem = "not started in time, since this process's earlier updates of the key have not ended"
            fix = "make fewer at once, and none inside a change of the same key"
            raise HedgerowError("overloaded", f"{update}: {problem}: {fix}") from None
        try:
            if pause := self.pacer.pause(update.key):
                await self.sleep(min(pause, update.remaining() * _MAX_PAUSE_SHARE))
            yield
        finally:
            turn.release()

    async def sleep(self, seconds: float) -> None:
        async with interrupted_by(self.calls.closed):
            await sleep(seconds)


class Update:
    """One call of `update`. In its turn, repeat `read`, `call` and `write` until `write` returns a result."""

    def __init__(
        self,
        updates: Updates,
        key: str,
        ttl: Seconds | None,
        ephemeral: bool,
        fence: Fence | None,
        direct_write: bool,
        timeout: Seconds | None,
    ) -> None:
        check_type(str, key=key)
        check_type(bool, ephemeral=ephemeral, direct_write=direct_write)
        self.key = key
        self._updates = updates
        self._ttl = None if ttl is None else seconds_of("ttl", ttl, 1)
        self._ephemeral, self._direct_write = ephemeral, direct_write
        self._fence: dict[str, Any] = {} if fence is None else {"fence": fence}
        """The argument for `put`. An attached client refuses `fence=None`."""
        seconds = updates.calls.timeout_of(timeout)
        self._deadline = now() + seconds
        self.last_start = self._deadline - seconds * _RESERVED_SHARE
        self._entry: Entry | None = None
        self._read_at = 0.0
        self._conflicts = 0
        self._is_changing = False
        if any(each._is_changing and each._updates is updates and each.key == key for each in _enclosing.get()):
            raise RuntimeError(f"{self}: called by a change of the same key: return the value instead")

    def __str__(self) -> str:
        return f"update of {self.key!r}"

    def remaining(self) -> float:
        """Seconds until the deadline. Raises `timeout` if too few remain for a call."""
        if (seconds := self._deadline - now()) < 0.001:
            raise self._timeout_error()
        return seconds

    async def read(self) -> None:
        self._read_at = now()
        self._entry = await self._updates.cluster.get(self.key, timeout=self.remaining())

    def read_blocking(self, get: Callable[..., Entry | None]) -> None:
        """The same with the `get` of the client for threads."""
        self._read_at = now()
        self._entry = get(self.key, timeout=self.remaining())

    def call(self, change: Callable[[str | None], object]) -> object:
        with self._changing():
            return change(self._value)

    async def call_async(self, change: Callable[[str | None], str | Awaitable[str | None] | None]) -> object:
        """Awaits the result of an async `change`, and cancels it at the deadline."""
        with self._changing():
            if not inspect.isawaitable(returned := change(self._value)):
                return returned
            try:
                async with time_limit(self._deadline - now()) as limit:
                    return await returned
            except TimeoutError:
                if limit.has_expired():
                    raise self._timeout_error() from None
                raise

    async def write(self, value: object) -> Updated | None:
        """Writes the result of `change`. If another write came first, it backs off and returns None."""
        previous = "" if self._entry is None else self._entry.version
        if value is None:
            return Updated(self._value, previous, changed=False)
        if not isinstance(value, str):
            raise TypeError(f"{self}: change returned {type(value).__name__}: return a str, or None to write nothing")
        try:
            written = await self._updates.cluster.put(
                self.key,
                value,
                if_version=previous,
                ttl=self._next_ttl(),
                ephemeral=self._ephemeral,
                **self._fence,
                direct_write=self._direct_write,
                timeout=self.remaining(),
            )
        except HedgerowError as error:
            # `put` reports a failed condition only if none of its attempts can take effect.
            if error.code != "conflict" or error.current is None:
                raise
            await self._back_off(error)
            return None
        self._updates.pacer.record_write(self.key, previous, written.version, self._read_at)
        return Updated(value, written.version, changed=True)

    @property
    def _value(self) -> str | None:
        return None if self._entry is None else self._entry.value

    @contextmanager
    def _changing(self) -> Iterator[None]:
        token = _enclosing.set((*_enclosing.get(), self))
        self._is_changing = True
        try:
            yield
        finally:
            self._is_changing = False
            _enclosing.reset(token)

    def _next_ttl(self) -> Seconds | None:
        """Returns the ttl to write: the caller's, or the entry's if the caller gave neither `ttl` nor `ephemeral`.

        An ephemeral entry is then refused, since it does not say which lock it belongs to.
        """
        if self._ttl is not None or self._ephemeral or self._entry is None:
            return self._ttl
        if self._entry.ephemeral:
            fix = "pass ephemeral=True, with the fence of its lock if it has one"
            raise HedgerowError("invalid_argument", f"{self}: the key is ephemeral: {fix}")
        return self._entry.ttl

    async def _back_off(self, conflict: HedgerowError) -> None:
        pause = backoff(self._conflicts, _INITIAL_BACKOFF, _MAX_BACKOFF)
        self._conflicts += 1
        if now() + pause >= self.last_start:
            problem = f"other writes came first in all {self._conflicts} attempts, so nothing was written"
            message = f"{self}: {problem}: allow more time, or let all writers take a lock"
            raise HedgerowError("conflict", message, conflict.current, self.key) from conflict
        await self._updates.sleep(pause)

    def _timeout_error(self) -> HedgerowError:
        return HedgerowError("timeout", f"{self}: not done in time, and nothing was written: raise the timeout")
