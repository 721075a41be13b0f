"""The converters of classes with named fields: dataclasses and pydantic's models."""

import dataclasses
import json
from collections.abc import Callable, Collection, Mapping
from functools import cached_property
from operator import itemgetter
from typing import Any

from .converters import Converter, Decoding, Encoding, MisfitError
from .differences import differences
from .json_text import dump_tree


class DataclassConverter(Converter):
    json_types = frozenset({dict})

    def __init__(self, kind: type) -> None:
        fields = dataclasses.fields(kind)
        self.name = kind.__name__
        self.fields: dict[str, Converter] = {}
        """The creator adds them afterwards, since a field may have this class itself."""
        self.required = [field.name for field in fields if field.init and not _has_default(field)]
        self._kind = kind
        self._names = tuple(field.name for field in fields)
        self._assigned = [field.name for field in fields if not field.init]
        self._runs_own_code = hasattr(kind, "__post_init__") or hasattr(kind, "__pydantic_validator__")
        """Such a constructor may change or refuse the fields, and may add attributes."""

    def decode(self, tree: Any, decoding: Decoding) -> Any:
        if type(tree) is not dict:
            raise self.misfit_error(tree)
        if tuple(tree) == self._names and not self._runs_own_code:
            values = tree.copy()
        else:
            decoding.is_exact = False
            values = self._known_fields(tree)
            decoding.may_have_defaults |= len(values) < len(self._names)
        fields = self.fields
        try:
            for name, value in values.items():
                if type(value) not in fields[name].plain:
                    values[name] = fields[name].decode(value, decoding)
        except MisfitError as misfit:
            misfit.inside(name)
            raise
        try:
            return self._construct(values) if self._assigned else self._kind(**values)
        except Exception as error:
            raise MisfitError(f"makes the constructor of {self.name} raise {type(error).__name__}") from None

    def encode(self, value: Any, encoding: Encoding) -> Any:
        if type(value) is not self._kind:
            raise self.misfit_error(value)
        attributes = getattr(value, "__dict__", {})
        tree = attributes.copy() if tuple(attributes) == self._names else self._read_fields(value, attributes, encoding)
        fields = self.fields
        try:
            for name, item in tree.items():
                if type(item) not in fields[name].plain:
                    tree[name] = fields[name].encode(item, encoding)
        except MisfitError as misfit:
            misfit.inside(name)
            raise
        if self._runs_own_code:  # a stored state that the constructor refuses would fail each later step
            encoding.may_differ, encoding.copies[id(value)] = True, self.decode(tree, Decoding())
        return tree

    def decode_flat(self, trees: Collection[Any]) -> list[Any] | None:
        if not ({dict}.issuperset(map(type, trees)) and self._are_flat(trees)):
            return None
        kind = self._kind
        return [kind(**tree) for tree in trees]

    def encode_flat(self, values: Collection[Any]) -> list[Any] | None:
        if not {self._kind}.issuperset(map(type, values)):
            return None
        trees = [getattr(value, "__dict__", {}).copy() for value in values]
        return trees if self._are_flat(trees) else None

    def _are_flat(self, trees: Collection[dict[str, object]]) -> bool:
        """Whether each tree has exactly the constructor's arguments, and none of them needs a conversion."""
        return (
            not (self._runs_own_code or self._assigned)
            and {self._names}.issuperset(map(tuple, trees))
            and all(
                each.plain.issuperset(map(type, map(itemgetter(name), trees))) for name, each in self.fields.items()
            )
        )

    def _known_fields(self, tree: Mapping[str, object]) -> dict[str, object]:
        for name in self.required:
            if name not in tree:
                raise MisfitError("is missing, and has no default", name)
        return {name: tree[name] for name in self._names if name in tree}

    def _construct(self, values: dict[str, object]) -> object:
        assigned = {name: values.pop(name) for name in self._assigned if name in values}
        instance = self._kind(**values)
        for name, value in assigned.items():
            object.__setattr__(instance, name, value)  # the class may be frozen
        return instance

    def _read_fields(self, instance: object, attributes: Mapping[str, object], encoding: Encoding) -> dict[str, object]:
        for name in attributes.keys() - self._names:
            if isinstance(getattr(self._kind, name, None), cached_property):
                continue
            if not name.startswith("_") and not self._runs_own_code:
                raise MisfitError(f"has no annotation in {self.name}, so it would be lost", name)
            encoding.may_differ = True
        for name in self._assigned:
            if not hasattr(instance, name):
                raise MisfitError("is missing, and has no default", name)
        return {name: getattr(instance, name) for name in self._names}


def _has_default(field: dataclasses.Field[Any]) -> bool:
    return field.default is not dataclasses.MISSING or field.default_factory is not dataclasses.MISSING


class ModelConverter(Converter):
    """The model validates and serializes itself. Pydantic's errors quote values, so none of them is passed on."""

    def __init__(self, kind: Any) -> None:
        self.name = kind.__name__
        is_root_model = getattr(kind, "__pydantic_root_model__", False)
        self.json_types = frozenset({dict, list, str, int, float, bool} if is_root_model else {dict})
        self._kind = kind

    def decode(self, tree: Any, decoding: Decoding) -> Any:
        text = dump_tree(tree)
        model = self._validate(text)
        if self._dump(model) != text:
            decoding.is_exact, decoding.may_have_defaults = False, True
        return model

    def encode(self, value: Any, encoding: Encoding) -> Any:
        if type(value) is not self._kind:
            raise self.misfit_error(value)
        text = self._dump(value)
        # Pydantic checks no assignment, and writes NaN as null and a secret as stars.
        if value != (copy := self._validate(text)):
            for difference in differences(value, copy):
                if difference.kind == "value":
                    raise MisfitError("would be read back as another value", *difference.path)
        encoding.may_differ, encoding.copies[id(value)] = True, copy
        return json.loads(text)

    def _validate(self, text: str) -> Any:
        try:
            return self._kind.model_validate_json(text)
        except ValueError as error:
            list_errors: Callable[[], list[Any]] = getattr(error, "errors", list)
            first = next(iter(list_errors()), {"type": type(error).__name__, "loc": ()})
            raise MisfitError(f"fails pydantic's check {first['type']!r}", *first["loc"]) from None

    def _dump(self, model: Any) -> str:
        text = _json_of(model)
        if text is None:
            names = [name for name, _ in model if _json_of(model, {name}) is None]
            raise MisfitError("has a value that pydantic cannot write as JSON", *names[:1])
        return text


def _json_of(model: Any, fields: set[str] | None = None) -> str | None:
    """None if a value cannot be serialized."""
    try:
        text: str = model.model_dump_json(include=fields, by_alias=True, round_trip=True, warnings=False)
    except ValueError:
        return None
    return text
