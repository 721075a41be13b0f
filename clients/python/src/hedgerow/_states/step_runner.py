"""Runs the steps of one `KeyState`: in an attached process, and in `OfflineKey`."""

import inspect
from collections.abc import Callable
from datetime import datetime
from functools import partial
from typing import Any, NamedTuple

from .._gen.hedgerow.v1 import hedgerow_pb as pb
from .._log import logger
from .key_state import KeyState
from .state_json import LoadedState, name_of
from .step import Step
from .unknown_fields import Path

_MAX_LOST_FIELDS = 100
"""Maximum lost fields of one prefix that get a warning. Stored names may be data, so they have no other limit."""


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


class StepResult(NamedTuple):
    reply: object
    """What the handler has returned. The caller checks it."""
    change: pb.StepChange


class StepRunner:
    """Both methods raise the handler's error, and ValueError for a state that cannot be read or stored."""

    def __init__(self, handlers: KeyState[Any, Any]) -> None:
        self._handlers = handlers
        self._json = handlers._json
        self._lost_fields: set[object] = set()
        """Names of the fields that have had their warning. A whole path may have a new key of a dict each time."""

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
        key, state, data, attempt, alarm_time, lost, get_node = request
        handles_alarm = self._handlers._on_alarm is not None
        step = Step(key, attempt, None if data is None else alarm_time, lost, get_node, handles_alarm)
        return self._json.load(key, state), step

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
        state = self._json.dump_changed(request.key, loaded, partial(self._warn_of_loss, request.key))
        if not isinstance(step._request, float):
            return StepResult(reply, pb.StepChange(state=state, cancel_alarm=step._request == "cancel"))
        if state is None and request.state is None:  # the node drops an alarm without a state
            state = self._json.dump(request.key, loaded.value)
        return StepResult(reply, pb.StepChange(state=state, alarm_in_ms=step._request * 1000))

    def _warn_of_loss(self, key: str, field: Path) -> None:
        if field[-1] not in self._lost_fields and len(self._lost_fields) < _MAX_LOST_FIELDS:
            self._lost_fields.add(field[-1])
            problem = "which its type lacks"
            fix = "add the field to the type if it is still in use"
            logger.warning("the state of %r loses the field %s, %s: %s", key, name_of(field), problem, fix)
