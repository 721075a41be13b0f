"""Describes alterations: the parts of an actor's argument, result or state that decoding its JSON drops or changes."""

import re
from collections.abc import Collection, Iterable, Iterator
from enum import Enum
from typing import Any, NamedTuple

IGNORES_UNKNOWN_FIELDS = "__hedgerow_ignores_unknown_fields__"
"""The attribute that `@hedgerow.ignore_unknown_fields` sets on a class."""

_MAX_NAME_LENGTH = 100
_NANOSECONDS = re.compile(r":\d\d[.,]\d{6}0*[1-9]")
_DATE = re.compile(r"\d{4}-?(\d\d-?\d\d|W\d\d(-?\d)?)")


class Alteration(NamedTuple):
    tree: object
    """The part of the parsed JSON that was altered, or that has the altered field.

    `path_in` searches for it only when a message needs its path, so decoding need not track paths.
    """
    path: tuple[object, ...]
    """Leads from `tree` to the field."""
    problem: str
    """The text that follows the field's name in a message, such as "loses its nanoseconds"."""
    fix: str
    subject: object = None
    """The names of the class and of its field. Alterations with the same `problem` and `subject` get only one warning.
    """
    is_misspelled: bool = False
    is_loss: bool = False
    """Whether a field is dropped that has a value. An unknown field that is null has none to lose."""
    replaced_value: object = None
    """The unknown value that an enum has replaced with one of its members."""
    is_conversion: bool = False
    """Whether decoding has converted the value, as a date to a datetime.

    Unknown fields and nanoseconds are no conversions, since a write keeps them as they were stored.
    """

    def path_in(self, root: object) -> tuple[object, ...]:
        # The search goes by identity. Equal small integers are one object in Python, so it may find several paths.
        # Prefer a path that has the field's name.
        paths = list(_paths_to(self.tree, root))
        named = (path for path in paths if isinstance(self.subject, tuple) and self.subject[-1] in path)
        return (*next(named, paths[0]), *self.path)


def unknown_field_alterations(
    kind: str, tree: dict[str, Any], unknown: Iterable[str], missing: Collection[str], *, are_ignored: bool = False
) -> Iterator[Alteration]:
    """Yields an alteration for each `unknown` field of `tree`, which the class named `kind` lacks.

    The field counts as misspelled if it resembles one of the class's fields that are `missing` from the tree.
    With `are_ignored`, only misspelled fields count.
    """
    for name in unknown:
        twin = twin_of(name, missing)
        # A name with a leading underscore is another field and no misspelling, as MongoDB's `_id` beside `id`.
        if twin is not None and not name.startswith("_") and not twin.startswith("_"):
            yield misspelling(tree, name, twin)._replace(subject=(kind, twin))
        elif not are_ignored:
            problem = f"is dropped, since {kind} lacks it"
            fix = "correct its name, or add it to the type"
            yield Alteration(tree, (name,), problem, fix, (kind, name), is_loss=tree[name] is not None)


def ignores_unknown_fields(kind: object) -> bool:
    """Whether the class says that it takes unknown fields. Pydantic's default for `extra` does not say so."""
    config = getattr(kind, "model_config", None) or getattr(kind, "__pydantic_config__", None) or {}
    return getattr(kind, IGNORES_UNKNOWN_FIELDS, False) or config.get("extra") == "ignore"


def add_subject(alterations: list[Alteration], subject: object) -> None:
    """Sets `subject` on the trailing alterations that have none. They belong to the field that was just decoded."""
    for index in reversed(range(len(alterations))):
        if alterations[index].subject is not None:
            return
        alterations[index] = alterations[index]._replace(subject=subject)


def misspelling(tree: object, unknown: str, missing: str) -> Alteration:
    problem = f"is missing, and {unknown[:_MAX_NAME_LENGTH]!r} is unknown"
    fix = f'spell both alike, in Go with the tag json:"{missing}"'
    return Alteration(tree, (missing,), problem, fix, is_misspelled=True)


def twin_of(name: str, others: Iterable[str]) -> str | None:
    """The first other name that equals `name` but for case, `_` and `-`."""
    letters = _letters_of(name)
    return next((other for other in others if _letters_of(other) == letters), None)


def has_nanoseconds(time: str) -> bool:
    """Whether the time's text has digits beyond microseconds. Go writes them, and Python's times cannot hold them."""
    return _NANOSECONDS.search(time) is not None


def lost_nanoseconds(time: str) -> Alteration:
    return Alteration(time, (), "loses its nanoseconds", "send whole microseconds, in Go with Truncate")


def is_date_alone(time: str) -> bool:
    return _DATE.fullmatch(time) is not None


def added_midnight(time: str) -> Alteration:
    problem = "is a date without a time, and becomes a datetime at midnight"
    return Alteration(time, (), problem, "give a time with its offset, or declare it as date", is_conversion=True)


def replaced_member(tree: object, member: Enum) -> Alteration:
    """The alteration for an unknown value that an enum's `_missing_` has replaced with `member`.

    The value appears only in the fix. Warnings are told apart by their problem, so each new value would otherwise log
    another.
    """
    fix = f"add {tree!r:.{_MAX_NAME_LENGTH}} to the enum, or it becomes {member.value!r}"
    problem = f"has a value that {type(member).__name__} lacks"
    return Alteration(tree, (), problem, fix, replaced_value=tree, is_conversion=True)


def path_of(part: object, root: object) -> tuple[object, ...]:
    """The path of a dict or list in the tree `root`."""
    return next(_paths_to(part, root), ())


def _letters_of(name: str) -> str:
    return name.casefold().replace("_", "").replace("-", "")


def _paths_to(part: object, tree: object) -> Iterator[tuple[object, ...]]:
    if tree is part:
        yield ()
    elif isinstance(tree, dict | list):
        for name, item in tree.items() if isinstance(tree, dict) else enumerate(tree):
            yield from ((name, *path) for path in _paths_to(part, item))
