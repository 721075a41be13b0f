"""One side of a stream, a sender's or a handler's. WriteStream and ReadStream carry it."""

import itertools
import logging
import math
from collections.abc import AsyncGenerator, AsyncIterable, Awaitable, Callable, Generator, Iterable, Iterator
from weakref import WeakKeyDictionary

from .._arguments import bytes_of
from .._batches.byte_batch import BatchBuffer, items_of, offsets_of
from .._batches.inbox import Inbox
from .._errors import HedgerowError
from .._gen.hedgerow.v1 import hedgerow_pb as pb
from .._log import WARNING_INTERVAL, logger
from .._runtime.clock import now
from .._runtime.loop_thread import LoopThread
from .._runtime.time_slice import TimeSlice
from .._runtime.wakeup import Wakeup
from .._transport.calls import Calls
from .._transport.connection import Method
from .._transport.service import Service
from .idle_streams import NODE_WAIT, idle_streams_of, poll_timeout_of

Messages = Iterable[bytes | str]
AsyncMessages = AsyncIterable[bytes | str] | Messages

_MAX_UNREAD_REPLIES, _MAX_UNREAD_MESSAGES = 16 * 1024 * 1024, 1024 * 1024
"""Bytes at which a sender and a handler stop reading. A sender may send everything before it reads."""
_PART_BYTES = 64
"""The memory of a part besides its batch."""
_MIN_OFFERED_BYTES = 1024 * 1024
"""From this size on, a side offers its first message before it sends it."""
_KEEP_ALIVE_INTERVAL = 2
"""Seconds between the calls of a sender that does not read. A node ends a stream after 10 s without a call."""
_FIRST_READ_TIMEOUT, _NEXT_READ_TIMEOUT = 2, 30
"""Seconds for which unread replies may hold up a send: before the program has taken any, and afterwards."""
_STALL_POLL = 0.25
"""Seconds between two checks whether the program reads. Taking an item notifies no task."""
_KEPT_CODES = ("not_supported", "unauthenticated", "forbidden", "too_large", "invalid_argument")
"""Errors of a call whose cause the program must correct. Any other code could say that nothing was done."""

_warned_at = WeakKeyDictionary[Calls, float]()
"""The time of each client's last warning of a late message."""


def _first_bytes_of(batch: pb.ByteBatch) -> int:
    """The size of the batch's first message; 0 for an empty batch."""
    return max(offsets_of(batch)[1:2], default=0)


def messages_of(part: pb.StreamPart) -> Iterator[bytes]:
    batch = part.messages or pb.ByteBatch()
    return items_of(batch.values, offsets_of(batch))


class Channel[Item]:
    """Sends the program's messages in batches, and puts those of the other side into `inbox`.

    `send_all_blocking` runs on a program's thread, and all else on the loop.
    """

    def __init__(
        self,
        calls: Calls,
        id: str,
        max_message_bytes: int,
        inbox: Inbox[Item],
        convert: Callable[[pb.StreamPart], Iterator[Item]],
        *,
        is_sender: bool,
        batch_bytes: int,
    ) -> None:
        self.inbox = inbox
        self._calls = calls
        self._id = id
        self._max_message_bytes = max_message_bytes
        self._convert = convert
        self._is_sender = is_sender
        self._max_unread = _MAX_UNREAD_REPLIES if is_sender else _MAX_UNREAD_MESSAGES
        self._buffer = BatchBuffer(max_message_bytes)
        self._buffer.follow_advice(batch_bytes)
        self._filled = Wakeup()
        self._is_dropped = False

    def send_all_blocking(self, messages: Messages, loop: LoopThread) -> bool:
        """Returns False if the other side takes no more messages. It then closes a generator, as after an error."""
        add, notify = self._buffer.add, self._filled.notify
        try:
            for message in () if self._is_dropped else messages:
                if type(message) is not bytes:
                    message = bytes_of(message, "a message")
                if not add(message) and not self._add_blocking(message, loop):
                    return False
                notify()
                if self._is_dropped:
                    return False
            return not self._is_dropped
        finally:
            if isinstance(messages, Generator):
                messages.close()

    def _add_blocking(self, message: bytes, loop: LoopThread) -> bool:
        """Called when the buffer has refused the message. Returns False if the buffer is closed."""
        if self._is_dropped:
            self._warn_of_late_message()
        while not self._buffer.is_closed and loop.run(self._make_space(len(message))):
            if self._buffer.add(message):
                return True
        return False

    def _warn_of_late_message(self) -> None:
        """Reports a message that the stream had asked for before it ended. No iterator can take that request back."""
        problem = "a message was dropped, since its source yielded it after the stream had ended"
        fix = "if streams share a source, such as a queue, give each a list of its own"
        if is_due := now() >= _warned_at.get(self._calls, -math.inf) + WARNING_INTERVAL:
            _warned_at[self._calls] = now()
        logger.log(logging.WARNING if is_due else logging.DEBUG, "%s: %s", problem, fix)

    async def send_all(self, messages: AsyncMessages) -> bool:
        """The same for a task."""
        add, notify, time_slice = self._buffer.add, self._filled.notify, TimeSlice()
        source = messages if isinstance(messages, AsyncIterable) else _async_generator_of(messages)
        try:
            async for message in source:
                if type(message) is not bytes:
                    message = bytes_of(message, "a message")
                if self._is_dropped:
                    self._warn_of_late_message()
                while not add(message):
                    if not await self._make_space(len(message)):
                        return False
                notify()
                if now() > time_slice.ends_at:
                    await time_slice.yield_turn()
                if self._is_dropped:
                    return False
            return True
        finally:
            if isinstance(source, AsyncGenerator):
                await source.aclose()

    def end_input(self) -> None:
        """Lets `write` return after the buffered messages. Any thread may call it."""
        self._buffer.close()
        self._filled.notify()

    def drop_input(self) -> None:
        """Ends a send that waits, and refuses later ones."""
        self._is_dropped = True
        self._buffer.drop()
        self.inbox.changed.notify()

    async def write(self) -> bool:
        """Sends batches until the input has ended. Returns False if the other side has not taken them all."""
        buffer, sequence, is_last = self._buffer, 0, False
        while not is_last:
            await self._filled.until(lambda: len(buffer) or buffer.is_closed)
            if self._is_dropped:  # an `end` would make the cut input look complete
                return False
            has_ended = buffer.is_closed
            batch, length = buffer.take()
            self.inbox.changed.notify()
            sequence, is_last = sequence + 1, has_ended and not len(buffer)
            request = pb.WriteStreamRequest(
                stream=self._id, sequence=sequence, messages=batch, end=is_last and self._is_sender, offers=True
            )
            if sequence == 1 and _first_bytes_of(batch) >= _MIN_OFFERED_BYTES:
                await self._offer(batch)
            while length or request.end:
                response = await self._call(Service.write_stream, request)
                if response.closed:
                    is_complete = response.accepted and buffer.is_closed and not len(buffer)
                    self.drop_input()
                    return is_complete
                if response.accepted:
                    buffer.follow_advice(response.batch_bytes)
                    break
                if response.full:
                    await self._offer(batch)
        return True

    async def _offer(self, batch: pb.ByteBatch) -> None:
        """Waits until the node can take the batch."""
        request = pb.ReadStreamRequest(stream=self._id, offered_bytes=max(1, _first_bytes_of(batch)))
        while (await self._call(Service.read_stream, request)).full:
            pass

    async def read(self) -> None:
        """Fills the inbox until the other side has ended. Raises the stream's failure."""
        idle, spent = idle_streams_of(self._calls), 0.0
        try:
            for sequence in itertools.count(1):
                response = await self._read_response(sequence, spent)
                if response.end:
                    return
                if not response.idle:
                    idle.leave(self._id)
                if response.wants_receipt and self._is_inbox_full:
                    await self._call(Service.read_stream, pb.ReadStreamRequest(stream=self._id, received=sequence))
                waited = await idle.wait(self._calls, self._id) if response.idle else 0
                if isinstance(waited, HedgerowError):
                    raise _stream_error(waited)
                spent = waited
        finally:
            idle.leave(self._id)

    async def _read_response(self, sequence: int, spent: float) -> pb.ReadStreamResponse:
        """Waits while the inbox is full, and then adds the messages of the next response."""
        inbox, interval = self.inbox, _KEEP_ALIVE_INTERVAL if self._is_sender else None
        while not await inbox.changed.until(lambda: not self._is_inbox_full, interval):
            await self._call(Service.read_stream, pb.ReadStreamRequest(stream=self._id))
        request = pb.ReadStreamRequest(stream=self._id, sequence=sequence)
        response = await self._call(Service.read_stream, request, spent)
        for part in response.parts:
            batch = part.messages or pb.ByteBatch()
            try:
                inbox.add(self._convert(part), len(batch.values) + len(batch.offsets) + _PART_BYTES)
            except HedgerowError as error:
                raise _stream_error(error) from None
        if response.failure is not None:
            raise HedgerowError(response.failure.code, response.failure.message)
        return response

    @property
    def _is_inbox_full(self) -> bool:
        return self.inbox.unread_bytes >= self._max_unread

    async def _make_space(self, size: int) -> bool:
        """Called when the buffer has refused a message of this size. Returns False if it is closed."""
        buffer, inbox = self._buffer, self.inbox
        if size > self._max_message_bytes and not buffer.is_closed:
            fix = f"send at most {self._max_message_bytes}, or raise the nodes' --max-message"
            raise HedgerowError("too_large", f"a message has {size} bytes: {fix}")

        def is_stalled() -> bool:
            return self._is_sender and self._is_inbox_full and not buffer.has_space(size)

        while not buffer.has_space(size):
            await inbox.changed.until(lambda: buffer.has_space(size) or is_stalled())
            taken, since = inbox.taken, now()
            while not await inbox.changed.until(lambda: not is_stalled(), _STALL_POLL):
                if inbox.taken != taken:
                    taken, since = inbox.taken, now()
                elif now() - since >= (_NEXT_READ_TIMEOUT if taken else _FIRST_READ_TIMEOUT):
                    raise HedgerowError("too_large", "over 16 MiB of replies are unread: read them while you send")
        return not buffer.is_closed

    async def _call[Request, Response](
        self, method: Method[Request, Awaitable[Response]], request: Request, spent: float = 0
    ) -> Response:
        try:
            return await self._calls.call(method, request, "read", poll_timeout_of(self._calls, spent), NODE_WAIT)
        except HedgerowError as error:
            raise _stream_error(error) from None


def _stream_error(error: HedgerowError) -> HedgerowError:
    """The error of a stream whose call has failed for good, or has an invalid response."""
    if error.code in _KEPT_CODES:
        return error
    return HedgerowError("outcome_unknown", f"the stream was cut ({error.message}): check which messages took effect")


async def _async_generator_of(messages: Messages) -> AsyncGenerator[bytes | str]:
    try:
        for message in messages:
            yield message
    finally:
        if isinstance(messages, Generator):
            messages.close()
