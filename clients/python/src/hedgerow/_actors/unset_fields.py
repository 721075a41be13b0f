"""Passes on which fields of a pydantic model were never set, so `exclude_unset=True` works at the receiver.

The JSON still has their default values, for other languages. A separate list has each model's path
and unset fields. `[[[0, "address"], ["zip"]]]` says that `address.zip` of the first argument is unset.
"""

from collections.abc import Iterator
from typing import Any

from .._states.converters import MisfitError
from .._states.json_text import Path
from .._states.parts import Part, parts_of

UnsetFields = dict[Path, list[str]]


def unset_fields_of(value: object, tree: object, path: Path = ()) -> UnsetFields:
    found: UnsetFields = {}
    for part in parts_of(value, tree, path):
        if names := [name for field, name in _model_fields_of(part) if field not in part.value.model_fields_set]:
            found[part.path] = names
    return found


def mark_unset(value: object, tree: object, unset: UnsetFields, path: Path = ()) -> None:
    """Marks the fields in `unset` as not set in the models of `value`, which was decoded from `tree`.

    Paths and names that the value lacks are skipped.
    """
    for part in parts_of(value, tree, path):
        if names := unset.get(part.path):
            for field, name in _model_fields_of(part):
                if name in names:
                    part.value.model_fields_set.discard(field)


def parse_unset_fields(entries: Any) -> UnsetFields:
    """Checks the "unset" list of a call or reply, and returns its names by path. Raises `MisfitError`."""
    if type(entries) is list and all(map(_is_entry, entries)):
        return {tuple(path): names for path, names in entries}
    raise MisfitError('has a wrong "unset"', fix="omit it")


def _is_entry(entry: Any) -> bool:
    is_pair = type(entry) is list and list(map(type, entry)) == [list, list]
    return is_pair and {str, int}.issuperset(map(type, entry[0] + entry[1]))


def _model_fields_of(part: Part) -> Iterator[tuple[str, str]]:
    """If the part is a pydantic model, yields the attribute name and the JSON name of each field that its JSON has."""
    if part.record is not None and hasattr(part.value, "model_fields_set"):
        for field in part.record.fields:
            if (name := field.name_in(part.tree)) is not None:
                yield field.name, name
