"""Makes the option `key_states` into handlers of deliveries."""

import inspect
import itertools
import math
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from typing import Any

from .._arguments import check_text
from .._from_wire import time_of
from .._gen.hedgerow.v1 import hedgerow_pb as pb
from .._states.key_state import KeyState
from .._states.step_runner import StepRequest, StepRunner
from .handler_call import Handler
from .types import KeyMessage


@dataclass(frozen=True)
class StepHandler(Handler):
    """The handler of one state prefix. Its function gets the whole delivery, and returns a `StepResult`."""

    declaration: pb.StateHandler


def step_handlers_of(key_states: Mapping[str, KeyState[Any, Any]] | None, *, is_async: bool) -> dict[str, StepHandler]:
    """Returns the handlers by their prefixes. Raises TypeError and ValueError."""
    if key_states is None:
        return {}
    if not isinstance(key_states, Mapping):
        fix = 'pass a dict such as {"games/": hedgerow.KeyState(...)}'
        raise TypeError(f"key_states is {type(key_states).__name__}: {fix}")
    for prefix, key_state in key_states.items():
        check_text(**{"a prefix of key_states": prefix})
        _check_key_state(f"key_states[{prefix!r}]", key_state, is_async)
    for first, second in itertools.pairwise(sorted(key_states)):
        if second.startswith(first):
            problem = f"the prefixes {first!r} and {second!r} of key_states overlap"
            raise ValueError(f"{problem}: let neither begin with the other")
    return {prefix: _step_handler_of(prefix, key_state, is_async) for prefix, key_state in key_states.items()}


def ignored_option_of(node: pb.AttachResponse, handlers: Iterable[StepHandler]) -> str | None:
    """Continues a sentence about an older node that has ignored a part of `key_states`."""
    for handler in handlers:
        if not node.runs_steps:
            return "has a release before 0.6.0, which runs no key_states"
        if handler.declaration.max_concurrent_alarms and not node.checks_state_versions:
            return "has a release before 0.7.0, which ignores max_concurrent_alarms"
    return None


def _check_key_state(what: str, key_state: object, is_async: bool) -> None:
    if not isinstance(key_state, KeyState):
        raise TypeError(f"{what} is {type(key_state).__name__}: pass hedgerow.KeyState(Game, on_message=...)")
    if is_async and not key_state._is_async:
        raise TypeError(f"{what} has plain functions, which block the loop: use async def, or hedgerow.attach()")
    if not is_async and any(map(inspect.iscoroutinefunction, (key_state._on_message, key_state._on_alarm))):
        raise TypeError(f"{what} has async functions: pass plain ones, or use hedgerow.attach_async()")


def _step_handler_of(prefix: str, key_state: KeyState[Any, Any], is_async: bool) -> StepHandler:
    runner = StepRunner(key_state)
    run: Callable[[StepRequest], object] = runner.run_async if is_async else runner.run
    declaration = pb.StateHandler(
        prefix=prefix,
        handles_alarm=key_state._on_alarm is not None,
        alarm_timeout_ms=math.ceil((key_state._alarm_timeout or 0) * 1000),
        max_concurrent_alarms=key_state._max_concurrent_alarms or 0,
    )
    return StepHandler("key_states", lambda delivery, message: run(_request_of(delivery, message)), declaration)


def _request_of(delivery: pb.Delivery, message: KeyMessage[Any]) -> StepRequest:
    step = delivery.step
    assert step is not None
    state = step.state if step.has_field("state") else None
    data = None if step.is_alarm else delivery.data
    alarm_time = None if step.alarm_time is None else time_of(step.alarm_time)
    return StepRequest(message.key, state, data, message.attempt, alarm_time, message.lost, lambda: message._node)


def _fail_step(delivery: pb.Delivery, _: object) -> None:
    prefix = delivery.step and delivery.step.prefix
    raise LookupError(f"this process has no handlers for the state prefix {prefix!r}: add them to key_states")


MISSING_STEP_HANDLER = Handler("key_states", _fail_step)
"""A step must never reach `on_key`, which would ignore the key's state."""
