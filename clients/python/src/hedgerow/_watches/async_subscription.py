"""The iterator of a subscription."""

from collections.abc import Generator
from typing import Any, Self

from .._types import TopicMessage
from .async_watch import AsyncWatch


class AsyncSubscription(AsyncWatch[TopicMessage]):
    """The messages of a topic. `async with` or `await` starts it, and returns when a node has confirmed it.

    A read before that raises RuntimeError, and so does a loop or block that begins after the close. A canceled read, as
    by `wait_for`, loses nothing. Two loops at once split the messages.
    """

    def __await__(self) -> Generator[Any, None, Self]:
        return self.__aenter__().__await__()

    async def __aenter__(self) -> Self:
        self._check_not_closed()
        return await super().__aenter__()

    def __aiter__(self) -> Self:
        self._check_not_closed()
        return self

    async def __anext__(self) -> TopicMessage:
        if not self._is_entered:
            raise RuntimeError("no node has confirmed the subscription: use `async with` or `await` on `subscribe`")
        return await super().__anext__()

    def _check_not_closed(self) -> None:
        if self._is_closed and not self._was_until_set():
            raise RuntimeError("the subscription is closed, as after leaving its block: subscribe again")
