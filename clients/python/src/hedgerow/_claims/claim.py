"""Tracks the lease of one lock, permit or attempt."""

import asyncio
import contextvars
import math
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, NamedTuple

from protobuf.wkt import Duration

from .._errors import HedgerowError
from .._log import logger
from .._runtime.clock import now
from .._runtime.signal import Signal, interrupted_by
from .._runtime.timers import wait_all
from .._transport.block_meter import is_caused_by_block
from .._transport.connection import Connection

if TYPE_CHECKING:
    from .renewer import Renewer

_NOT_RENEWED = "not renewed in time"
_RELEASE_TIMEOUT = 5
"""Seconds. After half a default lease, a release would save the waiters little."""
_LOST_RELEASE_TIMEOUT = 0.5
"""Seconds for the release of a lost claim. It has probably ended, and the node may be gone."""
RENEWAL_SHARE = 1 / 8
"""Share of the lease after which it is renewed. The claim then outlasts an outage of most of its lease."""
_MIN_RENEWAL_INTERVAL = 0.01
"""Minimum seconds between two renewals. Also the minimum timeout of a renewal."""


def share_of_lease(lease: float, share: float) -> float:
    """A part of a lease, as an interval or a timeout."""
    return max(lease * share, _MIN_RENEWAL_INTERVAL)


class RenewalResult(NamedTuple):
    lease: float
    """Seconds for which the renewed claims are held, counted from when the request was sent."""
    unrenewed: Mapping[int, HedgerowError | None]
    """The other claims, by their position in the request. None: the claim needs a call of its own."""


class SharedRenewals(NamedTuple):
    """A method that renews many claims in one request."""

    max_claims: int
    send: Callable[[list[Any], Connection, float], Awaitable[RenewalResult | None]]
    """Makes one attempt for the grants' items, with a timeout. Returns None if the method is refused."""


@dataclass(frozen=True)
class Grant:
    """A node's grant, with the calls that renew and release it. Both calls take a timeout."""

    id: str
    """Fencing token of a lock, or owner of a permit."""
    lease: Duration | None
    renew: Callable[[Connection, float], Awaitable[Duration | None]]
    """The claim's own call, which makes one attempt."""
    release: Callable[[float], Awaitable[object]]
    kind: object = None
    """Claims of one kind can share a request of `shared`, in which `item` names this claim."""
    shared: SharedRenewals | None = None
    item: object = None
    wanted: float = 0
    """The lease that a lock has asked for. A retried acquisition gets only its rest, which is too short for a group."""


class Claim:
    """A grant that is renewed until it is released or lost. Each lease counts from when its request was sent."""

    def __init__(self, what: str, grant: Grant, sent_at: float, renewer: Renewer) -> None:
        self.id = grant.id
        self.grant = grant
        self.lost = Signal(self._expiry, [self._expiry])
        self.has_work = True
        """Whether the program's work may be running under the claim. False after a loss or release."""
        self.context = contextvars.copy_context()
        """The context of the claim's own calls, since a token's function may read it."""
        self.needs_own_call = True
        """Whether the next renewal must confirm the grant, get a whole lease, or learn why a group has left it out."""
        self.open_requests = 0
        """Number of open requests that name the claim, in any group."""
        self._is_lost = False
        self._what = what
        self._renewer = renewer
        self._expiry_reason = _NOT_RENEWED
        self._confirmed = asyncio.Event()
        """Set when the work may start: at once after a quick grant, else after the first renewal."""
        self._has_seen_expiry = False
        self._own_calls: set[asyncio.Task[None]] = set()
        self._releasing: asyncio.Task[None] | None = None
        self._is_left_to_expire = False
        self.lease, time = grant.lease.to_seconds() if grant.lease else 0.0, now()
        # Until a renewal succeeds, the deadline only limits the wait for it.
        self.deadline, self.renew_at = time + self.lease, -math.inf
        if time < (renew_at := sent_at + share_of_lease(self.lease, RENEWAL_SHARE)):
            self.extend(sent_at + self.lease, renew_at, self.lease, time)
        # A claim that is released at once needs no timer or group.
        self._start = asyncio.get_running_loop().call_soon(renewer.add, self)
        renewer.calls.blocks.watch(self.deadline)

    @property
    def is_confirmed(self) -> bool:
        return self._confirmed.is_set()

    async def confirm(self) -> None:
        """Returns when the work may start. Otherwise raises `claim_lost`, and the caller must release the claim."""
        async with interrupted_by(self.lost):
            await self._confirmed.wait()
        self.lost.raise_if_set()

    def lose(self, reason: str) -> None:
        if not self._is_lost and self._confirmed.is_set() and (expiry := self._expiry()) and is_caused_by_block(expiry):
            logger.warning("%s", expiry.message)
        self._is_lost, self.has_work = True, False
        self._start.cancel()
        self._renewer.remove(self)
        self.interrupt(reason)

    def expire(self) -> None:
        self.lose(self._expiry_reason)

    def extend(self, deadline: float, renew_at: float, lease: float, time: float) -> None:
        """Applies a renewal whose response has arrived at `time`. An expired claim stays expired."""
        self._expiry_reason = _NOT_RENEWED
        if time < self.deadline and time < deadline and not self._has_seen_expiry:
            if deadline > self.deadline or not self.is_confirmed:
                self.deadline = deadline
            if renew_at > self.renew_at:
                self.renew_at, self.lease = renew_at, lease
            if self.needs_own_call:
                self.needs_own_call = lease < self.grant.wanted / 2
                self._confirmed.set()
        if self._has_seen_expiry:  # another thread may have seen the old deadline pass
            self.expire()

    def fail_renewal(self, error: HedgerowError) -> None:
        if error.code == "claim_lost":
            self.lose(error._why or error.message)
        self._expiry_reason = f"{_NOT_RENEWED}: {error.message}"

    def track_own_call(self, call: asyncio.Task[None]) -> None:
        self._own_calls.add(call)
        call.add_done_callback(self._own_calls.discard)

    def interrupt(self, reason: str) -> None:
        """Sets `lost`, while the renewals continue."""
        self.lost.abort(self._lost_error(reason))

    def leave_to_expire(self, reason: str) -> None:
        """Ends the renewals of a claim whose work still runs. No release follows."""
        logger.warning("%s is left to expire, since its work has not ended: return when `lost` is set", self._what)
        self.lose(reason)
        self._is_left_to_expire = True

    @property
    def is_release_canceled(self) -> bool:
        """Whether the release was cut off. The end of `asyncio.run` does that, since it cancels all tasks."""
        return self._releasing is not None and self._releasing.cancelling() > 0

    async def release(self) -> None:
        """Idempotent. The release continues if its caller is canceled."""
        if self._is_left_to_expire:
            return
        if self._releasing is None or self.is_release_canceled:
            was_held = (not self._is_lost or self.is_release_canceled) and self._expiry() is None
            self.lose("it was released")
            self._releasing = asyncio.create_task(self._release(was_held))
        await asyncio.shield(self._releasing)

    async def _release(self, was_held: bool) -> None:
        if own_calls := list(self._own_calls):  # a later one would acquire a permit again
            await wait_all(own_calls, share_of_lease(self.lease, 1 / 4))
            for call in own_calls:
                call.cancel()
        try:
            await self.grant.release(_RELEASE_TIMEOUT if was_held else _LOST_RELEASE_TIMEOUT)
        except HedgerowError as error:
            if was_held:
                logger.warning("%s was not released, and is free when its lease expires: %s", self._what, error)

    def _has_expired(self) -> bool:
        """No renewal revives an expiry that a thread has seen. A lock would deadlock a signal handler's `close`."""
        if now() >= self.deadline:
            self._has_seen_expiry = True
        return self._has_seen_expiry

    def _expiry(self) -> HedgerowError | None:
        if not self._has_expired():
            return None
        problem = f"{self._what} is lost: {_NOT_RENEWED}"
        blocked = self._renewer.calls.blocks.blocked_error(self.deadline - self.lease, "claim_lost", problem)
        return blocked or self._lost_error(self._expiry_reason)

    def _lost_error(self, reason: str) -> HedgerowError:
        return HedgerowError("claim_lost", f"{self._what} is lost: {reason}")
