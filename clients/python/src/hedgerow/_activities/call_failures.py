"""Paces and reports the retries of one call for activities."""

import math

from .._errors import HedgerowError
from .._log import WARNING_INTERVAL, logger
from .._runtime.clock import now
from .._transport.calls import LONGEST_PAUSE, Calls
from .._transport.retry_rules import is_transient

_PATIENCE = 10
"""Seconds of failures without a warning. A failover is shorter, and so is the search for a node that has the call."""


class CallFailures:
    """`problem` begins the warning."""

    def __init__(self, calls: Calls, problem: str) -> None:
        self._calls = calls
        self._problem = problem
        self._count = 0
        self._warn_at = math.inf

    def reset(self) -> None:
        self._count, self._warn_at = 0, math.inf

    def pause_after(self, error: HedgerowError) -> float:
        """Returns the seconds before the next call, which goes to another node. They are 0 until all have failed."""
        calls = self._calls
        lacks_call = error.code == "not_supported"  # a node of 0.11.0 in a rolling update
        calls.connection.reconnect()  # behind a balancer only a new connection reaches another node
        if not is_transient(error):  # after a transient error the call itself has moved on
            calls.fail_over(calls.connection)
        if self._count == 0:
            self._warn_at = now() + (_PATIENCE if lacks_call or is_transient(error) else 0)
        if now() >= self._warn_at:
            self._warn_at = now() + WARNING_INTERVAL
            cause = "the nodes lack activities: update them to this client's release" if lacks_call else error
            logger.warning("%s, and the process tries again: %s", self._problem, cause)
        self._count += 1
        return min(calls.retry_delay(error, self._count - 1), LONGEST_PAUSE)
