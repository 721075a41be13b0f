"""The pending alarms of `OfflineKey`, which runs a key's handlers in tests. They are retried as on a node.

A pause is the back-off between a failed attempt and the next.
"""

import math
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime, timedelta

from .named_alarms import AlarmPolicy
from .step import PLAIN_ALARM

PLAIN_POLICY = AlarmPolicy(PLAIN_ALARM, None, None, None, None)
_FIRST_PAUSE_MS = 1_000
_LONGEST_PAUSE_MS = 600_000
_MAX_DOUBLINGS = 31
"""The pause stops doubling here, since 2**31 ms exceeds every allowed `longest_pause`."""
_MAX_ATTEMPTS = 100_000
"""Maximum attempts in one call of `OfflineKey.pass_time`.

It allows for an alarm that fails for a whole year, which makes 52,569 attempts with the default pauses.
"""
_MAX_ATTEMPTS_AT_ONCE = 10_000
"""Maximum attempts in a row between which no time passes."""


@dataclass
class PendingAlarm:
    name: str
    delay: float
    time: datetime
    shown_time: datetime
    """The alarm's time as a handler sees it in `step.alarm_time` or `step.alarm_time_of`.

    It equals `time` once the test has set the key's clock. Until then it is the real time plus the delay, even if an
    earlier alarm has advanced that clock.
    """
    attempts: int = 0
    """Number of failed attempts."""
    retry_time: datetime | None = None
    """End of the pause after the last failed attempt. It has no effect until `apply_pauses`."""


class OfflineAlarms:
    def __init__(self, policies: Mapping[str, AlarmPolicy]) -> None:
        self._policies = policies
        self.pending: dict[str, PendingAlarm] = {}

    def in_order(self) -> list[PendingAlarm]:
        return sorted(self.pending.values(), key=lambda alarm: (alarm.time, alarm.name))

    def set(self, alarm: PendingAlarm, *, has_time: bool) -> None:
        """Sets an alarm, and replaces a pending alarm of the same name. `has_time` is true for `set_alarm_at`.

        As on a node, an alarm that awaits a retry keeps its count of attempts if it is due at once. A past time also
        keeps its pause, and a delay of 0 ends that.
        """
        before = self.pending.get(alarm.name)
        if before is not None and before.attempts > 0 and not alarm.delay:
            # The alarm has already been moved to the end of its back-off, and stays there.
            if has_time and before.time > alarm.time:
                return
            alarm.attempts, alarm.retry_time = before.attempts, before.retry_time if has_time else None
        self.pending[alarm.name] = alarm

    def count_failure(self, alarm: PendingAlarm, now: datetime) -> None:
        """Counts a failed attempt, and sets the time of the retry. Removes the alarm if that was its last attempt."""
        policy = self._policies.get(alarm.name, PLAIN_POLICY)
        alarm.attempts += 1
        alarm.retry_time = now + pause_after(policy, alarm.attempts)
        if alarm.attempts >= (policy.attempts or math.inf):
            del self.pending[alarm.name]

    def apply_pauses(self) -> None:
        """Moves each failing alarm to the end of its pause, as a node does at the failure."""
        for alarm in self.pending.values():
            if alarm.retry_time is not None and alarm.retry_time > alarm.time:
                alarm.time = alarm.shown_time = alarm.retry_time


def pause_after(policy: AlarmPolicy, attempt: int) -> timedelta:
    """Returns the pause after this failed attempt, as a node computes it but without jitter."""
    first_ms = policy.first_pause_ms or _FIRST_PAUSE_MS
    longest_ms = policy.longest_pause_ms or max(_LONGEST_PAUSE_MS, first_ms)
    return timedelta(milliseconds=min(longest_ms, first_ms << min(attempt - 1, _MAX_DOUBLINGS)))


class AttemptBudget:
    """Ends a call of `pass_time` whose chain of alarms or activities would never end."""

    def __init__(self) -> None:
        self._attempts = 0
        self._attempts_at_once = 0
        self._last_time: datetime | None = None

    def spend(self, title: str, time: datetime) -> None:
        """Counts an attempt of the alarm with this title at this time. Raises RuntimeError beyond the limits."""
        self._attempts += 1
        self._attempts_at_once = self._attempts_at_once + 1 if time == self._last_time else 1
        self._last_time = time
        if self._attempts_at_once > _MAX_ATTEMPTS_AT_ONCE:
            problem = f"{title} is still due after {_MAX_ATTEMPTS_AT_ONCE} attempts in which no time has passed"
            raise RuntimeError(f"{problem}: end the chain of alarms, or give it a delay")
        if self._attempts > _MAX_ATTEMPTS:
            problem = f"{title} is still due after {_MAX_ATTEMPTS} attempts"
            raise RuntimeError(f"{problem}: end the chain of alarms, or let less time pass in one call")
