"""Renews the locks of running jobs by RenewRuns."""

import math

from .._claims.claim import RenewalResult, SharedRenewals
from .._errors import HedgerowError
from .._gen.hedgerow.v1 import hedgerow_pb as pb
from .._runtime.clock import now
from .._transport.calls import Calls
from .._transport.connection import Connection
from .._transport.retry_rules import needs_own_calls
from .._transport.service import Service
from .limits import MAX_SHARED

_SLOW_RENEWAL = 0.5
"""A request that takes this many seconds is slow. That is half of the time until an attempt's next renewal."""
_SLOW_FOR = 2
"""Seconds for which the renewals count as slow after a slow request. Each running attempt is renewed within them."""


class RunRenewals:
    def __init__(self, calls: Calls) -> None:
        self.shared = SharedRenewals(MAX_SHARED, self._send)
        self.slow_until = -math.inf
        """Until then the client starts fewer attempts, since each further one needs renewals too."""
        self._calls = calls

    async def _send(self, runs: list[pb.RenewRunRequest], only_at: Connection, timeout: float) -> RenewalResult | None:
        request, sent_at = pb.RenewRunsRequest(runs=runs), now()
        try:
            response = await only_at.call(Service.renew_runs, request, timeout, self._calls.closed, None)
        except HedgerowError as error:
            if needs_own_calls(error):
                return None
            raise
        finally:
            if now() - sent_at >= _SLOW_RENEWAL:
                self.slow_until = now() + _SLOW_FOR
        lease, renewals = math.inf, response.renewals[: len(runs)]
        unrenewed: dict[int, HedgerowError | None] = dict.fromkeys(range(len(renewals), len(runs)))
        for position, renewal in enumerate(renewals):
            if renewal.lease is None:
                unrenewed[position] = HedgerowError("claim_lost" if renewal.lost else "unavailable", renewal.error)
            else:
                lease = min(lease, renewal.lease.to_seconds())
        return RenewalResult(lease if lease < math.inf else 0, unrenewed)
