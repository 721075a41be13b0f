"""Keeps the result of `owned` from dropping a write's fence."""

from collections.abc import Callable
from functools import wraps


def refusing_none_fence[**Arguments, Result](write: Callable[Arguments, Result]) -> Callable[Arguments, Result]:
    """`owned` returns None without the key. As a fence, that would let a former owner write."""

    @wraps(write)
    def checked(*args: Arguments.args, **kwargs: Arguments.kwargs) -> Result:
        if "fence" in kwargs and kwargs["fence"] is None:
            raise TypeError("fence is None, as from owned() without the key: test it first, or omit fence")
        return write(*args, **kwargs)

    return checked
