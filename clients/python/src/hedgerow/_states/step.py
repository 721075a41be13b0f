"""The context of one call of a handler of states."""

from __future__ import annotations

import asyncio
import math
import threading
from collections.abc import Callable
from datetime import UTC, datetime, timedelta
from typing import TYPE_CHECKING, Any, Generic, Literal, overload

from .._arguments import Seconds, check_aware
from .._types import Event

if TYPE_CHECKING:
    from .._attach.async_cluster import AsyncAttachedCluster
    from .._attach.cluster import AttachedCluster

_MAX_ALARM_DELAY = 50 * 365 * 86_400
"""Seconds of 50 years. A time since 1970 that is given as a delay exceeds it."""

Request = float | datetime | Literal["cancel", "delete"] | None
"""The last call of a step that counts. A number is the alarm's delay in seconds, and a datetime its time."""


class _NodeProperty:
    """A property whose type depends on the type of the step's event."""

    @overload
    def __get__(self, step: Step[threading.Event], owner: object) -> AttachedCluster: ...
    @overload
    def __get__(self, step: Step[asyncio.Event], owner: object) -> AsyncAttachedCluster: ...
    def __get__(self, step: Any, owner: object) -> Any:
        return self if step is None else step._get_node()


class Step(Generic[Event]):
    """One call of an actor's method or of a handler of `KeyState`. In asyncio its type is `Step[asyncio.Event]`.

    Its methods take effect with the step's commit, and the last call counts. After the handler has returned, they raise
    RuntimeError.
    """

    node = _NodeProperty()
    """The client whose handler runs. Its calls are no part of the step's commit."""

    def __init__(
        self,
        key: str,
        attempt: int,
        alarm_time: datetime | None,
        lost: Event,
        get_node: Callable[[], object],
        handles_alarm: bool,
        time: datetime | None = None,
    ) -> None:
        self.key = key
        self.time = time or datetime.now(UTC)
        """Start of the step in UTC, by the node's clock. A test without a node can set it."""
        self.attempt = attempt
        """Number of the attempt of this message or alarm, from 1."""
        self.alarm_time = alarm_time
        """Time of the alarm that was pending when the step began. None if there was none, and in `on_alarm`."""
        self.lost: Event = lost
        """Set when the sender leaves, the alarm's time is over, or the key moves. The step then changes nothing."""
        self._get_node = get_node
        self._handles_alarm = handles_alarm
        self._request: Request = None
        self._has_ended = False

    def set_alarm(self, delay: Seconds) -> None:
        """Calls `on_alarm` after `delay`, in place of a pending alarm. A negative delay counts as 0.

        Raises ValueError for a delay that is not finite or exceeds 50 years, and RuntimeError without `on_alarm` and
        after `delete`.

        Example:
            step.set_alarm(20)
        """
        self._check_alarm("set_alarm")
        seconds = delay.total_seconds() if isinstance(delay, timedelta) else delay
        if isinstance(seconds, bool) or not isinstance(seconds, int | float):
            raise TypeError(f"delay is {type(delay).__name__}: pass the seconds from now as a number, or a timedelta")
        if not -math.inf < seconds <= _MAX_ALARM_DELAY:
            raise ValueError(f"delay is {seconds} seconds: give a delay, not a time, of at most 50 years")
        self._request = float(max(0, seconds))

    def set_alarm_at(self, time: datetime) -> None:
        """Calls `on_alarm` at `time`, in place of a pending alarm. A past time is due at once.

        In the alarm's step, `step.time >= time` holds. Raises ValueError for a naive datetime and for a time more than
        50 years ahead, and RuntimeError as `set_alarm` does.

        Example:
            step.set_alarm_at(step.time + timedelta(minutes=15))
        """
        self._check_alarm("set_alarm_at")
        check_aware(time=time)
        if (time - self.time).total_seconds() > _MAX_ALARM_DELAY:
            raise ValueError(f"time is {time.isoformat()}: pass a time at most 50 years ahead")
        self._request = time

    def cancel_alarm(self) -> None:
        """Removes the key's alarm, if it has one.

        Example:
            step.cancel_alarm()
        """
        self._check_running("cancel_alarm")
        if self._request != "delete":
            self._request = "cancel"

    def delete(self) -> None:
        """Deletes the key's state and alarm. The next message begins with the initial state.

        Example:
            step.delete()
        """
        self._check_running("delete")
        self._request = "delete"

    def _check_alarm(self, method: str) -> None:
        self._check_running(method)
        if not self._handles_alarm:
            raise RuntimeError(f"{method} needs a handler: pass on_alarm to KeyState, or define it in the actor")
        if self._request == "delete":
            raise RuntimeError(f"{method} follows delete, and an alarm needs a state: remove one of the two calls")

    def _check_running(self, method: str) -> None:
        if self._has_ended:
            raise RuntimeError(f"the step has ended: call {method} before the handler returns")
