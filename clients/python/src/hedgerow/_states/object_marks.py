"""Tells by their JSON whether two objects of a state are the same thing, such as a line before and after a step.

The clients for Go and TypeScript have the same rules, which src/portable/values/DESIGN.md explains.
"""

from collections.abc import Iterable
from typing import Any, NamedTuple, Self

from .converters import SCALARS

_ID_NAMES = ("id", "_id")
_REFERENCE_ENDINGS = ("_id", "Id", "ID")


class Marks(NamedTuple):
    """The values that say which thing an object is. Empty values, such as "" and 0, do not count."""

    id: object
    """None if the object has no id."""
    texts: frozenset[tuple[str, object]]
    """The texts and the references to other things, each with its field's name."""
    values: frozenset[tuple[str, object]]
    """Like `texts`, but the numbers if there is no text."""

    @classmethod
    def of(cls, tree: Any) -> Self:
        fields = tree.items() if type(tree) is dict else ()
        filled = [(name, value) for name, value in fields if value and type(value) in SCALARS]
        texts = frozenset(each for each in filled if type(each[1]) is str or each[0].endswith(_REFERENCE_ENDINGS))
        id = next((value for name, value in filled if name.lower() in _ID_NAMES), None)
        return cls(id, texts, texts or frozenset(filled))

    def has_other_id(self, other: Self) -> bool:
        return self.id is not None and other.id is not None and self.id != other.id


class MarkIndex:
    """The marks of many objects, so that a search need not compare each pair."""

    def __init__(self, objects: Iterable[Marks]) -> None:
        all_marks = list(objects)
        self._ids = {marks.id for marks in all_marks}
        self._values = {value for marks in all_marks for value in marks.values}
        self._values_without_id = {value for marks in all_marks if marks.id is None for value in marks.values}

    def may_have_copy_of(self, old: Marks, common: frozenset[object]) -> bool:
        """Whether an object has the same id. Where one of two has no id, a shared value outside `common` counts."""
        if old.id is None:
            return not self._values.isdisjoint(old.values - common)
        return old.id in self._ids or not self._values_without_id.isdisjoint(old.values - common)
