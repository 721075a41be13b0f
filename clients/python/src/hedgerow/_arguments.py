"""Checks of the callers' arguments. They raise TypeError or ValueError before anything is sent."""

import inspect
import math
from collections.abc import AsyncIterable, Iterable
from datetime import datetime, timedelta

Seconds = float | timedelta

_MAX_SECONDS = 3650 * 86_400
"""Ten years. A longer time is probably in another unit."""


def check_type(kind: type, **arguments: object) -> None:
    for name, value in arguments.items():
        if not isinstance(value, kind) or (kind is int and isinstance(value, bool)):
            wanted = "an int" if kind is int else f"a {kind.__name__}"
            fix = "convert it, as with json.dumps() or decode()" if name == "value" else f"pass {wanted}"
            raise TypeError(f"{name} is {type(value).__name__}, not {kind.__name__}: {fix}")


def check_text(**arguments: str) -> None:
    """Checks that each argument is a str, and not empty."""
    check_type(str, **arguments)
    for name, value in arguments.items():
        if not value:
            raise ValueError(f"{name} is empty: pass at least one character")


def check_count(minimum: int, **arguments: int) -> None:
    check_type(int, **arguments)
    for name, value in arguments.items():
        if not minimum <= value < 2**32:
            raise ValueError(f"{name} is {value}: pass {minimum} to {2**32 - 1}")


def check_aware(**arguments: datetime) -> None:
    check_type(datetime, **arguments)
    for name, value in arguments.items():
        if value.utcoffset() is None:
            raise ValueError(f"{name} is a naive datetime: pass one with a tzinfo, such as datetime.UTC")


def check_callable(**arguments: object) -> None:
    for name, value in arguments.items():
        if not callable(value):
            raise TypeError(f"{name} is {type(value).__name__}: pass the function itself, without calling it")
        if inspect.isgeneratorfunction(value) or inspect.isasyncgenfunction(value):
            raise TypeError(f"{name} is a generator function, so its body would not run: pass one without yield")


def check_optional_callable(**arguments: object) -> None:
    check_callable(**{name: value for name, value in arguments.items() if value is not None})


def check_background(background: bool, **waits: Seconds | None) -> None:
    check_type(bool, background=background)
    for name, wait in waits.items():
        if background and wait is not None:
            raise ValueError(f"{name} has no effect with background=True, which returns at once: remove one of them")


def seconds_of(name: str, value: Seconds, minimum: float = 0.001, maximum: float = _MAX_SECONDS) -> float:
    if isinstance(value, bool) or not isinstance(value, int | float | timedelta):
        raise TypeError(f"{name} is {type(value).__name__}: pass seconds as a number, or a timedelta")
    seconds = value.total_seconds() if isinstance(value, timedelta) else value
    if math.isnan(seconds) or not minimum <= seconds <= maximum:
        raise ValueError(f"{name} is {seconds} seconds: pass {minimum} to {maximum}")
    return seconds


def texts_of(name: str, values: Iterable[str]) -> list[str]:
    if isinstance(values, str | bytes) or not isinstance(values, Iterable):
        raise TypeError(f"{name} is {type(values).__name__}: pass a list of str")
    texts = list(values)
    for text in texts:
        check_type(str, **{f"an item of {name}": text})
    return texts


def check_items(name: str, items: object, *, allows_async: bool) -> None:
    """Checks an iterable of records or messages. A single one would be taken apart."""
    kind = type(items).__name__
    if isinstance(items, str | bytes | bytearray | memoryview) or not isinstance(items, Iterable | AsyncIterable):
        raise TypeError(f"{name} is {kind}: use an iterable of bytes or str, such as a list or a generator")
    if not allows_async and not isinstance(items, Iterable):
        raise TypeError(f"{name} is {kind}: use a plain iterable, or the client for asyncio")


def bytes_of(data: bytes | str, name: str = "data") -> bytes:
    if isinstance(data, str):
        return data.encode()
    if not isinstance(data, bytes | bytearray | memoryview):
        raise TypeError(f"{name} is {type(data).__name__}: pass bytes or str, as from json.dumps()")
    return bytes(data)
