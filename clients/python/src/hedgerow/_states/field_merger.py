"""Keeps the stored values that a state's type cannot hold, such as the fields that a newer release has added.

This module compares three trees of parsed JSON: `stored` is from the database, `before` encodes the state as the
handler got it, and `after` encodes it as the handler left it. An unknown field is in `stored` but not in `before`.
"""

from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping
from datetime import datetime
from typing import Any, NamedTuple

from .alterations import has_nanoseconds
from .converters import EXACT_INTEGERS, SCALARS, MisfitError
from .json_text import Path
from .object_marks import MarkIndex, Marks
from .unknown_fields import Objects, certain_origins, in_order_of, unknown_fields

_ANY_ID = object()
_LOSS_FIX = (
    "change its object in place and not a copy, give such objects a field id, add the field to the type, "
    "or to lose it, list its name in dropped_fields"
)


class _Origin(NamedTuple):
    """A part of the state as it was before the step."""

    stored: Any
    before: Any
    path: Path


class FieldMerger:
    """Puts the unknown fields back into one changed state.

    An object keeps its unknown fields wherever the step moves it. A copy has another identity, so it gets the fields of
    the original only if its place or its `Marks` show which that is.

    Args:
        old: The program's objects before the step.
        new: The program's objects after the step.
        dropped: The names of the unknown fields that may be lost.
        replaced_members: The stored values that an enum has replaced with one of its members.
    """

    def __init__(
        self, old: Objects, new: Objects, dropped: Collection[str], replaced_members: Collection[object]
    ) -> None:
        self._objects = old | new
        self._old, self._present = set(map(id, old.values())), set(map(id, new.values()))
        self._dropped = dropped
        self._replaced_members = replaced_members
        self._origins: dict[int, _Origin] = {}
        """The program's objects that differ from their stored form, by their `id`."""
        self._removed: list[tuple[_Origin, frozenset[object]]] = []
        """The parts that the step has removed, each with the marks that all remaining items of its list have."""
        self._added = defaultdict[type, list[dict[str, Any]]](list)
        """The new objects that have no origin, by their class."""

    def merge(self, stored: Any, before: Any, after: Any) -> Any:
        """Returns `after` with the unknown fields. Raises `MisfitError` if one of them may be lost by accident."""
        for origin in _differing_parts(_Origin(stored, before, ())):
            if id(origin.before) in self._objects:
                self._origins[self._identity_of(origin.before)] = origin
        merged = self._merge(_Origin(stored, before, ()), after)
        self._check_removed()
        return merged

    def _merge(self, origin: _Origin, after: Any) -> Any:
        stored, before, _ = origin
        if type(after) in SCALARS and before == after and type(before) is type(after):
            return stored if self._is_finer(stored, after) else after
        if stored == before == after:
            return after
        is_alike = type(stored) is type(before) and self._are_alike(before, after)
        if is_alike and type(after) is list:
            return self._merge_lists(origin, after)
        if is_alike and type(after) is dict:
            return self._merge_dicts(origin, after)
        self._removed.append((origin, frozenset()))
        return self._adopt(after)

    def _is_finer(self, stored: Any, decoded: Any) -> bool:
        """Whether decoding has rounded or replaced this stored scalar."""
        if type(stored) not in SCALARS or stored == decoded:
            return False
        if type(stored) is int and type(decoded) is float:
            return abs(stored) > EXACT_INTEGERS
        return stored in self._replaced_members or (
            type(stored) is type(decoded) is str and _is_finer_time(stored, decoded)
        )

    def _adopt(self, after: Any) -> Any:
        """Merges a part that has no origin in its own place. It may be or contain an object from another place."""
        if type(after) in SCALARS:
            return after
        identity = self._identity_of(after)
        if (origin := self._origins.get(identity)) and type(origin.before) is type(after):
            return self._merge(origin, after)
        if type(after) is list:
            return list(map(self._adopt, after))
        if identity not in self._old:
            self._added[self._class_of(after)].append(after)
        return {name: self._adopt(part) for name, part in after.items()}

    def _merge_dicts(self, origin: _Origin, after: dict[str, Any]) -> Any:
        stored, before, path = origin
        origins = self._same_objects(before, after)
        for name in (before.keys() & after.keys()).difference(origins):
            if self._inherits(before[name], after[name]):
                origins[name] = name
        parts = {name: _Origin(stored[name], before[name], (*path, name)) for name in before if name in stored}
        merged = {
            name: self._merge(parts[origins[name]], part) if origins.get(name) in parts else self._adopt(part)
            for name, part in after.items()
        }
        taken = set(origins.values())
        self._removed += [(part, frozenset()) for name, part in parts.items() if name not in taken]
        return merged | {name: value for name, value in stored.items() if name not in before and name not in after}

    def _inherits(self, before: Any, after: Any) -> bool:
        """Whether a value gets the unknown fields of the one that it replaces under the same name, as a copy should."""
        if type(after) in SCALARS:
            return True
        old, new = Marks.of(before), Marks.of(after)
        if self._identity_of(after) in self._old or old.has_other_id(new):
            return False
        return self._identity_of(before) not in self._present or (bool(old.texts) and old.texts == new.texts)

    def _merge_lists(self, origin: _Origin, after: list[Any]) -> list[Any]:
        before = origin.before
        parts = list(_parts_of(origin))
        origins = self._same_objects(dict(enumerate(before)), dict(enumerate(after)))
        taken = set(origins.values())
        removed = [
            i for i, item in enumerate(before) if i not in taken and self._identity_of(item) not in self._present
        ]
        added = [i for i, item in enumerate(after) if i not in origins and self._identity_of(item) not in self._old]
        equal = certain_origins(
            [parts[i].stored for i in removed], [before[i] for i in removed], [after[i] for i in added]
        )
        origins |= {added[new]: removed[old] for new, old in equal.items()}
        origins |= self._origins_of_copies(parts, after, origins, removed, added)
        return [
            self._merge(parts[origins[index]], item) if index in origins else self._adopt(item)
            for index, item in enumerate(after)
        ]

    def _origins_of_copies(
        self, parts: list[_Origin], after: list[Any], origins: dict[int, int], removed: list[int], added: list[int]
    ) -> dict[int, int]:
        """Pairs new items with the removed items of which they are changed copies, as from `dataclasses.replace`.

        Raises `MisfitError` if a new item has taken the place of one with unknown fields, and may be its copy.
        """
        before = [part.before for part in parts]
        old, new = _items_of(before, removed, set(origins.values())), _items_of(after, added, origins.keys())
        by_identity = defaultdict[object, set[int]](set)
        for index, item in old.items():
            by_identity[item.identity].add(index)
        copies: dict[int, int] = {}
        for index, item in list(new.items()):
            alike = by_identity[item.identity] if item.identity else set()
            is_in_place = len(before) == len(after) and index in alike
            if (is_in_place or len(alike) == 1) and (origin := index if is_in_place else min(alike)) in old:
                copies[index] = origin
                del old[origin], new[index]
        stayed = [Marks.of(before[index]).values for index in origins.values()] if old else []
        common: frozenset[object] = frozenset.intersection(*stayed) if stayed else frozenset()
        # For each place, one new item stands for all with its class and id.
        successors = defaultdict[tuple[int, object], dict[type, _Item]](dict)
        for item in new.values():
            for id_ in (item.marks.id, _ANY_ID):
                successors[item.gap, id_][self._class_of(item.tree)] = item
        for index, item in old.items():
            self._removed.append((parts[index], common))
            ids = (_ANY_ID,) if item.marks.id is None else (item.marks.id, None)
            in_place = [each for id_ in ids for each in successors[item.gap, id_].values()]
            if any(self._are_alike(item.tree, each.tree) for each in in_place) and self._loss_in(parts[index]):
                raise self._loss_error(parts[index])
        return copies

    def _are_alike(self, before: object, after: object) -> bool:
        return type(before) is type(after) and not self._are_other_classes(before, after)

    def _check_removed(self) -> None:
        """Raises `MisfitError` if a removed object has unknown fields, and a new one elsewhere may be its copy.

        Otherwise the step has removed the object on purpose, and its fields go with it.
        """
        added = {kind: MarkIndex(map(Marks.of, trees)) for kind, trees in self._added.items()}
        for removed, common in self._removed if added else ():
            for origin in _differing_parts(removed):
                alike = added.get(self._class_of(origin.before)) if type(origin.before) is dict else None
                if alike and alike.may_have_copy_of(Marks.of(origin.before), common) and self._loss_in(origin):
                    raise self._loss_error(origin)

    def _loss_in(self, origin: _Origin) -> Path | None:
        """The path of the first unknown field in a removed part, other than in the objects that the state still has."""
        if self._identity_of(origin.before) in self._present:
            return None
        for path, owner in unknown_fields(*origin):
            if path[-1] not in self._dropped and self._identity_of(owner) not in self._present:
                return path
        return None

    def _loss_error(self, origin: _Origin) -> MisfitError:
        return MisfitError("would be lost, since the type lacks it", *(self._loss_in(origin) or ()), fix=_LOSS_FIX)

    def _identity_of(self, tree: object) -> int:
        """The `id` of the program's object from which the tree was encoded; 0 if that is unknown."""
        return id(self._objects[id(tree)]) if id(tree) in self._objects else 0

    def _class_of(self, tree: object) -> type:
        return type(self._objects.get(id(tree), tree))

    def _are_other_classes(self, before: object, after: object) -> bool:
        """Whether the step has replaced an object with one of another class, as a union allows.

        The new object must not get the unknown fields of the old one.
        """
        old, new = self._objects.get(id(before)), self._objects.get(id(after))
        return not (old is None or new is None or isinstance(new, Mapping | list | tuple) or type(old) is type(new))

    def _same_objects[Name](self, before: dict[Name, Any], after: dict[Name, Any]) -> dict[Name, Name]:
        """For each of the program's objects that is in both encodings, maps its new key or index to its old one."""
        former = {identity: name for name, tree in before.items() if (identity := self._identity_of(tree))}
        return {
            name: former[identity] for name, tree in after.items() if (identity := self._identity_of(tree)) in former
        }


class _Item(NamedTuple):
    """An item that a step has removed from a list, or added to it."""

    tree: Any
    gap: int
    """The number of items before it that the list has both before and after the step."""
    marks: Marks

    @property
    def identity(self) -> object:
        """Equal for an item and its changed copy: the id, or else the place and the texts. None without either."""
        if type(self.tree) is list:
            return (self.gap,)
        if self.marks.id is not None:
            return self.marks.id
        return (self.gap, self.marks.texts) if self.marks.texts else None


def _items_of(trees: list[Any], indexes: list[int], paired: Collection[int]) -> dict[int, _Item]:
    items, wanted, gap = dict[int, _Item](), set(indexes), 0
    for index, tree in enumerate(trees):
        if index in paired:
            gap += 1
        elif index in wanted and type(tree) not in SCALARS:
            items[index] = _Item(tree, gap, Marks.of(tree))
    return items


def _parts_of(origin: _Origin) -> Iterator[_Origin]:
    stored, before, path = origin
    if type(before) is list:
        for index, item in enumerate(in_order_of(before, stored)):
            yield _Origin(item, before[index], (*path, index))
    else:
        yield from (_Origin(stored[name], before[name], (*path, name)) for name in before if name in stored)


def _differing_parts(origin: _Origin) -> Iterator[_Origin]:
    """Yields each dict and list at any depth that differs from its stored form."""
    if (
        type(origin.before) is type(origin.stored)
        and type(origin.before) not in SCALARS
        and origin.stored != origin.before
    ):
        yield origin
        for part in _parts_of(origin):
            yield from _differing_parts(part)


def _is_finer_time(stored: str, decoded: str) -> bool:
    try:
        return has_nanoseconds(stored) and datetime.fromisoformat(stored) == datetime.fromisoformat(decoded)
    except ValueError:
        return False
