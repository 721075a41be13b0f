"""Decides whether a wait for a lock or permit continues after a failed call."""

import uuid
from typing import Literal, NamedTuple

from .._errors import HedgerowError
from .._runtime.clock import now
from .._transport.calls import Calls
from .._transport.retry_rules import as_outage, error_after_unknown_outcome, is_outcome_unknown, is_transient

_REFUSAL_CODES = ("not_acquired", "claim_lost")
"""The node has ended one call's wait, or the grant was lost before its work began. The next call follows at once."""
_HOLD_ENDING_CODES = ("not_acquired", "already_held", "canceled")
"""A node has ended the request for a permit without a grant, so the next request needs a new `hold`."""
_SILENCE_CODES = ("unavailable", "timeout", "outcome_unknown")
"""Errors that a wrong address can cause."""
_NODE_HAS_WAITED = 1
"""Seconds after which a broken call shows that a node has held it, and then died. A wrong address fails sooner."""
_MAX_WAIT = 8
"""Maximum seconds that one call waits. Proxies end requests that are idle for longer."""
_LAST_WAIT = 7
"""The last seconds of a wait get a call of their own. The call before may time out on a silent connection."""
_MIN_WAIT = 0.001
"""Seconds. A request counts its wait in milliseconds."""


class WaitCall(NamedTuple):
    """One call of a wait."""

    wait: float
    """Seconds for which the node may hold the call."""
    waited: float
    """Seconds that earlier calls have waited, which give the caller its position in the queue."""
    hold: str
    wait_id: str
    next_wait_id: str | None
    """The `wait_id` of the call that follows if this one's wait elapses. The leader reserves its position."""


class ClaimWait:
    """One caller's wait from `since` to `deadline`. Once a node has responded, it continues through any outage."""

    def __init__(self, calls: Calls, since: float, deadline: float, *, is_lock: bool) -> None:
        self.since = since
        self.deadline = deadline
        self.is_try = deadline == since
        """Whether the caller takes only a free lock or permit."""
        self.hold = str(uuid.uuid4())
        """A permit's `hold`, or a lock's `acquisition_id`. A retry keeps it, and gets the grant of a lost response."""
        self._keeps_hold = is_lock or self.is_try
        self._calls = calls
        self._connect_deadline = now() + calls.timeout
        self._has_called = False
        self._has_responded = False
        self._earlier_grant: Literal["none", "lost", "unknown"] = "none"
        """Whether an earlier call of this wait has got a grant. The node may keep that until its lease ends.

        An elapsed call counts as a lost grant, since an absent leader may have missed its withdrawal.
        """
        self._failures = 0
        self._next_wait_id: str | None = None

    def next_call(self, sent_at: float) -> WaitCall:
        remaining = max(0, self.deadline - sent_at)
        is_last = remaining <= _MAX_WAIT
        seconds = remaining if is_last else min(_MAX_WAIT, remaining - _LAST_WAIT)
        wait_id = self._next_wait_id or str(uuid.uuid4())
        self._next_wait_id = None if is_last else str(uuid.uuid4())
        return WaitCall(seconds, sent_at - self.since, self.hold, wait_id, self._next_wait_id)

    def pause_after(self, error: HedgerowError, sent_at: float) -> float | None:
        """Returns the seconds before the next call, or None if the error ends the wait.

        Raises `outcome_unknown` in place of a try's refusal, if the holder may be the caller's own earlier call.
        """
        if self._has_called and not self.is_try:
            error = as_outage(error)
        self._has_called = True
        self._record(error, sent_at)
        is_refusal = error.code in _REFUSAL_CODES
        waits_for_own_permit = error.code == "already_held" and self._earlier_grant != "none" and not self.is_try
        pause = 0 if is_refusal else self._calls.retry_delay(error, self._failures)
        has_time = now() + pause + _MIN_WAIT < self._end(is_refusal, pause)
        if has_time and (is_refusal or waits_for_own_permit or is_transient(error)):
            self._failures = 0 if is_refusal else self._failures + 1
            return pause
        if self.is_try and self._earlier_grant == "unknown" and not is_outcome_unknown(error):
            raise error_after_unknown_outcome(error) from error
        return None

    def _record(self, error: HedgerowError, sent_at: float) -> None:
        if error.code == "claim_lost" or (error.code in _HOLD_ENDING_CODES and not self._keeps_hold):
            self.hold = str(uuid.uuid4())
        if is_outcome_unknown(error):
            self._earlier_grant = "unknown"
        elif error.code in _REFUSAL_CODES and self._earlier_grant == "none":
            self._earlier_grant = "lost"
        has_node_died = error.code == "outcome_unknown" and now() > sent_at + _NODE_HAS_WAITED
        if error.code not in _SILENCE_CODES or has_node_died:
            self._has_responded = True

    def _end(self, is_refusal: bool, pause: float) -> float:
        """The time by which the next call must begin."""
        if self.is_try and not is_refusal:
            return self._connect_deadline  # a try does not wait for the holder, but for a node
        # Each address has failed, and may be wrong. A Service gets two calls, since one pod may have vanished.
        if pause > 0 and self._failures > 0 and not self._has_responded:
            return min(self.deadline, self._connect_deadline)
        return self.deadline
