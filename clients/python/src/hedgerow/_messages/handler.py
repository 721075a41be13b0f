"""The handler's side of a stream, in an attached process."""

import asyncio
import inspect
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from typing import Any

from .._arguments import check_items
from .._batches.inbox import Inbox
from .._batches.iterators import AsyncStream, Stream
from .._errors import HedgerowError
from .._runtime.loop_thread import LoopThread
from .._runtime.signal import Signal
from .._transport.calls import Calls
from .channel import AsyncMessages, Channel, Messages, messages_of

StreamReplies = Messages | None
AsyncStreamReplies = AsyncMessages | Awaitable[AsyncMessages | None] | None


@dataclass(frozen=True)
class DeliveredStream:
    calls: Calls
    id: str
    max_message_bytes: int
    batch_bytes: int
    lost: Signal
    abort: Callable[[HedgerowError], None]
    """Sets `lost`, and interrupts the handler."""


def check_stream_handlers(*, is_async: bool, **handlers: object) -> None:
    for name, handler in handlers.items():
        if not callable(handler):
            raise TypeError(f"{name} is {type(handler).__name__}: pass the function itself, without calling it")
        if is_async and inspect.isgeneratorfunction(handler):
            raise TypeError(f"{name} is a plain generator, which blocks the loop: use async def, or hedgerow.attach()")
        if not is_async and (inspect.iscoroutinefunction(handler) or inspect.isasyncgenfunction(handler)):
            raise TypeError(f"{name} is an async function: pass a plain one, or use hedgerow.attach_async()")


def serve_blocking(
    handler: Callable[[Stream[bytes], Any], StreamReplies], loop: LoopThread, stream: DeliveredStream, context: object
) -> None:
    """Runs a handler on the calling thread, and returns when the node has its replies."""
    served = loop.run_function(lambda: _ServedStream(stream))
    try:
        if (replies := handler(Stream(loop, served.channel.inbox), context)) is not None:
            check_items("the handler's result", replies, allows_async=False)
            served.channel.send_all_blocking(replies, loop)
    finally:
        loop.run(served.finish())
    served.raise_failure()


async def serve(
    handler: Callable[[AsyncStream[bytes], Any], AsyncStreamReplies], stream: DeliveredStream, context: object
) -> None:
    """The same for a task."""
    served = _ServedStream(stream)
    try:
        result = handler(AsyncStream(served.channel.inbox), context)
        if (replies := await result if isinstance(result, Awaitable) else result) is not None:
            check_items("the handler's result", replies, allows_async=True)
            await served.channel.send_all(replies)
    finally:
        await served.finish()
    served.raise_failure()


class _ServedStream:
    """Reads and writes in the background, until `finish`."""

    def __init__(self, stream: DeliveredStream) -> None:
        inbox = Inbox[bytes]()
        self.channel = Channel(
            stream.calls,
            stream.id,
            stream.max_message_bytes,
            inbox,
            messages_of,
            is_sender=False,
            batch_bytes=stream.batch_bytes,
        )
        self._lost, self._abort = stream.lost, stream.abort
        self._failure: HedgerowError | None = None
        self._reading = stream.calls.start_task(self._read())
        self._writing = stream.calls.start_task(self._write())
        self._lost.add_listener(self._on_lost)
        self._on_lost()

    async def finish(self) -> None:
        """Writes the remaining replies, unless the stream has failed."""
        self.channel.end_input()
        try:
            await asyncio.wait([self._writing])
        finally:
            self._lost.remove_listener(self._on_lost)
            self._reading.cancel()
            self._writing.cancel()
            self.channel.inbox.abort(HedgerowError("canceled", "the stream has ended with its handler"))
        if self._failure is None and self._writing.cancelled():
            self._failure = HedgerowError("canceled", "the task that writes the replies was canceled")
        if self._failure is not None:
            self._lost.abort(self._failure)

    def raise_failure(self) -> None:
        """A handler may return half done at a failure, and its stream must not look complete."""
        if failure := self._failure or self._lost.reason:
            raise failure

    async def _read(self) -> None:
        async with self.channel.inbox.filling():
            try:
                await self.channel.read()
            except HedgerowError as error:
                self._fail(error)

    async def _write(self) -> None:
        try:
            if not await self.channel.write():
                self._fail(HedgerowError("canceled", "the sender takes no more replies"))
        except HedgerowError as error:
            self._fail(error)

    def _on_lost(self) -> None:
        if (reason := self._lost.reason) and reason is not self._failure:  # that one follows the unread messages
            self.channel.inbox.abort(reason)
            self._fail(reason)

    def _fail(self, error: HedgerowError) -> None:
        self._failure = self._failure or error
        self.channel.inbox.fail(error)
        self.channel.drop_input()
        self._writing.cancel()
        self._abort(self._failure)
