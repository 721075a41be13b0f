"""The converters of classes with named fields: dataclasses and TypedDicts."""

import dataclasses
from collections.abc import Collection, Iterable, Mapping
from operator import itemgetter
from typing import Any

from .alterations import add_subject, ignores_unknown_fields, misspelling, twin_of, unknown_field_alterations
from .converters import Converter, Decoding, Encoding, MisfitError
from .differences import is_derived_attribute


def misspelling_error(unknown: str, *missing: Any) -> MisfitError:
    """Returns the error for a JSON field named `unknown` that seems to misspell the field at the path `missing`."""
    alteration = misspelling(None, unknown, missing[-1])
    return MisfitError(alteration.problem, *missing, fix=alteration.fix)


def missing_field_error(name: str, others: Iterable[object]) -> MisfitError:
    twin = twin_of(name, (each for each in others if isinstance(each, str)))
    return MisfitError("is missing, and has no default", name) if twin is None else misspelling_error(twin, name)


class RecordConverter(Converter):
    json_types = frozenset({dict})

    def __init__(self, kind: Any) -> None:
        self.name = kind.__name__
        self.kind = kind
        self.tags: dict[str, set[object]] = {}
        """The JSON values of each `Literal` field. They tell the members of a union apart."""


class FieldsConverter(RecordConverter):
    """Converts a dataclass or TypedDict, with one converter for each field."""

    writes_all_fields = True

    def __init__(self, kind: type, required: list[str]) -> None:
        super().__init__(kind)
        self.fields: dict[str, Converter] = {}
        """The converter of each field.

        It is filled in after the constructor has run, since a field's type may be this same class and need this
        converter.
        """
        self.required = required

    def _check_names(self, tree: dict[str, Any], decoding: Decoding) -> None:
        self._check_required(tree)
        if decoding.alterations is None or tree.keys() == self.fields.keys():
            return
        unknown = [name for name in tree if name not in self.fields]
        missing = [name for name in self.fields if name not in tree]
        if unknown:
            are_ignored = ignores_unknown_fields(self.kind)
            decoding.alterations += unknown_field_alterations(
                self.name, tree, unknown, missing, are_ignored=are_ignored
            )
        if decoding.gaps is not None:
            decoding.gaps.add(tree, unknown, missing if self.writes_all_fields else ())

    def _check_required(self, given: dict[str, Any]) -> None:
        for name in self.required:
            if name not in given:
                raise missing_field_error(name, [each for each in given if each not in self.fields])

    def _decode_in_place(self, values: dict[str, Any], decoding: Decoding) -> None:
        fields = self.fields
        try:
            for name, value in values.items():
                if type(value) not in fields[name].plain:
                    values[name] = fields[name].decode(value, decoding)
                    if decoding.alterations:
                        add_subject(decoding.alterations, (self.name, name))
        except MisfitError as misfit:
            misfit.inside(name)
            raise

    def _encode_in_place(self, tree: dict[str, Any], encoding: Encoding) -> None:
        fields = self.fields
        try:
            for name, item in tree.items():
                if type(item) not in fields[name].plain:
                    tree[name] = fields[name].encode(item, encoding)
        except MisfitError as misfit:
            misfit.inside(name)
            raise


class TypedDictConverter(FieldsConverter):
    """Converts a TypedDict. An absent key stays absent, and the keys keep their order."""

    writes_all_fields = False

    def decode(self, tree: Any, decoding: Decoding) -> Any:
        if type(tree) is not dict:
            raise self.misfit_error(tree)
        self._check_names(tree, decoding)
        values = {name: value for name, value in tree.items() if name in self.fields}
        if len(values) < len(tree):
            decoding.is_exact = False
        self._decode_in_place(values, decoding)
        return values

    def encode(self, value: Any, encoding: Encoding) -> Any:
        if type(value) is not dict:
            raise self.misfit_error(value)
        self._check_required(value)
        for name in value:
            if name not in self.fields:
                raise MisfitError(f"has no annotation in {self.name}, so it would be lost", name)
        self._encode_in_place(tree := value.copy(), encoding)
        return tree


class DataclassConverter(FieldsConverter):
    def __init__(self, kind: type) -> None:
        fields = dataclasses.fields(kind)
        super().__init__(kind, [field.name for field in fields if field.init and not _has_default(field)])
        self._names = tuple(field.name for field in fields)
        self._assigned = [field.name for field in fields if not field.init]
        self._runs_own_code = hasattr(kind, "__post_init__") or hasattr(kind, "__pydantic_validator__")
        """Whether `__post_init__` or validators run. They may change or refuse the fields, and may add attributes."""

    def decode(self, tree: Any, decoding: Decoding) -> Any:
        if type(tree) is not dict:
            raise self.misfit_error(tree)
        if tuple(tree) == self._names and not self._runs_own_code:
            values = tree.copy()
        else:
            decoding.is_exact = False
            self._check_names(tree, decoding)
            values = {name: tree[name] for name in self._names if name in tree}
            decoding.may_have_defaults |= len(values) < len(self._names)
        self._decode_in_place(values, decoding)
        try:
            return self._construct(values) if self._assigned else self.kind(**values)
        except Exception as error:
            raise MisfitError(f"makes the constructor of {self.name} raise {type(error).__name__}") from None

    def encode(self, value: Any, encoding: Encoding) -> Any:
        if type(value) is not self.kind:
            raise self.misfit_error(value)
        attributes = getattr(value, "__dict__", {})
        tree = attributes.copy() if tuple(attributes) == self._names else self._read_fields(value, attributes, encoding)
        self._encode_in_place(tree, encoding)
        # Decode the tree now as a check. If the constructor refuses it, the stored state could never be loaded again.
        if self._runs_own_code:
            encoding.may_differ, encoding.copies[id(value)] = True, self.decode(tree, Decoding())
        return tree

    def decode_flat(self, trees: Collection[Any]) -> list[Any] | None:
        if not ({dict}.issuperset(map(type, trees)) and self._are_flat(trees)):
            return None
        kind = self.kind
        return [kind(**tree) for tree in trees]

    def encode_flat(self, values: Collection[Any]) -> list[Any] | None:
        if not {self.kind}.issuperset(map(type, values)):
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

    def _construct(self, values: dict[str, object]) -> object:
        assigned = {name: values.pop(name) for name in self._assigned if name in values}
        instance = self.kind(**values)
        for name, value in assigned.items():
            object.__setattr__(instance, name, value)  # the class may be frozen
        return instance

    def _read_fields(self, instance: object, attributes: Mapping[str, object], encoding: Encoding) -> dict[str, object]:
        for name in attributes.keys() - self._names:
            if is_derived_attribute(self.kind, name):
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
