"""Makes the options `key_states` and `actors` into handlers of deliveries."""

import copy
import inspect
import itertools
import math
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any, NamedTuple

from .._activities.attempt import ActivityHandler
from .._actors.declaration import declaration_of
from .._actors.dispatch import MethodDispatcher
from .._arguments import check_text
from .._gen.hedgerow.v1 import hedgerow_pb as pb
from .._runtime.threads import has_greenlets
from .._states.key_state import KeyState
from .._states.step_runner import StepRequest, StepRunner
from .handler_call import Handler

_MAX_UINT32 = 2**32 - 1


@dataclass(frozen=True)
class StepHandler(Handler):
    """The handler of one state prefix. Its function gets a `StepRequest`, and returns a `StepResult`."""

    declaration: pb.StateHandler
    dispatcher: MethodDispatcher | None = None
    """Set for a typed actor."""
    activities: Sequence[ActivityHandler] = ()

    def message_handler_name(self, data: bytes) -> str:
        return (self.dispatcher and self.dispatcher.title_of(data)) or super().message_handler_name(data)


class _Declared(NamedTuple):
    option: str
    name: str
    """How errors name this declaration, such as "the actor Auction"."""
    prefix: str
    key_state: KeyState[Any, Any]
    dispatcher: MethodDispatcher | None = None


def step_handlers_of(
    key_states: Mapping[str, KeyState[Any, Any]] | None, actors: Iterable[type] | None, *, is_async: bool
) -> dict[str, StepHandler]:
    """Returns the handlers by their prefixes. Raises TypeError and ValueError."""
    declared = [*_declared_key_states(key_states), *_declared_actors(actors)]
    for each in declared:
        _check_key_state(each.name, each.key_state, is_async)
    for first, second in itertools.pairwise(sorted(declared, key=lambda each: each.prefix)):
        if second.prefix.startswith(first.prefix):
            options = " and ".join(sorted({first.option, second.option}))
            problem = f"the prefixes {first.prefix!r} and {second.prefix!r} of {options} overlap"
            raise ValueError(f"{problem}: let neither begin with the other")
    return {each.prefix: _step_handler_of(each, is_async) for each in declared}


def _declared_key_states(key_states: Mapping[str, KeyState[Any, Any]] | None) -> Iterator[_Declared]:
    if key_states is not None and not isinstance(key_states, Mapping):
        fix = 'pass a dict such as {"games/": hedgerow.KeyState(...)}'
        raise TypeError(f"key_states is {type(key_states).__name__}: {fix}")
    for prefix, key_state in (key_states or {}).items():
        check_text(**{"a prefix of key_states": prefix})
        yield _Declared("key_states", f"key_states[{prefix!r}]", prefix, key_state)


def _declared_actors(actors: Iterable[type] | None) -> Iterator[_Declared]:
    if actors is not None and (isinstance(actors, str | Mapping) or not isinstance(actors, Iterable)):
        raise TypeError(f"actors is {type(actors).__name__}: pass a list of classes, such as [Auction]")
    for kind in actors or ():
        actor = declaration_of(kind)
        yield _Declared("actors", f"the actor {kind.__name__}", actor.prefix, actor.key_state, actor.dispatcher)


def with_thread_limit(handler: StepHandler, threads: int) -> StepHandler:
    """Tells the node how many threads there are. It then keeps back the queued calls that would get none."""
    declaration = copy.copy(handler.declaration)
    declaration.max_threads = 0 if has_greenlets() or handler.has_own_threads else min(threads, _MAX_UINT32)
    return replace(handler, declaration=declaration)


def _check_key_state(what: str, key_state: object, is_async: bool) -> None:
    if not isinstance(key_state, KeyState):
        raise TypeError(f"{what} is {type(key_state).__name__}: pass hedgerow.KeyState(Game, on_message=...)")
    if is_async and not key_state._is_async:
        raise TypeError(f"{what} has plain functions, which block the loop: use async def, or hedgerow.attach()")
    functions = (key_state._on_message, key_state._on_alarm, *key_state._alarms.values())
    if not is_async and any(map(inspect.iscoroutinefunction, functions)):
        raise TypeError(f"{what} has async functions: pass plain ones, or use hedgerow.attach_async()")


def _step_handler_of(declared: _Declared, is_async: bool) -> StepHandler:
    option, _, prefix, key_state, dispatcher = declared
    runner = StepRunner(key_state)
    run: Callable[[StepRequest], object] = runner.run_async if is_async else runner.run
    named = [pb.NamedAlarmHandler(**each._alarm_policy._asdict()) for each in key_state._alarms.values()]
    declaration = pb.StateHandler(
        prefix=prefix,
        handles_alarm=key_state._on_alarm is not None,
        alarm_timeout_ms=math.ceil((key_state._alarm_timeout or 0) * 1000),
        max_concurrent_alarms=key_state._max_concurrent_alarms or 0,
        version=key_state._json.versions.version,
        named_alarms=pb.NamedAlarmHandlers(handlers=named) if named else None,
        methods=None if dispatcher is None else pb.MethodNames(names=dispatcher.method_names),
        activities=[
            pb.ActivityHandler(name=name, has_done="done" in each.endings, has_failed="failed" in each.endings)
            for name, each in key_state._activities.items()
        ],
    )
    activities = [ActivityHandler(prefix, each, each.run) for each in key_state._activities.values() if each.is_offered]
    return StepHandler(
        option,
        lambda request, _: run(request),
        declaration,
        dispatcher,
        activities,
        is_pure=key_state._is_pure,
        is_async=is_async,
        has_own_threads=key_state._has_own_threads,
    )


def missing_step_handler(prefix: str) -> Handler:
    """Fails a step whose prefix has no handler here. Passing it to `on_key` would ignore the key's state."""

    def fail(*_: object) -> None:
        fix = "add them to actors or key_states"
        raise LookupError(f"this process has no handlers for the state prefix {prefix!r}: {fix}")

    return Handler("key_states", fail)
