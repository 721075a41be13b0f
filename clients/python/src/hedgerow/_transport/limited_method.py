"""A method whose calls may have only a few requests of their own."""

import asyncio
from collections.abc import Awaitable, Callable, Mapping

from .service import Service


class LimitedMethod[Request, Response]:
    """Sends a call as its own method if `turns` has a free turn, and otherwise returns `busy` at once.

    While no turn is free, the calls leave in batches, also in a batch of one. A call that left the queue to wait for a
    turn would not count as in flight. The queue would look idle, and send each later call alone too.
    """

    def __init__(self, method: Callable[..., Awaitable[Response]], turns: asyncio.Semaphore, busy: Response) -> None:
        self.__name__ = method.__name__
        self._method = method
        self._turns = turns
        self._busy = busy

    @property
    def is_busy(self) -> bool:
        return self._turns.locked()

    async def __call__(
        self, service: Service, request: Request, /, *, headers: Mapping[str, str], timeout_ms: int | None
    ) -> Response:
        if self.is_busy:
            return self._busy
        async with self._turns:
            return await self._method(service, request, headers=headers, timeout_ms=timeout_ms)
