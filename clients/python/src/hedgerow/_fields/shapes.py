"""Describes which JSON a state's type reads, from the converters with which a worker loads that state.

A shape is JSON itself: a scalar's name such as "str", or an object whose only key says its kind:

    {"values": [1, 2]}  {"one_of": [SHAPE, …]}  {"list": SHAPE}  {"tuple": [SHAPE, …]}  {"dict": [KEY, ITEM]}
    {"class": NAME}  {"limited": [SHAPE, {"max_length": 9}]}
"""

import itertools
from dataclasses import dataclass, field
from enum import Enum
from typing import Any

from .._states import converters
from .._states.model_converter import ModelConverter
from .._states.record_converters import FieldsConverter
from .._states.record_fields import _field_of
from .._states.union_converters import _members_of

type Shape = Any

LOWER_LIMITS = ("gt", "ge", "min_length")
UPPER_LIMITS = ("lt", "le", "max_length", "max_digits", "decimal_places")
_OTHER_LIMITS = ("multiple_of", "pattern", "tz_constraint")
_CLASS_SCHEMAS = ("model", "dataclass", "typed-dict")
_PYDANTIC_NAMES = {"none": "None", "decimal": "Decimal", "uuid": "UUID", "function-plain": "Any", "any": "Any"}


@dataclass
class ClassShape:
    """A dataclass, TypedDict or pydantic model. Its fields have their names in JSON."""

    fields: dict[str, Shape] = field(default_factory=dict)
    required: set[str] = field(default_factory=set)
    """The fields without a default."""
    omitted: set[str] = field(default_factory=set)
    """The fields that a new state may lack."""
    aliases: dict[str, str] = field(default_factory=dict)
    """For each further name that the class reads, its field."""
    writes_all_fields: bool = True
    extra: str = "ignore"
    """As pydantic's option: `forbid` refuses an unknown field, and `allow` keeps it."""
    is_pydantic: bool = False


class StateShape:
    """The shape of a state, and the classes that it names. A table lets a class contain itself."""

    def __init__(self, converter: converters.Converter) -> None:
        self.classes: dict[str, ClassShape] = {}
        self._names: dict[int, str] = {}
        """By the `id` of a converter, or of pydantic's schema of a class."""
        self._definitions: dict[str, Any] = {}
        self.shape = self._of_converter(converter)

    def _of_converter(self, converter: converters.Converter) -> Shape:
        if len(members := _members_of(converter)) > 1:
            return {"one_of": [self._of_converter(each) for each in members]}
        match converter:
            case converters.AnyConverter():
                return "Any"
            case converters.ChoiceConverter():
                return {"values": list(map(_tree_of, converter.values))}
            case converters.ParsedConverter() if issubclass(converter._kind, Enum):
                return _of_enum(converter._kind)
            case converters.AbstractConverter():
                return self._of_converter(converter._concrete)
            case converters.CollectionConverter():
                return self._of_converter(converter._list)
            case converters.ListConverter():
                return {"list": self._of_converter(converter._item)}
            case converters.TupleConverter():
                return {"tuple": [self._of_converter(each) for each in converter._items]}
            case converters.DictConverter():
                return {"dict": [self._of_converter(converter._key), self._of_converter(converter._item)]}
            case ModelConverter():
                return self._of_schema(converter.kind.__pydantic_core_schema__)
            case FieldsConverter():
                return self._of_record(converter)
        return converter.name

    def _of_record(self, converter: FieldsConverter) -> Shape:
        if id(converter) not in self._names:
            described = self._add_class(converter, converter.name)
            described.required, described.writes_all_fields = set(converter.required), converter.writes_all_fields
            described.omitted = set() if converter.writes_all_fields else converter.fields.keys() - described.required
            described.fields = {name: self._of_converter(each) for name, each in converter.fields.items()}
        return {"class": self._names[id(converter)]}

    def _add_class(self, source: object, name: str) -> ClassShape:
        names = itertools.chain([name], (f"{name} {number}" for number in itertools.count(2)))
        self._names[id(source)] = unused = next(each for each in names if each not in self.classes)
        return self.classes.setdefault(unused, ClassShape())

    def _of_schema(self, schema: Any) -> Shape:
        """Reads pydantic's core schema. It cannot know what the program's validators convert or refuse."""
        names = (*LOWER_LIMITS, *UPPER_LIMITS, *_OTHER_LIMITS)
        limits = {name: _limit_of(schema[name]) for name in names if schema.get(name) is not None}
        shape = self._of_unlimited_schema(schema)
        return {"limited": [shape, limits]} if limits else shape

    def _of_unlimited_schema(self, schema: Any) -> Shape:
        match schema["type"]:
            case "definitions":
                self._definitions |= {each["ref"]: each for each in schema["definitions"]}
            case "definition-ref":
                return self._of_reference(schema["schema_ref"])
            case "literal":
                return {"values": list(map(_tree_of, schema["expected"]))}
            case "enum":
                return _of_enum(schema["cls"])
            case "nullable":
                return _union_of([self._of_schema(schema["schema"]), "None"])
            case "union":
                return _union_of([self._of_schema(c[0] if type(c) is tuple else c) for c in schema["choices"]])
            case "tagged-union":
                return _union_of([self._of_schema(each) for each in schema["choices"].values()])
            case "tuple" if "variadic_item_index" not in schema:
                return {"tuple": [self._of_schema(each) for each in schema["items_schema"]]}
            case "tuple":
                return {"list": _union_of([self._of_schema(each) for each in schema["items_schema"]])}
            case "list" | "set" | "frozenset" | "deque":
                return {"list": self._of_part(schema, "items_schema")}
            case "dict":
                return {"dict": [self._of_part(schema, "keys_schema"), self._of_part(schema, "values_schema")]}
            case kind if kind in _CLASS_SCHEMAS and not schema.get("root_model"):
                return self._of_class_schema(schema)
            case "chain":
                return self._of_schema(schema["steps"][0])
        inner = schema.get("schema") or schema.get("json_schema") or schema.get("lax_schema")
        return self._of_schema(inner) if inner else _PYDANTIC_NAMES.get(schema["type"], schema["type"])

    def _of_part(self, schema: Any, name: str) -> Shape:
        return self._of_schema(schema[name]) if name in schema else "Any"

    def _of_reference(self, reference: str) -> Shape:
        """An alias that contains itself without a class between has no name in the table, and counts as Any there."""
        definition = self._definitions[reference]
        inner = _without_validators(definition)
        if inner["type"] in _CLASS_SCHEMAS and not inner.get("root_model"):
            return self._of_schema(definition)
        self._definitions[reference] = {"type": "any"}
        shape = self._of_schema(definition)
        self._definitions[reference] = definition
        return shape

    def _of_class_schema(self, schema: Any) -> Shape:
        if id(schema) not in self._names:
            described = self._add_class(schema, getattr(schema.get("cls"), "__name__", "TypedDict"))
            config, is_dict = schema.get("config", {}), schema["type"] == "typed-dict"
            described.is_pydantic, described.writes_all_fields = True, not is_dict
            described.extra = schema.get("extra_behavior") or config.get("extra_fields_behavior") or "ignore"
            fields = (schema if is_dict else _without_validators(schema["schema"]))["fields"]
            for name, each in fields.items() if isinstance(fields, dict) else ((f["name"], f) for f in fields):
                if each.get("serialization_exclude"):
                    continue
                written = each.get("serialization_alias") or name
                described.fields[written] = self._of_schema(each["schema"])
                described.aliases |= dict.fromkeys(_field_of(name, each, config).read_names, written)
                if not each.get("required", True):
                    described.omitted.add(written)
                elif each["schema"]["type"] != "default":
                    described.required.add(written)
        return {"class": self._names[id(schema)]}


def kind_of(shape: Shape) -> tuple[str, Any]:
    """Returns the kind and its content, such as `("list", "str")`. A scalar's kind is its name."""
    return (shape, None) if isinstance(shape, str) else next(iter(shape.items()))


def members_of(shape: Shape) -> list[Shape]:
    kind, content = kind_of(shape)
    return content if kind == "one_of" else [shape]


def text_of_shape(shape: Shape) -> str:
    """Writes a shape as an annotation, for messages."""
    match kind_of(shape):
        case "values", values:
            return f"Literal[{', '.join(map(repr, values))}]"
        case "one_of", members:
            return " | ".join(map(text_of_shape, members))
        case "list", item:
            return f"list[{text_of_shape(item)}]"
        case ("tuple" | "dict") as kind, parts:
            return f"{kind}[{', '.join(map(text_of_shape, parts))}]"
        case "limited", (inner, limits):
            return f"{text_of_shape(inner)} with {', '.join(f'{name}={value!r}' for name, value in limits.items())}"
        case kind, name:
            return str(name or kind)


def _of_enum(kind: Any) -> Shape:
    values = list(map(_tree_of, kind))
    if any("_missing_" in vars(base) for base in kind.__mro__ if base is not Enum):
        return _union_of([type(each).__name__ for each in values])  # it takes other values too, as a Flag does
    return {"values": values}


def _tree_of(choice: object) -> object:
    """Pydantic also has choices that are no scalars of JSON, such as a Decimal."""
    value = choice.value if isinstance(choice, Enum) else choice
    return value if type(value) in converters.SCALARS else str(value)


def _union_of(shapes: list[Shape]) -> Shape:
    given = [member for shape in shapes for member in members_of(shape)]
    members = [each for index, each in enumerate(given) if each not in given[:index]]
    return members[0] if len(members) == 1 else {"one_of": members}


def _without_validators(schema: Any) -> Any:
    while schema["type"].startswith("function-") and "schema" in schema:
        schema = schema["schema"]
    return schema


def _limit_of(value: object) -> object:
    return value if type(value) in (int, float) else str(getattr(value, "pattern", value))
