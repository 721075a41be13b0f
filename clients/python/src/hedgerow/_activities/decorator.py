"""The decorators that declare an activity, and the steps that end it."""

from __future__ import annotations

import inspect
from collections.abc import Callable, Coroutine
from functools import partial
from typing import TYPE_CHECKING, Any, ClassVar, Literal, NamedTuple, Protocol, overload

from .._arguments import Seconds, check_type, seconds_of
from .._states.named_alarms import AlarmPolicy, check_name, policy_of
from .limits import DEFAULT_ACTIVITY_TIMEOUT, MAX_ACTIVITY_TIMEOUT, MAX_CONCURRENT
from .types import Activity, ActivityFailure, EndedActivity

if TYPE_CHECKING:
    from .._states.step import Step

_OPTIONS = "_activity_options"
"""The attribute in which `@hedgerow.activity` stores a function's `ActivityOptions`."""
_ENDINGS = "_activity_endings"
"""The attribute in which `@NAME.done` and `@NAME.failed` store a function's list of `Ending`."""


class ActivityOptions(NamedTuple):
    policy: AlarmPolicy
    timeout: float
    max_concurrent: int | None


class Ending(NamedTuple):
    """The role of a method that ends an activity."""

    activity: str
    kind: Literal["done", "failed"]


type _EndingMethod[Actor, Outcome, Returned] = Callable[[Actor, Step[Any], Outcome], Returned]
type _FullEndingMethod[Actor, Outcome, Input, Returned] = Callable[
    [Actor, Step[Any], Outcome, EndedActivity[Input]], Returned
]


class _EndingDecorator[Outcome, Input](Protocol):
    @overload
    def __call__[Actor, Returned](
        self, method: _EndingMethod[Actor, Outcome, Returned], /
    ) -> _EndingMethod[Actor, Outcome, Returned]: ...
    @overload
    def __call__[Actor, Returned](
        self, method: _FullEndingMethod[Actor, Outcome, Input, Returned], /
    ) -> _FullEndingMethod[Actor, Outcome, Input, Returned]: ...


class _DoneProperty(Protocol):
    """Gives type checkers the type of the result, awaited if the function is async."""

    @overload
    def __get__[Input, Result](
        self, activity: ActivityFunction[Input, Coroutine[Any, Any, Result]], owner: object, /
    ) -> _EndingDecorator[Result, Input]: ...
    @overload
    def __get__[Input, Result](
        self, activity: ActivityFunction[Input, Result], owner: object, /
    ) -> _EndingDecorator[Result, Input]: ...


class ActivityFunction[Input, Returned]:
    """The type of a function with `@hedgerow.activity`. At run time it is that function.

    Its type parameters are the function's input, or None without one, and its return type.
    """

    if TYPE_CHECKING:
        done: ClassVar[_DoneProperty]
        """Decorates the actor's method that gets the result."""

        @property
        def failed(self) -> _EndingDecorator[ActivityFailure, Input]:
            """Decorates the actor's method that gets the `ActivityFailure`."""

        @property
        def _activity_options(self) -> ActivityOptions: ...
        def __call__(self, activity: Activity[Any], input: Input = ..., /) -> Returned: ...


type _Function[Input, Result] = Callable[[Activity[Any], Input], Result]
type _FunctionWithoutInput[Result] = Callable[[Activity[Any]], Result]


class _ActivityDecorator(Protocol):
    @overload
    def __call__[Input, Result](self, function: _Function[Input, Result], /) -> ActivityFunction[Input, Result]: ...
    @overload
    def __call__[Result](self, function: _FunctionWithoutInput[Result], /) -> ActivityFunction[None, Result]: ...


@overload
def activity[Input, Result](function: _Function[Input, Result], /) -> ActivityFunction[Input, Result]: ...
@overload
def activity[Result](function: _FunctionWithoutInput[Result], /) -> ActivityFunction[None, Result]: ...
@overload
def activity(
    *,
    attempts: int | None = None,
    first_pause: Seconds | None = None,
    longest_pause: Seconds | None = None,
    timeout: Seconds | None = None,
    max_concurrent: int | None = None,
) -> _ActivityDecorator: ...
def activity(
    function: object = None,
    /,
    *,
    attempts: int | None = None,
    first_pause: Seconds | None = None,
    longest_pause: Seconds | None = None,
    timeout: Seconds | None = None,
    max_concurrent: int | None = None,
) -> object:
    """Declares slow work that an actor starts by `step.start`, and that runs beside the actor's calls and alarms.

    It decorates a static method, since an activity gets no state. That takes an `Activity`, and at most one annotated
    input. The input and the result may have the types of a state's fields, and up to 64 KiB of JSON each. The function
    runs at least once, and again after an error, unless that is a `Rejected`. Its name is the activity's.

    `@NAME.done` decorates the method that gets the result, and `@NAME.failed` the one that gets an `ActivityFailure`.
    Each is a step, and takes effect once. It may take an `EndedActivity` as a further parameter. Without `failed`, an
    activity that has failed waits for an operator.

    If you rename or remove the function, its unfinished activities wait. So keep it until they have ended.

    Example:
        @hedgerow.method
        def pay(self, step: hedgerow.Step, cents: int) -> None:
            self.charging = step.start(Order.charge, cents)

        @hedgerow.activity(timeout=30)
        @staticmethod
        def charge(activity: hedgerow.Activity, cents: int) -> str:
            return payments.charge(cents, idempotency_key=activity.id)

        @charge.done
        def charged(self, step: hedgerow.Step, receipt: str) -> None: ...

        @charge.failed
        def not_charged(self, step: hedgerow.Step, failure: hedgerow.ActivityFailure) -> None: ...

    Args:
        attempts: Maximum attempts, including the first. Default: no limit.
        first_pause: Pause after the first failure. It doubles with each further one. Default: 1 second.
        longest_pause: Maximum of the pause. Default: 10 minutes.
        timeout: Time after which an attempt has failed, and its `lost` is set. Default: 10 minutes. Maximum: a day.
        max_concurrent: Maximum attempts that run at once in this process. Each has a thread or task of its own.
            Default: 100, and in Django's worker the setting `THREADS`.
    """
    seconds = (
        DEFAULT_ACTIVITY_TIMEOUT if timeout is None else seconds_of("timeout", timeout, maximum=MAX_ACTIVITY_TIMEOUT)
    )
    policy = policy_of(attempts, first_pause, longest_pause, seconds)
    if max_concurrent is not None:
        check_type(int, max_concurrent=max_concurrent)
        if not 1 <= max_concurrent <= MAX_CONCURRENT:
            raise ValueError(f"max_concurrent is {max_concurrent}: pass 1 to {MAX_CONCURRENT}")

    def mark(method: object) -> object:
        if inspect.isfunction(method):
            problem = f"{method.__qualname__} is an activity, and so gets no state"
            raise TypeError(f"{problem}: put @staticmethod below @hedgerow.activity, and take no self")
        if not isinstance(method, staticmethod) or not inspect.isfunction(method.__func__):
            fix = "put it right above @staticmethod and the def, and give its options by keyword"
            raise TypeError(f"@hedgerow.activity has got a {type(method).__name__}: {fix}")
        check_name(name := method.__name__, "an activity")
        options = ActivityOptions(policy._replace(name=name), seconds, max_concurrent)
        done, failed = partial(_mark_ending, Ending(name, "done")), partial(_mark_ending, Ending(name, "failed"))
        for each in (method, method.__func__):  # the class's body sees the first, and all other code the second
            vars(each).update({_OPTIONS: options, "done": done, "failed": failed})
        return method

    return mark if function is None else mark(function)


def is_activity(function: object) -> bool:
    return isinstance(getattr(function, _OPTIONS, None), ActivityOptions)


def name_of_activity(activity: ActivityFunction[Any, Any]) -> str:
    """Raises TypeError for anything but a declared function."""
    if is_activity(activity):
        return activity._activity_options.policy.name
    kind = type(activity).__name__
    given = repr(activity[:80]) if isinstance(activity, str) else getattr(activity, "__qualname__", kind)
    raise TypeError(f"{given} is no activity: pass a function that has @hedgerow.activity")


def endings_of(function: object) -> list[Ending]:
    """Returns the roles that `@NAME.done` and `@NAME.failed` have given to a function."""
    endings = getattr(function, _ENDINGS, None)
    return endings if isinstance(endings, list) else []


def _mark_ending(ending: Ending, method: object) -> object:
    if not inspect.isfunction(method):
        decorator = f"@{ending.activity}.{ending.kind}"
        raise TypeError(f"{decorator} has got a {type(method).__name__}: put it right above the def of a method")
    if method.__name__ == ending.activity:
        raise TypeError(f"{method.__qualname__} would replace its activity: give the method another name")
    setattr(method, _ENDINGS, [*endings_of(method), ending])
    return method
