"""The `Step` object, through which a handler reads its key and time, sets alarms, and starts activities."""

from __future__ import annotations

import asyncio
import math
import threading
from collections.abc import Callable, Collection, Mapping
from datetime import UTC, datetime, timedelta
from typing import TYPE_CHECKING, Any, Literal, overload

from .._activities.changes import ActivityChanges
from .._arguments import Seconds, check_aware
from .named_alarms import Alarm, any_name_of, name_of_alarm

if TYPE_CHECKING:
    from .._activities.declaration import DeclaredActivity
    from .._activities.decorator import ActivityFunction
    from .._attach.async_cluster import AsyncAttachedCluster
    from .._attach.cluster import AttachedCluster

_MAX_ALARM_DELAY = 50 * 365 * 86_400
"""Maximum delay of an alarm in seconds. The limit catches a timestamp that is passed as a delay by mistake."""
_DECLARATION_FIX = "define it in the actor with @hedgerow.alarm, or add it to alarms of KeyState"

PLAIN_ALARM = ""
"""The internal name of the alarm that calls `on_alarm`. The user sets that alarm without a name."""

AlarmRequest = float | datetime | Literal["cancel"]
"""What a step has last requested for one alarm: a delay in seconds, a time, or its cancellation."""


class _NodeProperty:
    """The property `Step.node`. Type checkers see the client for threads or for asyncio, by the step's event type."""

    @overload
    def __get__(self, step: Step[threading.Event], owner: object) -> AttachedCluster: ...
    @overload
    def __get__(self, step: Step[asyncio.Event], owner: object) -> AsyncAttachedCluster: ...
    def __get__(self, step: Any, owner: object) -> Any:
        return self if step is None else step._get_node()


class Step[Event: threading.Event | asyncio.Event = threading.Event]:
    """One call of an actor's method or of a handler of `KeyState`. In asyncio its type is `Step[asyncio.Event]`.

    Its methods take effect when the handler's changes are stored. If several calls set or cancel one alarm, the last
    counts. After the handler has returned, they raise RuntimeError.
    """

    node = _NodeProperty()
    """The client that runs this handler. Calls through it take effect at once, even if the step fails afterwards.

    Reading it raises RuntimeError in a method of a pure actor.
    """

    def __init__(
        self,
        key: str,
        attempt: int,
        alarm_time: datetime | None,
        lost: Event,
        get_node: Callable[[], object],
        handles_alarm: bool,
        time: datetime | None = None,
        alarm_names: Collection[str] = (),
        named_alarm_times: Mapping[str, datetime] | None = None,
        activities: Mapping[str, DeclaredActivity] | None = None,
    ) -> None:
        self.key = key
        self.time = time or datetime.now(UTC)
        """Start of the step in UTC, by the node's clock. A test without a node can set it."""
        self.attempt = attempt
        """Number of the attempt of this message or alarm, from 1."""
        self.alarm_time = alarm_time
        """The time for which the alarm of `on_alarm` was set when the step began.

        It is None if that alarm was not pending, and inside `on_alarm` itself.
        """
        self.lost: Event = lost
        """Set when the message's sender stops waiting, the alarm's timeout passes, or the key moves to another process.

        The step's changes are then not stored.
        """
        self._get_node = get_node
        self._handles_alarm = handles_alarm
        self._alarm_names = alarm_names
        self._named_alarm_times = named_alarm_times
        self._alarm_requests: dict[str, AlarmRequest] = {}
        self._activities = activities
        self._activity_changes: ActivityChanges | None = None
        self._deletes = False
        self._has_ended = False

    def set_alarm(self, delay: Seconds, alarm: Alarm[Any, object] | None = None) -> None:
        """Calls `alarm`, or else `on_alarm`, after `delay`. That replaces its pending time. A negative delay is 0.

        A delay of 0 also ends the pause before a failing alarm's retry. `set_alarm_at` with a past time keeps it.

        Raises ValueError for a delay that is not finite or exceeds 50 years, and RuntimeError for an alarm that the
        actor does not declare and after `delete`.

        Example:
            step.set_alarm(20)
            step.set_alarm(timedelta(days=30), Subscription.renew)
        """
        name = self._settable_name_of("set_alarm", alarm)
        seconds = delay.total_seconds() if isinstance(delay, timedelta) else delay
        if isinstance(seconds, bool) or not isinstance(seconds, int | float):
            raise TypeError(f"delay is {type(delay).__name__}: pass the seconds from now as a number, or a timedelta")
        if not -math.inf < seconds <= _MAX_ALARM_DELAY:
            raise ValueError(f"delay is {seconds} seconds: give a delay, not a time, of at most 50 years")
        self._alarm_requests[name] = float(max(0, seconds))

    def set_alarm_at(self, time: datetime, alarm: Alarm[Any, object] | None = None) -> None:
        """Calls `alarm`, or else `on_alarm`, at `time`. That replaces its pending time. A past time is due at once.

        In the alarm's step, `step.time >= time` holds. Raises ValueError for a naive datetime and for a time more than
        50 years ahead, and RuntimeError as `set_alarm` does.

        Example:
            step.set_alarm_at(step.time + timedelta(minutes=15))
            step.set_alarm_at(self.paid_until, Subscription.renew)
        """
        name = self._settable_name_of("set_alarm_at", alarm)
        check_aware(time=time)
        if (time - self.time).total_seconds() > _MAX_ALARM_DELAY:
            raise ValueError(f"time is {time.isoformat()}: pass a time at most 50 years ahead")
        self._alarm_requests[name] = time

    def cancel_alarm(self, alarm: Alarm[Any, object] | str | None = None) -> None:
        """Removes `alarm`, or else the alarm without a name, if it is pending.

        For an alarm whose function you have removed, pass its name as a str.

        Example:
            step.cancel_alarm()
            step.cancel_alarm(Subscription.renew)
        """
        self._check_running("cancel_alarm")
        self._alarm_requests[PLAIN_ALARM if alarm is None else self._any_name_of("cancel_alarm", alarm)] = "cancel"

    def alarm_time_of(self, alarm: Alarm[Any, object] | str) -> datetime | None:
        """Returns the time that a named alarm had when the step began.

        It is None if the alarm was not pending or had used up its attempts, and in that alarm's own step. For an alarm
        whose function you have removed, pass its name as a str.

        Example:
            if step.alarm_time_of(Subscription.renew) is None:
                step.set_alarm(0, Subscription.renew)
        """
        return (self._named_alarm_times or {}).get(self._any_name_of("alarm_time_of", alarm))

    @overload
    def start(self, activity: ActivityFunction[None, Any], /) -> str: ...
    @overload
    def start[Input](self, activity: ActivityFunction[Input, Any], input: Input, /) -> str: ...
    def start(self, activity: ActivityFunction[Any, Any], input: object = None, /) -> str:
        """Starts an activity once this step is stored, and returns its new id at once.

        Raises TypeError for an input of another type, ValueError for one with over 64 KiB of JSON, and RuntimeError
        for an activity that the actor does not declare. The step fails if the actor would have over 1,000 unfinished
        activities.

        Example:
            self.charging = step.start(Order.charge, 900)
        """
        return self._changed_activities("start").start(activity, input)

    def cancel(self, id: str) -> None:
        """Requests the end of an activity. No further attempt begins, and a running one gets its `lost`.

        Its `done` follows if it still returns a result, and otherwise its `failed`. An empty or unknown id is ignored.

        Example:
            step.cancel(self.charging)
        """
        self._changed_activities("cancel").cancel(id)

    def delete(self) -> None:
        """Deletes the key's state and all its alarms. The next message begins with the initial state.

        It cancels the actor's activities without their `done` or `failed`, also those of this step. So let an
        activity finish your cleanup first, and call this in its `done`.

        Example:
            step.delete()
        """
        self._check_running("delete")
        self._deletes = True

    def _changed_activities(self, method: str) -> ActivityChanges:
        self._check_running(method)
        self._activity_changes = self._activity_changes or ActivityChanges(self._activities or {})
        return self._activity_changes

    def _settable_name_of(self, method: str, alarm: Alarm[Any, object] | None) -> str:
        self._check_running(method)
        name = PLAIN_ALARM if alarm is None else name_of_alarm(alarm)
        if alarm is not None and name not in self._alarm_names:
            raise RuntimeError(f"{method} has got the undeclared alarm {name!r}: {_DECLARATION_FIX}")
        if alarm is None and not self._handles_alarm:
            fix = "pass on_alarm to KeyState, or define it in the actor"
            fix = "pass a named alarm as the second argument, or add on_alarm" if self._alarm_names else fix
            raise RuntimeError(f"{method} needs a handler: {fix}")
        if self._deletes:
            raise RuntimeError(f"{method} follows delete, and an alarm needs a state: remove one of the two calls")
        return name

    def _any_name_of(self, method: str, alarm: Alarm[Any, object] | str) -> str:
        name = any_name_of(alarm)
        # The node loads a key's named alarms only if the handlers declare at least one. Without any, this step could
        # neither see nor cancel a pending named alarm.
        if not self._alarm_names:
            raise RuntimeError(f"{method} has got {name!r}, but no named alarm is declared: {_DECLARATION_FIX}")
        return name

    def _check_running(self, method: str) -> None:
        if self._has_ended:
            raise RuntimeError(f"the step has ended: call {method} before the handler returns")
