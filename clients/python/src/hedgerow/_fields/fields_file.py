"""Reads and writes the file that records the actors' fields. It is JSON, with an entry for each prefix."""

import json
from collections.abc import Collection
from pathlib import Path
from typing import Any, TypedDict

from .._states.converters import SCALARS
from .shapes import Shape

FILE_NAME = "hedgerow-fields.json"
_INDENTED_LEVELS = 5
"""Each field has one line, so a review shows what has changed."""


class FieldsError(Exception):
    """The check has failed. Its text is for the user."""


class RecordedClass(TypedDict):
    fields: dict[str, Shape]
    may_lack: list[str]
    """The fields that are optional, or were added after the version was first recorded."""
    removed: dict[str, Shape]
    """The fields that only earlier code of this version has stored."""


class RecordedActor(TypedDict):
    version: int
    state: Shape
    classes: dict[str, RecordedClass]


def read_fields_file(path: Path) -> dict[str, RecordedActor] | None:
    """Returns None if there is no such file. Raises `FieldsError` for a damaged one."""
    try:
        # From bytes, `json` reads UTF-8, UTF-16 and UTF-32, with and without a byte order mark.
        actors = json.loads(path.read_bytes(), object_pairs_hook=_object_without_duplicates)
        if not isinstance(actors, dict):
            raise ValueError("it is no JSON object")
        for prefix, actor in actors.items():
            if not _is_actor(actor):
                raise ValueError(f"the entry {prefix!r} is invalid")
    except FileNotFoundError:
        return None
    except OSError as error:
        raise FieldsError(f"cannot read {path} ({error.strerror}): correct its path or its permissions") from None
    except (ValueError, RecursionError) as error:
        fix = "restore it from version control, as the deployed code has it, and record the fields again"
        raise FieldsError(f"{path} is damaged ({error}): {fix}") from None
    return actors


def write_fields_file(path: Path, actors: dict[str, RecordedActor]) -> None:
    """Replaces the file in one step, since half of it would lose the removed fields."""
    partial = path.with_name(f"{path.name}.partial")
    try:
        partial.write_text(_text_of(dict(sorted(actors.items()))) + "\n", "ascii", newline="\n")
        partial.replace(path)
    except OSError as error:
        raise FieldsError(f"cannot write {path} ({error.strerror}): correct its path or its permissions") from None


def _text_of(tree: object, level: int = 0, name: str = "") -> str:
    if not isinstance(tree, dict) or not tree or level == _INDENTED_LEVELS or (level, name) == (2, "state"):
        return json.dumps(tree)
    indent = "  " * level
    lines = (f"{indent}  {json.dumps(name)}: {_text_of(each, level + 1, name)}" for name, each in tree.items())
    return "{\n" + ",\n".join(lines) + f"\n{indent}}}"


def _object_without_duplicates(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
    found: dict[str, Any] = {}
    for name, value in pairs:
        if name in found:
            raise ValueError(f"it has {name!r} twice")
        found[name] = value
    return found


def _is_actor(actor: object) -> bool:
    match actor:
        case {"version": int(version), "state": state, "classes": dict(classes)}:
            return version > 0 and _is_shape(state, classes) and all(_is_class(c, classes) for c in classes.values())
    return False


def _is_class(recorded: object, classes: Collection[str]) -> bool:
    match recorded:
        case {"fields": dict(fields), "may_lack": list(names), "removed": dict(removed)}:
            are_shapes = all(_is_shape(each, classes) for each in (*fields.values(), *removed.values()))
            return are_shapes and all(isinstance(name, str) for name in names)
    return False


def _is_shape(shape: object, classes: Collection[str]) -> bool:
    if not isinstance(shape, dict) or len(shape) != 1:
        return isinstance(shape, str) and shape not in ("values", "one_of", "list", "tuple", "dict", "class", "limited")
    match shape:
        case {"values": list(values)}:
            return SCALARS.issuperset(map(type, values))
        case {"class": str(name)}:
            return name in classes
        case {"list": item} | {"limited": [item, dict()]}:
            return _is_shape(item, classes)
        case {"one_of": list(parts)} | {"tuple": list(parts)} | {"dict": [_, _] as parts}:
            return all(_is_shape(each, classes) for each in parts)
    return False
