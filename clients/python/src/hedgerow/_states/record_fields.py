"""The names in JSON of the fields of a pydantic model, and of the classes inside it."""

import dataclasses
from collections.abc import Iterator, Mapping
from functools import lru_cache
from typing import Any, NamedTuple

_MAX_CLASSES = 1024
_NO_SCHEMAS = ("default", "metadata", "serialization")


class RecordField(NamedTuple):
    name: str
    read_names: tuple[str, ...]
    """The names in JSON from which the field is read."""
    whole_names: tuple[str, ...]
    """The JSON names whose value is the field's whole value, when the field is read or written.

    An `AliasPath("a", 0)` reads only a part of "a", so "a" is in `read_names` but not here.
    """
    is_required: bool = False

    def name_in(self, tree: Mapping[str, object]) -> str | None:
        for name in self.whole_names:
            if name in tree:
                return name
        return None


class RecordType(NamedTuple):
    name: str
    fields: tuple[RecordField, ...]
    kind: object
    """The class. None for a TypedDict, if pydantic's schema does not have it."""


class RecordTypes(NamedTuple):
    """The fields of all classes inside one pydantic model.

    Each model has its own table, since pydantic applies a model's aliases to the dataclasses and TypedDicts inside it.
    """

    classes: dict[type, RecordType]
    typed_dicts: list[RecordType]

    def of_dict(self, value: Mapping[object, object]) -> RecordType | None:
        """Returns the first TypedDict whose keys fit this dict. At run time a dict does not know its TypedDict."""
        for each in self.typed_dicts:
            required = {field.name for field in each.fields if field.is_required}
            if required <= value.keys() <= {field.name for field in each.fields}:
                return each
        return None


@lru_cache(_MAX_CLASSES)
def record_type_of_dataclass(kind: Any) -> RecordType:
    """Returns the fields of a dataclass outside any pydantic model, where they have no aliases."""
    names = [field.name for field in dataclasses.fields(kind)]
    return RecordType(kind.__name__, tuple(RecordField(name, (name,), (name,)) for name in names), kind)


@lru_cache(_MAX_CLASSES)
def record_types_in(model: Any) -> RecordTypes:
    """Returns the fields of the model and of all classes inside it, with their JSON names.

    It reads pydantic's core schema, in which aliases from all sources, such as an alias generator, are already applied.
    """
    types = RecordTypes({}, [])
    for owner, schema in _schemas_with_fields(model.__pydantic_core_schema__, {}):
        fields, config = schema["fields"], owner.get("config", {})
        by_name = fields if isinstance(fields, dict) else {field["name"]: field for field in fields}
        name = getattr(owner.get("cls"), "__name__", "its TypedDict")
        record = RecordType(name, tuple(_field_of(*item, config) for item in by_name.items()), owner.get("cls"))
        if owner["type"] == "typed-dict":
            types.typed_dicts.append(record)
        else:
            types.classes.setdefault(owner["cls"], record)
    return types


def _schemas_with_fields(node: object, owner: dict[str, Any]) -> Iterator[tuple[dict[str, Any], dict[str, Any]]]:
    """Walks a core schema, and yields a pair for each class in it: the class's schema, and that of its fields."""
    if isinstance(node, dict):
        kind = node.get("type")
        if kind in ("model", "dataclass", "typed-dict"):
            owner = node
        if owner and kind in ("model-fields", "dataclass-args", "typed-dict"):
            yield owner, node
        node = [each for name, each in node.items() if not (isinstance(kind, str) and name in _NO_SCHEMAS)]
    if isinstance(node, list | tuple):
        for each in node:
            yield from _schemas_with_fields(each, owner)


def _field_of(name: str, schema: Mapping[str, Any], config: Mapping[str, object]) -> RecordField:
    alias = schema.get("validation_alias") if config.get("validate_by_alias", True) else None
    paths: list[Any] = [[alias]] if isinstance(alias, str) else alias or []
    if paths and isinstance(paths[0], str):  # one AliasPath
        paths = [paths]
    if not paths or config.get("validate_by_name") or config.get("populate_by_name"):
        paths = [*paths, [name]]
    whole = (*(path[0] for path in paths if len(path) == 1), schema.get("serialization_alias") or name)
    is_required = schema.get("required", True)
    return RecordField(name, tuple(path[0] for path in paths), tuple(dict.fromkeys(whole)), is_required)
