"""The decorators that declare an actor and its methods.

A method gets its step as a `Step` object.
"""

from __future__ import annotations

import inspect
from collections.abc import Awaitable, Callable, Iterable
from typing import Any, Concatenate, Protocol, Self, overload

from .._arguments import Seconds, check_text
from .._states.step import Step
from .._states.versions import Migrate
from .declaration import METHOD_NAME, ActorOptions, declare


class Method[Actor, **Arguments, Returned](Protocol):
    """The type of a function with `@hedgerow.method`. At run time it is that function.

    Its type parameters are the actor's class, the function's parameters after `self` and `step`, and its return type.
    """

    @overload
    def _sender_result[Result](self: Method[Any, ..., Awaitable[Result]]) -> Result: ...
    @overload
    def _sender_result(self) -> Returned: ...
    def __call__(
        self, actor: Actor, step: Step[Any], /, *args: Arguments.args, **kwargs: Arguments.kwargs
    ) -> Returned: ...
    @overload
    def __get__(self, actor: None, owner: type, /) -> Self: ...
    @overload
    def __get__(self, actor: Actor, owner: type, /) -> Callable[Concatenate[Step[Any], Arguments], Returned]: ...


class CalledMethod[Actor, **Arguments, Returned](Protocol):
    """The type of the method that a caller passes to an actor handle's `call`, whether the method is plain or async.

    `_sender_result` exists only for type checkers. It gives them the type of the result, awaited if the method is
    async, and makes them refuse a function without `@hedgerow.method`. With overloads of `call` instead, they would
    lose the result's type for each method whose signature has `Any`.
    """

    def _sender_result(self) -> Returned: ...
    def __call__(
        self, actor: Actor, step: Step[Any], /, *args: Arguments.args, **kwargs: Arguments.kwargs
    ) -> object: ...


type _Function[Actor, **Arguments, Result] = Callable[Concatenate[Actor, Step[Any], Arguments], Result]


class _MethodDecorator(Protocol):
    def __call__[Actor, **Arguments, Result](
        self, function: _Function[Actor, Arguments, Result], /
    ) -> Method[Actor, Arguments, Result]: ...


@overload
def method[Actor, **Arguments, Result](
    function: _Function[Actor, Arguments, Result], /
) -> Method[Actor, Arguments, Result]: ...
@overload
def method(*, name: str) -> _MethodDecorator: ...
def method(function: object = None, /, *, name: str | None = None) -> object:
    """Lets senders call a method of an actor. It takes `self`, the step, and annotated arguments.

    The method changes `self` in place, and raises `Rejected` to refuse the call. After any error nothing is stored.
    Arguments and the result may have the types of a state's fields. Without an annotation the result is `Any`.

    A call is the message `{"method": "bid", "args": ["ann", 10]}`, and its reply is the result's JSON. The message has
    the arguments in their declared order, so add a new parameter at the end, with a default. A call is refused if an
    argument has an unknown field that is not null, unless its class has `@hedgerow.ignore_unknown_fields`.

    Example:
        @hedgerow.method
        def bid(self, step: hedgerow.Step, bidder: str, amount: int = 1) -> int: ...

    Args:
        name: The method's name in messages, as for an actor in another language. Default: the function's name.
    """
    if name is not None:
        check_text(name=name)

    def mark(function: object) -> object:
        if not inspect.isfunction(function):
            fix = 'put it right above the def, and give another name as name="..."'
            raise TypeError(f"@hedgerow.method has got a {type(function).__name__}: {fix}")
        setattr(function, METHOD_NAME, name or function.__name__)
        return function

    return mark if function is None else mark(function)


def actor[Actor](
    prefix: str,
    *,
    version: int = 1,
    migrate: Migrate | None = None,
    dropped_fields: Iterable[str] = (),
    alarm_timeout: Seconds | None = None,
    max_concurrent_alarms: int | None = None,
    pure: bool = False,
) -> Callable[[type[Actor]], type[Actor]]:
    """Makes a dataclass or pydantic model a durable actor: each key under `prefix` has one stored instance.

    Senders call its functions with `@hedgerow.method`, one at a time for each key. Its alarm calls
    `on_alarm(self, step)`, and `@hedgerow.alarm` declares further alarms. Slow work belongs in a `@hedgerow.activity`.
    Either all of these functions are async, for `attach_async`, or none. Any client can call either kind.

    If the methods touch nothing but `self` and the step, pass `pure=True`. A busy key then handles far more calls.

    Raises TypeError for a field, parameter or result that has no JSON. If an annotation names a class that the module
    defines later, the check waits for the actor's first use. The options are those of `KeyState`.

    Example:
        @hedgerow.actor("counters/")
        @dataclass
        class Counter:
            count: int = 0

            @hedgerow.method
            def add(self, step: hedgerow.Step, amount: int) -> int:
                self.count += amount
                return self.count

        with hedgerow.attach("http://127.0.0.1:9090", actors=[Counter]) as node:
            print(node.actor(Counter, "7").call(Counter.add, 2))
    """
    if isinstance(prefix, type):
        raise TypeError('@hedgerow.actor needs a prefix: write @hedgerow.actor("auctions/")')
    check_text(prefix=prefix)
    options = ActorOptions(prefix, version, migrate, dropped_fields, alarm_timeout, max_concurrent_alarms, pure)

    def decorate(kind: type[Actor]) -> type[Actor]:
        declare(kind, options)
        return kind

    return decorate
