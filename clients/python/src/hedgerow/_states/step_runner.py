"""Runs the steps of one `KeyState`, both in a process that serves a node's keys and in tests with `OfflineKey`.

A step decodes a key's state, calls a handler for a message or an alarm, and returns the changes to store.
"""

import inspect
from collections.abc import Callable, Mapping
from datetime import UTC, datetime, timedelta
from typing import Any, NamedTuple

from .._gen.hedgerow.v1 import hedgerow_pb as pb
from .field_warnings import FieldWarnings
from .key_state import KeyState
from .state_json import LoadedState
from .step import PLAIN_ALARM, AlarmRequest, Step

_EPOCH = datetime.fromtimestamp(0, UTC)
_MILLISECOND = timedelta(milliseconds=1)


class StepRequest(NamedTuple):
    key: str
    state: str | None
    """The key's stored value. None if the key has no state."""
    data: bytes | None
    """The message. None if an alarm fires."""
    attempt: int
    alarm_time: datetime | None
    lost: Any
    get_node: Callable[[], object]
    time: datetime | None
    """The step's time by the node's clock. None for the time of this process."""
    alarm_name: str = PLAIN_ALARM
    """The alarm that fires, if there is no message."""
    named_alarm_times: Mapping[str, datetime] | None = None
    activity_end: pb.ActivityEnd | None = None
    """Set if the step is the `done` or `failed` of an activity. `data` is then empty."""


class StepResult(NamedTuple):
    reply: object
    """What the handler has returned. The caller checks it."""
    change: pb.StepChange
    alarm_requests: Mapping[str, AlarmRequest]
    """The alarms as the step has set them, by name. In `change` their times are rounded up to milliseconds."""


class StepRunner:
    """Runs steps. `run` and `run_async` raise the handler's error, and ValueError for an invalid state."""

    def __init__(self, handlers: KeyState[Any, Any]) -> None:
        self._handlers = handlers
        self._json = handlers._json
        self._warnings = FieldWarnings()

    def run(self, request: StepRequest) -> StepResult:
        loaded, step = self._begin(request)
        try:
            returned = self._call_handler(request, loaded, step)
        finally:
            step._has_ended = True
        return self._result_of(request, loaded, step, returned)

    async def run_async(self, request: StepRequest) -> StepResult:
        loaded, step = self._begin(request)
        try:
            returned = self._call_handler(request, loaded, step)
            if inspect.isawaitable(returned):
                returned = await returned
        finally:
            step._has_ended = True
        return self._result_of(request, loaded, step, returned)

    def _begin(self, request: StepRequest) -> tuple[LoadedState, Step[Any]]:
        key, state, data, attempt, alarm_time, lost, get_node, time, alarm_name, named_times, end = request
        if self._handlers._is_pure and data is not None and end is None:
            get_node = _refuse_node
        if data is None and alarm_name == PLAIN_ALARM:
            alarm_time = None
        handles_alarm, names = self._handlers._on_alarm is not None, self._handlers._alarms
        activities = self._handlers._activities
        step = Step(key, attempt, alarm_time, lost, get_node, handles_alarm, time, names, named_times, activities)
        loaded = self._json.load(key, state)
        self._json.check_no_rename(key, loaded)
        self._json.check_stored_fields(key, loaded, self._warnings)
        return loaded, step

    def _call_handler(self, request: StepRequest, loaded: LoadedState, step: Step[Any]) -> object:
        if (end := request.activity_end) is not None:
            if end.name not in self._handlers._activities:
                problem = f"the activity {end.name!r} of {request.key!r} has no handler"
                raise RuntimeError(f"{problem}: add it with @hedgerow.activity")
            return self._handlers._activities[end.name].end(loaded.value, step, end)
        if request.data is not None:
            return self._handlers._on_message(loaded.value, request.data, step)
        if (name := request.alarm_name) != PLAIN_ALARM:
            if name not in self._handlers._alarms:
                raise RuntimeError(f"the alarm {name!r} of {request.key!r} has no handler: add it with @hedgerow.alarm")
            return self._handlers._alarms[name](loaded.value, step)
        if self._handlers._on_alarm is None:
            raise RuntimeError(f"the alarm of {request.key!r} has no handler: pass on_alarm to KeyState")
        return self._handlers._on_alarm(loaded.value, step)

    def _result_of(self, request: StepRequest, loaded: LoadedState, step: Step[Any], returned: object) -> StepResult:
        # Only a message has a reply. But a coroutine was never awaited, so its work is not done, and it is passed on
        # to fail the step as a bad reply.
        is_message = request.data is not None and request.activity_end is None
        reply = returned if is_message or inspect.iscoroutine(returned) else None
        if step._deletes:
            return StepResult(reply, pb.StepChange(delete=True), {})
        state = self._json.dump_changed(request.key, loaded, self._warnings)
        # An alarm or activity needs a stored state. So store the initial state, although it is unchanged.
        if state is None and request.state is None and _needs_state(step):
            state = self._json.dump(request.key, loaded.value)
        if state is None and request.state is None:
            self._json.check_defaults(request.key, loaded, self._warnings)
        return StepResult(reply, _change_of(state, step), step._alarm_requests)


def impure_use_error(what: str) -> RuntimeError:
    problem = f"{what}: a pure actor's method may see a state that is never stored"
    return RuntimeError(f"{problem}: do this work in an activity or an alarm, or remove pure")


def _refuse_node() -> object:
    raise impure_use_error("step.node")


def _needs_state(step: Step[Any]) -> bool:
    starts_activity = step._activity_changes is not None and bool(step._activity_changes.started)
    return starts_activity or any(each != "cancel" for each in step._alarm_requests.values())


def _change_of(state: str | None, step: Step[Any]) -> pb.StepChange:
    change, named = pb.StepChange(state=state), []
    for name, request in step._alarm_requests.items():
        if name == PLAIN_ALARM:
            _write_request(change, request, step.time)
        else:
            named.append(pb.NamedAlarmChange(name=name))
            _write_request(named[-1], request, step.time)
    if named:
        change.named_alarms = pb.NamedAlarmChanges(changes=named)
    if (activities := step._activity_changes) is not None:
        change.started_activities, change.canceled_activities = activities.started, list(activities.canceled)
    return change


def _write_request(change: pb.StepChange | pb.NamedAlarmChange, request: AlarmRequest, now: datetime) -> None:
    if isinstance(request, datetime):
        at_ms = max(0, -((_EPOCH - request) // _MILLISECOND))  # rounded up, so the alarm is never early
        change.alarm_at_ms = float(at_ms)
        # A node reads only `alarm_at_ms`. The test helpers read this delay.
        change.alarm_in_ms = max(0.0, at_ms - (now - _EPOCH) / _MILLISECOND)
    elif request == "cancel":
        change.cancel_alarm = True
    else:
        change.alarm_in_ms = request * 1000
