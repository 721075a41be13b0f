"""The age of a mirror's responses."""

from .._runtime.clock import now

MAX_LAG = 5
"""Maximum age of a synced mirror's copy, in seconds. Its stream has a heartbeat every 2, and one may be late."""
_MAX_CLOCK_RATE = 1.01
"""Maximum rate of the client's clock, relative to a node's."""
_MAX_BASELINE_AGE = 100
"""Seconds after which a baseline may hide more than a second of lag, because of that rate."""


class StreamFreshness:
    """Estimates when a node sent the `timed` responses of one feed or single stream. They may have waited since."""

    def __init__(self) -> None:
        self._last: tuple[float, float] | None = None
        """The last response: its `elapsed`, and when it was sent by the client's clock."""
        self.backlog = 0.0
        """Seconds by which the feed's last `opened` was late. They replace a baseline that is too old."""

    def begin(self) -> None:
        """Called at a feed's first response, since its `elapsed` counts from there."""
        self._last = 0, now()

    def fresh_until(self, elapsed: float | None) -> float:
        """Records a response that has just arrived. Returns the time at which it becomes too old for a mirror."""
        if elapsed is None:
            return now() + MAX_LAG
        last_elapsed, last_sent_at = self._last or (elapsed, now())
        latest = now() - (self.backlog if elapsed - last_elapsed > _MAX_BASELINE_AGE else 0)
        sent_at = min(latest, last_sent_at + (elapsed - last_elapsed) * _MAX_CLOCK_RATE)
        self._last = elapsed, sent_at
        return sent_at + MAX_LAG
