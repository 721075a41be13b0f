"""The age of a mirror's responses."""

from ._clock import now
from ._older import UNTIMED_FRESHNESS

MAX_LAG = 5
"""Maximum age of a synced mirror's copy, in seconds. Its stream has a heartbeat every 2, and one may be late."""
_MAX_CLOCK_RATE = 1.01
"""Maximum rate of the client's clock, relative to a node's."""


class StreamFreshness:
    """Estimates when a node sent the responses of one `timed` stream. They may have waited in buffers since."""

    def __init__(self) -> None:
        self._last: tuple[float, float] | None = None
        """The last response: its `elapsed`, and when it was sent by the client's clock."""

    def fresh_until(self, elapsed: float | None) -> float:
        """Records a response that has just arrived. Returns the time at which it becomes too old for a mirror."""
        if elapsed is None:
            return now() + UNTIMED_FRESHNESS
        last_elapsed, last_sent_at = self._last or (elapsed, now())
        sent_at = min(now(), last_sent_at + (elapsed - last_elapsed) * _MAX_CLOCK_RATE)
        self._last = elapsed, sent_at
        return sent_at + MAX_LAG
