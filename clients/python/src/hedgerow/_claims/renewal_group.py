"""Decides when a renewal is sent, sent again, and to which node. src/client/lease/DESIGN.md has the rules."""

import math
import random
from dataclasses import dataclass
from itertools import takewhile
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
"""Maximum open requests that name one claim. A silent node would otherwise get hundreds for an unconfirmed claim."""
_MAX_DUPLICATE_WEIGHT = 256
"""Maximum total weight of a client's duplicates. Without it, thousands of claims would make a slow node slower."""
_CLAIMS_PER_WEIGHT = 64
"""A duplicate weighs its number of claims divided by this number, rounded up."""
_REFUSED = 10
"""Seconds without shared requests after a node or proxy has refused one."""


@dataclass(eq=False, slots=True)
class RenewalRequest:
    connection: Connection
    sent_at: float
    first_sent_at: float
    """Time of the group's first request since its last success."""
    retry_at: float
    """Time of the next request if this one fails."""
    weight: int
    """0 unless the request is a duplicate: it was sent soon after its group's previous one, which was still open."""


class RenewalGroup:
    """The claims that one request renews. Without `shared`, the group has one claim, which makes its own calls."""

    def __init__(self, renewer: Renewer, kind: ClaimKind, shared: SharedRenewals | None = None) -> None:
        self.members: dict[Claim, None] = {}
        self.kind = kind
        self._renewer = renewer
        self._shared = shared
        self._open: set[RenewalRequest] = set()
        """The requests since the last success that have not ended."""
        self._latest: RenewalRequest | None = None
        """The latest request since the last success."""
        self._send_at = -math.inf
        """Time of the next request."""
        self._latency = 0.0
        """Seconds that the last successful request has taken."""
        self._timer: Timer | None = None

    def add(self, claim: Claim) -> None:
        self.members[claim] = None
        if len(self.members) == 1:
            self._send_at = claim.renew_at
            self._tick()

    def remove(self, claim: Claim) -> None:
        del self.members[claim]
        if not self.members and self._timer is not None:
            self._timer.cancel()
            self._end_retries()

    def _tick(self) -> None:
        """Ends the claims that have expired, sends a request if one is due, and sets the timer for the next call."""
        time = now()
        if (deadline := min(map(attrgetter("deadline"), self.members), default=math.inf)) <= time:
            for claim in [claim for claim in self.members if claim.deadline <= time]:
                claim.expire()
        if not self.members:
            return
        if time >= self._send_at:
            self._renew(next(iter(self.members)), time)
        if self._timer is not None:
            self._timer.cancel()
        self._timer = Timer(min(deadline - time, self._send_at - time, _MAX_TICK_INTERVAL), self._tick)

    def _renew(self, first: Claim, time: float) -> None:
        """Sends a request if the limits allow it. The lease of the member `first` sets the pace."""
        calls, latest = self._renewer.calls, self._latest
        pause = min(share_of_lease(first.lease, 1 / 32), math.inf if first.is_confirmed else _MAX_UNCONFIRMED_PAUSE)
        if latest and time >= latest.first_sent_at + first.lease / 8:
            latest.connection.reconnect()  # behind a Service only a new connection reaches another node
            pause *= random.uniform(0.5, 1.5)  # a round-robin balancer could give each retry to the same node
        retry_at = time + pause
        # A node that was slow gets longer before the first duplicate, which would slow it further.
        self._send_at = max(retry_at, time + (0 if latest else min(2 * self._latency, first.lease / 4)))

        claims = [claim for claim in self.members if claim.open_requests < _MAX_OPEN_REQUESTS]
        is_duplicate = latest and self._open and time < latest.sent_at + first.lease / 4
        weight = math.ceil(len(claims) / _CLAIMS_PER_WEIGHT) if is_duplicate else 0
        if not claims or self._renewer.duplicate_weight + weight > _MAX_DUPLICATE_WEIGHT:
            return
        connection = calls.connection_after(latest.connection) if latest else calls.connection
        self._latest = RenewalRequest(connection, time, latest.first_sent_at if latest else time, retry_at, weight)
        self._open.add(self._latest)
        if is_duplicate:
            self._renewer.duplicate_weight += weight
            self.kind.duplicates[self._latest] = None
        for claim in claims:
            claim.open_requests += 1
        # An eager task starts at once, so it needs a context that is not already in use.
        task = calls.start_task(self._send(self._latest, first, claims), first.context.copy())
        if self._shared is None:
            first.track_own_call(task)

    async def _send(self, request: RenewalRequest, first: Claim, claims: list[Claim]) -> None:
        """Sends the request for these claims, and applies its response. It succeeds if it renews a claim."""
        timeout = share_of_lease(first.lease, 1 / 2)
        result: RenewalResult | None
        try:
            if self._shared is not None:
                result = await self._shared.send([each.grant.item for each in claims], request.connection, timeout)
            else:
                lease = await first.grant.renew(request.connection, timeout)
                result = RenewalResult(lease.to_seconds() if lease else 0, {})
        except HedgerowError as error:
            result = RenewalResult(0, dict.fromkeys(range(len(claims)), error))
        finally:
            self._discount(request)
            for claim in claims:
                claim.open_requests -= 1
        if result is None:
            self.kind.refused_until = now() + _REFUSED
            result = RenewalResult(0, dict.fromkeys(range(len(claims))))
        if result.lease > 0:
            self._on_success(request, result.lease)
        if request is self._latest:
            self._send_at = request.retry_at
        self._open.discard(request)
        self._apply(claims, result, request.sent_at)
        self._tick()

    def _on_success(self, request: RenewalRequest, lease: float) -> None:
        calls, sent_at = self._renewer.calls, request.sent_at
        calls.blocks.watch(sent_at + lease)
        # A duplicate that this request has overtaken shows no overload: it waits at a node that may be frozen.
        self._discount(*takewhile(lambda each: each.sent_at <= sent_at, self.kind.duplicates))
        if request not in self._open:
            return
        # Only a success moves the client's other calls. A healthy node is silent too while it waits for a new leader.
        if sent_at > request.first_sent_at:
            calls.connection = request.connection
        self._send_at, self._latency = sent_at + share_of_lease(lease, RENEWAL_SHARE), now() - sent_at
        self._end_retries()

    def _apply(self, claims: list[Claim], result: RenewalResult, sent_at: float) -> None:
        time, (lease, unrenewed), members = now(), result, self.members
        deadline, renew_at = sent_at + lease, sent_at + share_of_lease(lease, RENEWAL_SHARE)
        is_shared = self._shared is not None
        may_share = time >= self.kind.refused_until and claims[0].grant.shared is not None
        for position, claim in enumerate(claims):
            if claim not in members:
                continue
            if position not in unrenewed:
                claim.extend(deadline, renew_at, lease, time)
            elif (error := unrenewed[position]) is None:
                claim.needs_own_call = True
            else:
                claim.fail_renewal(error)
                continue
            if (may_share and not claim.needs_own_call) != is_shared and claim in members:
                self._renewer.regroup(claim)

    def _end_retries(self) -> None:
        """Stops counting the open requests. Their responses may still extend leases."""
        self._discount(*self._open)
        self._open, self._latest = set(), None

    def _discount(self, *requests: RenewalRequest) -> None:
        for request in requests:
            if request in self.kind.duplicates:
                del self.kind.duplicates[request]
                self._renewer.duplicate_weight -= request.weight
