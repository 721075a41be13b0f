"""Gets a worker's calls past nodes that are paused, are stopping, or lack `--workers`."""

import asyncio
import itertools
from collections.abc import Awaitable, Callable
from typing import Literal, NamedTuple

from .._errors import HedgerowError
from .._runtime.clock import now
from .._runtime.timers import wait_all
from .._transport.calls import Calls
from .._transport.connection import Connection
from .._transport.retry_rules import is_transient

SLOW_RESULT = 0.25
"""Seconds after which a worker sends its results or Detach again, beside the slow request. The keys wait meanwhile."""
SLOW_OPENING = 0.5
"""Seconds that a worker waits for Attach, or for a stream's first response, before it tries another node."""
_ATTEMPTS_PER_DOUBLING = 3
"""Those two times double after so many attempts. A balancer may choose the paused node several times in a row."""
WORKER_IDLE_TIMEOUT = 2
"""Seconds without a message after which a worker's stream is broken. Heartbeats come each second."""
UNRENEWED_LEASES = 2
"""A worker gives its attachment up after so many leases without a renewal. After one, the node may still have it."""
_BUSY = 0.05
"""A timer that is so many seconds late shows that this process is busy. It may only not have read the response."""
_PATIENCE = 3
"""Seconds for which a worker retries a call before it reports the failure."""
_MISROUTED_RECONNECT_INTERVAL = 0.1
"""Minimum seconds between two reconnects after misrouted calls."""

AttachmentCall = Literal["attach", "renew", "watch", "finish", "detach"]


class _FailureRun(NamedTuple):
    """The failures of one kind of call in a row."""

    since: float
    last: HedgerowError

    @property
    def is_recent(self) -> bool:
        return now() - self.since < _PATIENCE


class WorkerRetries:
    """It outlasts attachments, since the search for the next one begins with the loss of the last."""

    def __init__(self, calls: Calls) -> None:
        self._calls = calls
        self._failing: dict[AttachmentCall, _FailureRun] = {}

    def tolerates(self, call: AttachmentCall, error: HedgerowError) -> bool:
        """Counts a failure that another node may not have. False for any other, and when it is time to report it."""
        if is_misrouted(error):
            self._calls.connection.reconnect(_MISROUTED_RECONNECT_INTERVAL)
            self._calls.fail_over(self._calls.connection)  # after a transient error the call itself has done so
        elif is_transient(error) or error.code == "claim_lost":
            self._calls.connection.reconnect()
        else:
            return False
        since = self._failing[call].since if call in self._failing else now()
        self._failing[call] = run = _FailureRun(since, error)
        return run.is_recent

    def leave_silent(self, connection: Connection) -> None:
        """Gives later requests the next address, or a new connection."""
        connection.reconnect()
        self._calls.fail_over(connection)

    def is_searching(self, call: AttachmentCall) -> bool:
        """Whether the next attempt needs no back-off, since the last one has only reached the wrong node."""
        run = self._failing.get(call)
        return run is not None and is_misrouted(run.last) and run.is_recent

    def last_error(self, call: AttachmentCall) -> HedgerowError | None:
        return self._failing[call].last if call in self._failing else None

    def forget(self, *calls: AttachmentCall) -> None:
        for call in calls:
            self._failing.pop(call, None)

    async def race[Response](
        self,
        delay: float,
        send: Callable[[], Awaitable[Response]],
        on_unused: Callable[[Response], Awaitable[None]] | None = None,
    ) -> Response:
        """Calls `send`, and again elsewhere after each `slow_time` that begins with `delay`.

        Ends like the first call that ends. The others go on, and `on_unused` gets their responses.
        """
        outcome: asyncio.Future[Response] = asyncio.get_running_loop().create_future()

        async def attempt() -> None:
            try:
                response = await send()
            except Exception as error:
                if not outcome.done():
                    outcome.set_exception(error)
                return
            if not outcome.done():
                outcome.set_result(response)
            elif on_unused is not None:
                await on_unused(response)

        try:
            for earlier in itertools.count():
                connection = self._calls.connection
                self._calls.start_task(attempt())
                if await _is_done_in_time(outcome, slow_time(delay, earlier)):
                    break
                self.leave_silent(connection)
            return outcome.result()
        finally:
            if not outcome.cancel():
                outcome.exception()  # a canceled caller has not read it


async def _is_done_in_time[Response](outcome: asyncio.Future[Response], seconds: float) -> bool:
    """A busy process waits as long again."""
    while True:
        late_at = now() + seconds + _BUSY
        await wait_all([outcome], seconds)
        if outcome.done() or now() <= late_at:
            return outcome.done()


def slow_time(first: float, earlier: int) -> float:
    """Seconds after which an attempt counts as slow, if `earlier` ones were. They grow, since all nodes may be slow."""
    return first * (1 << min(earlier // _ATTEMPTS_PER_DOUBLING, 16))


def is_misrouted(error: HedgerowError) -> bool:
    """Whether a worker's call has reached a node without `--workers`."""
    return error.code in ("not_supported", "wrong_node")
