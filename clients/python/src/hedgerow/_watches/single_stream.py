"""A watch or subscription in a request of its own, for an address without feeds."""

import asyncio
from contextlib import aclosing
from typing import Any

from .._errors import HedgerowError
from .._transport.calls import Calls
from .._transport.connection import Connection
from .freshness import StreamFreshness
from .pacer import Pacer
from .stream_attempt import StreamAttempt, StreamEnd, fail_streams, task_error
from .stream_kinds import StreamKind


class SingleStream[Response](StreamAttempt[Response]):
    """A task reads one response ahead of the consumer. The connection holds back the rest."""

    __slots__ = ("_calls", "_taken", "_task")

    def __init__(
        self,
        calls: Calls,
        connection: Connection,
        pacer: Pacer,
        kind: StreamKind[Response],
        request: Any,
        first_timeout: float | None,
    ) -> None:
        super().__init__(connection, pacer, StreamFreshness())
        self._calls = calls
        self._taken = asyncio.Event()
        self._task = calls.start_task(self._read(kind, request, first_timeout))
        self._task.add_done_callback(self._on_done)

    def take(self) -> Response | StreamEnd | None:
        response, self._next = self._next, None
        if response is None:
            return self._end
        self._taken.set()
        return response

    def avoid_feed(self) -> None:
        """A single stream has no feed."""

    def _stop(self) -> None:
        if not self._task.cancelling():  # a second cancellation would interrupt the end of the request
            self._task.cancel()

    async def _read(self, kind: StreamKind[Response], request: Any, first_timeout: float | None) -> None:
        try:
            async with aclosing(self.connection.stream(kind.method, request, first_timeout)) as responses:
                async for response in responses:
                    self._next = kind.convert(response)
                    self._taken.clear()
                    self._wake()
                    await self._taken.wait()
        except HedgerowError as error:
            if self._end is None:
                self.finish(fail_streams(self._calls, self.connection, error))

    def _on_done(self, task: asyncio.Task[None]) -> None:
        if self._end is None:
            self.finish(StreamEnd(task_error(self.connection.address, task)))
