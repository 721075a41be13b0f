"""The converter of pydantic's models."""

import json
from collections.abc import Iterator
from contextlib import suppress
from datetime import datetime, time
from functools import reduce
from operator import getitem
from typing import Any, cast

from .._django_values import resolve_lazy_text
from .abstract_containers import AbstractContainers
from .alterations import (
    Alteration,
    has_nanoseconds,
    ignores_unknown_fields,
    lost_nanoseconds,
    twin_of,
    unknown_field_alterations,
)
from .converters import Decoding, Encoding, MisfitError, is_text_of_float
from .differences import Difference, differences
from .field_gaps import FieldGaps
from .json_text import dump_tree
from .model_conversions import conversion_of
from .model_errors import model_error, with_nulls_as_empty
from .parts import Part, parts_of
from .record_converters import RecordConverter
from .record_fields import RecordType

_SECRET_FIX = "declare it as str or bytes, or give it a field_serializer that returns get_secret_value()"
_READ_BACK_FIX = "give it a value of its type, and check its exclude, aliases, serializer and validators"


class ModelConverter(RecordConverter):
    """Converts a pydantic model with the model's own methods, and checks that they have lost nothing."""

    def __init__(self, kind: Any) -> None:
        super().__init__(kind)
        if getattr(kind, "__pydantic_root_model__", False):
            self.json_types = frozenset({dict, list, str, int, float, bool})

    def decode(self, tree: Any, decoding: Decoding) -> Any:
        if decoding.reads_null_as_empty:
            try:
                self.kind.model_validate_json(dump_tree(tree))
            except ValueError as error:
                tree = with_nulls_as_empty(error, tree)
        text = dump_tree(tree)
        model = self._validate(text)
        if (dumped := self._dump(model)) != text:
            decoding.is_exact, decoding.may_have_defaults = False, True
            if decoding.alterations is not None:
                written = json.loads(dumped)
                for part in parts_of(model, tree):
                    found = _alterations_of(part, written, decoding.gaps)
                    decoding.alterations += [each._replace(tree=tree, path=part.path + each.path) for each in found]
        return model

    def encode(self, value: Any, encoding: Encoding) -> Any:
        if type(value) is not self.kind:
            raise self.misfit_error(value)
        text = self._dump(value)
        # Read the JSON back and compare. By default pydantic does not validate assignments, and it writes NaN as null
        # and a secret as stars, all without an error.
        if value != (copy := self._validate(text, value)):
            encoding.abstract.update(map(id, AbstractContainers().find(value, self.kind)))
            for difference in differences(value, copy, encoding.abstract):
                if difference.kind == "value":
                    raise _read_back_error(difference)
        encoding.may_differ, encoding.copies[id(value)] = True, copy
        return json.loads(text)

    def _validate(self, text: str, original: object = None) -> Any:
        """Parses the text as the model.

        Raises `MisfitError`. `original` is the model from which the text was written, if any. If the failing field is a
        secret there, pydantic has written it as stars, and the error says how to store a secret.
        """
        try:
            return self.kind.model_validate_json(text)
        except ValueError as error:
            misfit = model_error(error, tree := json.loads(text))
        if original is not None and any(
            p.path == misfit.path and _is_secret(p.value) for p in parts_of(original, tree)
        ):
            misfit.fix = _SECRET_FIX
        raise misfit from None

    def _dump(self, model: Any) -> str:
        text = _json_of(model)
        if text is None:
            names = [name for name, _ in model if _json_of(model, {name}) is None]
            raise MisfitError("has a value that pydantic cannot write as JSON", *names[:1])
        return text


def _json_of(model: Any, fields: set[str] | None = None) -> str | None:
    """Returns the JSON of the model, or only of its `fields`. Returns None if pydantic cannot serialize a value."""
    try:
        return cast(str, model.model_dump_json(include=fields, by_alias=True, round_trip=True, warnings=False))
    except ValueError:
        pass
    with suppress(ValueError, TypeError):  # pydantic before 2.11 has no fallback
        options = {"by_alias": True, "round_trip": True, "warnings": False, "fallback": _text_of_lazy}
        return cast(str, model.model_dump_json(include=fields, **options))
    return None


def _text_of_lazy(value: object) -> object:
    if (text := resolve_lazy_text(value)) is value:
        raise ValueError("the value has no JSON")
    return text


def _is_secret(value: object) -> bool:
    return hasattr(value, "get_secret_value")


def _read_back_error(difference: Difference) -> MisfitError:
    problem = "would be read back as another value"
    if _is_secret(difference.value):
        return MisfitError(f"{problem} (pydantic writes a secret as stars)", *difference.path, fix=_SECRET_FIX)
    return MisfitError(problem, *difference.path, fix=_READ_BACK_FIX)


def _is_rounded(number: int, value: float) -> bool:
    return value != number and value == float(number) and not is_text_of_float(number)


def _alterations_of(part: Part, written: object, gaps: FieldGaps | None) -> Iterator[Alteration]:
    value, tree, _, record, field = part
    if record is not None:
        yield from _unknown_fields_of(part, record, written, gaps)
    elif isinstance(value, datetime | time) and type(tree) is str and has_nanoseconds(tree):
        yield lost_nanoseconds(tree)._replace(subject=field)
    elif conversion := conversion_of(part, written):
        yield conversion
    elif type(value) is float and type(tree) is int and _is_rounded(tree, value):
        yield Alteration(tree, (), "is rounded to a float", "declare it as int", field)


def _unknown_fields_of(part: Part, record: RecordType, written: object, gaps: FieldGaps | None) -> Iterator[Alteration]:
    value, tree = part.value, part.tree
    known = {name for field in record.fields for name in field.read_names}
    if tree.keys() == known or (gaps is None and tree.keys() <= known):
        return
    absent = [field for field in record.fields if tree.keys().isdisjoint(field.read_names)]
    given = value if type(value) is dict else getattr(value, "model_fields_set", ())
    missing = [name for field in absent if field.name not in given for name in field.read_names]
    # A field that is set although the JSON lacks it was filled by a validator, perhaps from another spelling of its
    # name. That spelling is then in use, and must not be reported as unknown.
    renamed = [name for field in absent if field.name in given for name in field.read_names]
    unknown = [name for name in tree if name not in known and twin_of(name, renamed) is None]
    keeps_unknown = bool(getattr(value, "model_extra", None))
    if gaps is not None:
        fields = _written_part(part, written)
        lacking = [field.name_in(fields) for field in absent if field.name not in given]
        gaps.add(tree, () if keeps_unknown else unknown, filter(None, lacking))
    are_ignored = keeps_unknown or ignores_unknown_fields(record.kind)
    found = unknown_field_alterations(record.name, tree, unknown, missing, are_ignored=are_ignored)
    # A model with extra="allow" keeps unknown fields, so only likely misspellings are reported. They cause a warning
    # and no refusal, since the program may read the field under that name.
    yield from (each._replace(is_misspelled=False) for each in found) if keeps_unknown else found


def _written_part(part: Part, written: Any) -> dict[str, Any]:
    """The part's fields as the model writes them. Empty if the model writes the part in another place or form."""
    try:
        fields = reduce(getitem, part.path, written)
    except LookupError, TypeError:
        return {}
    return fields if type(fields) is dict else {}
