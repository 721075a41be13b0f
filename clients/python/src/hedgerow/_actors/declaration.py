"""Turns the class of an actor into a table of methods and a `KeyState`, which runs handlers on a key's stored state."""

import dataclasses
import inspect
from collections.abc import Callable, Iterable
from contextlib import suppress
from typing import Any, NamedTuple

from .._activities.declaration import DeclaredActivity
from .._activities.decorator import endings_of, is_activity
from .._activities.limits import MAX_ACTIVITY_NAMES
from .._arguments import Seconds, check_text
from .._errors import HedgerowError
from .._runtime.callbacks import is_async
from .._states.annotations import UnknownTypeError
from .._states.converters import is_model
from .._states.field_warnings import FieldWarnings
from .._states.key_state import KeyState
from .._states.named_alarms import check_alarm_handler, is_alarm
from .._states.versions import Migrate, NewerStateError
from .dispatch import MethodDispatcher
from .method_json import MethodJson

METHOD_NAME = "__hedgerow_method__"
"""The attribute that `@hedgerow.method` sets on a function. Its value is the method's name in messages."""
_DECLARATION = "__hedgerow_actor__"
"""The attribute that `@hedgerow.actor` sets on a class.

Its value is the `ActorDeclaration`. While an annotation names a class that is not defined yet, it is the
`ActorOptions`.
"""


class ActorOptions(NamedTuple):
    prefix: str
    version: int
    migrate: Migrate | None
    dropped_fields: Iterable[str]
    alarm_timeout: Seconds | None
    max_concurrent_alarms: int | None
    pure: bool


class ActorDeclaration:
    """The checked methods, alarms, activities and state of an actor's class.

    The constructor raises TypeError or ValueError for a class that cannot be an actor.
    """

    def __init__(self, kind: type, options: ActorOptions) -> None:
        self.prefix = options.prefix
        self._kind = kind
        self._reader_warnings = FieldWarnings()
        functions, alarms = _declared_methods(kind), _declared_functions(kind, is_alarm, "@hedgerow.alarm")
        on_alarm = getattr(kind, "on_alarm", None)
        self.dispatcher = dispatcher = MethodDispatcher()
        activities, endings = _declared_activities(kind), _declared_endings(kind)
        are_async = _are_async(kind, functions | alarms | activities | endings, on_alarm)
        on_message: Any = dispatcher.dispatch_async if are_async else dispatcher.dispatch
        self.key_state: KeyState[Any, Any] = KeyState(
            kind,
            on_message=on_message,
            on_alarm=on_alarm,
            alarms=alarms.values(),
            alarm_timeout=options.alarm_timeout,
            max_concurrent_alarms=options.max_concurrent_alarms,
            version=options.version,
            migrate=options.migrate,
            dropped_fields=options.dropped_fields,
            pure=options.pure,
        )
        self.key_state._activities = _activities_by_name(kind, activities)
        if on_alarm is not None:
            check_alarm_handler(f"{kind.__name__}.on_alarm", inspect.getattr_static(kind, "on_alarm"))
        self._methods: dict[object, MethodJson] = {}
        """The `MethodJson` of each method, by the function that a caller passes to `call`.

        If the class overrides a method, the base class's function is a key too, so the caller may pass either function.
        """
        for attribute, function in functions.items():
            method = MethodJson(kind, getattr(function, METHOD_NAME), function)
            dispatcher.add(method)
            self._methods |= {vars(base)[attribute]: method for base in kind.__mro__ if attribute in vars(base)}

    def key_of(self, id: str) -> str:
        check_text(id=id)
        return self.prefix + id

    def method_of(self, function: object) -> MethodJson:
        if callable(function) and (method := self._methods.get(function)):
            return method
        given, name = getattr(function, "__qualname__", type(function).__name__), self._kind.__name__
        if isinstance(function, str):
            given = f"the string {function!r}"
        raise TypeError(f"{given} is no method of the actor {name}: pass {name}.NAME, which has @hedgerow.method")

    def state_of(self, key: str, text: str | None) -> Any:
        """Decodes the key's stored JSON for code that only reads the state. For None, returns the initial state.

        Raises `no_handler` if the state has a higher version than the class, and `handler_failed` if it does not fit.
        """
        try:
            loaded = self.key_state._json.load(key, text)
        except NewerStateError as error:
            raise HedgerowError("no_handler", error.text_for("this process's actor")) from None
        except ValueError as error:
            raise HedgerowError("handler_failed", str(error)) from error.__cause__
        self.key_state._json.check_stored_fields(key, loaded, self._reader_warnings)
        return loaded.value


def declare(kind: type, options: ActorOptions) -> None:
    if not (isinstance(kind, type) and (is_model(kind) or _is_whole_dataclass(kind))):
        problem = f"{getattr(kind, '__name__', type(kind).__name__)} is no dataclass and no pydantic 2 model"
        raise TypeError(f"{problem}: put @dataclass below @hedgerow.actor")
    setattr(kind, _DECLARATION, options)
    # An annotation may name a class that the module defines later. In that case, `declaration_of` checks the class when
    # the actor is first used.
    with suppress(UnknownTypeError):
        declaration_of(kind)


def declaration_of(kind: type) -> ActorDeclaration:
    """Raises TypeError for a class that is no actor."""
    declared = vars(kind).get(_DECLARATION) if isinstance(kind, type) else None
    if isinstance(declared, ActorOptions):
        setattr(kind, _DECLARATION, declared := ActorDeclaration(kind, declared))
    if not isinstance(declared, ActorDeclaration):
        given = kind.__name__ if isinstance(kind, type) else f"an instance of {type(kind).__name__}"
        raise TypeError(f'{given} is no actor: pass a class with @hedgerow.actor("PREFIX/")')
    return declared


def _is_whole_dataclass(kind: type) -> bool:
    """Whether the class is a dataclass whose own annotations have all become fields.

    That is false for a subclass that adds annotations without its own `@dataclass`. Those attributes would not be
    stored.
    """
    return "__dataclass_fields__" in vars(kind) or (
        dataclasses.is_dataclass(kind) and not inspect.get_annotations(kind)
    )


def _declared_methods(kind: type) -> dict[str, Callable[..., object]]:
    functions = _declared_functions(kind, _is_method, "@hedgerow.method")
    if not functions:
        raise TypeError(f"{kind.__name__} has no method to call: put @hedgerow.method above at least one")
    for name, function in functions.items():
        if is_alarm(function):
            raise TypeError(f"{kind.__name__}.{name} is a method and an alarm: remove one of its decorators")
    return functions


def _is_method(function: object) -> bool:
    return isinstance(getattr(function, METHOD_NAME, None), str)


def _declared_functions(kind: type, is_declared: Callable[[object], bool], decorator: str) -> dict[str, Any]:
    """Returns the class's functions that have this decorator, including inherited ones, by attribute name."""
    functions: dict[str, Any] = {}
    for name, value in _attributes_of(kind).items():
        if not is_declared(value.fget if isinstance(value, property) else getattr(value, "__func__", value)):
            continue
        if not inspect.isfunction(value):
            raise TypeError(f"{kind.__name__}.{name} is a {type(value).__name__}: make it a plain method")
        if name == "on_alarm":
            raise TypeError(f"{kind.__name__}.on_alarm is only for the alarm without a name: remove its {decorator}")
        functions[name] = value
    return functions


def _attributes_of(kind: type) -> dict[str, Any]:
    return {name: value for base in reversed(kind.__mro__) for name, value in vars(base).items()}


def _declared_activities(kind: type) -> dict[str, Any]:
    """Returns the functions with `@hedgerow.activity`, by attribute name."""
    functions = {name: getattr(kind, name) for name, value in _attributes_of(kind).items() if is_activity(value)}
    if len(functions) > MAX_ACTIVITY_NAMES:
        raise ValueError(f"{kind.__name__} has {len(functions)} activities: declare at most {MAX_ACTIVITY_NAMES}")
    return functions


def _declared_endings(kind: type) -> dict[str, Any]:
    """Returns the methods with `@NAME.done` or `@NAME.failed`, by attribute name."""
    return _declared_functions(kind, lambda function: bool(endings_of(function)), "@NAME.done or @NAME.failed")


def _activities_by_name(kind: type, functions: dict[str, Any]) -> dict[str, DeclaredActivity]:
    """Pairs each activity with its `done` and `failed`. A method that overrides one of those keeps its role."""
    endings: dict[str, dict[str, Any]] = {}
    for function in functions.values():
        if function.__name__ in endings:
            raise TypeError(f"two activities of {kind.__name__} have the name {function.__name__!r}: rename one")
        endings[function.__name__] = {}
    marked = {(name, each) for base in kind.__mro__ for name, value in vars(base).items() for each in endings_of(value)}
    for attribute, (activity, word) in sorted(marked):
        title, method = f"{kind.__name__}.{attribute}", getattr(kind, attribute)
        if activity not in endings:
            raise TypeError(f"{title} ends the activity {activity!r}, which the class lacks: define it there")
        if endings[activity].setdefault(word, method) is not method:
            raise TypeError(f"{title} is a second method with @{activity}.{word}: remove one")
    return {each.__name__: DeclaredActivity(kind, each, endings[each.__name__]) for each in functions.values()}


def _are_async(kind: type, functions: dict[str, Callable[..., object]], on_alarm: object) -> bool:
    handlers = functions | ({"on_alarm": on_alarm} if callable(on_alarm) else {})
    names = {is_async(function): name for name, function in handlers.items()}
    if len(names) > 1:
        problem = f"{kind.__name__}.{names[True]} is an async function, and {names[False]} is not"
        raise TypeError(f"{problem}: use async def for all methods, alarms and activities, or for none")
    return True in names
