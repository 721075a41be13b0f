"""Converts between the typed values of a state and trees. A tree is parsed JSON, as `json.loads` returns it.

Both directions check each value, and copy each list and dict. So a handler that changes its state cannot change the
tree with which the state is compared afterwards.
"""

from abc import ABC, abstractmethod
from collections.abc import Callable, Collection, Iterable, Sequence
from decimal import Decimal
from enum import Enum
from itertools import chain
from types import NoneType
from typing import Any, Self

from .._django_values import is_choices_class, plain_value
from .alterations import Alteration, replaced_member
from .field_gaps import FieldGaps

SCALARS = frozenset({NoneType, bool, int, float, str})

EXACT_INTEGERS = 2**53
"""A float has each integer below this number exactly."""
_TEXT = frozenset({str})
_TO_BASE_CLASS: dict[type, Callable[[Any], object]] = {str: str.__str__, int: int.__int__, float: float.__float__}
"""Converts a value of a subclass, such as an enum's member, to the plain type.

`str(value)` would not do, since a subclass may override it.
"""
_MIN_FLAT_ITEMS = 8
"""Minimum items of a list or dict for the fast paths `decode_flat` and `encode_flat`.

For fewer items, their checks cost more than they save.
"""


class MisfitError(Exception):
    """A value does not fit its type. The error never quotes the value, which may be secret."""

    def __init__(self, problem: str, *path: object, fix: str | None = None) -> None:
        self.problem = problem
        """The text that follows the field's name in a message, such as "is set, not list"."""
        self.path = path
        self.fix = fix
        """The advice at the end of the error message. If it is None, the message ends with general advice."""
        self.may_be_nil = False
        """Whether the value is null in the place of an array, object or bytes, as Go writes nil."""

    def inside(self, name: object) -> Self:
        self.path = (name, *self.path)
        return self


def is_model(kind: object) -> bool:
    """Recognizes a class of pydantic 2 without importing that package."""
    return isinstance(kind, type) and hasattr(kind, "model_validate_json") and hasattr(kind, "model_dump_json")


class Decoding:
    """The options for decoding one state, argument or result, and the findings of that decoding."""

    is_exact = True
    """Whether encoding the decoded state would give the same tree in the same order.

    If so, `StateJson.load` uses the stored tree, and saves the time for encoding the state.
    """
    may_have_defaults = False
    """Whether a missing field may have got its default.

    The state is then copied, since a default such as a module's list would be shared by all keys.
    """
    alterations: list[Alteration] | None = None
    """Collects the fields that decoding drops or changes, for warnings.

    None if the client only decodes its own encoding as a check.
    """
    gaps: FieldGaps | None = None
    """Collects the missing and unknown fields of a stored state. It needs `alterations`."""
    has_nan = False
    """Whether a Decimal is NaN."""
    reads_null_as_empty = False
    """Whether null is read as an empty list, dict or bytes. Go writes null for a nil slice or map."""


class Encoding:
    """Notes from the encoding of one state, for the later check that its JSON decodes to the same value."""

    may_differ = False
    """Whether decoding the tree may give another value than the encoded one, as a time without its zone."""
    has_nan = False
    """Whether a Decimal is NaN."""

    def __init__(self) -> None:
        self.copies: dict[int, object] = {}
        """The copies that `encode` has already decoded as a check, by the `id` of their originals.

        `differences_after` reuses them.
        """
        self.abstract: set[int] = set()
        """The `id` of each container that may be decoded as another class, such as a tuple in a `Sequence` field."""


class Converter(ABC):
    name: str
    """The name of the type in error messages."""
    json_types: frozenset[type]
    """The Python types of the trees that this converter reads. A union picks its member by them."""
    plain: frozenset[type] = frozenset()
    """The types whose values need no conversion.

    The converter of a list, dict or class does not call this converter for such values, since those calls would take
    most of its time.
    """
    empty: Callable[[], object] | None = None
    """Makes the empty value that replaces a null, which Go writes for a nil slice or map. None if the type has none."""

    @abstractmethod
    def decode(self, tree: Any, decoding: Decoding) -> Any:
        """Converts parsed JSON to a value of the type. Raises `MisfitError` if it does not fit."""

    @abstractmethod
    def encode(self, value: Any, encoding: Encoding) -> Any:
        """Converts a value to a JSON tree. Raises `MisfitError`, but leaves the check for NaN to `json.dumps`."""

    def decode_flat(self, trees: Collection[Any]) -> list[Any] | None:
        """A fast path for many objects whose fields are all scalars, as in most large states.

        Returns None if it does not apply, and the caller then calls `decode` for each.
        """
        return None

    def encode_flat(self, values: Collection[Any]) -> list[Any] | None:
        """The same fast path as `decode_flat`, for `encode`."""
        return None

    def decode_other_kind(self, tree: object, decoding: Decoding) -> Any:
        """Handles JSON of the wrong kind: returns an empty value for null if that is allowed, and else raises."""
        if tree is None and self.empty and decoding.reads_null_as_empty:
            return self.empty()
        raise self.misfit_error(tree)

    def misfit_error(self, value: object) -> MisfitError:
        misfit = MisfitError(f"is {'None' if value is None else type(value).__name__}, not {self.name}")
        misfit.may_be_nil = value is None and bool(self.empty or self.json_types & {list, dict})
        return misfit


class ScalarConverter(Converter):
    """None, bool, int, float or str. As in JSON, 1 and 1.0 are the same number."""

    def __init__(self, kind: type) -> None:
        self.name = "None" if kind is NoneType else kind.__name__
        self.plain = frozenset({kind})
        self.json_types = frozenset({int, float}) if kind in (int, float) else self.plain
        self._kind = kind

    def decode(self, tree: Any, decoding: Decoding) -> Any:
        value = self._convert(tree)
        if self._kind is float and type(value) is int and is_text_of_float(value):
            value = float(value)
        if value is not tree:
            decoding.is_exact = False
        return value

    def encode(self, value: Any, encoding: Encoding) -> Any:
        tree = self._convert(value if type(value) in SCALARS else plain_value(value))
        if type(tree) in SCALARS:
            encoding.may_differ |= type(tree) is not self._kind  # an integer too large to convert to a float exactly
            return tree
        encoding.may_differ = True
        return _TO_BASE_CLASS[self._kind](tree)

    def _convert(self, value: Any) -> Any:
        kind = self._kind
        if isinstance(value, kind) and (kind is bool or not isinstance(value, bool)):
            return value
        if kind is float and type(value) is int:
            return float(value) if abs(value) < EXACT_INTEGERS else value
        if kind is int and type(value) is float and value.is_integer() and abs(value) < EXACT_INTEGERS:
            return int(value)
        raise self.misfit_error(value)


def is_text_of_float(number: int) -> bool:
    """Whether this integer is how JavaScript and Go would write some float.

    Below 1e21 they write the shortest digits and pad them with zeros: the float 2**60 becomes 1152921504606847000,
    which is not its exact value.
    """
    return abs(number) < 10**21 and Decimal(repr(float(number))) == number


def tree_of_choice(value: object) -> object:
    """The JSON of a member of an enum, or of a value of a `Literal`."""
    if type(tree := value.value if isinstance(value, Enum) else value) not in SCALARS:
        raise MisfitError("has a choice without JSON: give each choice a str or an int as its value")
    return tree


class ChoiceConverter(Converter):
    """Converts a `Literal`, and refuses any value that it does not list."""

    def __init__(self, values: Sequence[object]) -> None:
        trees_and_values = [(tree_of_choice(value), value) for value in values]
        self.name = f"Literal[{', '.join(map(repr, values))}]"
        self.values = values
        self.json_types = frozenset(type(tree) for tree, _ in trees_and_values)
        # Each key includes the value's type, since a dict would take True and 1 for the same key.
        self._values = {(type(tree), tree): value for tree, value in trees_and_values}
        self._trees = {(type(value), value): tree for tree, value in trees_and_values}

    def decode(self, tree: Any, decoding: Decoding) -> Any:
        return self._look_up(self._values, tree)

    def encode(self, value: Any, encoding: Encoding) -> Any:
        try:
            return self._look_up(self._trees, value)
        except MisfitError:
            return self._look_up(self._trees, plain_value(value))

    def _look_up(self, choices: dict[tuple[type, object], object], given: object) -> object:
        try:
            return choices[type(given), given]
        except KeyError, TypeError:  # a list has no hash
            raise MisfitError(f"is no value of {self.name}") from None


class ParsedConverter(Converter):
    """A class whose JSON is a scalar, such as an enum or a datetime."""

    def __init__(
        self, kind: type, json_types: Iterable[type], parse: Callable[[Any], object], dump: Callable[[Any], object]
    ) -> None:
        self.name = kind.__name__
        self.json_types = frozenset(json_types)
        self.empty = bytes if kind is bytes else None
        self._kind = kind
        self._parse = parse
        self._dump = dump

    def decode(self, tree: Any, decoding: Decoding) -> Any:
        if type(tree) not in self.json_types:
            return self.decode_other_kind(tree, decoding)
        try:
            value = self._parse(tree)
        except ValueError, ArithmeticError:
            raise MisfitError(f"is no value of {self.name}") from None
        if self._dump(value) != tree:
            decoding.is_exact = False
            if isinstance(value, Enum) and decoding.alterations is not None:
                decoding.alterations.append(replaced_member(tree, value))
        return value

    def encode(self, value: Any, encoding: Encoding) -> Any:
        if type(value) is self._kind:
            return self._dump(value)
        # Accept a subclass only if its value survives the round trip. A datetime in a date field does not.
        if isinstance(value, self._kind) and self._parse(self._dump(value)) == value:
            encoding.may_differ = True
            return self._dump(value)
        if is_choices_class(self._kind) and type(value) in self.json_types:  # a model's field has the plain value
            return self._dump(self.decode(value, Decoding()))
        raise self.misfit_error(value)


class ListConverter(Converter):
    name = "list"
    json_types = frozenset({list})
    empty = list

    def __init__(self, item: Converter) -> None:
        self._item = item

    def decode(self, tree: Any, decoding: Decoding) -> Any:
        if type(tree) is not list:
            return self.decode_other_kind(tree, decoding)
        if len(tree) >= _MIN_FLAT_ITEMS and (flat := self._item.decode_flat(tree)):
            return flat
        items, plain, decode = tree.copy(), self._item.plain, self._item.decode
        if not plain.issuperset(map(type, items)):
            try:
                for index, item in enumerate(items):
                    if type(item) not in plain:
                        items[index] = decode(item, decoding)
            except MisfitError as misfit:
                misfit.inside(index)
                raise
        return items

    def encode(self, value: Any, encoding: Encoding) -> Any:
        if type(value) is not list:
            raise self.misfit_error(value)
        if len(value) >= _MIN_FLAT_ITEMS and (flat := self._item.encode_flat(value)):
            return flat
        items, plain, encode = value.copy(), self._item.plain, self._item.encode
        if not plain.issuperset(map(type, items)):
            try:
                for index, item in enumerate(items):
                    if type(item) not in plain:
                        items[index] = encode(item, encoding)
            except MisfitError as misfit:
                misfit.inside(index)
                raise
        return items


class CollectionConverter(Converter):
    """A set, a frozenset, or a tuple of any length. A set's list is sorted, so equal sets have equal JSON."""

    json_types = frozenset({list})

    def __init__(self, kind: type[Any], item: Converter) -> None:
        self.name = kind.__name__
        self._kind = kind
        self._list = ListConverter(item)

    def decode(self, tree: Any, decoding: Decoding) -> Any:
        value = self._kind(self._list.decode(tree, decoding))
        if self._kind is not tuple and self.encode(value, Encoding()) != tree:
            decoding.is_exact = False
        return value

    def encode(self, value: Any, encoding: Encoding) -> Any:
        if type(value) is not self._kind:
            raise self.misfit_error(value)
        items = self._list.encode(list(value), encoding)
        return items if self._kind is tuple else sorted(items, key=lambda item: (type(item).__name__, item))


class TupleConverter(Converter):
    """A tuple with a type for each position, or a NamedTuple."""

    json_types = frozenset({list})

    def __init__(self, items: Sequence[Converter], kind: Any = tuple) -> None:
        self.name = f"a tuple of {len(items)} items" if kind is tuple else kind.__name__
        self._items = items
        self._kind = kind

    def decode(self, tree: Any, decoding: Decoding) -> Any:
        items = self._convert(tree, list, lambda converter, item: converter.decode(item, decoding))
        return tuple.__new__(self._kind, items)

    def encode(self, value: Any, encoding: Encoding) -> Any:
        return self._convert(value, self._kind, lambda converter, item: converter.encode(item, encoding))

    def _convert(self, given: Any, kind: type[Any], convert: Callable[[Converter, object], object]) -> list[object]:
        if type(given) is not kind:
            raise self.misfit_error(given)
        if len(given) != len(self._items):
            raise MisfitError(f"has {len(given)} items, not {len(self._items)}")
        items: list[object] = []
        try:
            for converter, item in zip(self._items, given, strict=True):
                items.append(convert(converter, item))
        except MisfitError as misfit:
            misfit.inside(len(items))
            raise
        return items


class DictConverter(Converter):
    """Converts a dict whose keys are texts or integers in JSON.

    A subclass such as Counter is refused, since it would be read back as a plain dict.
    """

    name = "dict"
    json_types = frozenset({dict})
    empty = dict

    def __init__(self, key: Converter, item: Converter) -> None:
        self._key = key
        self._item = item

    def decode(self, tree: Any, decoding: Decoding) -> Any:
        if type(tree) is not dict:
            return self.decode_other_kind(tree, decoding)
        items = self._decode_items(tree, decoding)
        if str in self._key.plain:
            return items
        decoded = {self._decode_key(name, decoding): item for name, item in items.items()}
        # Refuse a key such as "01" for 1, which would be written back as "1". A write keeps the stored names that the
        # new JSON lacks, so the dict would then be stored with both "01" and "1".
        if [self._encode_key(key, Encoding()) for key in decoded] != list(items):
            raise MisfitError(f"has a key that is not written as Python writes a {self._key.name}")
        return decoded

    def encode(self, value: Any, encoding: Encoding) -> Any:
        if type(value) is not dict:
            raise self.misfit_error(value)
        if str in self._key.plain and _TEXT.issuperset(map(type, value)):
            items = value.copy()
        else:
            items = {self._encode_key(key, encoding): item for key, item in value.items()}
        if len(items) >= _MIN_FLAT_ITEMS and (flat := self._item.encode_flat(items.values())):
            return dict(zip(items, flat, strict=True))
        plain, encode = self._item.plain, self._item.encode
        try:
            for name, item in items.items():
                if type(item) not in plain:
                    items[name] = encode(item, encoding)
        except MisfitError as misfit:
            misfit.inside(name)
            raise
        return items

    def _decode_items(self, tree: dict[str, Any], decoding: Decoding) -> dict[str, Any]:
        if len(tree) >= _MIN_FLAT_ITEMS and (flat := self._item.decode_flat(tree.values())):
            return dict(zip(tree, flat, strict=True))
        items, plain, decode = tree.copy(), self._item.plain, self._item.decode
        try:
            for name, item in tree.items():
                if type(item) not in plain:
                    items[name] = decode(item, decoding)
        except MisfitError as misfit:
            misfit.inside(name)
            raise
        return items

    def _decode_key(self, name: str, decoding: Decoding) -> object:
        try:
            return self._key.decode(name if str in self._key.json_types else int(name), decoding)
        except MisfitError, ValueError:
            raise MisfitError(f"has a key that is no {self._key.name}") from None

    def _encode_key(self, key: object, encoding: Encoding) -> str:
        try:
            tree = self._key.encode(key, encoding)
        except MisfitError as misfit:
            raise MisfitError(f"has a key that {misfit.problem}") from None
        return tree if isinstance(tree, str) else str(int(tree))


class AnyConverter(Converter):
    """Converts `Any`. It takes only such values as `json.loads` returns, since no type says how to restore others."""

    name = "dict, list, str, int, float, bool or None"
    json_types = SCALARS | {list, dict}
    plain = SCALARS

    def __init__(self) -> None:
        self._containers: dict[type, Converter] = {
            list: ListConverter(self),
            dict: DictConverter(ScalarConverter(str), self),
        }

    def decode(self, tree: Any, decoding: Decoding) -> Any:
        return tree if type(tree) in SCALARS else self._containers[type(tree)].decode(tree, decoding)

    def encode(self, value: Any, encoding: Encoding) -> Any:
        if container := self._containers.get(type(value)):
            return container.encode(value, encoding)
        if type(value) in SCALARS:
            return value
        if type(plain := plain_value(value)) in SCALARS:
            return plain
        raise self.misfit_error(value)

    def decode_flat(self, trees: Collection[Any]) -> list[Any] | None:
        are_dicts = {dict}.issuperset(map(type, trees))
        if are_dicts and SCALARS.issuperset(map(type, chain.from_iterable(map(dict.values, trees)))):
            return list(map(dict.copy, trees))
        return None

    def encode_flat(self, values: Collection[Any]) -> list[Any] | None:
        trees = self.decode_flat(values)
        return trees if trees and _TEXT.issuperset(map(type, chain.from_iterable(trees))) else None


class AbstractConverter(Converter):
    """Converts an abstract type such as `Sequence`.

    It encodes any instance of `accepts` except strings and bytes, and decodes to the concrete class `kind`.
    """

    def __init__(self, accepts: type, kind: type, concrete: Converter) -> None:
        self.name = accepts.__name__
        self.json_types = concrete.json_types
        self._accepts = accepts
        self._kind = kind
        self._concrete = concrete

    def decode(self, tree: Any, decoding: Decoding) -> Any:
        return self._concrete.decode(tree, decoding)

    def encode(self, value: Any, encoding: Encoding) -> Any:
        if type(value) is self._kind:
            return self._concrete.encode(value, encoding)
        if not isinstance(value, self._accepts) or isinstance(value, str | bytes | bytearray | memoryview):
            raise self.misfit_error(value)
        encoding.abstract.add(id(value))
        return self._concrete.encode(self._kind(value), encoding)
