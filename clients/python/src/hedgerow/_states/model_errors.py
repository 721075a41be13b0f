"""Chooses one of the errors of a pydantic model's validation. They quote values, so only their types are passed on."""

from collections.abc import Callable
from typing import Any, NamedTuple

from .alterations import twin_of
from .converters import MisfitError
from .json_text import Path
from .record_converters import misspelling_error

_CONTAINER_CHECKS = {f"{kind}_type" for kind in ("list", "tuple", "set", "frozen_set", "dict", "model", "dataclass")}


class _Check(NamedTuple):
    type: str
    path: Path
    member: Path
    """Pydantic's location up to its last name of a union's member, which is no part of the path."""
    given: object


def model_error(error: ValueError, tree: object) -> MisfitError:
    """`tree` has failed the validation."""
    list_errors: Callable[[], list[Any]] = getattr(error, "errors", list)
    checks = [_check_of(each, tree) for each in list_errors()] or [_Check(type(error).__name__, (), (), None)]
    # A union has the errors of all its members. Those with another tag were not meant.
    others = {each.member for each in checks if each.type == "literal_error" and each.member}
    meant = (each for each in checks if not any(each.member[:end] in others for end in range(len(each.member) + 1)))
    kind, path, _, given = next(meant, checks[0])
    if kind == "missing" and isinstance(given, dict) and (twin := twin_of(str(path[-1]), given)):
        return misspelling_error(twin, *path)
    misfit = MisfitError(f"fails pydantic's check {kind!r}", *path)
    misfit.may_be_nil = given is None and kind in _CONTAINER_CHECKS
    return misfit


def _check_of(error: dict[str, Any], tree: Any) -> _Check:
    location: Path = error["loc"]
    member: Path = ()
    absent = location[-1:] if error["type"] == "missing" else ()
    path: list[object] = []
    for index, name in enumerate(present := location[: len(location) - len(absent)]):
        if _has(tree, name):
            tree = tree[name]
            path.append(name)
        elif type(tree) is dict and not absent and not any(_has(tree, each) for each in present[index + 1 :]):
            path += present[index:]  # a default, or a field that a validator has added
            break
        else:
            member = location[: index + 1]
    return _Check(error["type"], (*path, *absent), member, error.get("input"))


def _has(tree: Any, name: object) -> bool:
    return name in tree if type(tree) is dict else type(tree) is list and name in range(len(tree))
