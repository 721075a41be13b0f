"""Carries which fields of pydantic's models are unset, as `exclude_unset=True` needs.

Their values travel in the JSON, for other languages and older releases. The list of unset fields travels beside it,
with an entry for each model: its path, and the fields' names. `[[[0, "address"], ["zip"]]]` names one in argument 0.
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
    """`value` was decoded from `tree`. A path or name that its type lacks is skipped."""
    for part in parts_of(value, tree, path):
        if names := unset.get(part.path):
            for field, name in _model_fields_of(part):
                if name in names:
                    part.value.model_fields_set.discard(field)


def parse_unset_fields(entries: Any) -> UnsetFields:
    """Raises `MisfitError`."""
    if type(entries) is list and all(map(_is_entry, entries)):
        return {tuple(path): names for path, names in entries}
    raise MisfitError('has a wrong "unset"', fix="omit it")


def _is_entry(entry: Any) -> bool:
    is_pair = type(entry) is list and list(map(type, entry)) == [list, list]
    return is_pair and {str, int}.issuperset(map(type, entry[0] + entry[1]))


def _model_fields_of(part: Part) -> Iterator[tuple[str, str]]:
    """Each field of a model that its tree has, with its name there."""
    if part.record is not None and hasattr(part.value, "model_fields_set"):
        for field in part.record.fields:
            if (name := field.name_in(part.tree)) is not None:
                yield field.name, name
