"""Keeps the stored fields that a state's type lacks, such as those that a newer release of the program has written.

This module compares three trees of parsed JSON: `stored` is from the database, `before` encodes the state as the
handler got it, and `after` encodes it as the handler left it. An unknown field is in `stored` but not in `before`.
"""

import json
from collections import Counter, defaultdict, deque
from collections.abc import Callable, Iterator, Mapping
from datetime import datetime
from difflib import SequenceMatcher
from typing import Any, NamedTuple, TypeVar

from .alterations import has_nanoseconds
from .converters import EXACT_INTEGERS, SCALARS
from .json_text import Path

_Name = TypeVar("_Name")
Objects = dict[int, object]
"""Maps the `id` of each dict and list in `before` or `after` to the object of the state from which it was encoded."""


def objects_of(value: Any, tree: Any) -> Iterator[tuple[int, object]]:
    """Yields the `id` of each dict and list in `tree`, with the part of `value` from which it was encoded.

    It skips the fields of a pydantic model that have an alias, since it looks attributes up by their JSON names.
    """
    if type(tree) is dict and value is not None:
        parts = value.values() if isinstance(value, Mapping) else [getattr(value, name, None) for name in tree]
        trees = list(tree.values())
    elif type(tree) is list and isinstance(value, list | tuple):
        parts, trees = list(value), tree
    else:
        return
    yield id(tree), value
    for part, part_tree in zip(parts, trees, strict=False):
        if type(part_tree) not in SCALARS:
            yield from objects_of(part, part_tree)


def restore_integers(stored: Any, before: Any, after: Any) -> bool:
    """Changes an untouched 3.0 in `after` back to the stored 3, and returns whether it has found such a number.

    A float field would otherwise rewrite the number, and Go's decoder refuses 3.0 for an int.
    """
    if not (type(stored) is type(before) is type(after) and type(after) in (dict, list)):
        return False
    is_dict, has_found = type(after) is dict, False
    for name in (
        stored.keys() & before.keys() & after.keys() if is_dict else range(min(map(len, (stored, before, after))))
    ):
        if type(item := after[name]) is not float:
            has_found |= type(item) not in SCALARS and restore_integers(stored[name], before[name], item)
        elif type(stored[name]) is int and stored[name] == item and repr(before[name]) == repr(item):
            after[name], has_found = stored[name], True
    return has_found


class FieldMerger:
    """Puts the stored fields that the type lacks back into a changed state.

    `objects` shows which parts of `before` and `after` come from the same Python object, so an object keeps its unknown
    fields if the step moves it within its list or dict.
    """

    def __init__(self, objects: Objects, on_lost: Callable[[Path], None]) -> None:
        self._objects = objects
        self._on_lost = on_lost

    def merge(self, stored: Any, before: Any, after: Any, path: Path = ()) -> Any:
        """Returns `after` with the fields that `stored` has and `before` lacks."""
        if type(stored) is int and type(after) is float and before == after and abs(stored) > EXACT_INTEGERS:
            # Pydantic has rounded a large integer for a float field. The step has not changed it, so keep the exact
            # number.
            return stored
        if stored == before or not type(stored) is type(before) is type(after):
            return after
        if type(after) is str:
            return stored if before == after and _is_finer_time(stored, after) else after
        if type(after) is list:
            return self._merge_lists(stored, before, after, path)
        is_alike = type(after) is dict and not self._are_other_classes(before, after)
        return self._merge_dicts(stored, before, after, path) if is_alike else after

    def report_moved(self, stored: Any, before: Any, after: Any, merged: Any) -> None:
        """Calls `on_lost` for the unknown fields of each object that the step has moved to another list, dict or field.

        `merge` follows an object only within its own list or dict, so those fields are lost.
        """
        objects, kept = self._objects, defaultdict[int, set[str]](set)
        if not (fields := [field for field in unknown_fields(stored, before) if id(field.owner) in objects]):
            return
        for tree, merged_tree in _paired_objects(after, merged):
            if id(tree) in objects:
                kept[id(objects[id(tree)])].update(merged_tree)
        for path, owner in fields:
            if (names := kept.get(id(objects[id(owner)]))) is not None and path[-1] not in names:
                self._on_lost(path)

    def _are_other_classes(self, before: object, after: object) -> bool:
        """Whether the step has replaced an object with one of another class, as a union allows.

        The new object must not get the unknown fields of the old one.
        """
        old, new = self._objects.get(id(before)), self._objects.get(id(after))
        return not (old is None or new is None or isinstance(new, Mapping) or type(old) is type(new))

    def _merge_dicts(self, stored: dict[str, Any], before: dict[str, Any], after: dict[str, Any], path: Path) -> Any:
        """Merges each entry with its stored form.

        A new object inherits the unknown fields of the one that it replaces under the same name, since it may be a
        changed copy.
        """
        origins = self._same_objects(before, after)
        origins |= {name: name for name in (before.keys() & after.keys()).difference(origins, origins.values())}
        merged = after.copy()
        for new, old in origins.items():
            if old in stored:
                merged[new] = self.merge(stored[old], before[old], after[new], (*path, old))
        return merged | {name: value for name, value in stored.items() if name not in before and name not in after}

    def _merge_lists(self, stored: list[Any], before: list[Any], after: list[Any], path: Path) -> list[Any]:
        """Merges each item with its stored form.

        An object that the step has added gets the unknown fields of a removed item only if the two items encode to
        equal JSON.
        """
        stored = _in_order_of(before, stored)
        origins = self._same_objects(dict(enumerate(before)), dict(enumerate(after)))
        removed = sorted(set(range(len(before))).difference(origins.values()))
        added = [index for index in range(len(after)) if index not in origins]
        equal = _certain_origins([stored[i] for i in removed], [before[i] for i in removed], [after[i] for i in added])
        origins |= {added[new]: removed[old] for new, old in equal.items()}
        # An item without an origin may be a changed copy of a removed item, whose unknown fields are then lost by
        # accident. If the step has only removed items, it means to drop their fields, and no warning is due.
        if len(origins) < len(after):
            for old in set(removed).difference(origins.values()):
                for field in unknown_fields(stored[old], before[old], (*path, old)):
                    self._on_lost(field.path)
        merged = after.copy()
        for new, old in origins.items():
            merged[new] = self.merge(stored[old], before[old], after[new], (*path, old))
        return merged

    def _same_objects(self, before: dict[_Name, Any], after: dict[_Name, Any]) -> dict[_Name, _Name]:
        """For each of the program's objects that is in both encodings, maps its new key or index to its old one."""
        objects = self._objects
        former = {id(objects[id(tree)]): name for name, tree in before.items() if id(tree) in objects}
        present = {name: id(objects[id(tree)]) for name, tree in after.items() if id(tree) in objects}
        return {name: former[identity] for name, identity in present.items() if identity in former}


def _is_finer_time(stored: str, decoded: str) -> bool:
    try:
        return has_nanoseconds(stored) and datetime.fromisoformat(stored) == datetime.fromisoformat(decoded)
    except ValueError:
        return False


def _certain_origins(stored: list[Any], before: list[Any], after: list[Any]) -> dict[int, int]:
    """Like `_origins_of`, but leaves out the items whose origin is ambiguous.

    Say two stored items differ only in unknown fields, and the step leaves one item that equals both. Nothing shows
    whose fields it should get.
    """
    origins = _origins_of(before, after)
    if after[: len(before)] == before:  # the step has appended
        return origins
    if len(before) == len(after) and all(before[new] == after[new] for new in origins):  # no item has moved
        return {new: new for new in origins}
    old, counts = [json.dumps(item) for item in before], Counter(map(json.dumps, after))
    forms = defaultdict[str, list[str]](list)
    for text, item in zip(old, stored, strict=True):
        forms[text].append(json.dumps(item))
    ambiguous = {text for text, each in forms.items() if len(each) != counts[text] and len(set(each)) > 1}
    return {new: index for new, index in origins.items() if old[index] not in ambiguous}


def _in_order_of(before: list[Any], stored: list[Any]) -> list[Any]:
    """Returns the stored item for each item of `before`, matched by their scalar fields.

    Positions would not do, since a constructor or validator may have sorted the list, or changed its length.
    """
    objects = [item for item in (*before, *stored) if type(item) is dict]
    names = [name for name in objects[0] if all(_is_scalar(item, name) for item in objects)] if objects else []

    def scalars_of(items: list[Any]) -> list[Any]:
        return [[item[name] for name in names] if type(item) is dict else None for item in items]

    origins = _origins_of(scalars_of(stored), scalars_of(before))
    # An item has no match if decoding has changed the text of one of its values, such as a time. If both lists have the
    # same length, those items are paired in order.
    others = sorted(set(range(len(stored))).difference(origins.values()), reverse=True)
    return [
        stored[origins[index]] if index in origins else stored[others.pop()] if len(stored) == len(before) else item
        for index, item in enumerate(before)
    ]


def _is_scalar(item: dict[str, Any], name: str) -> bool:
    return name in item and type(item[name]) in SCALARS


def _origins_of(before: list[Any], after: list[Any]) -> dict[int, int]:
    """Maps the new index of each unchanged item to its old one. Equal items are told apart by their neighbors."""
    in_place = {index: index for index, (old, new) in enumerate(zip(before, after, strict=False)) if old == new}
    if len(in_place) == len(before):
        return in_place
    old, new = [json.dumps(item) for item in before], [json.dumps(item) for item in after]
    runs = SequenceMatcher(None, old, new).get_matching_blocks()
    shifted = {run.b + offset: run.a + offset for run in runs for offset in range(run.size)}
    origins = max(in_place, shifted, key=len)
    moved = defaultdict[str, deque[int]](deque)
    for index in sorted(set(range(len(old))).difference(origins.values())):
        moved[old[index]].append(index)
    for index, item in enumerate(new):
        if index not in origins and moved[item]:
            origins[index] = moved[item].popleft()
    return origins


class UnknownField(NamedTuple):
    path: Path
    owner: dict[str, Any]
    """The dict in the tree `known` of `unknown_fields` that lacks the field."""


def unknown_fields(stored: Any, known: Any, path: Path = ()) -> Iterator[UnknownField]:
    """The fields that the tree `stored` has, and the tree `known` lacks."""
    if stored == known:
        return
    if type(stored) is list and type(known) is list:
        for index, (item, known_item) in enumerate(zip(_in_order_of(known, stored), known, strict=True)):
            yield from unknown_fields(item, known_item, (*path, index))
    elif type(stored) is dict and type(known) is dict:
        for name, value in stored.items():
            if name not in known:
                yield UnknownField((*path, name), known)
            elif type(value) not in SCALARS:
                yield from unknown_fields(value, known[name], (*path, name))


def _paired_objects(after: Any, merged: Any) -> Iterator[tuple[dict[str, Any], dict[str, Any]]]:
    """Yields each dict in `after`, with the dict at the same path in `merged`."""
    if type(after) is dict:
        yield after, merged
    for name, part in after.items() if type(after) is dict else enumerate(after):
        if type(part) in (dict, list):
            yield from _paired_objects(part, merged[name])
