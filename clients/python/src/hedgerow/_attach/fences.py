"""Keeps the result of `owned` from dropping a write's fence."""

from collections.abc import Callable
from functools import wraps
from typing import ParamSpec, TypeVar

_Arguments = ParamSpec("_Arguments")
_Result = TypeVar("_Result")


def refusing_none_fence(write: Callable[_Arguments, _Result]) -> Callable[_Arguments, _Result]:
    """`owned` returns None without the key. As a fence, that would let a former owner write."""

    @wraps(write)
    def checked(*args: _Arguments.args, **kwargs: _Arguments.kwargs) -> _Result:
        if "fence" in kwargs and kwargs["fence"] is None:
            raise TypeError("fence is None, as from owned() without the key: test it first, or omit fence")
        return write(*args, **kwargs)

    return checked
