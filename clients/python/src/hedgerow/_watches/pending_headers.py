"""The headers of a watch's next stream, while a thread calls the token function."""

import asyncio
from collections.abc import Mapping

from .._errors import HedgerowError, closed_error
from .._transport.calls import Calls
from .._transport.connection import Connection
from .pacer import Pacer


class PendingHeaders:
    def __init__(self, calls: Calls, connection: Connection) -> None:
        self._outcome: Mapping[str, str] | HedgerowError = closed_error()  # stays if the close cancels the task
        self._task = calls.start_task(self._read(connection, calls.timeout))

    @property
    def is_done(self) -> bool:
        return self._task.done()

    def wait(self, pacer: Pacer) -> asyncio.Future[None]:
        waiter = pacer.loop.create_future()
        self._task.add_done_callback(lambda _: pacer.wake(waiter))
        return waiter

    def result(self) -> Mapping[str, str]:
        if isinstance(self._outcome, HedgerowError):
            raise self._outcome
        return self._outcome

    async def _read(self, connection: Connection, timeout: float) -> None:
        try:
            self._outcome = await connection.read_headers(timeout)
        except HedgerowError as error:
            self._outcome = error
