"""`contextmanager` and `asynccontextmanager`, with an error that names the fix if a result is entered twice."""

from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import AbstractAsyncContextManager, AbstractContextManager, asynccontextmanager, contextmanager
from functools import wraps
from typing import Any


class _SingleUse[Manager]:
    def __init__(self, method: str, manager: Manager) -> None:
        self._method, self._manager = method, manager
        self._unused = [manager]  # pop() is atomic, so one of several threads gets it

    def _take(self) -> Manager:
        try:
            return self._unused.pop()
        except IndexError:
            problem = f"the result of {self._method}() is for one `with` block"
            raise RuntimeError(f"{problem}: call cluster.{self._method}(...) in each `with` statement") from None


class _Block[Value](_SingleUse[AbstractContextManager[Value]]):
    def __enter__(self) -> Value:
        return self._take().__enter__()

    def __exit__(self, *failure: Any) -> None:
        self._manager.__exit__(*failure)


class _AsyncBlock[Value](_SingleUse[AbstractAsyncContextManager[Value]]):
    async def __aenter__(self) -> Value:
        return await self._take().__aenter__()

    async def __aexit__(self, *failure: Any) -> None:
        await self._manager.__aexit__(*failure)


def single_use[**Arguments, Value](
    method: Callable[Arguments, Iterator[Value]],
) -> Callable[Arguments, AbstractContextManager[Value, None]]:
    """Decorates a generator method, which must not suppress an error of the block."""
    create = contextmanager(method)

    @wraps(method)
    def call(*arguments: Arguments.args, **options: Arguments.kwargs) -> _Block[Value]:
        return _Block(method.__name__, create(*arguments, **options))

    return call


def async_single_use[**Arguments, Value](
    method: Callable[Arguments, AsyncIterator[Value]],
) -> Callable[Arguments, AbstractAsyncContextManager[Value, None]]:
    """Decorates a generator method, which must not suppress an error of the block."""
    create = asynccontextmanager(method)

    @wraps(method)
    def call(*arguments: Arguments.args, **options: Arguments.kwargs) -> _AsyncBlock[Value]:
        return _AsyncBlock(method.__name__, create(*arguments, **options))

    return call
