"""The declaration of named alarms, with their retry policies."""

from __future__ import annotations

import inspect
import re
from collections.abc import Callable, Iterable, Mapping
from typing import TYPE_CHECKING, Any, NamedTuple, Protocol, Self, overload

from .._arguments import Seconds, check_callable, check_type, seconds_of
from .hints import signature_of

if TYPE_CHECKING:
    from .step import Step

MAX_ALARM_TIMEOUT = 2_147_483.647
"""Maximum seconds of an alarm's timeout, or of its pause before a retry. A node's timers take no longer delay."""
_MAX_ATTEMPTS = 2**31 - 1
_MAX_NAMED_ALARMS = 16
_NAME = re.compile(r"[A-Za-z][A-Za-z0-9_-]{0,63}")
_POLICY = "_alarm_policy"
"""The attribute in which `@hedgerow.alarm` stores a function's `AlarmPolicy`."""


class AlarmPolicy(NamedTuple):
    """An alarm's options, as in the protobuf message `NamedAlarmHandler`. None leaves one to the node's default."""

    name: str
    attempts: int | None
    first_pause_ms: int | None
    longest_pause_ms: int | None
    timeout_ms: int | None


class Alarm[State, Returned](Protocol):
    """The type of a function with `@hedgerow.alarm`. At run time it is that function.

    Its type parameters are the state's class and the function's return type: None, or a coroutine if it is async.
    """

    @property
    def _alarm_policy(self) -> AlarmPolicy: ...
    def __call__(self, state: State, step: Step[Any], /) -> Returned: ...
    @overload
    def __get__(self, actor: None, owner: type, /) -> Self: ...
    @overload
    def __get__(self, actor: State, owner: type, /) -> Callable[[Step[Any]], Returned]: ...


class _AlarmDecorator(Protocol):
    def __call__[State, Returned](
        self, function: Callable[[State, Step[Any]], Returned], /
    ) -> Alarm[State, Returned]: ...


@overload
def alarm[State, Returned](function: Callable[[State, Step[Any]], Returned], /) -> Alarm[State, Returned]: ...
@overload
def alarm(
    *,
    attempts: int | None = None,
    first_pause: Seconds | None = None,
    longest_pause: Seconds | None = None,
    timeout: Seconds | None = None,
) -> _AlarmDecorator: ...
def alarm(
    function: object = None,
    /,
    *,
    attempts: int | None = None,
    first_pause: Seconds | None = None,
    longest_pause: Seconds | None = None,
    timeout: Seconds | None = None,
) -> object:
    """Declares a named alarm, which has its own time and attempts. The function's name is the alarm's.

    It decorates a method of an actor, or a function for `alarms` of `KeyState`. A handler sets the alarm by passing
    that function to `step.set_alarm` or `step.set_alarm_at`. The function runs at least once, and again after an error.

    An actor has at most 16 named alarms. Due alarms run in the order of their
    times, then of their names. An alarm that fails delays no other, but an alarm that hangs does. When you deploy other
    options, they also apply to the alarms that are already pending.

    If you rename or remove the function, its pending alarms wait. After a rename, keep a function under the old name
    that sets the new alarm, and cancel the old alarm wherever you set or cancel the new one. An empty function drops
    the pending work.

    Example:
        @hedgerow.method
        def start(self, step: hedgerow.Step) -> None:
            step.set_alarm(timedelta(days=14), Subscription.renew)

        @hedgerow.alarm(longest_pause=3600)
        def renew(self, step: hedgerow.Step) -> None: ...

    Args:
        attempts: Maximum attempts, including the first. Default: no limit. An attempt that a crash interrupts is
            retried even beyond the limit.
        first_pause: Pause after the first failure. It doubles with each further one. Default: 1 second.
        longest_pause: Maximum of the pause. Default: 10 minutes.
        timeout: Time after which an attempt has failed, and its `step.lost` is set. Default: 30 seconds.
    """
    policy = policy_of(attempts, first_pause, longest_pause, timeout)

    def mark(function: object) -> object:
        if not inspect.isfunction(function):
            fix = "put it right above the def, and give its options by keyword"
            raise TypeError(f"@hedgerow.alarm has got a {type(function).__name__}: {fix}")
        check_name(function.__name__, "an alarm")
        check_alarm_handler(function.__qualname__, function)
        setattr(function, _POLICY, policy._replace(name=function.__name__))
        return function

    return mark if function is None else mark(function)


def policy_of(
    attempts: int | None, first_pause: Seconds | None, longest_pause: Seconds | None, timeout: Seconds | None
) -> AlarmPolicy:
    """Checks the options of an alarm or activity. The caller adds the name."""
    if attempts is not None:
        check_type(int, attempts=attempts)
        if not 1 <= attempts <= _MAX_ATTEMPTS:
            raise ValueError(f"attempts is {attempts}: pass 1 to {_MAX_ATTEMPTS}, or omit it for no limit")
    first_ms, longest_ms = _ms_of("first_pause", first_pause), _ms_of("longest_pause", longest_pause)
    if first_ms and longest_ms and first_ms > longest_ms:
        raise ValueError("first_pause exceeds longest_pause: correct one of them")
    return AlarmPolicy("", attempts, first_ms, longest_ms, _ms_of("timeout", timeout))


def is_alarm(function: object) -> bool:
    return isinstance(getattr(function, _POLICY, None), AlarmPolicy)


def alarms_by_name(alarms: Iterable[Alarm[Any, object]]) -> dict[str, Alarm[Any, object]]:
    """Checks the named alarms of one prefix. Raises TypeError and ValueError."""
    if isinstance(alarms, str | Mapping) or not isinstance(alarms, Iterable):
        raise TypeError(f"alarms is {type(alarms).__name__}: pass a list of functions with @hedgerow.alarm")
    by_name: dict[str, Alarm[Any, object]] = {}
    for each in alarms:
        if (name := name_of_alarm(each)) in by_name:
            raise ValueError(f"two alarms have the name {name!r}: rename or remove one")
        by_name[name] = each
    if len(by_name) > _MAX_NAMED_ALARMS:
        raise ValueError(f"there are {len(by_name)} named alarms: declare at most {_MAX_NAMED_ALARMS}")
    return by_name


def name_of_alarm(alarm: Alarm[Any, object]) -> str:
    """Raises TypeError for anything but a declared function."""
    if is_alarm(alarm):
        return alarm._alarm_policy.name
    given = repr(alarm[:80]) if isinstance(alarm, str) else getattr(alarm, "__qualname__", type(alarm).__name__)
    raise TypeError(f"{given} is no alarm: pass a function that has @hedgerow.alarm")


def any_name_of(alarm: Alarm[Any, object] | str) -> str:
    """Returns an alarm's name. It also takes a str, for an alarm whose function has been removed."""
    if not isinstance(alarm, str):
        return name_of_alarm(alarm)
    check_name(alarm, "an alarm")
    return alarm


def check_alarm_handler(title: str, function: Any) -> None:
    try:
        if not inspect.isfunction(function):
            raise TypeError
        signature_of(function).bind(None, None)
    except TypeError:
        raise TypeError(f"{title} has other parameters: take self or the state, and step: hedgerow.Step") from None
    check_callable(**{title: function})


def check_name(name: str, owner: str) -> None:
    if not _NAME.fullmatch(name):
        fix = "use up to 64 ASCII letters, digits, _ and -, and begin with a letter"
        raise ValueError(f"{name[:80]!r} is invalid as {owner}'s name: {fix}")


def _ms_of(name: str, value: Seconds | None) -> int | None:
    return None if value is None else round(seconds_of(name, value, maximum=MAX_ALARM_TIMEOUT) * 1000)
