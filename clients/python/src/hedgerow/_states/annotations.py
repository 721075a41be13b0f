"""Builds the converter of a state's type from its annotations."""

import base64
import dataclasses
import inspect
import itertools
import re
import typing
from collections import abc
from datetime import date, datetime
from decimal import Decimal
from enum import Enum
from operator import attrgetter
from types import UnionType
from typing import Annotated, Any, Final, Literal, NewType, Union, get_args, get_origin
from uuid import UUID

from .converters import (
    SCALARS,
    AnyConverter,
    ChoiceConverter,
    CollectionConverter,
    Converter,
    DatetimeConverter,
    DictConverter,
    ListConverter,
    MisfitError,
    ParsedConverter,
    ScalarConverter,
    TupleConverter,
    UnionConverter,
    is_model,
)
from .record_converters import DataclassConverter, ModelConverter

_TYPES_FIX = "use dataclasses, list, dict, set, tuple, enums, str, int, float, bool, bytes, datetime or None"
_ANY = AnyConverter()
_SIMPLE_CONVERTERS: dict[object, Converter] = {
    **{kind: ScalarConverter(kind) for kind in SCALARS},
    None: ScalarConverter(type(None)),
    Any: _ANY,
    object: _ANY,
    datetime: DatetimeConverter(),
    date: ParsedConverter(date, [str], date.fromisoformat, date.isoformat),
    Decimal: ParsedConverter(Decimal, [str], Decimal, str),
    UUID: ParsedConverter(UUID, [str], UUID, str),
    bytes: ParsedConverter(
        bytes, [str], lambda text: base64.b64decode(text, validate=True), lambda data: base64.b64encode(data).decode()
    ),
}


class UnknownNameError(MisfitError):
    """An annotation has a name that is not defined, or not yet."""

    def __init__(self, name: object, *path: object) -> None:
        fix = "define or import it at the top of the module, outside `if TYPE_CHECKING`"
        super().__init__(f"has the type {name}, which is unknown at run time: {fix}", *path)


class UnknownTypeError(TypeError):
    """A declaration has failed by an `UnknownNameError`. It may succeed once the rest of its module has run."""


def declaration_error(message: str, cause: MisfitError) -> TypeError:
    return UnknownTypeError(message) if isinstance(cause, UnknownNameError) else TypeError(message)


def converter_of(annotation: object) -> Converter:
    """Raises `MisfitError` for an unsupported type. Its `problem` ends with the fix."""
    return _ConverterBuilder().build(annotation)


class _ConverterBuilder:
    def __init__(self) -> None:
        self._dataclasses: dict[type, DataclassConverter] = {}
        self._open_aliases: list[object] = []

    def build(self, annotation: Any) -> Converter:
        origin, arguments = get_origin(annotation) or annotation, get_args(annotation)
        if origin in (Annotated, Final) and arguments:
            return self.build(arguments[0])
        if isinstance(annotation, NewType):
            return self.build(annotation.__supertype__)
        if type(annotation).__name__ == "TypeAliasType":  # the statement `type` of Python 3.12
            return self._build_alias(annotation)
        if origin in (Union, UnionType):
            return _union_of([self.build(each) for each in arguments])
        if origin is Literal:
            return _choice_of(arguments)
        if origin in (list, abc.Sequence, abc.MutableSequence):
            return ListConverter(self.build(arguments[0]) if arguments else _ANY)
        if origin in (dict, abc.Mapping, abc.MutableMapping):
            key, item = arguments or (str, Any)
            return _dict_of(self.build(str if key is Any else key), self.build(item))
        if origin is tuple and arguments and arguments[-1] is not ...:
            return TupleConverter([self.build(each) for each in arguments])
        if origin in (tuple, set, frozenset):
            return _collection_of(origin, self.build(arguments[0]) if arguments else _ANY)
        return self._build_class(annotation)

    def _build_class(self, kind: Any) -> Converter:
        if isinstance(kind, abc.Hashable) and kind in _SIMPLE_CONVERTERS:
            return _SIMPLE_CONVERTERS[kind]
        if is_model(kind):
            _complete_model(kind)
            return ModelConverter(kind)
        if isinstance(kind, type) and issubclass(kind, Enum):
            return ParsedConverter(kind, _scalar_types_of([each.value for each in kind]), kind, attrgetter("value"))
        if isinstance(kind, type) and dataclasses.is_dataclass(kind):
            return self._dataclasses.get(kind) or self._build_dataclass(kind)
        name = kind.__name__ if isinstance(kind, type) else repr(kind)
        raise MisfitError(f"has the type {name}, which has no JSON: {_TYPES_FIX}")

    def _build_dataclass(self, kind: type) -> Converter:
        self._dataclasses[kind] = converter = DataclassConverter(kind)
        fields, annotations = dataclasses.fields(kind), _annotations_of(kind)
        try:
            inspect.signature(kind).bind(**{field.name: None for field in fields if field.init})
        except TypeError as error:
            problem = f"has the type {kind.__name__}, whose constructor does not take its fields ({error})"
            raise MisfitError(f"{problem}: remove its own __init__, and give each InitVar a default") from None
        for field in fields:
            try:
                converter.fields[field.name] = self.build(annotations[field.name])
            except MisfitError as misfit:
                misfit.inside(field.name)
                raise
        return converter

    def _build_alias(self, alias: Any) -> Converter:
        if alias in self._open_aliases:
            raise MisfitError(f"has the type {alias}, which contains itself: name a dataclass there, or Any")
        self._open_aliases.append(alias)
        converter = self.build(alias.__value__)
        self._open_aliases.pop()
        return converter


def _annotations_of(kind: type) -> dict[str, Any]:
    """Evaluates the annotations that are texts, as with `from __future__ import annotations`."""
    try:
        try:
            return typing.get_type_hints(kind)
        except NameError:  # a class inside a function may name itself
            return typing.get_type_hints(kind, localns={kind.__name__: kind})
    except NameError as error:
        names = [each.name for each in dataclasses.fields(kind) if error.name in re.findall(r"\w+", str(each.type))]
        raise UnknownNameError(error.name, *names[:1]) from None


def _complete_model(kind: Any) -> None:
    """Resolves the forward references of a pydantic model. It does nothing for a complete model."""
    try:
        kind.model_rebuild(_parent_namespace_depth=0)
    except NameError as error:
        raise UnknownNameError(error.name) from None


def _scalar_types_of(values: abc.Iterable[object]) -> set[type]:
    kinds = {type(value) for value in values}
    if not kinds <= SCALARS:
        raise MisfitError("has a choice without JSON: give each choice a str or an int as its value")
    return kinds


def _choice_of(values: abc.Sequence[object]) -> Converter:
    trees = [value.value if isinstance(value, Enum) else value for value in values]
    _scalar_types_of(trees)
    return ChoiceConverter(f"Literal[{', '.join(map(repr, values))}]", list(zip(trees, values, strict=True)))


def _dict_of(key: Converter, item: Converter) -> Converter:
    if key.json_types not in (frozenset({str}), frozenset({int})) and key is not _SIMPLE_CONVERTERS[int]:
        raise MisfitError(f"has keys of the type {key.name}: use str, int or an enum")
    return DictConverter(key, item)


def _collection_of(kind: type, item: Converter) -> Converter:
    if kind is not tuple and not item.json_types <= SCALARS:
        raise MisfitError("is a set whose items may be lists or objects: use a list, or a type such as set[str]")
    return CollectionConverter(kind, item)


def _union_of(members: abc.Sequence[Converter]) -> Converter:
    if _ANY in members:
        return _ANY
    for first, second in itertools.combinations(members, 2):
        if first.json_types & second.json_types and not (first.plain and second.plain):
            problem = f"is {first.name} or {second.name}, which JSON cannot tell apart"
            raise MisfitError(f"{problem}: give each its own optional field")
    return UnionConverter(members)
