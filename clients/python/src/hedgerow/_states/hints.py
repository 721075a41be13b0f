"""Reads the annotations of the classes with named fields, and fills in their type variables."""

import dataclasses
import inspect
import re
import typing
from annotationlib import Format
from collections.abc import Callable, Mapping
from typing import Annotated, Any, Final, Literal, NewType, TypeVar, get_args, get_origin

from .converters import MisfitError, is_model

_KEY_QUALIFIERS = ("Required", "NotRequired", "ReadOnly")
"""The wrappers of a TypedDict's keys. They are matched by name, since `typing_extensions` may have its own copies."""


class UnknownNameError(MisfitError):
    """An annotation has a name that is not defined, or not yet."""

    def __init__(self, name: object, *path: object) -> None:
        fix = "define or import it at the top of the module, outside `if TYPE_CHECKING`"
        super().__init__(f"has the type {name}, which is unknown at run time: {fix}", *path)


def class_of(annotation: object) -> Any:
    """Returns the class of an annotation without its arguments: `Page` for `Page[Item]`."""
    return get_origin(annotation) or annotation


def is_dataclass(kind: object) -> bool:
    return isinstance(kind, type) and dataclasses.is_dataclass(kind)


def is_typed_dict(kind: object) -> bool:
    """Unlike `typing.is_typeddict`, this also recognizes a TypedDict of `typing_extensions`."""
    return isinstance(kind, type) and issubclass(kind, dict) and hasattr(kind, "__required_keys__")


def is_named_tuple(kind: object) -> bool:
    return isinstance(kind, type) and issubclass(kind, tuple) and hasattr(kind, "_fields")


def is_alias(annotation: object) -> bool:
    """Recognizes an alias of the statement `type`."""
    return type(class_of(annotation)).__name__ == "TypeAliasType"


def aliased_type(annotation: object) -> Any:
    alias = class_of(annotation)
    try:
        return _substitute(alias.__value__, dict(zip(alias.__type_params__, get_args(annotation), strict=False)))
    except NameError as error:
        raise UnknownNameError(error.name) from None


def bare_type(annotation: Any) -> Any:
    """Removes the wrappers that do not change a type's values.

    A type variable that has not been filled in is replaced with its bound, or with `Any`.
    """
    origin, arguments = get_origin(annotation), get_args(annotation)
    if arguments and (origin in (Annotated, Final) or _qualifier_of(annotation)):
        return bare_type(arguments[0])
    if isinstance(annotation, NewType):
        return bare_type(annotation.__supertype__)
    if isinstance(annotation, TypeVar):
        return bare_type(annotation.__bound__ or Any)
    return annotation


def literal_values(annotation: object) -> tuple[object, ...]:
    """Returns the values of a `Literal`, and an empty tuple for any other type."""
    annotation = bare_type(annotation)
    if is_alias(annotation):
        return literal_values(aliased_type(annotation))
    return get_args(annotation) if get_origin(annotation) is Literal else ()


def is_required_key(kind: Any, name: str, annotation: object) -> bool:
    """Whether a TypedDict's key is required.

    `__required_keys__` alone is not enough, since it misses `Required` and `NotRequired` in annotations that are
    strings.
    """
    qualifier = _qualifier_of(annotation)
    if qualifier == "ReadOnly" or get_origin(annotation) is Annotated:
        return is_required_key(kind, name, get_args(annotation)[0])
    return qualifier == "Required" if qualifier else name in kind.__required_keys__


def field_types(annotation: object) -> dict[str, Any]:
    """Returns the type of each field of a class. Raises `UnknownNameError`.

    For a generic class such as `Page[Item]`, the arguments replace the type variables.
    """
    kind = class_of(annotation)
    types = _evaluated_annotations(kind)
    for base in filter(_is_generic_record, vars(kind).get("__orig_bases__", kind.__bases__)):
        declared = _evaluated_annotations(class_of(base))
        types |= {name: each for name, each in field_types(base).items() if types[name] == declared[name]}
    variables = dict(zip(getattr(kind, "__parameters__", ()), get_args(annotation), strict=False))
    return {name: _substitute(each, variables) for name, each in types.items()}


def signature_of(function: Callable[..., object]) -> inspect.Signature:
    """Like `inspect.signature`, but accepts annotations with undefined names.

    Python evaluates the annotations here, and would fail for a name that is imported only under `TYPE_CHECKING`.
    """
    return inspect.signature(function, annotation_format=Format.FORWARDREF)


def _is_generic_record(annotation: object) -> bool:
    kind = class_of(annotation)
    return (is_dataclass(kind) or is_typed_dict(kind)) and hasattr(kind, "__orig_bases__")


def _qualifier_of(annotation: object) -> str | None:
    origin = get_origin(annotation)
    name = repr(origin).rpartition(".")[2]
    return name if name in _KEY_QUALIFIERS and not is_alias(origin) else None


def _substitute(annotation: Any, variables: Mapping[object, object]) -> Any:
    if isinstance(annotation, TypeVar):
        return variables.get(annotation, annotation)
    is_bare_class = isinstance(annotation, type) and not is_model(annotation)
    parameters = () if is_bare_class or not variables else getattr(annotation, "__parameters__", ())
    return annotation[tuple(variables.get(each, each) for each in parameters)] if parameters else annotation


def _evaluated_annotations(kind: type) -> dict[str, Any]:
    """Evaluates the annotations that are texts, as with `from __future__ import annotations`."""
    try:
        try:
            return typing.get_type_hints(kind, include_extras=True)
        except NameError:  # a class inside a function may name itself
            return typing.get_type_hints(kind, localns={kind.__name__: kind}, include_extras=True)
    except NameError as error:
        fields = dataclasses.fields(kind) if dataclasses.is_dataclass(kind) else ()
        naming = [each.name for each in fields if error.name in re.findall(r"\w+", str(each.type))]
        raise UnknownNameError(error.name, *naming[:1]) from None
