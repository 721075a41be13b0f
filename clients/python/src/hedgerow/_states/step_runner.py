"""Runs the steps of one `KeyState`: in an attached process, and in `OfflineKey`."""

import inspect
from collections.abc import Callable
from datetime import UTC, datetime, timedelta
from typing import Any, NamedTuple

from .._gen.hedgerow.v1 import hedgerow_pb as pb
from .field_warnings import FieldWarnings
from .key_state import KeyState
from .state_json import LoadedState
from .step import Step

_EPOCH = datetime.fromtimestamp(0, UTC)
_MILLISECOND = timedelta(milliseconds=1)


class StepRequest(NamedTuple):
    key: str
    state: str | None
    """The key's stored value. None if the key has no state."""
    data: bytes | None
    """The message. None if the alarm rings."""
    attempt: int
    alarm_time: datetime | None
    lost: Any
    get_node: Callable[[], object]
    time: datetime | None
    """None if an older node has sent none."""


class StepResult(NamedTuple):
    reply: object
    """What the handler has returned. The caller checks it."""
    change: pb.StepChange


class StepRunner:
    """Both methods raise the handler's error, and ValueError for a state that cannot be read or stored."""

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
        key, state, data, attempt, alarm_time, lost, get_node, time = request
        handles_alarm = self._handlers._on_alarm is not None
        step = Step(key, attempt, None if data is None else alarm_time, lost, get_node, handles_alarm, time)
        loaded = self._json.load(key, state)
        self._json.check_stored_fields(key, loaded, self._warnings)
        return loaded, step

    def _call_handler(self, request: StepRequest, loaded: LoadedState, step: Step[Any]) -> object:
        if request.data is not None:
            return self._handlers._on_message(loaded.value, request.data, step)
        if self._handlers._on_alarm is None:
            raise RuntimeError(f"the alarm of {request.key!r} has no handler: pass on_alarm to KeyState")
        return self._handlers._on_alarm(loaded.value, step)

    def _result_of(self, request: StepRequest, loaded: LoadedState, step: Step[Any], returned: object) -> StepResult:
        # A coroutine has not run, so it must fail as a bad reply.
        reply = returned if request.data is not None or inspect.iscoroutine(returned) else None
        if step._request == "delete":
            return StepResult(reply, pb.StepChange(delete=True))
        state = self._json.dump_changed(request.key, loaded, self._warnings)
        sets_alarm = isinstance(step._request, float | datetime)
        if state is None and request.state is None and sets_alarm:  # the node drops an alarm without a state
            state = self._json.dump(request.key, loaded.value)
        if state is None and request.state is None:
            self._json.check_defaults(request.key, loaded, self._warnings)
        return StepResult(reply, _change_of(state, step))


def _change_of(state: str | None, step: Step[Any]) -> pb.StepChange:
    if isinstance(step._request, float):
        return pb.StepChange(state=state, alarm_in_ms=step._request * 1000)
    if not isinstance(step._request, datetime):
        return pb.StepChange(state=state, cancel_alarm=step._request == "cancel")
    at_ms = max(0, -((_EPOCH - step._request) // _MILLISECOND))  # rounded up, so the alarm is never early
    in_ms = max(0, at_ms - (step.time - _EPOCH) / _MILLISECOND)  # for an older node
    return pb.StepChange(state=state, alarm_at_ms=float(at_ms), alarm_in_ms=float(in_ms))
