"""Converts between JSON texts and trees, and describes a value that does not fit its type.

A tree is parsed JSON: nested dicts, lists and scalars.
"""

import json
import math
from collections.abc import Sequence
from itertools import accumulate
from typing import Any, NoReturn

from .converters import MisfitError

Path = tuple[object, ...]

MAX_LEVELS = 100
"""Maximum levels of objects and arrays in a state, argument or result. The other clients have the same number."""
TOO_DEEP = f"is nested too deeply, the limit is {MAX_LEVELS} levels"
DEPTH_FIX = "use fewer levels"

_NO_STRUCTURE = bytes(set(range(256)).difference(b'"[]{}'))
_LEVEL_STEPS = {ord("["): 1, ord("{"): 1, ord("]"): -1, ord("}"): -1}

_MAX_PATH_LENGTH = 100
"""Maximum characters of a field's path in an error. The keys of a dict may be long."""

dump_tree = json.JSONEncoder(ensure_ascii=False, check_circular=False, allow_nan=False, separators=(",", ":")).encode
"""Writes compact JSON, and raises ValueError for NaN and infinity.

It skips the check for cycles, since a value with a cycle has already raised RecursionError when its tree was built.
"""


def _refuse_constant(_: str) -> NoReturn:
    raise ValueError("JSON has no NaN and no infinity")


_DECODER = json.JSONDecoder(parse_constant=_refuse_constant)
parse_tree = _DECODER.decode
"""Parses JSON. Raises ValueError, also for NaN and Infinity, which `json.loads` would accept."""


def check_depth(text: str, outer_levels: int = 0) -> None:
    """Raises `MisfitError` for JSON with too many levels."""
    if is_too_deep(text, outer_levels):
        raise MisfitError(TOO_DEEP, fix=DEPTH_FIX)


def is_too_deep(text: str, outer_levels: int = 0) -> bool:
    """Whether JSON has too many levels. `outer_levels` lie around the values, as in a call."""
    limit = MAX_LEVELS + outer_levels
    if len(text) <= limit or text.count("[") + text.count("{") <= limit:
        return False
    # A loop over the characters would be slower than the parser, so each of these steps runs in C.
    unescaped = text.encode(errors="replace").replace(b"\\\\", b"").replace(b'\\"', b"")
    brackets = b"".join(unescaped.translate(None, _NO_STRUCTURE).replace(b'""', b"").split(b'"')[::2])
    return limit + 1 in accumulate(map(_LEVEL_STEPS.__getitem__, brackets))


def parse_first_tree(text: str) -> tuple[Any, str]:
    """Returns the first JSON value of the text, and the rest. Raises ValueError."""
    text = text.strip()
    tree, end = _DECODER.raw_decode(text)
    return tree, text[end:]


def parse_object(text: str) -> dict[str, Any]:
    """Raises `MisfitError` unless the text is a JSON object, and RecursionError if it is too deep to parse."""
    try:
        tree = parse_tree(text)
    except ValueError:
        tree = None
    if not isinstance(tree, dict):
        raise MisfitError("is no JSON object")
    return tree


def text_of(tree: object, stored: str | None = None) -> str:
    """Returns the tree's JSON. Raises `MisfitError` for a value that JSON or UTF-8 cannot hold, or that is too deep.

    `stored` is the state that the tree replaces. If the last release has stored it with more levels, its actor must go
    on, so the limit does not apply.
    """
    try:
        text = dump_tree(tree)
        if not text.isascii():
            text.encode()
    except ValueError:
        _check_scalars(tree)
        raise MisfitError("has an integer with too many digits") from None
    if is_too_deep(text) and not is_too_deep(stored or ""):
        raise MisfitError(TOO_DEEP, fix=DEPTH_FIX)
    return text


def _check_scalars(tree: object, path: Path = ()) -> None:
    """Raises `MisfitError`, with the path, for the first number or string that JSON or UTF-8 cannot hold."""
    if isinstance(tree, float) and not math.isfinite(tree):
        raise MisfitError("is NaN or infinite, which JSON lacks", *path)
    if isinstance(tree, str) and tree.encode(errors="replace").decode() != tree:
        raise MisfitError("has a lone surrogate, which UTF-8 lacks", *path)
    if isinstance(tree, dict | list):
        for name, item in tree.items() if isinstance(tree, dict) else enumerate(tree):
            _check_scalars(name, path)
            _check_scalars(item, (*path, name))


def name_of(path: Sequence[object]) -> str:
    return repr(".".join(map(str, path))[:_MAX_PATH_LENGTH])


def fix_of(error: MisfitError | RecursionError, usual: str) -> str:
    return (error.fix or usual) if isinstance(error, MisfitError) else DEPTH_FIX


def describe(error: MisfitError | RecursionError, whole: str | None = None) -> str:
    """A clause such as "the field 'bids.0' is None, not Bid". `whole` names the value that has the field."""
    if isinstance(error, RecursionError):
        return f"{whole or 'it'} contains itself, or {TOO_DEEP}"
    if not error.path:
        return f"{whole or 'it'} {error.problem}"
    return f"the field {name_of(error.path)}{f' of {whole}' if whole else ''} {error.problem}"
