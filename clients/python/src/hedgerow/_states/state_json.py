"""Loads a key's state from its stored JSON, and finds the JSON to store after a step.

Unknown fields are stored fields that the state's type lacks, such as those of a newer release of the program. A write
keeps them.
"""

from collections.abc import Iterable
from itertools import islice
from typing import Any, NamedTuple

from .alterations import Alteration, path_of
from .annotations import declaration_error, value_type_of
from .converters import Decoding, Encoding, MisfitError, is_model
from .decimals import check_no_new_nan
from .differences import differences_after
from .field_gaps import FieldGaps
from .field_merger import FieldMerger
from .field_warnings import FieldWarnings
from .hints import class_of, is_dataclass, is_typed_dict
from .json_text import describe, dump_tree, fix_of, name_of, parse_object, text_of
from .record_converters import FieldsConverter
from .unknown_fields import Objects, objects_of, restore_integers, unknown_fields, with_only
from .varying_defaults import changed_by_decoding, has_varying_default
from .versions import StateVersions, check_no_version_field

_MAX_STATE_BYTES = 64 * 1024
"""Maximum bytes of a state's JSON. It is small, since the node sends the state along with each message."""
_STORED_FIX = "correct the state's type, or put a valid state, which keeps the key's alarms"
_NULL_FIX = "make the field optional, as `list[str] | None`, or let a service in Go store no nil (see its `Initial`)"
_NEW_FIX = "store only values of the field's type"
_RENAME_FIX = "after a rename raise version and migrate, or after a removal list the old name in dropped_fields"
_MAX_PROBED_NAMES = 100
"""Maximum names of unknown fields for which a step finds out whether the type reads them. Each costs a decoding."""


class LoadedState(NamedTuple):
    """A state, with the JSON from which it was made. Only `value` may change."""

    value: Any
    text: str | None
    """None if the key has no state."""
    stored: dict[str, Any]
    """The stored fields after their migration, without the version."""
    before: dict[str, Any]
    """The encoding of `value` before the handler's call."""
    objects: Objects
    """For each dict and list in `before`, the object in `value` from which it was encoded.

    It shows to which object an unknown field belongs after the handler has moved that object. It is empty if the key
    has no state or `before` equals `stored`, since no field is unknown then.
    """
    may_have_defaults: bool
    alterations: list[Alteration]
    """The parts of `stored` that `value` lacks, or has as other values."""
    gaps: FieldGaps


class StateJson:
    """Loads and dumps the states of one type. The constructor raises TypeError if they cannot be stored as JSON."""

    def __init__(self, kind: type, versions: StateVersions, dropped_fields: Iterable[str] = ()) -> None:
        origin = class_of(kind)
        if not (is_dataclass(origin) or is_model(kind) or origin is dict or is_typed_dict(origin)):
            given = kind.__name__ if isinstance(kind, type) else f"an instance of {type(kind).__name__}"
            raise TypeError(f"state_type is {given}: pass the class of a dataclass or of a pydantic 2 model, or dict")
        self.versions = versions
        self._dropped = _checked_names(dropped_fields)
        try:
            self._converter = value_type_of(kind).converter
        except MisfitError as misfit:
            raise declaration_error(f"{kind.__name__} cannot be a state, since {describe(misfit)}", misfit) from None
        if isinstance(self._converter, FieldsConverter) and self._converter.required:
            problem = f"the field {self._converter.required[0]!r} of {kind.__name__} has no default"
            fix = "make it NotRequired" if is_typed_dict(origin) else "give it one"
            raise TypeError(f"{problem}: {fix}, for the keys without a state")
        try:
            text_of(self._reloaded({}))
        except MisfitError as misfit:
            problem = f"the initial state of {kind.__name__} is invalid, since {describe(misfit)}"
            raise TypeError(f"{problem}: {fix_of(misfit, 'give each field a default of its type')}") from None

    def load(self, key: str, text: str | None) -> LoadedState:
        """Decodes a stored state, or for None makes an initial one. Raises ValueError, such as `NewerStateError`."""
        try:
            stored, decoding = {} if text is None else self.versions.to_current(key, parse_object(text)), Decoding()
            alterations: list[Alteration] = []
            decoding.alterations, decoding.gaps = alterations, (gaps := FieldGaps())
            value = self._converter.decode(stored, decoding)
            if decoding.may_have_defaults:
                value = self._converter.decode(self._encode(value, Encoding()), Decoding())
            before = stored if decoding.is_exact else self._encode(value, Encoding())
            objects = {} if before is stored or text is None or before == stored else dict(objects_of(value, before))
            return LoadedState(value, text, stored, before, objects, decoding.may_have_defaults, alterations, gaps)
        except (MisfitError, RecursionError) as error:
            problem = f"the stored state of {key!r} cannot be read, since {describe(error)}"
            is_null = isinstance(error, MisfitError) and (error.may_be_nil or error.problem.startswith("is None,"))
            raise ValueError(f"{problem}: {_NULL_FIX if is_null else fix_of(error, _STORED_FIX)}") from None

    def dump(self, key: str, value: object) -> str:
        """Returns the JSON to store for a state. Raises ValueError if it does not fit its type, or is too large."""
        try:
            tree = self._encode(value, Encoding())
            return _checked_size(key, tree, self._text_to_store(tree, None))
        except (MisfitError, RecursionError) as error:
            raise _new_state_error(key, error) from None

    def dump_changed(self, key: str, loaded: LoadedState, warnings: FieldWarnings) -> str | None:
        """Returns the JSON to store after a step, or None if no write is needed.

        Warns of each value that the next step will read back differently. Raises ValueError if the state cannot be
        stored, or only with a loss.
        """
        try:
            after = self._encode(loaded.value, encoding := Encoding())
            if encoding.has_nan:
                check_no_new_nan(loaded.value, after, self._converter.decode(loaded.before, Decoding()), loaded.before)
            text = self._text_to_store(after, loaded.text)
            for difference in differences_after(self._converter, loaded.value, after, encoding):
                difference.check_is_no_loss()
                warnings.warn_of_difference(f"the state of {key!r}", difference)
            if text == loaded.text:
                return None
            # Compare the texts too, since `==` ignores the order of a dict, and finds True equal to 1.
            is_unchanged = after == loaded.before and text == self._text_to_store(loaded.before, loaded.text)
            if is_unchanged and not (self._has_varying_default(loaded) or self._has_varying_migration(key, loaded)):
                return None
            if loaded.before is not loaded.stored and restore_integers(loaded.stored, loaded.before, after):
                text = self._text_to_store(after, loaded.text)
            if loaded.objects and (merged := self._with_unknown_fields(loaded, after)) is not after:
                after, text = merged, self._text_to_store(merged, loaded.text)
        except (MisfitError, RecursionError) as error:
            raise _new_state_error(key, error) from None
        return _checked_size(key, after, text)

    def check_no_rename(self, key: str, loaded: LoadedState) -> None:
        """Raises ValueError if a step would get a default in place of a value that is stored under another name.

        A reader does not call it, since its class may declare only the fields that it needs.
        """
        if rename := loaded.gaps.find_rename(self._dropped):
            missing, unknown = (name_of((*path_of(owner, loaded.stored), name)) for owner, name in rename)
            problem = f"the stored state of {key!r} lacks the field {missing}, and has the unknown field {unknown}"
            raise ValueError(f"{problem}: {_RENAME_FIX}")

    def check_stored_fields(self, key: str, loaded: LoadedState, warnings: FieldWarnings) -> None:
        """Warns of the stored fields that the type lacks or converts."""
        for each in loaded.alterations:
            if each.is_conversion:
                warnings.warn_of_alteration(f"the state of {key!r}", each, loaded.stored)
        if loaded.objects:
            for field in unknown_fields(loaded.stored, loaded.before):
                if field.path[-1] not in self._dropped:
                    warnings.warn_of_unknown(key, field.path)

    def check_defaults(self, key: str, loaded: LoadedState, warnings: FieldWarnings) -> None:
        """Warns of each default that the next step would get with another value, such as a random id.

        It is called after a step that has stored nothing for a key without a state, so each step makes the defaults
        again.
        """
        if loaded.may_have_defaults:
            for difference in changed_by_decoding(self._converter, loaded.value, loaded.stored):
                warnings.warn_of_changing_default(key, difference)

    def _has_varying_default(self, loaded: LoadedState) -> bool:
        """Whether a field that the stored state lacks has got a default that varies, such as a random id."""
        return bool(loaded.objects) and has_varying_default(self._converter, loaded.value, loaded.stored, loaded.before)

    def _has_varying_migration(self, key: str, loaded: LoadedState) -> bool:
        """Whether `migrate` gives another result the second time, as with a random id."""
        if loaded.text is None or self.versions.version == 1:
            return False
        return self.versions.to_current(key, parse_object(loaded.text)) != loaded.stored

    def _with_unknown_fields(self, loaded: LoadedState, after: dict[str, Any]) -> dict[str, Any]:
        """Returns `after` with the stored fields that the type lacks, or `after` itself if none is added.

        Raises `MisfitError` if such a field cannot be kept.
        """
        replaced = {each.replaced_value for each in loaded.alterations if each.replaced_value is not None}
        merger = FieldMerger(loaded.objects, dict(objects_of(loaded.value, after)), self._dropped, replaced)
        merged: dict[str, Any] = merger.merge(loaded.stored, loaded.before, after)
        if merged == after:
            return after
        if self._loads_as(merged, after):
            return merged
        # A field that changes the loaded state is one that the type still reads, as a validator may read an old name.
        # Its value is in the state under the new name, so nothing is lost with it.
        paths = {field.path[-1]: field.path for field in unknown_fields(merged, after)}
        names = paths.keys() - self._dropped
        probed = list(islice(names, _MAX_PROBED_NAMES))
        names -= {name for name in probed if not self._loads_as(with_only([name], merged, after), after)}
        unread: dict[str, Any] = with_only(names, merged, after)
        if self._loads_as(unread, after):
            return unread
        fix = "remove it with migrate, or list its name in dropped_fields"
        raise MisfitError(
            "would undo the step if it were kept", *(paths[min(names, key=str)] if names else ()), fix=fix
        )

    def _loads_as(self, merged: dict[str, Any], after: dict[str, Any]) -> bool:
        """Whether `merged` decodes to the same state as `after`.

        It does not if a kept unknown field would undo the step's change, as when a validator still reads a field's old
        name.
        """
        expected = self._reloaded(after)
        try:
            # If even `after` loads differently each time, as when the constructor sets the current time, the
            # comparison shows nothing, and the merge is accepted.
            return self._reloaded(merged) == expected or self._reloaded(after) != expected
        except MisfitError:
            return False

    def _reloaded(self, tree: dict[str, Any]) -> dict[str, Any]:
        """Decodes the tree and encodes it again, to show which state a step would get if the tree were stored."""
        return self._encode(self._converter.decode(tree, Decoding()), Encoding())

    def _encode(self, value: object, encoding: Encoding) -> dict[str, Any]:
        tree = self._converter.encode(value, encoding)
        if not isinstance(tree, dict):
            raise MisfitError("is no JSON object")
        check_no_version_field(tree)
        return tree

    def _text_to_store(self, tree: dict[str, Any], stored: str | None) -> str:
        return text_of(self.versions.with_version(tree), stored)


def _checked_names(names: Iterable[str]) -> frozenset[str]:
    given = list(names) if isinstance(names, Iterable) and not isinstance(names, str) else None
    if given is None or not all(isinstance(name, str) for name in given):
        raise TypeError('dropped_fields is no list of names: pass one such as ["cents"]')
    return frozenset(given)


def _new_state_error(key: str, error: MisfitError | RecursionError) -> ValueError:
    return ValueError(f"the new state of {key!r} cannot be stored, since {describe(error)}: {fix_of(error, _NEW_FIX)}")


def _checked_size(key: str, tree: dict[str, Any], text: str) -> str:
    if (size := len(text.encode())) <= _MAX_STATE_BYTES:
        return text
    largest = max(tree, key=lambda name: len(name) + len(dump_tree(tree[name])))
    problem = f"the new state of {key!r} has {size} bytes, and the limit is {_MAX_STATE_BYTES}"
    raise ValueError(f"{problem}: shorten its largest field, {name_of([largest])}")
