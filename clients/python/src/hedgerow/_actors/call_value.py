"""The JSON of one parameter of a method, or of its result."""

from collections.abc import Set
from typing import Any

from .._states.alterations import Alteration
from .._states.annotations import ValueType
from .._states.converters import Decoding, Encoding, MisfitError
from .._states.decimals import check_no_new_nan
from .._states.differences import differences_after
from .._states.field_warnings import FieldWarnings
from .._states.json_text import Path, text_of
from .._states.parts import parts_of
from .unset_fields import UnsetFields, unset_fields_of

_UNKNOWN_FIX = "omit it, add it to the type, or put @hedgerow.ignore_unknown_fields above the class"
_NIL_FIX = "send an empty value in place of Go's nil slice, map or pointer, or make the type optional"


class CallValue:
    """Encodes and decodes one argument or result.

    Its methods raise `MisfitError` and RecursionError. They refuse an argument with an unknown field or a Decimal
    that is NaN. They accept such a result, since the actor's method has already run, and the caller needs to know its
    result.
    """

    def __init__(self, name: str, value_type: ValueType, *, is_argument: bool = False) -> None:
        self.name = name
        """How errors and warnings name the value, such as "the result of Auction.bid"."""
        self._converter, self.has_models = value_type
        self.plain = self._converter.plain
        """The types whose values need no conversion to or from JSON."""
        self._is_argument = is_argument
        self._warnings = FieldWarnings()

    def dump(self, value: object, unset: UnsetFields | None = None, path: Path = (), is_stable: bool = False) -> str:
        """Returns the value's JSON.

        If the value holds pydantic models, the fields that were never set in them are added to `unset`, with paths that
        begin with `path`. With `is_stable`, sets are sorted, so every process writes the same text.
        """
        if type(value) in self.plain:
            return text_of(value)
        tree = self._converter.encode(value, encoding := Encoding())
        if encoding.has_nan and self._is_argument:
            check_no_new_nan(value, tree)
        for difference in differences_after(self._converter, value, tree, encoding):
            difference.check_is_no_loss()
            self._warnings.warn_of_difference(self.name, difference)
        if is_stable and self.has_models:
            _sort_sets(value, tree)
        if unset is not None and self.has_models:
            unset |= unset_fields_of(value, tree, path)
        return text_of(tree)

    def load(self, tree: object) -> Any:
        """Decodes parsed JSON, and warns of each part that the decoding drops or changes."""
        try:
            return self._load(tree, reads_null_as_empty=False)
        except MisfitError as misfit:
            if self._is_argument or not misfit.may_be_nil:
                raise
            first_null = Alteration(tree, misfit.path, "is null, and is read as empty", _NIL_FIX)
        # The result has a null in place of a list, dict or bytes, as Go writes nil. Read it as empty. The method's
        # changes are already stored, so an error would only keep the result from the caller.
        value = self._load(tree, reads_null_as_empty=True)
        self._warnings.warn_of_alteration(self.name, first_null, tree)
        return value

    def _load(self, tree: object, *, reads_null_as_empty: bool) -> Any:
        decoding = Decoding()
        alterations: list[Alteration] = []
        decoding.alterations, decoding.reads_null_as_empty = alterations, reads_null_as_empty
        try:
            value = self._converter.decode(tree, decoding)
        except MisfitError as misfit:
            if misfit.may_be_nil:
                misfit.fix = _NIL_FIX
            raise
        if decoding.has_nan and self._is_argument:
            check_no_new_nan(value, tree)
        for each in alterations:
            if each.is_misspelled and self._is_argument:
                raise MisfitError(each.problem, *each.path_in(tree), fix=each.fix)
            if each.is_loss and self._is_argument:
                raise MisfitError("is unknown", *each.path_in(tree), fix=_UNKNOWN_FIX)
        for each in alterations:
            self._warnings.warn_of_alteration(self.name, each, tree)
        return value


def _sort_sets(value: object, tree: object) -> None:
    """Sorts the lists in `tree` that stand for sets.

    Pydantic writes a set in hash order, which differs between processes.
    """
    for part in reversed(list(parts_of(value, tree))):  # inner sets first
        if isinstance(part.value, Set) and type(part.tree) is list:
            part.tree.sort(key=text_of)
