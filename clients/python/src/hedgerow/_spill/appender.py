"""The loop's side of a writer: it sends the batches, each exactly once."""

import asyncio
import weakref
from contextlib import suppress

from .._batches.byte_batch import BatchBuffer, invalid_response_error
from .._errors import HedgerowError, closed_error
from .._gen.hedgerow.v1 import hedgerow_pb as pb
from .._log import logger
from .._runtime.clock import now
from .._runtime.timers import sleep
from .._runtime.wakeup import call_on_loop
from .._transport.retry_rules import lacks_route
from .._transport.service import Service
from .remote_store import RemoteStore


class Appender:
    """One batch is in flight, or has failed, while `buffer` fills.

    Tasks of its own send and close, and the program's calls only wait for them. So canceling a call changes nothing.
    """

    def __init__(self, store: RemoteStore) -> None:
        store.fork_guard.check()
        store.closed.raise_if_set()
        store.calls.closing.raise_if_set()
        self.buffer = BatchBuffer(store.max_record_bytes)
        self._has_ended = False
        self._loop = asyncio.get_running_loop()
        self._store = store
        self._number = 0
        """The node's number of this writer. 0 before the first call."""
        self._stored = 0
        """Number of the records that the node has confirmed."""
        self._batch, self._batch_length = pb.ByteBatch(), 0
        """The records that have left the buffer, and are not confirmed. They never change."""
        self._called_at = now()
        self._sending = store.calls.start_task(self._send())
        """The task of the last request. The first gets the writer's number."""
        self._failure: HedgerowError | None = None
        """The error of the last request."""
        self._must_report = False
        """Whether the next call of the program gets `_failure`, instead of sending the batch again."""
        self._closing: asyncio.Task[None] | None = None
        self._close_error: HedgerowError | None = None
        self._close_callers = 0
        self._keeping_alive = store.calls.start_task(self._keep_alive())
        self._keeping_alive.add_done_callback(self._warn_if_stranded)
        store.flushes[self.flush_for_read] = None
        store.closed.add_listener(self._end)
        store.calls.closing.add_listener(self._start_close)

    def close_with(self, writer: object) -> None:
        """Closes in the background when the program drops its writer, as a file does."""
        weakref.finalize(writer, call_on_loop, self._loop, self._on_dropped).atexit = False

    def add_without_gil(self, record: bytes) -> bool:
        """`buffer.add` for a thread that the writer's last flush can overtake. Any thread may call it."""
        is_added = self.buffer.add(record)
        if is_added and self.buffer.is_closed:
            problem = "the writer has closed during this append, and the store may lack the record"
            raise HedgerowError("outcome_unknown", f"{problem}: close the writer after its threads have ended")
        return is_added

    async def make_space(self, size: int) -> None:
        """Called when the buffer has refused a record of this size. Raises if it will never take the record."""
        self._check_open()
        if size > (limit := self._store.max_record_bytes):
            fix = "split it, or raise the store's limits"
            raise HedgerowError("too_large", f"the record has {size} bytes, and the store takes {limit}: {fix}")
        while not self.buffer.has_space(size):
            if self._batch_length:
                await self._finish_batch()
            else:
                self._start_sending(must_report=True)
                await asyncio.sleep(0)  # the request leaves before the program fills the buffer again
            self._check_open()

    async def flush_open(self) -> None:
        self._check_open()
        await self.flush()

    async def flush_for_read(self) -> None:
        """Its error says how to read without this writer's records."""
        try:
            await self.flush()
        except HedgerowError as cause:
            if cause.code in ("not_found", "stopped", "canceled"):  # closing the writer would not help
                raise
            problem = f"a read of the spill store {self._store.name!r} cannot flush an open writer ({cause.message})"
            fix = f"close the writer, which drops its {_records_text(self._unstored)}, and then read"
            error = HedgerowError(cause.code, f"{problem}: {fix}")
            error.lost = cause.lost
            raise error from None

    async def flush(self) -> None:
        """Stores the records that were appended until now."""
        target = self._stored + self._unstored
        while self._stored < target:
            if self._has_ended:  # without these records
                self._check_open()
            await self._finish_batch()

    async def close(self) -> None:
        """Waits for the end. `raise_close_error` has its outcome."""
        if not self._has_ended:
            self._store.fork_guard.check()
            self._close_callers += 1
            try:
                await asyncio.wait([self._start_close()])
            finally:
                self._close_callers -= 1

    def raise_close_error(self) -> None:
        """Raises once. Any thread may call it."""
        error, self._close_error = self._close_error, None
        if error is not None:
            raise error

    def _check_open(self) -> None:
        self._store.fork_guard.check()
        if self.buffer.is_closed:
            self._store.closed.raise_if_set()
            self._store.calls.closing.raise_if_set()
            raise HedgerowError("not_found", "the writer is closed: create another with writer()")

    @property
    def _unstored(self) -> int:
        return self._batch_length + len(self.buffer)

    async def _finish_batch(self) -> None:
        """Waits for the batch in flight, or else sends one. Raises its error."""
        if not self._sending.done() or not (self._batch_length and self._must_report and self._failure):
            await asyncio.wait([self._start_sending(must_report=False)])
        if self._failure is not None:
            self._must_report = False
            self._store.closed.raise_if_set()
            raise self._failure.copy()

    def _start_sending(self, *, must_report: bool) -> asyncio.Task[None]:
        """Sends the failed batch again, or the next one. A task in progress sends it after its own request."""
        if not self._batch_length:
            self._batch, self._batch_length = self.buffer.take()
            self._must_report = must_report
        if self._sending.done():
            self._sending = self._store.calls.start_task(self._send())
        return self._sending

    async def _send(self) -> None:
        try:
            await self._send_request()
            while self._batch_length:
                await self._send_request()
            self._failure = None
        except HedgerowError as error:
            self._failure = error
        except BaseException:
            self._failure = closed_error()
            raise
        finally:
            self._called_at = now()

    async def _send_request(self) -> None:
        """A writer without a number may send no records."""
        request = pb.SpillAppendRequest(handle=self._store.handle, writer=self._number, first=self._stored)
        length = self._batch_length if self._number else 0
        if length:
            request.records = self._batch
        response = await self._store.move_records(Service.spill_append, request)
        self._number = self._number or response.writer
        if not self._number:
            raise invalid_response_error("no number for the writer")
        if length:
            self._stored += length
            self._batch, self._batch_length = pb.ByteBatch(), 0

    async def _keep_alive(self) -> None:
        """Its failures are silent, since the program's next call meets the same error."""
        while self._failure is None or self._failure.code != "not_found" or lacks_route(self._failure):
            if (delay := self._called_at + self._store.keep_alive_interval - now()) > 0:
                await sleep(delay)
            elif not self._sending.done():
                await asyncio.wait([self._sending])
            else:
                await asyncio.wait([self._start_sending(must_report=False)])

    def _warn_if_stranded(self, keeping_alive: asyncio.Task[None]) -> None:
        if keeping_alive.cancelled() and self._closing is None and self._unstored:
            problem = f"the event loop ends while a writer of the spill store {self._store.name!r} has records"
            logger.warning("%s: close the writer, or its client", problem)

    def _on_dropped(self) -> None:
        if not self._has_ended:
            self._start_close()

    def _start_close(self) -> asyncio.Task[None]:
        self.buffer.close()
        if self._closing is None:
            self._closing = self._store.calls.start_awaited_task(self._flush_last())
            self._closing.add_done_callback(self._on_closed)
        return self._closing

    async def _flush_last(self) -> None:
        self._must_report = False  # a failed batch gets a last attempt
        with suppress(HedgerowError):  # `_failure` has it
            await self.flush()

    def _on_closed(self, closing: asyncio.Task[None]) -> None:
        if self._unstored:
            cause = closed_error() if closing.cancelled() or self._failure is None else self._failure
            problem = f"{_records_text(self._unstored)} may be missing in the spill store {self._store.name!r}"
            self._close_error = HedgerowError(cause.code, f"{problem}, since {cause.message}")
            self._close_error.lost = cause.lost
            if not self._close_callers or closing.cancelled():
                logger.warning("a writer has closed: %s", self._close_error)
        self._end()

    def _end(self) -> None:
        self._has_ended = True
        self.buffer.drop()
        self._batch, self._batch_length = pb.ByteBatch(), 0
        self._store.flushes.pop(self.flush_for_read, None)
        self._store.closed.remove_listener(self._end)
        self._store.calls.closing.remove_listener(self._start_close)
        self._keeping_alive.cancel()
        self._sending.cancel()


def _records_text(count: int) -> str:
    return "1 record" if count == 1 else f"{count} records"
