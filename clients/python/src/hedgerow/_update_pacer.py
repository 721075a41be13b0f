"""Pauses between a process's updates of one key."""

from typing import NamedTuple

from ._runtime.clock import now

_REST_RATIO_ALONE, _REST_RATIO_CONTENDED = 0.1, 3
"""Seconds of rest for each second that a successful read and write took."""
_MIN_PAUSE, _MAX_PAUSE = 0.1, 0.2
"""Rest is taken in pauses that are long enough for a slower process's back-off, read and write."""
_CONTENDED = 2
"""Seconds for which a key counts as contended after another process's write. They span many rests."""


class _LastWrite(NamedTuple):
    version: str
    contended_until: float
    rested_at: float
    """The time at which the process has had all its rest, if it writes no more."""


class UpdatePacer:
    """Makes a process that updates a key without a break pause for other processes.

    Back-off alone would starve them: a slower process loses every race, and the winner sees no conflict.
    """

    def __init__(self) -> None:
        self._last_writes: dict[str, _LastWrite] = {}
        self._sweep_at = 0.0

    def pause(self, key: str) -> float:
        """Seconds to wait before the next update of the key."""
        last = self._last_writes.get(key)
        rest = 0 if last is None else last.rested_at - now()
        return 0 if rest < _MIN_PAUSE else rest

    def record_write(self, key: str, previous: str, version: str, started_at: float) -> None:
        """Records a write that replaced the version `previous`. Its read began at `started_at`."""
        time = now()
        self._sweep(time)
        last = self._last_writes.get(key) or _LastWrite(previous, time, started_at)
        contended_until = last.contended_until if last.version == previous else time + _CONTENDED
        ratio = _REST_RATIO_CONTENDED if time < contended_until else _REST_RATIO_ALONE
        rest = max(0, last.rested_at - started_at) + (time - started_at) * ratio
        self._last_writes[key] = _LastWrite(version, contended_until, time + min(rest, _MAX_PAUSE))

    def _sweep(self, time: float) -> None:
        if time >= self._sweep_at:
            self._sweep_at = time + _CONTENDED
            self._last_writes = {
                key: last for key, last in self._last_writes.items() if time <= last.rested_at + _CONTENDED
            }
