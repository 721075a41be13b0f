"""The JSON of the states of one type."""

import dataclasses
import json
import math
from collections.abc import Callable, Sequence
from typing import Any, NamedTuple, NoReturn, get_origin

from .annotations import converter_of
from .converters import Decoding, MisfitError
from .record_converters import DataclassConverter, dump_tree, is_model
from .unknown_fields import FieldMerger, Objects, Path, objects_of, unknown_fields

_MAX_STATE_BYTES = 64 * 1024
"""A state travels with each message."""
_MAX_PATH_LENGTH = 100
"""Maximum characters of a field's path in an error. The keys of a dict may be long."""
_STORED_FIX = "correct the state's type, put a valid state, or delete the key"
_NULL_FIX = "make the field optional, as `list[str] | None`, or let a service in Go store no nil (see its `Initial`)"
_NEW_FIX = "store only values of the field's type"


class LoadedState(NamedTuple):
    """A state, with the JSON from which it was made. Only `value` may change."""

    value: Any
    text: str | None
    """None if the key has no state."""
    stored: dict[str, Any]
    before: dict[str, Any]
    """The encoding of `value` before the handler's call."""
    objects: Objects
    """The objects of `before`. Empty if it equals `stored`, so no field is unknown."""


class StateJson:
    """Raises TypeError for a type whose states cannot be stored."""

    def __init__(self, kind: type) -> None:
        is_dataclass = isinstance(kind, type) and dataclasses.is_dataclass(kind)
        if not (is_dataclass or is_model(kind) or (get_origin(kind) or kind) is dict):
            given = kind.__name__ if isinstance(kind, type) else f"an instance of {type(kind).__name__}"
            raise TypeError(f"state_type is {given}: pass the class of a dataclass or of a pydantic 2 model, or dict")
        try:
            self._converter = converter_of(kind)
        except MisfitError as misfit:
            raise TypeError(f"{kind.__name__} cannot be a state, since {_describe(misfit)}") from None
        if isinstance(self._converter, DataclassConverter) and self._converter.required:
            problem = f"the field {self._converter.required[0]!r} of {kind.__name__} has no default"
            raise TypeError(f"{problem}: give it one, for the keys without a state")
        try:
            _text_of(self._reloaded({}))
        except MisfitError as misfit:
            problem = f"the initial state of {kind.__name__} is invalid, since {_describe(misfit)}"
            raise TypeError(f"{problem}: give each field a default of its type") from None

    def load(self, key: str, text: str | None) -> LoadedState:
        """Decodes a stored state, or for None makes an initial one. Raises ValueError."""
        try:
            stored, decoding = {} if text is None else _parse_object(text), Decoding()
            value = self._converter.decode(stored, decoding)
            if decoding.may_have_defaults:
                value = self._converter.decode(self._encode(value), Decoding())
            before = stored if decoding.is_exact else self._encode(value)
            objects = {} if before is stored or text is None or before == stored else dict(objects_of(value, before))
            return LoadedState(value, text, stored, before, objects)
        except (MisfitError, RecursionError) as error:
            problem = f"the stored state of {key!r} cannot be read, since {_describe(error)}"
            is_null = isinstance(error, MisfitError) and error.problem.startswith("is None,")
            raise ValueError(f"{problem}: {_NULL_FIX if is_null else _STORED_FIX}") from None

    def dump(self, key: str, value: object) -> str:
        """Raises ValueError."""
        try:
            return _checked_size(key, tree := self._encode(value), _text_of(tree))
        except (MisfitError, RecursionError) as error:
            raise _new_state_error(key, error) from None

    def dump_changed(self, key: str, loaded: LoadedState, on_lost: Callable[[Path], None]) -> str | None:
        """Returns None if the state is unchanged. `on_lost` gets each unknown field that is lost. Raises ValueError."""
        value, stored_text, stored, before, objects = loaded
        try:
            after = self._encode(value)
            text = _text_of(after)
            # Equal trees may differ, by the order of a dict, or by True in the place of 1.
            if text == stored_text or (after == before and text == _text_of(before)):
                return None
            merged = after
            if objects:
                merged = FieldMerger(objects | dict(objects_of(value, after)), on_lost).merge(stored, before, after)
            if merged is not after and merged != after:
                if self._loads_as(merged, after):
                    after, text = merged, _text_of(merged)
                else:
                    for field in unknown_fields(stored, before):
                        on_lost(field)
        except (MisfitError, RecursionError) as error:
            raise _new_state_error(key, error) from None
        return _checked_size(key, after, text)

    def _loads_as(self, merged: dict[str, Any], after: dict[str, Any]) -> bool:
        """False if a kept field would undo the step's change, as when a validator reads a field's old name."""
        expected = self._reloaded(after)
        try:
            # The second test passes a type whose constructor gives each state a new value, such as the time.
            return self._reloaded(merged) == expected or self._reloaded(after) != expected
        except MisfitError:
            return False

    def _reloaded(self, tree: dict[str, Any]) -> dict[str, Any]:
        """The encoding of the state that a step gets from this stored tree."""
        return self._encode(self._converter.decode(tree, Decoding()))

    def _encode(self, value: object) -> dict[str, Any]:
        tree = self._converter.encode(value)
        if not isinstance(tree, dict):
            raise MisfitError("is no JSON object")
        return tree


def name_of(path: Sequence[object]) -> str:
    return repr(".".join(map(str, path))[:_MAX_PATH_LENGTH])


def _describe(error: MisfitError | RecursionError) -> str:
    if isinstance(error, RecursionError):
        return "it contains itself, or has too many levels"
    return f"the field {name_of(error.path)} {error.problem}" if error.path else f"it {error.problem}"


def _new_state_error(key: str, error: MisfitError | RecursionError) -> ValueError:
    return ValueError(f"the new state of {key!r} cannot be stored, since {_describe(error)}: {_NEW_FIX}")


def _refuse_constant(_: str) -> NoReturn:
    raise ValueError("JSON has no NaN and no infinity")


_parse = json.JSONDecoder(parse_constant=_refuse_constant).decode


def _parse_object(text: str) -> dict[str, Any]:
    try:
        tree = _parse(text)
    except ValueError:
        tree = None
    if not isinstance(tree, dict):
        raise MisfitError("is no JSON object")
    return tree


def _text_of(tree: dict[str, Any]) -> str:
    """Raises `MisfitError`."""
    try:
        text = dump_tree(tree)
        if not text.isascii():
            text.encode()
    except ValueError:
        _check_scalars(tree)
        raise MisfitError("has an integer with too many digits") from None
    return text


def _check_scalars(tree: object, path: Path = ()) -> None:
    """Finds the value that has failed the encoding."""
    if isinstance(tree, float) and not math.isfinite(tree):
        raise MisfitError("is NaN or infinite, which JSON lacks", *path)
    if isinstance(tree, str) and tree.encode(errors="replace").decode() != tree:
        raise MisfitError("has a lone surrogate, which UTF-8 lacks", *path)
    if isinstance(tree, dict | list):
        for name, item in tree.items() if isinstance(tree, dict) else enumerate(tree):
            _check_scalars(name, path)
            _check_scalars(item, (*path, name))


def _checked_size(key: str, tree: dict[str, Any], text: str) -> str:
    if (size := len(text.encode())) <= _MAX_STATE_BYTES:
        return text
    largest = max(tree, key=lambda name: len(name) + len(dump_tree(tree[name])))
    problem = f"the new state of {key!r} has {size} bytes, and the limit is {_MAX_STATE_BYTES}"
    raise ValueError(f"{problem}: shorten its largest field, {name_of([largest])}")
