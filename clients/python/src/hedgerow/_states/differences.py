"""Compares a value with the copy that was decoded from its JSON, to find what storing the value would lose.

Python's `==` would miss a lost time zone or subclass.
"""

import dataclasses
from collections import deque
from collections.abc import Container, Iterable, Iterator
from datetime import UTC, date, datetime, time
from functools import cached_property
from itertools import chain
from typing import Any, Literal, NamedTuple

from .._django_values import plain_value
from .bulk_comparison import are_surely_same, has_zone
from .converters import SCALARS, Converter, Decoding, Encoding, MisfitError, is_model
from .json_text import Path

Kind = Literal["value", "type", "zone", "clock zone", "fold", "attribute", "undeclared"]

_EPOCH = datetime.fromtimestamp(0, UTC)
_DATA = (*SCALARS, list, tuple, set, dict, datetime)
"""An attribute that is no declared field of its class is compared only if it has one of these types.

An attribute of another type, such as a lock, differs in each instance, and would cause a false warning.
"""
_MISSING = object()
_PROBLEMS: dict[Kind, str] = {
    "value": "is read back as another value: let the type's constructor and validators keep what they get",
    "type": "is read back as another class: store a value of exactly the annotated type",
    "zone": "would keep its offset but lose its time zone: use astimezone(UTC), and give the zone its own field",
    "clock zone": "is a time of day that would lose its time zone: keep the zone in its own field",
    "fold": "is a naive time that would lose its fold: use a time in UTC",
    "attribute": "is not stored: declare it as a field, or as a cached_property if it is a cache",
    "undeclared": "is no field, so it would be lost: declare it as a field, or as a cached_property if it is a cache",
}
_LOSSES: tuple[Kind, ...] = ("zone", "clock zone", "fold", "undeclared")
"""The differences that refuse a value. The others come from the type's own code, or leave an equal value."""


class Difference(NamedTuple):
    kind: Kind
    path: Path
    field: object
    """The name of the innermost field in `path`, by which repeated warnings are recognized.

    The whole path would not do, since it may also have list indexes and dict keys, which vary.
    """
    value: object = None

    @property
    def problem(self) -> str:
        """The text that follows the field's name in a warning. It ends with the fix."""
        return _PROBLEMS[self.kind]

    def check_is_no_loss(self) -> None:
        if self.kind in _LOSSES:
            problem, fix = self.problem.split(": ", 1)
            raise MisfitError(problem, *self.path, fix=fix)


def differences_after(converter: Converter, value: object, tree: object, encoding: Encoding) -> Iterable[Difference]:
    """Returns how `value` would differ after a round trip through JSON. `tree` and `encoding` are from `encode`."""
    if not encoding.may_differ:
        return ()
    copy = encoding.copies.get(id(value), _MISSING)
    if copy is _MISSING:
        copy = converter.decode(tree, Decoding())
    return () if are_surely_same([value], [copy]) else differences(value, copy, encoding.abstract)


def differences(
    value: Any, copy: Any, abstract: Container[int] = (), path: Path = (), field: object = None
) -> Iterator[Difference]:
    """Yields each difference between a value and its copy from JSON.

    `abstract` has the `id` of each container that may return as another class, as a tuple in a `Sequence` field does.
    """
    if id(value) in abstract:
        value = _in_class_of(copy, value)
    kind = type(value)
    if isinstance(value, datetime) and isinstance(copy, datetime):
        if found := _difference_of_times(value, copy):
            yield Difference(found, path, field)
    elif kind is type(copy) and (is_model(kind) or dataclasses.is_dataclass(kind)):
        yield from _differences_of_records(value, copy, abstract, path)
    elif (parts := _paired_parts(value, copy)) is not None:
        if kind is not type(copy) or (kind is deque and value.maxlen != copy.maxlen):
            yield Difference("type", path, field)
        for name, part, copied in parts:
            if type(part) is not type(copied) or type(part) not in SCALARS or part != copied:
                yield from differences(part, copied, abstract, (*path, name), field)
    elif value != copy:
        yield Difference("value", path, field, value)
    elif not _is_same_class(value, copy):
        yield Difference("type", path, field)
    elif isinstance(value, time) and value.tzinfo is not None and copy.tzinfo is None:
        yield Difference("clock zone", path, field)


def is_derived_attribute(kind: type, name: str) -> bool:
    """Whether an attribute need not be stored: a `cached_property`, or `__orig_class__`.

    Python sets `__orig_class__` on an instance of a generic class, as in `Page[Item](...)`.
    """
    return name == "__orig_class__" or isinstance(getattr(kind, name, None), cached_property)


def _in_class_of(copy: Any, container: object) -> object:
    return type(copy)(container) if type(copy) in (list, dict, set, frozenset) else container


def _difference_of_times(time: datetime, copy: datetime) -> Kind | None:
    if _comparable(time) != _comparable(copy):
        return "value"
    if has_zone(time) and not has_zone(copy):
        return "zone"
    if time.tzinfo is None and time.fold != copy.fold:
        return "fold"
    return None if _is_same_class(time, copy) else "type"


def _is_same_class(value: object, copy: object) -> bool:
    """Whether the copy's class counts as the same as the value's.

    As in JSON, int and float count as the same. So do the real datetime and the class with which a fake clock such as
    freezegun replaces it. That class is recognized by accepting real datetimes in `isinstance`. Django's lazy
    texts and choices count as their plain values.
    """
    kinds = {type(plain_value(value)), type(plain_value(copy))}
    return len(kinds) == 1 or kinds == {int, float} or (isinstance(value, date) and isinstance(copy, type(value)))


def _comparable(value: object) -> object:
    """Replaces an aware datetime with its distance from 1970, for comparisons.

    In the hour that repeats when summer time ends, Python's `==` finds a time unequal to every time of another zone,
    even the same instant.
    """
    return (datetime, value - _EPOCH) if isinstance(value, datetime) and value.utcoffset() is not None else value


def _paired_parts(value: Any, copy: Any) -> Iterable[tuple[object, object, object]] | None:
    """Returns the index or key of each item of a container, with the item and its copy.

    Returns None unless `value` and `copy` are containers of the same kind, with the same length or keys.
    """
    if isinstance(value, list | tuple | deque):
        is_alike = isinstance(copy, list | tuple | deque) and isinstance(value, type(copy)) and len(value) == len(copy)
        return zip(range(len(value)), value, copy, strict=True) if is_alike else None
    are_dicts = isinstance(value, dict) and isinstance(copy, dict)
    if not (are_dicts or (isinstance(value, set | frozenset) and isinstance(copy, set | frozenset))):
        return None
    if are_dicts and {str}.issuperset(map(type, chain(value, copy))) and list(value) == list(copy):
        return zip(value, value.values(), copy.values(), strict=True)
    keys, copied = ({_comparable(key): key for key in each} for each in (value, copy))
    if keys.keys() != copied.keys():
        return None
    pairs = [(key, copied[comparable]) for comparable, key in keys.items()]
    items = [(key, value[key], copy[other]) for key, other in pairs] if are_dicts else []
    return [*((index, *pair) for index, pair in enumerate(pairs)), *items]


def _differences_of_records(record: Any, copy: Any, abstract: Container[int], path: Path) -> Iterator[Difference]:
    kind = type(record)
    fields = getattr(kind, "__dataclass_fields__", None) or kind.model_fields
    copied = _attributes_of(copy)
    for name, part in _attributes_of(record).items():
        other = copied.get(name, _MISSING)
        if type(part) is type(other) and type(part) in SCALARS and part == other:
            continue
        if name in fields or name in (getattr(record, "__pydantic_extra__", None) or ()):
            yield from differences(part, other, abstract, (*path, name), name)
        elif is_derived_attribute(kind, name):
            continue
        elif other is _MISSING and not name.startswith("_"):
            yield Difference("undeclared", (*path, name), name)
        elif other is _MISSING or _is_other_data(part, other):
            yield Difference("attribute", (*path, name), name)


def _is_other_data(attribute: object, copy: object) -> bool:
    try:
        return isinstance(attribute, _DATA) and attribute != copy
    except ValueError, RecursionError:  # the attribute cannot be compared, as with a list of numpy arrays
        return False


def _attributes_of(record: Any) -> dict[str, object]:
    if hasattr(record, "__pydantic_private__"):
        return {**vars(record), **(record.__pydantic_extra__ or {}), **(record.__pydantic_private__ or {})}
    return {**getattr(record, "__dict__", {}), **{f.name: getattr(record, f.name) for f in dataclasses.fields(record)}}
