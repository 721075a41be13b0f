"""Keeps the stored fields that a state's type lacks, as those of a newer release of the program."""

import json
from collections import defaultdict, deque
from collections.abc import Callable, Iterator
from difflib import SequenceMatcher
from typing import Any

from .converters import EXACT_INTEGERS, SCALARS

Path = tuple[object, ...]


def with_unknown_fields(stored: Any, before: Any, after: Any, on_lost: Callable[[Path], None], path: Path = ()) -> Any:
    """Returns the tree `after` with the fields that `stored` has and `before` lacks.

    `before` and `after` are the encodings of the state around the handler's call. An item of a list has no identity, so
    it keeps its fields only if it is unchanged. It may have moved.
    """
    if type(stored) is int and type(after) is float and before == after and abs(stored) > EXACT_INTEGERS:
        return stored  # pydantic rounds a large integer for a field of the type float
    if stored == before or not type(stored) is type(before) is type(after):
        return after
    if type(after) is list:
        return _merge_lists(stored, before, after, on_lost, path)
    if type(after) is not dict:
        return after
    merged = after.copy()
    for name, value in stored.items():
        if name not in before:
            merged.setdefault(name, value)
        elif name in after:
            merged[name] = with_unknown_fields(value, before[name], after[name], on_lost, (*path, name))
    return merged


def _merge_lists(
    stored: list[Any], before: list[Any], after: list[Any], on_lost: Callable[[Path], None], path: Path
) -> list[Any]:
    stored, origins = _in_order_of(before, stored), _origins_of(before, after)
    if len(origins) < len(after):  # otherwise the step has only removed items
        for old in set(range(len(before))).difference(origins.values()):
            for field in unknown_fields(stored[old], before[old], (*path, old)):
                on_lost(field)
    merged = after.copy()
    for new, old in origins.items():
        merged[new] = with_unknown_fields(stored[old], before[old], after[new], on_lost, (*path, old))
    return merged


def _in_order_of(before: list[Any], stored: list[Any]) -> list[Any]:
    """The stored form of each item. A constructor or validator may have sorted the list, or changed its length."""
    objects = [item for item in (*before, *stored) if type(item) is dict]
    names = [name for name in objects[0] if all(_is_scalar(item, name) for item in objects)] if objects else []

    def scalars_of(items: list[Any]) -> list[Any]:
        return [[item[name] for name in names] if type(item) is dict else None for item in items]

    origins = _origins_of(scalars_of(stored), scalars_of(before))
    # Decoding may also have changed the spelling of a value, as of a time. These items have kept their order.
    others = sorted(set(range(len(stored))).difference(origins.values()), reverse=True)
    return [
        stored[origins[index]] if index in origins else stored[others.pop()] if len(stored) == len(before) else item
        for index, item in enumerate(before)
    ]


def _is_scalar(item: dict[str, Any], name: str) -> bool:
    return name in item and type(item[name]) in SCALARS


def _origins_of(before: list[Any], after: list[Any]) -> dict[int, int]:
    """The former position of each unchanged item, by its new position. Its neighbors tell equal items apart."""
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


def unknown_fields(stored: Any, known: Any, path: Path = ()) -> Iterator[Path]:
    """The paths that the tree `stored` has, and the tree `known` lacks."""
    if type(stored) is list and type(known) is list:
        for index, (item, known_item) in enumerate(zip(stored, known, strict=False)):
            yield from unknown_fields(item, known_item, (*path, index))
    elif type(stored) is dict and type(known) is dict:
        for name, value in stored.items():
            yield from unknown_fields(value, known[name], (*path, name)) if name in known else [(*path, name)]
