"""Decides when a renewal is sent, sent again, and to which node. src/client/lease/DESIGN.md has the rules."""

import asyncio
import math
from dataclasses import dataclass
from operator import attrgetter
from typing import TYPE_CHECKING

from .._errors import HedgerowError
from .._runtime.clock import now
from .._runtime.timers import Timer
from .._transport.connection import Connection
from .claim import RENEWAL_SHARE, Claim, RenewalResult, SharedRenewals, share_of_lease

if TYPE_CHECKING:
    from .renewer import ClaimKind, Renewer

_MAX_TICK_INTERVAL = 1
"""Maximum seconds between two checks of a deadline. Timers do not count a suspend of the machine."""
_MAX_UNCONFIRMED_PAUSE = 0.5
"""Maximum seconds between the requests for an unconfirmed claim, since its work waits for them."""
_MAX_OPEN_REQUESTS = 16
"""Maximum open requests of one group. A silent node would otherwise get hundreds for an unconfirmed claim."""
_MAX_DUPLICATE_WEIGHT = 256
"""Maximum total weight of a client's duplicates. Without it, thousands of claims would make a slow node slower."""
_CLAIMS_PER_WEIGHT = 64
"""A duplicate weighs its number of claims divided by this number, rounded up."""
_REFUSED = 10
"""Seconds without shared requests after a node or proxy has refused one. In a rollout a newer node follows soon."""


@dataclass(eq=False, slots=True)
class _Request:
    connection: Connection
    sent_at: float
    first_sent_at: float
    """Time of the group's first request since its last success."""
    retry_at: float
    """Time of the next request if this one fails."""
    weight: int
    """0 unless the request is a duplicate: one that was sent beside an open request of its group."""


class RenewalGroup:
    """The claims that one request renews. Without `shared`, the group has one claim, which makes its own calls."""

    def __init__(self, renewer: "Renewer", kind: "ClaimKind", shared: SharedRenewals | None = None) -> None:
        self.members: dict[Claim, None] = {}
        self.kind = kind
        self._renewer = renewer
        self._shared = shared
        self._open: set[_Request] = set()
        """The requests since the last success that have not ended."""
        self._latest: _Request | None = None
        """The latest request since the last success."""
        self._retry_at = -math.inf
        """No request leaves before this time."""
        self._latency = 0.0
        """Seconds that the last successful request has taken."""
        self._timer: Timer | None = None
        self._wake_at = math.inf

    def add(self, claim: Claim) -> None:
        self.members[claim] = None
        if claim.renew_at < self._wake_at:
            self._tick()

    def remove(self, claim: Claim) -> None:
        del self.members[claim]
        if not self.members and self._timer is not None:
            self._timer.cancel()
            self._close(*self._open)

    def _tick(self) -> None:
        """Ends the claims that have expired, sends a request if one is due, and sets the timer for the next call."""
        time = now()
        if (deadline := min(map(attrgetter("deadline"), self.members), default=math.inf)) <= time:
            for claim in [claim for claim in self.members if claim.deadline <= time]:
                claim.expire()
        if not self.members:
            return
        first = min(self.members, key=attrgetter("renew_at"))
        if time >= max(first.renew_at, self._retry_at):
            self._renew(first, time)
        self._wake_at = min(deadline, time + _MAX_TICK_INTERVAL, max(first.renew_at, self._retry_at))
        if self._timer is not None:
            self._timer.cancel()
        self._timer = Timer(self._wake_at - time, self._tick)

    def _renew(self, first: Claim, time: float) -> None:
        """Sends a request if the limits allow it. `first` was due first, and its lease sets the pace."""
        calls, latest = self._renewer.calls, self._latest
        max_pause = math.inf if first.is_confirmed else _MAX_UNCONFIRMED_PAUSE
        retry_at = time + min(share_of_lease(first.lease, 1 / 32), max_pause)
        # A node that was slow gets longer before the first duplicate, which would slow it further.
        slow_pause = 0 if latest else min(2 * self._latency, first.lease / 4)
        self._retry_at = max(retry_at, time + slow_pause)
        weight = math.ceil(len(self.members) / _CLAIMS_PER_WEIGHT) if self._open else 0
        if len(self._open) >= _MAX_OPEN_REQUESTS or self._renewer.duplicate_weight + weight > _MAX_DUPLICATE_WEIGHT:
            return

        # Behind one address, such as a Kubernetes Service, only a new connection reaches another node.
        if latest and time >= latest.first_sent_at + first.lease / 8:
            latest.connection.reconnect()
        connection = calls.connection_after(latest.connection) if latest else calls.connection
        self._latest = request = _Request(connection, time, latest.first_sent_at if latest else time, retry_at, weight)
        self._open.add(request)
        self._renewer.duplicate_weight += weight
        task = calls.start_task(self._send(request, first), first.context)
        if self._shared is None:
            first.track_own_call(task)

    async def _send(self, request: _Request, first: Claim) -> None:
        # A duplicate ends sooner, so one that a frozen node has got soon makes way for another.
        claims, timeout = list(self.members), share_of_lease(first.lease, 1 / 4 if request.weight else 1 / 2)
        if not claims:  # they were released before this task began
            return
        result: RenewalResult | None
        try:
            if self._shared is not None:
                result = await self._shared.send([each.grant.item for each in claims], request.connection, timeout)
            else:
                lease = await first.grant.renew(request.connection, timeout)
                result = RenewalResult(lease.to_seconds() if lease else 0, {})
        except HedgerowError as error:
            result = RenewalResult(0, dict.fromkeys(range(len(claims)), error))
        except asyncio.CancelledError:
            self._close(request)
            raise
        if result is None:
            self.kind.refused_until = now() + _REFUSED
            result = RenewalResult(0, dict.fromkeys(range(len(claims))))
        was_open, time = request in self._open, now()
        has_failed = self._apply(claims, result, request.sent_at, time)
        # A response without a lease renews nothing.
        if was_open and not has_failed and (first not in self.members or first.renew_at > request.sent_at):
            # Only a success moves the client's other calls. A healthy node is silent too while it waits for a leader.
            if result.lease > 0 and request.sent_at > request.first_sent_at:
                self._renewer.calls.connection = request.connection
            self._latest, self._retry_at, self._latency = None, -math.inf, time - request.sent_at
            self._close(*self._open)
        if request is self._latest:
            self._retry_at = request.retry_at
        self._close(request)
        self._tick()

    def _apply(self, claims: list[Claim], result: RenewalResult, sent_at: float, time: float) -> bool:
        """Applies a response that has arrived at `time`. Returns whether a member's renewal has failed."""
        lease, unrenewed, members = result.lease, result.unrenewed, self.members
        deadline, renew_at = sent_at + lease, sent_at + share_of_lease(lease, RENEWAL_SHARE)
        self._renewer.calls.blocks.watch(deadline)
        is_shared, has_failed = self._shared is not None, False
        may_share = self.kind.shares(time) and claims[0].grant.shared is not None
        for position, claim in enumerate(claims):
            if claim not in members:
                continue
            if position not in unrenewed:
                claim.extend(deadline, renew_at, lease, time)
            elif (error := unrenewed[position]) is not None:
                claim.fail_renewal(error)
                has_failed |= claim in members
                continue
            else:
                claim.needs_own_call = True
            if (may_share and not claim.needs_own_call) != is_shared and claim in members:
                self._renewer.regroup(claim)
        return has_failed

    def _close(self, *requests: _Request) -> None:
        """Stops counting these requests as open. Their responses may still extend leases."""
        for request in self._open.intersection(requests):
            self._open.remove(request)
            self._renewer.duplicate_weight -= request.weight
