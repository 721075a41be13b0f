"""Estimates the log's clock, for the `valid_until` of writes."""

import math

from protobuf.wkt import Timestamp

from .._runtime.clock import now

_WRITE_VALIDITY = 45
"""Seconds for which a write may take effect. The leader erases no id sooner than a minute after its write."""
_MAX_READING_AGE = 300
"""Seconds for which a reading is used. The estimate is then 15 s early."""
_MIN_CLOCK_RATE = 0.95
"""Minimum rate of the log's clock, relative to this machine's."""
_NO_READING = (0.0, -math.inf)


class LogTime:
    """A lower bound of the log's clock, from the last response with a timestamp."""

    def __init__(self) -> None:
        self._reading = _NO_READING
        """Seconds since the epoch, and the moment of the response. One value, since threads share it."""

    def update(self, reading: Timestamp | None) -> None:
        """Ignores a reading before the estimate: a repeated write returns the time of its first commit."""
        if reading is not None and (seconds := reading.seconds + reading.nanos / 1e9) > self._estimate():
            self._reading = seconds, now()

    def forget(self) -> None:
        """Called when a write has expired, perhaps because the log's clock has jumped."""
        self._reading = _NO_READING

    def valid_until(self) -> Timestamp | None:
        """Returns `valid_until` for a write that starts now; None without a fresh reading."""
        estimate = self._estimate()
        return Timestamp(seconds=int(estimate) + _WRITE_VALIDITY) if estimate else None

    def _estimate(self) -> float:
        """Returns seconds since the epoch; 0 without a fresh reading."""
        seconds, read_at = self._reading
        age = now() - read_at
        return 0 if age > _MAX_READING_AGE else seconds + age * _MIN_CLOCK_RATE
