"""The declaration of a state's type and handlers."""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Awaitable, Callable, Iterable, Mapping
from typing import TYPE_CHECKING, Any, overload

from .._arguments import Seconds, check_callable, check_optional_callable, check_type, seconds_of
from .._handler_reply import HandlerReply
from .._runtime.callbacks import is_async
from .named_alarms import MAX_ALARM_TIMEOUT, Alarm, alarms_by_name
from .state_json import StateJson
from .step import Step
from .versions import Migrate, StateVersions

if TYPE_CHECKING:
    from .._activities.declaration import DeclaredActivity

_MAX_CONCURRENT_ALARMS = 192


class KeyState[State, Event: threading.Event | asyncio.Event = threading.Event]:
    """The handlers for the keys under one prefix, for `key_states` of `attach`. Each key has one state, and its alarms.

    A handler changes the state in place. The node stores the state and the alarms together before it replies. If the
    handler raises an error, nothing changes. One such call of a handler is a step. With async handlers, this object has
    a type such as `KeyState[Game, asyncio.Event]`.

    Raises TypeError, with the field's name, for a type whose states cannot be stored as JSON.

    Example:
        def count(state: dict[str, int], data: bytes, step: hedgerow.Step) -> str:
            state["count"] = state.get("count", 0) + 1
            step.set_alarm(60)
            return str(state["count"])

        counters = hedgerow.KeyState(dict[str, int], on_message=count, on_alarm=lambda state, step: step.delete())

    Args:
        state_type: A dataclass or pydantic model whose fields have defaults, or `dict`. A key without a state gets the
            defaults, and so do the fields that a stored state lacks. If a default varies, as `uuid4` does, a step that
            reads such a stored state writes it again, so the field keeps its value.
        on_message: Handles a message of `send_to_owner`, and returns the reply. Raise `Rejected` to refuse the message.
        on_alarm: Handles the key's alarm, at least once. After an error it runs again, with pauses of up to 10 minutes.
        alarms: Further alarms, each with its own time and attempts: functions with `@hedgerow.alarm`.
        alarm_timeout: Time after which `on_alarm` has failed, and its `step.lost` is set. Default: 30 seconds.
        max_concurrent_alarms: Maximum alarms and queued calls that run at once in this process, up to 192.
            By default 192 of each may run.
            If an alarm awaits a call to a key whose alarm is due, that alarm may run beyond the limit.
        version: Version of the state's type. Raise it when you rename or convert a field. A handler never gets a state
            of a higher version: the sender gets `no_handler`.
        migrate: Gets the JSON object of an older state and that state's version, and returns the object of `version`.
            It must be pure: it runs for each step and read, until a step changes the state.
        dropped_fields: Names of the fields, at any depth, that the type no longer has and that a step may lose.
            Without a name here, a step fails if the stored state has that field and lacks a declared one, since that
            looks like a rename. A step also fails if it cannot keep the field.
        pure: Declares that `on_message`, or an actor's methods, have no effect outside the step. The calls that wait
            for one key then share a commit, so a busy key handles many times more. Such a call may see a state that is
            never stored, and `step.node` and `owned` raise RuntimeError in it. Replies still wait for the commit. Do
            outside work in activities and alarms.
    """

    @overload
    def __init__[Given](
        self: KeyState[Given, threading.Event],
        state_type: type[Given],
        *,
        on_message: Callable[[Given, bytes, Step[threading.Event]], HandlerReply],
        on_alarm: Callable[[Given, Step[threading.Event]], object] | None = None,
        alarms: Iterable[Alarm[Given, object]] = (),
        alarm_timeout: Seconds | None = None,
        max_concurrent_alarms: int | None = None,
        version: int = 1,
        migrate: Migrate | None = None,
        dropped_fields: Iterable[str] = (),
        pure: bool = False,
    ) -> None: ...
    @overload
    def __init__[Given](
        self: KeyState[Given, asyncio.Event],
        state_type: type[Given],
        *,
        on_message: Callable[[Given, bytes, Step[asyncio.Event]], Awaitable[HandlerReply]],
        on_alarm: Callable[[Given, Step[asyncio.Event]], Awaitable[object]] | None = None,
        alarms: Iterable[Alarm[Given, Awaitable[object]]] = (),
        alarm_timeout: Seconds | None = None,
        max_concurrent_alarms: int | None = None,
        version: int = 1,
        migrate: Migrate | None = None,
        dropped_fields: Iterable[str] = (),
        pure: bool = False,
    ) -> None: ...
    def __init__(
        self,
        state_type: type[Any],
        *,
        on_message: Callable[[Any, bytes, Any], object],
        on_alarm: Callable[[Any, Any], object] | None = None,
        alarms: Iterable[Alarm[Any, object]] = (),
        alarm_timeout: Seconds | None = None,
        max_concurrent_alarms: int | None = None,
        version: int = 1,
        migrate: Migrate | None = None,
        dropped_fields: Iterable[str] = (),
        pure: bool = False,
    ) -> None:
        check_callable(on_message=on_message)
        check_optional_callable(on_alarm=on_alarm)
        check_type(bool, pure=pure)
        self._is_pure = pure
        self._has_own_threads = False
        """Whether the limit of threads applies only to `failed`, since no other step runs the program's code."""
        self._is_async = is_async(on_message)
        self._alarms = alarms_by_name(alarms)
        for name, handler in [("on_alarm", on_alarm), *self._alarms.items()]:
            if handler is not None and is_async(handler) != self._is_async:
                problem = f"only one of on_message and {name} is an async function"
                raise TypeError(f"{problem}: use async def for both or none")
        if on_alarm is None and alarm_timeout is not None:
            raise ValueError("alarm_timeout has no effect without on_alarm: add that handler, or remove the timeout")
        _check_alarm_limit(max_concurrent_alarms)
        self._max_concurrent_alarms = max_concurrent_alarms
        self._on_message = on_message
        self._on_alarm = on_alarm
        self._activities: Mapping[str, DeclaredActivity] = {}
        """Only a typed actor has any."""
        self._alarm_timeout = (
            None if alarm_timeout is None else seconds_of("alarm_timeout", alarm_timeout, maximum=MAX_ALARM_TIMEOUT)
        )
        self._json = StateJson(state_type, StateVersions(version, migrate), dropped_fields)


def _check_alarm_limit(limit: int | None) -> None:
    if limit is None:
        return
    check_type(int, max_concurrent_alarms=limit)
    if not 1 <= limit <= _MAX_CONCURRENT_ALARMS:
        raise ValueError(f"max_concurrent_alarms is {limit}: pass 1 to {_MAX_CONCURRENT_ALARMS}")
