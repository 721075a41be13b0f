"""Finds the stored fields that a state's type lacks, and pairs the items of a list before and after a step.

This module compares three trees of parsed JSON: `stored` is from the database, `before` encodes the state as the
handler got it, and `after` encodes it as the handler left it. An unknown field is in `stored` but not in `before`.
"""

import json
from collections import Counter, defaultdict, deque
from collections.abc import Collection, Iterator, Mapping
from difflib import SequenceMatcher
from typing import Any, NamedTuple

from .converters import SCALARS, is_model
from .json_text import Path

Objects = dict[int, object]
"""Maps the `id` of each dict and list in `before` or `after` to the object of the state from which it was encoded."""


def objects_of(value: Any, tree: Any) -> Iterator[tuple[int, object]]:
    """Yields the `id` of each dict and list in `tree`, with the part of `value` from which it was encoded."""
    if type(tree) is dict and value is not None:
        parts = value.values() if isinstance(value, Mapping) else _attributes_of(value, tree)
        trees = list(tree.values())
    elif type(tree) is list and isinstance(value, list | tuple):
        parts, trees = list(value), tree
    else:
        return
    yield id(tree), value
    for part, part_tree in zip(parts, trees, strict=False):
        if type(part_tree) not in SCALARS:
            yield from objects_of(part, part_tree)


def _attributes_of(record: Any, names: Collection[str]) -> list[object]:
    """Looks attributes up by their JSON names, which in pydantic may be aliases."""
    fields = type(record).model_fields if is_model(type(record)) else getattr(record, "__pydantic_fields__", {})
    by_alias = {field.serialization_alias: name for name, field in fields.items()}
    return [getattr(record, by_alias.get(name, name), None) for name in names]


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


def certain_origins(stored: list[Any], before: list[Any], after: list[Any]) -> dict[int, int]:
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


def in_order_of(before: list[Any], stored: list[Any]) -> list[Any]:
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
        for index, (item, known_item) in enumerate(zip(in_order_of(known, stored), known, strict=True)):
            yield from unknown_fields(item, known_item, (*path, index))
    elif type(stored) is dict and type(known) is dict:
        for name, value in stored.items():
            if name not in known:
                yield UnknownField((*path, name), known)
            elif type(value) not in SCALARS:
                yield from unknown_fields(value, known[name], (*path, name))


def with_only(names: Collection[object], merged: Any, after: Any) -> Any:
    """Returns `merged` without its unknown fields, except those with these names."""
    if type(merged) is list and type(after) is list:
        return [with_only(names, *pair) for pair in zip(merged, after, strict=True)]
    if type(merged) is dict and type(after) is dict:
        kept = {name: part for name, part in merged.items() if name in after or name in names}
        return {name: with_only(names, part, after.get(name)) for name, part in kept.items()}
    return merged
