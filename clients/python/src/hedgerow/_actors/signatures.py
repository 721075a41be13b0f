"""Reads and checks the parameters and annotations of an actor's functions."""

import inspect
import typing
from collections.abc import Callable
from contextlib import suppress
from inspect import Parameter, Signature
from types import SimpleNamespace
from typing import Annotated, Any, get_args, get_origin

from .._arguments import check_callable
from .._states.annotations import ValueType, declaration_error, value_type_of
from .._states.converters import MisfitError
from .._states.hints import UnknownNameError, signature_of
from .._states.json_text import describe
from .._states.step import Step

_POSITIONAL = (Parameter.POSITIONAL_ONLY, Parameter.POSITIONAL_OR_KEYWORD)
_CONSTRAINT_PACKAGES = ("pydantic", "annotated_types")


def sender_signature(kind: type, function: Callable[..., object]) -> Signature:
    """Returns the signature that a caller sees: the function's without its first two parameters, `self` and `step`.

    Raises TypeError if the function does not take `step`, or takes `*args` or `**kwargs`.
    """
    title = f"{kind.__name__}.{function.__name__}"
    check_callable(**{title: function})
    signature = signature_of(function)
    parameters = list(signature.parameters.values())
    if len(parameters) < 2 or not may_be_annotated_as(Step, kind, function, parameters[1]):
        raise TypeError(f"{title} does not take the step: begin its parameters with self, step: hedgerow.Step")
    for parameter in parameters[2:]:
        if parameter.kind in (Parameter.VAR_POSITIONAL, Parameter.VAR_KEYWORD):
            problem = f"the parameter {parameter.name!r} of {title} takes any number of arguments"
            raise TypeError(f"{problem}: take a list or a dict")
    return signature.replace(parameters=parameters[2:])


def value_type_for(kind: type, function: Callable[..., object], annotation: object, whole: str) -> ValueType:
    """Returns the converter for a parameter's or result's annotation. `whole` names that value in a TypeError."""
    try:
        annotation = _evaluate(kind, function, annotation)
        if _has_constraint(annotation):
            raise MisfitError("has a constraint of pydantic, which only a model checks: put the value into a model")
        return value_type_of(annotation)
    except MisfitError as misfit:
        raise declaration_error(describe(misfit, whole), misfit) from None


def may_be_annotated_as(expected: type, kind: type, function: Callable[..., object], parameter: Parameter) -> bool:
    """Whether a parameter can take the `Step` or the `Activity`."""
    annotation: object = Any
    if parameter.annotation is not Parameter.empty:
        # The annotation may name a type that is undefined at run time. Only type checkers need it.
        with suppress(MisfitError):
            annotation = _evaluate(kind, function, parameter.annotation)
    return parameter.kind in _POSITIONAL and (get_origin(annotation) or annotation) in (expected, Any, object)


def _evaluate(kind: type, function: Callable[..., object], annotation: object) -> object:
    """Resolves the forward references in an annotation. They may name the actor's class, and the classes inside it."""
    holder = SimpleNamespace(__annotations__={"value": annotation})
    inner = {name: each for base in kind.__mro__[::-1] for name, each in vars(base).items() if isinstance(each, type)}
    names = {**inner, kind.__name__: kind}
    try:
        return typing.get_type_hints(holder, inspect.unwrap(function).__globals__, names, include_extras=True)["value"]
    except NameError as error:
        raise UnknownNameError(error.name) from None
    except (AttributeError, SyntaxError, TypeError) as error:
        raise MisfitError(f"has an annotation that is no type ({error}): correct it") from None


def _has_constraint(annotation: object) -> bool:
    arguments = get_args(annotation)
    notes = arguments[1:] if get_origin(annotation) is Annotated else ()
    return any(map(_is_constraint, notes)) or any(map(_has_constraint, arguments))


def _is_constraint(note: Any) -> bool:
    """Whether this metadata of `Annotated` is a constraint that only pydantic would check.

    A bare `Field(discriminator="kind")` is no constraint. It names the field that tells the members of a union apart,
    and this client finds that field without pydantic.
    """
    names_tag = isinstance(getattr(note, "discriminator", None), str) and not getattr(note, "metadata", None)
    return type(note).__module__.startswith(_CONSTRAINT_PACKAGES) and not names_tag
