"""Finds the values that pydantic has converted from another type, as it does without `strict=True`."""

import re
from collections.abc import Mapping, Set
from contextlib import suppress
from datetime import date, datetime, time, timedelta
from enum import Enum
from functools import reduce
from operator import getitem
from typing import Any

from .alterations import Alteration, added_midnight, is_date_alone, replaced_member
from .json_text import dump_tree
from .parts import Part

_FIX = "give a value of the field's type, and declare the model with strict=True to refuse others"
_SECONDS_FIX = 'send a text such as "PT1M30S", since a Duration of Go counts nanoseconds'
_NUMBER = re.compile(r"[-+]?[\d.]+")


def conversion_of(part: Part, written: object) -> Alteration | None:
    """Returns a description for a warning if pydantic has converted this part of a model, as "3" to 3, and else None.

    `written` is the JSON of the whole model, encoded again. If it has the part in the same form in which the part
    arrived, the model converts in both directions on purpose, and None is returned.
    """
    found = _replaced_member_of(part) or _suspected_conversion(part)
    if found is None or _is_written_alike(part, written):
        return None
    return found._replace(subject=part.field, is_conversion=True)


def _replaced_member_of(part: Part) -> Alteration | None:
    """Finds an unknown value that an enum has replaced with a member, also in a set or among a dict's keys."""
    is_collection = isinstance(part.value, Set | Mapping) and type(part.tree) in (list, dict)
    members, trees = (list(part.value), part.tree) if is_collection else ([part.value], [part.tree])
    if len(set(map(type, members))) != 1 or not isinstance(example := members[0], Enum):
        return None
    for tree in trees:
        # The enum itself may refuse a value that one of the model's validators has converted.
        with suppress(ValueError):
            if type(tree) is type(example.value) and (member := type(example)(tree)).value != tree:
                return replaced_member(tree, member)
    return None


def _suspected_conversion(part: Part) -> Alteration | None:
    value, tree = part.value, part.tree
    if isinstance(value, timedelta) and type(tree) in (int, float):
        return Alteration(tree, (), "is a number, which pydantic reads as seconds", _SECONDS_FIX) if tree else None
    if isinstance(value, Set) and type(tree) is list:
        kinds = set(map(_json_kind_of, value))
        is_kept = None in kinds or kinds.issuperset(map(_json_kind_of, tree))
        return None if is_kept else Alteration(tree, (), "has an item that pydantic converts", _FIX)
    kind, given = _json_kind_of(value), _json_kind_of(tree)
    if kind is None or given is None:
        return None
    if kind is not given or (isinstance(value, date) and _NUMBER.fullmatch(tree)):
        return Alteration(
            tree, (), f"is {type(tree).__name__}, which pydantic converts to {type(value).__name__}", _FIX
        )
    return added_midnight(tree) if isinstance(value, datetime) and is_date_alone(tree) else None


def _json_kind_of(value: object) -> type | None:
    """Returns the value's kind in JSON: bool, float for any number, or str.

    Returns None for a container, and for a class with several forms in JSON, such as Decimal.
    """
    if isinstance(value, bool):
        return bool
    if isinstance(value, int | float):
        return float
    return str if isinstance(value, str | date | time | timedelta) else None


def _is_written_alike(part: Part, written: Any) -> bool:
    try:
        return dump_tree(reduce(getitem, part.path, written)) == dump_tree(part.tree)
    except LookupError, TypeError:  # the model writes the part under another name, or in another structure
        return False
