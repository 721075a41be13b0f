"""Builds a type's converter from its annotations. A converter turns values of the type into JSON and back."""

import base64
import dataclasses
from collections import abc
from datetime import date, datetime, time, timedelta
from decimal import Decimal
from enum import Enum
from operator import attrgetter
from types import UnionType
from typing import Any, Literal, NamedTuple, Union, get_args
from uuid import UUID

from .converters import (
    SCALARS,
    AbstractConverter,
    AnyConverter,
    ChoiceConverter,
    CollectionConverter,
    Converter,
    DictConverter,
    ListConverter,
    MisfitError,
    ParsedConverter,
    ScalarConverter,
    TupleConverter,
    is_model,
    tree_of_choice,
)
from .decimals import DecimalConverter
from .hints import (
    UnknownNameError,
    aliased_type,
    bare_type,
    class_of,
    field_types,
    is_alias,
    is_dataclass,
    is_named_tuple,
    is_required_key,
    is_typed_dict,
    literal_values,
    signature_of,
)
from .model_converter import ModelConverter
from .record_converters import DataclassConverter, FieldsConverter, TypedDictConverter
from .time_converters import ClockConverter, DurationConverter
from .union_converters import union_of

_TYPES_FIX = "use dataclasses, list, dict, set, tuple, enums, str, int, float, bool, bytes, datetime or None"
_SECRET_FIX = "declare it as str or bytes, since the JSON must hold its value"
_ANY = AnyConverter()
_SIMPLE_CONVERTERS: dict[object, Converter] = {
    **{kind: ScalarConverter(kind) for kind in SCALARS},
    None: ScalarConverter(type(None)),
    Any: _ANY,
    object: _ANY,
    datetime: ClockConverter(datetime),
    time: ClockConverter(time),
    timedelta: DurationConverter(),
    date: ParsedConverter(date, [str], date.fromisoformat, date.isoformat),
    Decimal: DecimalConverter(),
    UUID: ParsedConverter(UUID, [str], UUID, str),
    bytes: ParsedConverter(
        bytes, [str], lambda text: base64.b64decode(text, validate=True), lambda data: base64.b64encode(data).decode()
    ),
}


class ValueType(NamedTuple):
    converter: Converter
    has_models: bool
    """Whether a value may hold one of pydantic's models."""


class UnknownTypeError(TypeError):
    """An annotation names something that is not defined yet. Another try may succeed after the module has loaded."""


def declaration_error(message: str, cause: MisfitError) -> TypeError:
    return UnknownTypeError(message) if isinstance(cause, UnknownNameError) else TypeError(message)


def value_type_of(annotation: object) -> ValueType:
    """Builds the converter. Raises `MisfitError` for an unsupported type, with the fix at the end of its `problem`."""
    builder = _ConverterBuilder()
    return ValueType(builder.build(annotation), builder.has_models)


class _ConverterBuilder:
    def __init__(self) -> None:
        self.has_models = False
        self._records: list[tuple[object, Converter]] = []
        """The converters of the dataclasses and TypedDicts so far.

        It is a list, since annotations may not be hashable.
        """
        self._open_types: list[object] = []
        """The aliases and NamedTuples that are being built inside the current dataclass or TypedDict.

        Meeting one of them again means that it contains itself, and building it would never end.
        """

    def build(self, annotation: Any) -> Converter:
        annotation = bare_type(annotation)
        origin, arguments = class_of(annotation), get_args(annotation)
        if is_alias(annotation):
            return self._build_inside(annotation, [aliased_type(annotation)])[0]
        if origin in (Union, UnionType):
            return union_of([self.build(each) for each in arguments])
        if origin is Literal:
            return ChoiceConverter(arguments)
        if origin in (list, abc.MutableSequence, abc.Sequence, abc.Collection, abc.Iterable):
            items = ListConverter(self.build(arguments[0]) if arguments else _ANY)
            return items if origin in (list, abc.MutableSequence) else AbstractConverter(abc.Sequence, list, items)
        if origin in (dict, abc.MutableMapping, abc.Mapping):
            key, item = arguments or (str, Any)
            entries = _dict_of(self.build(str if bare_type(key) is Any else key), self.build(item))
            return AbstractConverter(abc.Mapping, dict, entries) if origin is abc.Mapping else entries
        if origin is tuple and arguments and arguments[-1] is not ...:
            return TupleConverter([self.build(each) for each in arguments])
        if origin in (tuple, set, frozenset, abc.Set):
            item = self.build(arguments[0]) if arguments else _ANY
            if origin is abc.Set:
                return AbstractConverter(abc.Set, frozenset, _collection_of(frozenset, item))
            return _collection_of(origin, item)
        if is_dataclass(origin) or is_typed_dict(origin):
            known = [converter for each, converter in self._records if each == annotation]
            return known[0] if known else self._build_record(annotation)
        if is_named_tuple(origin):
            types = field_types(annotation)
            return TupleConverter(self._build_inside(annotation, [types.get(n, Any) for n in origin._fields]), origin)
        return self._build_class(annotation)

    def _build_class(self, kind: Any) -> Converter:
        if isinstance(kind, abc.Hashable) and kind in _SIMPLE_CONVERTERS:
            return _SIMPLE_CONVERTERS[kind]
        if isinstance(kind, type) and (real := _real_class_of(kind)):
            return _SIMPLE_CONVERTERS[real]
        if is_model(kind):
            return self._build_model(kind)
        if isinstance(kind, type) and issubclass(kind, Enum):
            return ParsedConverter(kind, {type(tree_of_choice(each)) for each in kind}, kind, attrgetter("value"))
        name = kind.__name__ if isinstance(kind, type) else repr(kind)
        fix = _SECRET_FIX if hasattr(kind, "get_secret_value") else _TYPES_FIX
        raise MisfitError(f"has the type {name}, which has no JSON: {fix}")

    def _build_model(self, kind: Any) -> Converter:
        _complete_model(kind)
        self.has_models, converter = True, ModelConverter(kind)
        if converter.json_types == {dict}:
            fields = kind.model_fields.items()
            converter.tags = _tags_of({field.serialization_alias or name: field.annotation for name, field in fields})
        return converter

    def _build_record(self, annotation: object) -> Converter:
        kind, types = class_of(annotation), field_types(annotation)
        converter: FieldsConverter
        if is_typed_dict(kind):
            converter = TypedDictConverter(kind, [name for name in types if is_required_key(kind, name, types[name])])
        else:
            _check_constructor(kind)
            converter = DataclassConverter(kind)
            types = {field.name: types[field.name] for field in dataclasses.fields(kind)}
        converter.tags = _tags_of(types)
        self._records.append((annotation, converter))
        outer, self._open_types = self._open_types, []
        for name, each in types.items():
            try:
                converter.fields[name] = self.build(each)
            except MisfitError as misfit:
                misfit.inside(name)
                raise
        self._open_types = outer
        return converter

    def _build_inside(self, outer: Any, annotations: abc.Iterable[object]) -> list[Converter]:
        if outer in self._open_types:
            raise MisfitError(f"has the type {outer.__name__}, which contains itself: name a dataclass there, or Any")
        self._open_types.append(outer)
        converters = [self.build(each) for each in annotations]
        self._open_types.pop()
        return converters


def _real_class_of(kind: type) -> type | None:
    """Recognizes freezegun's `date` and `datetime`, which a module gets if a test with a frozen clock imports it."""
    base: Any = kind.__base__
    return base if base in _SIMPLE_CONVERTERS and issubclass(base, date) and isinstance(base.min, kind) else None


def _check_constructor(kind: type) -> None:
    try:
        signature_of(kind).bind(**{field.name: None for field in dataclasses.fields(kind) if field.init})
    except TypeError as error:
        problem = f"has the type {kind.__name__}, whose constructor does not take its fields ({error})"
        raise MisfitError(f"{problem}: remove its own __init__, and give each InitVar a default") from None


def _tags_of(types: abc.Mapping[str, object]) -> dict[str, set[object]]:
    trees = {name: [getattr(value, "value", value) for value in literal_values(each)] for name, each in types.items()}
    return {name: set(each) for name, each in trees.items() if each and SCALARS.issuperset(map(type, each))}


def _complete_model(kind: Any) -> None:
    """Resolves the forward references of a pydantic model. It does nothing for a complete model."""
    try:
        kind.model_rebuild(_parent_namespace_depth=0)
    except NameError as error:
        raise UnknownNameError(error.name) from None


def _dict_of(key: Converter, item: Converter) -> Converter:
    if key.json_types not in (frozenset({str}), frozenset({int})) and key is not _SIMPLE_CONVERTERS[int]:
        raise MisfitError(f"has keys of the type {key.name}: use str, int or an enum")
    return DictConverter(key, item)


def _collection_of(kind: type, item: Converter) -> Converter:
    if kind is not tuple and not item.json_types <= SCALARS:
        raise MisfitError("is a set whose items may be lists or objects: use a list, or a type such as set[str]")
    return CollectionConverter(kind, item)
