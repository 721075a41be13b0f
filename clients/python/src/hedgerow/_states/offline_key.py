"""Runs the handlers of one key in tests, without a node."""

from __future__ import annotations

import asyncio
import math
import threading
from collections.abc import Callable, Coroutine, Iterator
from contextlib import contextmanager
from datetime import UTC, datetime, timedelta
from typing import Any, cast, overload

from .._activities.offline_activities import OfflineActivities
from .._arguments import Seconds, bytes_of, check_aware, check_text, seconds_of
from .._errors import HandlerFailedError, HedgerowError, message_of
from .._from_wire import time_of_ms
from .._gen.hedgerow.v1 import hedgerow_pb as pb
from .._handler_reply import bytes_of_reply
from .._log import logger
from .._rejected import rejection_of
from .key_state import KeyState
from .named_alarms import Alarm, any_name_of
from .offline_alarms import AttemptBudget, OfflineAlarms, PendingAlarm
from .step import PLAIN_ALARM, AlarmRequest
from .step_runner import StepRequest, StepResult, StepRunner
from .versions import NewerStateError

_MAX_DELAY = 100 * 365 * 86_400
"""Maximum seconds for `pass_time` and `advance`. It exceeds the longest delay of an alarm."""

type _Trigger = bytes | pb.ActivityEnd | None
"""The cause of a step: a message, the end of an activity, or None for an alarm."""


class OfflineClock:
    """The time of one offline key, or of several that share it."""

    time: datetime | None = None
    """None while it follows the real clock."""

    def move_to(self, time: datetime) -> None:
        self.time = time


class OfflineKey[State, Event: threading.Event | asyncio.Event = threading.Event]:
    """Runs the steps of one key without a node, through the same JSON as an attached process.

    An alarm fires only by `ring_alarm` and `pass_time`. With async handlers, await these two and `send`. A call of one
    of them while a handler is running raises RuntimeError.

    Example:
        key = hedgerow.testing.OfflineKey(games, state=Game(player="o"))
        key.send("o")
        assert (key.state, key.alarm_in) == (Game(player="x"), 20)

    Args:
        key_state: The handlers.
        key: The value of `step.key`.
        state: The stored state, or its JSON, as an older release of your program has stored it. Default: none.
        node: The value of `step.node`, such as a mock. Without it, reading `step.node` fails the step.
        time: The key's first `time`.
    """

    def __init__(
        self,
        key_state: KeyState[State, Event],
        *,
        key: str = "offline",
        state: State | str | None = None,
        node: object = None,
        time: datetime | None = None,
    ) -> None:
        if not isinstance(key_state, KeyState):
            raise TypeError(f"key_state is {type(key_state).__name__}: pass hedgerow.KeyState(Game, on_message=...)")
        check_text(key=key)
        self._key = key
        self._node = node
        self._json = key_state._json
        self._is_async = key_state._is_async
        self._runner = StepRunner(key_state)
        self._stored = state if state is None or isinstance(state, str) else self._json.dump(key, state)
        self._alarm_names = key_state._alarms.keys()
        self._alarms = OfflineAlarms({name: each._alarm_policy for name, each in key_state._alarms.items()})
        self._activities = OfflineActivities(key, key_state._activities)
        self._turn = threading.Lock()
        self._clock = OfflineClock()
        self._on_failure: Callable[[str, BaseException], None] | None = None
        """Gets the title and the error of each failed attempt that no call raises, in place of the log."""
        self._is_time_set = False
        if time is not None:
            self.time = time

    @property
    def time(self) -> datetime:
        """The next step's `step.time`. It follows the real clock until you set it, or until `ring_alarm` advances it.

        Example:
            key.time += timedelta(hours=1)
        """
        return self._clock.time or datetime.now(UTC)

    @time.setter
    def time(self, time: datetime) -> None:
        check_aware(time=time)
        self._clock.move_to(time.astimezone(UTC))
        self._is_time_set = True

    @property
    def state(self) -> State | None:
        """A copy of the stored state. None if the key has none."""
        return None if self._stored is None else cast(State, self._json.load(self._key, self._stored).value)

    @property
    def alarm_in(self) -> float | None:
        """The delay of the alarm without a name in seconds, as given to `set_alarm`. None if it is not pending."""
        return None if (alarm := self._alarms.pending.get(PLAIN_ALARM)) is None else alarm.delay

    @property
    def alarm_time(self) -> datetime | None:
        """The time of the alarm without a name, which calls `on_alarm`. None if that alarm is not pending."""
        return None if (alarm := self._alarms.pending.get(PLAIN_ALARM)) is None else alarm.time

    def alarm_time_of(self, alarm: Alarm[State, object] | str) -> datetime | None:
        """Returns the time of a named alarm, or None if it is not pending. Raises ValueError for an undeclared one.

        Example:
            assert key.alarm_time_of(forfeit) == key.time + timedelta(minutes=5)
        """
        return None if (pending := self._alarms.pending.get(self._declared_name_of(alarm))) is None else pending.time

    @overload
    def send(self: OfflineKey[Any, threading.Event], data: bytes | str) -> bytes: ...
    @overload
    def send(self: OfflineKey[Any, asyncio.Event], data: bytes | str) -> Coroutine[Any, Any, bytes]: ...
    def send(self, data: bytes | str) -> object:
        """Runs `on_message`, stores its changes, and returns the reply.

        Raises what a sender would get: `RejectedError`, or `HandlerFailedError`, whose cause is the handler's error.

        Example:
            assert key.send("x") == b"moved"
        """
        return self._run_async(bytes_of(data)) if self._is_async else self._run(bytes_of(data))

    @overload
    def ring_alarm(self: OfflineKey[Any, threading.Event], alarm: Alarm[State, object] | str | None = None) -> None: ...
    @overload
    def ring_alarm(
        self: OfflineKey[Any, asyncio.Event], alarm: Alarm[State, object] | str | None = None
    ) -> Coroutine[Any, Any, None]: ...
    def ring_alarm(self, alarm: Alarm[State, object] | str | None = None) -> object:
        """Runs one attempt of `alarm`, or else of the earliest alarm, and stores its changes.

        `time` advances to the alarm's, if that is later. Raises `NotFoundError` if the key has no such alarm. After a
        `HandlerFailedError` the alarm is still pending, unless that was its last attempt.

        Example:
            key.ring_alarm()
        """
        return self._ring(None if alarm is None else self._declared_name_of(alarm))

    @overload
    def pass_time(self: OfflineKey[Any, threading.Event], delay: Seconds) -> None: ...
    @overload
    def pass_time(self: OfflineKey[Any, asyncio.Event], delay: Seconds) -> Coroutine[Any, Any, None]: ...
    def pass_time(self, delay: Seconds) -> object:
        """Lets time pass without waiting, and fires each alarm at its own time. `OfflineActor.pass_time` has the rules.

        Example:
            key.pass_time(timedelta(days=1))
        """
        names = self._alarms_until(self._time_after(delay))
        if self._is_async:
            return self._ring_each_async(names)
        self._ring_each(names)
        return None

    def _time_after(self, delay: Seconds) -> datetime:
        return self.time + timedelta(seconds=seconds_of("delay", delay, 0, _MAX_DELAY))

    def _ring(self, name: str | None) -> Any:
        return self._run_async(None, name) if self._is_async else self._run(None, name)

    def _ring_each(self, names: Iterator[str]) -> None:
        logged: set[str] = set()
        for name in names:
            with self._logging_failure(name, logged):
                self._run(None, name)

    async def _ring_each_async(self, names: Iterator[str]) -> None:
        logged: set[str] = set()
        for name in names:
            with self._logging_failure(name, logged):
                await self._run_async(None, name)

    @contextmanager
    def _logging_failure(self, name: str, logged: set[str], noun: str = "alarm", id: str = "") -> Iterator[None]:
        """Catches an attempt's `HandlerFailedError`, and logs it unless the same failure is already in `logged`.

        `id` is that of an activity whose attempt runs. If its `failed` has taken its rejection, it has not failed.
        """
        try:
            yield
        except HandlerFailedError as error:
            cause = error.__cause__ or error
            if self._on_failure is not None:
                if not (id and rejection_of(cause) and id not in self._activities.pending):
                    self._on_failure(f"the {noun} {name}".rstrip() + f" of {self._key!r}", cause)
            elif (failure := f"{name} {error.message}") not in logged:
                logged.add(failure)
                what = f"the due {noun} {name}".rstrip()
                logger.warning("%s of %r has failed: %s", what, self._key, error.message, exc_info=error.__cause__)

    def _due_alarms(self) -> Iterator[str]:
        """Yields the names of the alarms that are due now, unless an earlier alarm's handler moves or cancels them."""
        for name in [each.name for each in self._alarms.in_order() if each.time <= self.time]:
            if (alarm := self._alarms.pending.get(name)) and alarm.time <= self.time:
                yield name

    def _alarms_until(self, end: datetime) -> Iterator[str]:
        """Yields the name of the next due alarm, retries included, until none is due by `end`.

        The caller runs each alarm before it takes the next name. At the end, the key's time is set to `end`.
        """
        self.time = min(self.time, end)  # setting the time stops it from following the real clock
        budget = AttemptBudget()
        while True:
            self._alarms.apply_pauses()
            alarm = next((each for each in self._alarms.in_order() if each.time <= end), None)
            if alarm is None:
                break
            named = f" {alarm.name!r}" if alarm.name else ""
            budget.spend(f"the alarm{named} of {self._key!r}", max(alarm.time, self.time))
            yield alarm.name
        self.time = end

    def _declared_name_of(self, alarm: Alarm[State, object] | str) -> str:
        """Raises ValueError for an undeclared alarm.

        A misspelled name would otherwise look like one that is not pending.
        """
        if (name := any_name_of(alarm)) not in self._alarm_names:
            raise ValueError(f"{self._key!r} declares no alarm {name!r}: correct the name")
        return name

    def _pending_alarm(self, name: str | None) -> PendingAlarm:
        """Returns the alarm with this name, or for None the earliest. Raises `not_found` if it is not pending."""
        for alarm in self._alarms.in_order():
            if name in (None, alarm.name):
                return alarm
        problem = f"{self._key!r} has no alarm {name!r}" if name else f"{self._key!r} has no alarm"
        raise HedgerowError("not_found", f"{problem}: send a message whose step sets one")

    def _run(self, data: _Trigger, alarm_name: str | None = None, max_reply: float = math.inf) -> bytes | None:
        """Runs a step, and then the `failed` of each waiting activity that it has canceled."""
        reply = self._run_step(data, alarm_name, max_reply)
        for end in self._activities.canceled_ends():
            with self._logging_failure(end.name, set(), "activity"):
                self._run_step(end)
        return reply

    async def _run_async(
        self, data: _Trigger, alarm_name: str | None = None, max_reply: float = math.inf
    ) -> bytes | None:
        reply = await self._run_step_async(data, alarm_name, max_reply)
        for end in self._activities.canceled_ends():
            with self._logging_failure(end.name, set(), "activity"):
                await self._run_step_async(end)
        return reply

    def _run_step(self, data: _Trigger, alarm_name: str | None = None, max_reply: float = math.inf) -> bytes | None:
        with self._turn_of(data, alarm_name, threading.Event()) as request:
            with self._translating_errors(request):
                result = self._runner.run(request)
                reply = _reply_of(result)
            return self._commit(request, reply, result, max_reply)

    async def _run_step_async(
        self, data: _Trigger, alarm_name: str | None = None, max_reply: float = math.inf
    ) -> bytes | None:
        with self._turn_of(data, alarm_name, asyncio.Event()) as request:
            with self._translating_errors(request):
                result = await self._runner.run_async(request)
                reply = _reply_of(result)
            return self._commit(request, reply, result, max_reply)

    @contextmanager
    def _turn_of(self, data: _Trigger, alarm_name: str | None, lost: object) -> Iterator[StepRequest]:
        """Holds the key's lock during one step, and yields the step's input.

        Unless it handles a message, an error of the block counts as a failed attempt.
        """
        firing = self._pending_alarm(alarm_name) if data is None else None
        if not self._turn.acquire(blocking=False):
            raise RuntimeError(f"a step of {self._key!r} is running: wait for its end")
        attempt, name = 1, PLAIN_ALARM
        if firing is not None:
            attempt, name = firing.attempts + 1, firing.name
            if firing.time > self.time:
                self._clock.move_to(firing.time)
        times = {each.name: each.shown_time for each in self._alarms.pending.values() if each is not firing}
        alarm_time = times.pop(PLAIN_ALARM, None)
        message, end = (b"", data) if isinstance(data, pb.ActivityEnd) else (data, None)
        if end is not None:
            attempt = self._activities.pending[end.id].failed_steps + 1
        try:
            yield StepRequest(
                self._key, self._stored, message, attempt, alarm_time, lost, self._get_node, self.time, name, times, end
            )
        except BaseException:
            if firing is not None:
                self._alarms.count_failure(firing, self.time)
            if end is not None:
                self._activities.pending[end.id].fail_step(self.time)
            raise
        finally:
            self._turn.release()

    @contextmanager
    def _translating_errors(self, request: StepRequest) -> Iterator[None]:
        """Raises the errors of the block as a sender would get them."""
        try:
            yield
        except NewerStateError as error:
            raise HedgerowError("no_handler", str(error)) from None
        except Exception as error:
            if (rejection := rejection_of(error)) and request.data is not None and request.activity_end is None:
                raise HedgerowError("rejected", str(rejection)) from error
            raise HedgerowError("handler_failed", message_of(error)) from error

    def _commit(self, request: StepRequest, reply: bytes, result: StepResult, max_reply: float) -> bytes | None:
        if len(reply) > max_reply:
            raise HedgerowError("too_large", f"the reply of a call with an id has over {max_reply} bytes: return less")
        change, requests, now = result.change, result.alarm_requests, request.time or self.time
        self._activities.apply(change, request.activity_end, now)
        if change.delete:
            self._stored = None
            self._alarms.pending.clear()
        elif change.has_field("state"):
            self._stored = change.state
        if request.data is None:
            self._alarms.pending.pop(request.alarm_name, None)
        self._change_alarm(PLAIN_ALARM, change, requests.get(PLAIN_ALARM), now)
        for each in () if change.named_alarms is None else change.named_alarms.changes:
            self._change_alarm(each.name, each, requests[each.name], now)
        return None if request.data is None else reply

    def _change_alarm(
        self, name: str, change: pb.StepChange | pb.NamedAlarmChange, request: AlarmRequest | None, now: datetime
    ) -> None:
        if change.cancel_alarm:
            self._alarms.pending.pop(name, None)
        if not change.has_field("alarm_in_ms"):
            return
        delay = timedelta(milliseconds=change.alarm_in_ms)
        time, shown_time = now + delay, (now if self._is_time_set else datetime.now(UTC)) + delay
        if isinstance(request, datetime):
            # A node rounds an alarm's time up to a millisecond. If the test's clock is between two milliseconds, keep
            # the exact time: `pass_time` up to the requested time would otherwise stop just before the alarm.
            is_whole = now.microsecond % 1000 == 0
            time = shown_time = max(now, time_of_ms(change.alarm_at_ms) if is_whole else request.astimezone(UTC))
            delay = time - now
        alarm = PendingAlarm(name, delay.total_seconds(), time, shown_time)
        self._alarms.set(alarm, has_time=isinstance(request, datetime))

    def _get_node(self) -> object:
        if self._node is None:
            raise RuntimeError("an offline actor or key has no step.node: pass a mock as node, or use start_node")
        return self._node


def _reply_of(result: StepResult) -> bytes:
    try:
        return bytes_of_reply(result.reply)
    except TypeError as problem:
        raise TypeError(f"the handler has a bad reply: {problem}") from None
