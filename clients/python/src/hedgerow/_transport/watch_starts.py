"""Holds a client's writes until its earlier watches of their keys have a position."""

import asyncio
import math
from collections.abc import Iterator

from .._errors import HedgerowError
from .._gen.hedgerow.v1 import hedgerow_pb as pb
from .._runtime.clock import now
from .._runtime.timers import time_limit

_SNAPSHOT_HOLD = 2
"""Seconds after its creation for which a watch that begins with the current values holds writes. Such a watch waits
out any outage. If it starts later, its first values include those writes."""

_Starts = dict[str, dict[asyncio.Task[None], float]]
"""The starts of each key or prefix, with the time until which each holds writes."""


class WatchStarts:
    """Without the wait a write could overtake the read of a position, and the watch would begin after the write."""

    def __init__(self) -> None:
        self._keys: _Starts = {}
        self._prefixes: _Starts = {}

    def __bool__(self) -> bool:
        """Whether any watch is starting. Any thread may ask."""
        return bool(self._keys or self._prefixes)

    def add_key(self, key: str, start: asyncio.Task[None], is_snapshot: bool) -> None:
        _add(self._keys, key, start, now() + _SNAPSHOT_HOLD if is_snapshot else math.inf)

    def add_prefix(self, prefix: str, start: asyncio.Task[None]) -> None:
        _add(self._prefixes, prefix, start, now() + _SNAPSHOT_HOLD)

    async def wait_before(self, write: object, deadline: float) -> None:
        """Waits for the watches that a Put, Transact, Delete or Purge concerns. Raises `timeout` at the deadline."""
        loop = asyncio.get_running_loop()
        for start, held_until in [each for starts in self._starts_of(write) for each in starts.items()]:
            if start.done() or start.get_loop() is not loop or held_until <= now():
                continue
            try:
                async with time_limit(min(held_until, deadline) - now()):
                    await asyncio.wait([start])
            except TimeoutError:
                if deadline <= held_until:
                    problem = "the write was not sent, since a watch of its key has not started in time"
                    raise HedgerowError("timeout", f"{problem}: check the database, and the node") from None

    def _starts_of(self, write: object) -> Iterator[dict[asyncio.Task[None], float]]:
        if isinstance(write, pb.DeleteRequest | pb.PurgeRequest) and write.prefix:
            keys = [write.prefix]
            for starts in (self._keys, self._prefixes):
                yield from (each for name, each in starts.items() if name.startswith(write.prefix))
        elif isinstance(write, pb.TransactRequest):
            keys = [*(put.key for put in write.puts), *write.deletes]
        else:
            assert isinstance(write, pb.PutRequest | pb.DeleteRequest | pb.PurgeRequest)
            keys = [write.key]
        yield from (self._keys[key] for key in keys if key in self._keys)
        yield from (each for prefix, each in self._prefixes.items() if any(key.startswith(prefix) for key in keys))


def _add(starts: _Starts, name: str, start: asyncio.Task[None], held_until: float) -> None:
    def remove(_: object) -> None:
        del starts[name][start]
        if not starts[name]:
            del starts[name]

    starts.setdefault(name, {})[start] = held_until
    start.add_done_callback(remove)
