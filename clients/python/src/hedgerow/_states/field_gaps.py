"""Finds the sign of a field that was renamed or moved without a new version."""

from collections.abc import Collection, Iterable
from typing import Any, NamedTuple


class Field(NamedTuple):
    owner: dict[str, Any]
    """The object in the parsed JSON that has or lacks the field."""
    name: str


class FieldGaps:
    """The differences between the names in a stored state and those that its type declares."""

    def __init__(self) -> None:
        self._missing: list[Field] = []
        self._unknown: list[Field] = []

    def add(self, owner: dict[str, Any], unknown: Iterable[str], missing: Iterable[str]) -> None:
        """`missing` has only fields that the type always writes, since the absence of an optional one says nothing."""
        self._unknown += [Field(owner, name) for name in unknown]
        self._missing += [Field(owner, name) for name in missing]

    def find_rename(self, dropped: Collection[str]) -> tuple[Field, Field] | None:
        """Returns a missing field and an unknown one that are in the same object, or have the same name."""
        if not self._unknown:
            return None
        by_owner = {id(each.owner): each for each in reversed(self._missing)}
        by_name = {each.name: each for each in self._missing}
        for unknown in self._unknown:
            if unknown.name not in dropped and (
                missing := by_owner.get(id(unknown.owner)) or by_name.get(unknown.name)
            ):
                return missing, unknown
        return None
