"""One stream that carries many watches and subscriptions. src/client/transport/feed/DESIGN.md has the rules."""

import asyncio
import contextvars
from collections.abc import Coroutine, Mapping
from http import HTTPStatus
from itertools import islice
from typing import Any, Protocol

import pyqwest
from protobuf import Oneof

from .._errors import HedgerowError
from .._gen.hedgerow.v1 import hedgerow_pb as pb
from .._log import logger
from .._runtime.clock import now
from .._runtime.timers import Timer, sleep, time_limit
from .._transport.calls import Calls
from .._transport.connection import STREAM_IDLE_TIMEOUT, Connection, with_timeout
from .._transport.envelopes import END_OF_STREAM, envelope_of, take_envelope
from .._transport.refusals import REFUSAL_CODES, is_proxy_page, is_refusal, read_whole
from .._transport.retry_rules import is_transient, lacks_route
from .._transport.service import STREAM_TYPE, is_success
from .._transport.waiting_call import grace_of
from .._transport.wire_errors import (
    batched_error,
    connection_error,
    end_of_stream_error,
    interrupted_error,
    response_error,
    silent_stream_error,
)
from .feed_item import FeedItem
from .freshness import StreamFreshness
from .pacer import Pacer
from .stream_attempt import REOPEN, StreamEnd, fail_streams, task_error
from .stream_kinds import KINDS_BY_FIELD, PREFIX, TOPIC, StreamKind
from .unread_responses import UnreadResponse, UnreadResponses

_MAX_ADDS = 1000
"""The nodes' limit for the new items of one request."""
_MAX_REMOVALS = 10_000
"""The nodes' limit for the removals of one request."""
_MAX_CHANGE_BYTES = 256 * 1024
"""Maximum size of a request. It is well below the 1 MiB that nginx accepts by default."""
_ADD_OVERHEAD = 16
"""Maximum bytes that an item adds to its request: its id, tags and lengths."""
_MAX_ID = 2**32 - 1
_READ_SLICE_BYTES = 128 * 1024
"""Counted bytes of responses after which their consumers get a turn. So a fast consumer's queue stays short."""
_RESUME_TOKEN_WAIT = 1
"""Maximum seconds for which a feed with subscriptions is still read after a failed change."""


class FeedListener(Protocol):
    has_served: bool
    """Whether the address has served a feed. A missing route is then an outage, and no refusal of feeds."""

    def on_refused(self, error: HedgerowError) -> None:
        """Called when the address does not serve feeds."""

    def on_changed(self) -> None: ...

    def on_change_failed(self, error: HedgerowError) -> bool:
        """Returns whether that counts as a refusal."""

    def on_avoided(self, feed: Feed) -> None:
        """Called when a watch has found that the feed's node lacks its database."""

    def on_ended(self, feed: Feed) -> None: ...


class Feed:
    """One task reads the stream, and another sends the changes. The feed ends with its last item or first error."""

    def __init__(
        self,
        calls: Calls,
        connection: Connection,
        headers: Mapping[str, str],
        pacer: Pacer,
        unread: UnreadResponses,
        listener: FeedListener,
    ) -> None:
        self.connection = connection
        self.headers = headers
        """Each change needs the token that has opened the feed."""
        self.pacer = pacer
        self.unread = unread
        self.freshness = StreamFreshness()
        """The feed's mirrors share it, so a new one knows how late its first response is."""
        self.heartbeats = 0
        self.heard_at = now()
        self._calls = calls
        self._service = connection.service()
        self._listener = listener
        self._id: str | None = None
        """None until the first response."""
        self._last_item_id = 0
        self._last_opened_id = 0
        self._items: dict[int, FeedItem[Any]] = {}
        self._additions: dict[int, tuple[pb.FeedItem, int]] = {}
        """The items that no request has carried yet, each with its size."""
        self._removals: list[int] = []
        self._has_ended = False
        self._silence_timer = Timer(STREAM_IDLE_TIMEOUT, self._check_silence)
        self._reading = self._start(self._read())
        self._changing: asyncio.Task[None] | None = None

    def add[Response](
        self, kind: StreamKind[Response], request: Any, size: int, timeout: float | None
    ) -> FeedItem[Response]:
        """`size` is that of the encoded request. `timeout` limits the wait for the item's first response."""
        self._last_item_id += 1
        item = self._items[self._last_item_id] = FeedItem(self, self._last_item_id, kind)
        self._additions[item.id] = pb.FeedItem(id=item.id, request=Oneof(kind.field, request)), size + _ADD_OVERHEAD
        if timeout is not None:
            item.first_response_timer = Timer(timeout, lambda: item.abort(self._fail_streams(self._timeout_error())))
        if item.id == _MAX_ID:
            self._end(REOPEN)
        self._change_soon()
        return item

    def remove(self, item: FeedItem[Any]) -> None:
        if self._items.pop(item.id, None) is None:
            return
        if not self._items:
            self._end(REOPEN)
        elif self._additions.pop(item.id, None) is None:
            self._removals.append(item.id)
            self._change_soon()

    def avoid(self) -> None:
        self._listener.on_avoided(self)

    def _start(self, work: Coroutine[Any, Any, None]) -> asyncio.Task[None]:
        # In an empty context, the request joins no consumer's trace.
        task = self._calls.start_task(work, contextvars.Context())
        task.add_done_callback(self._on_done)
        return task

    def _on_done(self, task: asyncio.Task[None]) -> None:
        if task.cancelled() or task.exception() is not None:
            self._end(StreamEnd(task_error(self.connection.address, task)))

    async def _read(self) -> None:
        await self.pacer.drain()  # all items of a broken feed resume in one feed
        content = envelope_of(pb.WatchFeedRequest(add=self._take_additions(_MAX_CHANGE_BYTES)).to_binary())
        response = None
        try:
            async with self._service.post_stream("WatchFeed", self.headers, content) as response:
                if response.status == 200 and response.headers.get("content-type") == STREAM_TYPE:
                    await self._read_responses(response)
                elif error := self._error_unless_refused(await read_whole(response)):
                    self._fail(error)
        except Exception as error:
            self._fail((connection_error if response is None else interrupted_error)(self.connection.address, error))

    async def _read_responses(self, response: pyqwest.Response) -> None:
        buffer, counted = bytearray(), 0
        async for chunk in response.content:
            self.heard_at = now()
            buffer += chunk
            while envelope := take_envelope(buffer):
                flags, message = envelope
                if flags == END_OF_STREAM:
                    self._handle_end(end_of_stream_error(self.connection.address, message))
                else:
                    counted += self._dispatch(pb.WatchFeedResponse.from_binary(message), len(message))
                if self._has_ended:
                    return
                if counted >= _READ_SLICE_BYTES:
                    await self.pacer.yield_turn()
                    counted, self.heard_at = 0, now()
        raise EOFError("the response has ended early")

    def _dispatch(self, response: pb.WatchFeedResponse, encoded_size: int) -> int:
        """Returns the bytes that the response counts."""
        event, items = response.event, [item for id in response.ids if (item := self._items.get(id))]
        if event is None:
            self.heartbeats += 1
        elif event.field == "feed":
            self._id, self._listener.has_served = event.value, True
            self.freshness.begin()
            self._change_soon()
        elif event.field == "opened":
            self._last_opened_id = max([self._last_opened_id, *response.ids])
            for item in items:
                item.mark_open()
        elif event.field == "failure":
            self._fail_items(items, batched_error(self.connection.address, event.value))
        elif items:
            return self._deliver(items, KINDS_BY_FIELD[event.field], event.value, encoded_size)
        return encoded_size

    def _deliver(self, items: list[FeedItem[Any]], kind: StreamKind[Any], message: Any, encoded_size: int) -> int:
        if any(item.kind is not kind for item in items):
            raise ValueError("an item got a response of another kind")
        value = kind.convert(message)
        size = kind.size_of(value, encoded_size)
        if busy := [item for item in items if not item.offer(value)]:
            unread = UnreadResponse(value, size, list(busy))
            is_partial = kind is PREFIX and message.partial
            for item in busy:
                item.enqueue(unread)
                if item.is_full and not is_partial:
                    self.remove(item)
                    item.finish(REOPEN)
            self.unread.add(unread)
        return size

    def _fail_items(self, items: list[FeedItem[Any]], error: HedgerowError) -> None:
        if not items:
            return
        if error.code == "unavailable":
            self.avoid()
        end = self._fail_streams(error)
        for item in items:
            self._items.pop(item.id, None)
            item.finish(end)
        if not self._items:
            self._end(REOPEN)

    def _handle_end(self, error: HedgerowError) -> None:
        if self._id is None and error.code in REFUSAL_CODES:
            self._listener.on_refused(error)
            self._end(REOPEN)
        else:
            self._fail(error)

    def _error_unless_refused(self, response: pyqwest.FullResponse) -> HedgerowError | None:
        """Returns the error of a failed request. After a refusal it ends the feed, which is no failed attempt."""
        error = response_error(self.connection.address, response)
        has_lost_route = self._id is None and self._listener.has_served and lacks_route(error)
        is_refused = is_refusal(response, error) and not has_lost_route
        if is_refused or is_proxy_page(response):
            self._listener.on_refused(error)
        if is_refused:
            self._end(REOPEN)
        return None if is_refused else error

    def _change_soon(self) -> None:
        is_idle = self._changing is None and not self._has_ended
        if is_idle and self._id is not None and (self._additions or self._removals):
            self._changing = self._start(self._send_changes(self._id))

    async def _send_changes(self, id: str) -> None:
        while (self._additions or self._removals) and not self._has_ended:
            request = pb.ChangeFeedRequest(feed=id, remove=self._removals[:_MAX_REMOVALS])
            del self._removals[:_MAX_REMOVALS]
            request.add = self._take_additions(_MAX_CHANGE_BYTES - len(request.to_binary()))
            error = await self._change(request)
            if error is not None and is_transient(error) and self._has_opened_subscription():
                # A stopping node fails changes while the feed's resume tokens are still unread.
                await sleep(_RESUME_TOKEN_WAIT)  # the feed's end cancels this task
            if error is not None and (self._listener.on_change_failed(error) or error.code == "unauthenticated"):
                self._end(REOPEN)
            elif error is not None:
                self._fail(error)
        self._changing = None

    def _has_opened_subscription(self) -> bool:
        return any(item.kind is TOPIC and item.id <= self._last_opened_id for item in self._items.values())

    async def _change(self, request: pb.ChangeFeedRequest) -> HedgerowError | None:
        timeout = self._calls.timeout
        headers = with_timeout(self.headers, timeout)
        try:
            async with time_limit(timeout + grace_of(timeout)):
                response = await self._service.post("ChangeFeed", headers, request.to_binary())
        except Exception as error:
            return connection_error(self.connection.address, error)
        if response.status == HTTPStatus.UNAUTHORIZED:
            # The feed's token may have been replaced, also at a proxy. The next feed has the current one.
            return response_error(self.connection.address, response)
        if not is_success(response):
            return self._error_unless_refused(response)
        self._mark_added(request.add)
        self._listener.on_changed()
        return None

    def _mark_added(self, added: list[pb.FeedItem]) -> None:
        """Starts to measure the backlog, except behind many items that the node has yet to start."""
        time = now()
        for each in added:
            if (item := self._items.get(each.id)) and item.id - self._last_opened_id <= _MAX_ADDS:
                item.added_at = time

    def _take_additions(self, free_bytes: int) -> list[pb.FeedItem]:
        taken: list[pb.FeedItem] = []
        for item, size in islice(self._additions.values(), _MAX_ADDS):
            if (free_bytes := free_bytes - size) < 0:
                break
            taken.append(item)
        for item in taken:
            del self._additions[item.id]
        return taken

    def _check_silence(self) -> None:
        if (remaining := self.heard_at + STREAM_IDLE_TIMEOUT - now()) > 0:
            self._silence_timer = Timer(remaining, self._check_silence)
        else:
            self._fail(self._timeout_error())

    def _timeout_error(self) -> HedgerowError:
        return silent_stream_error(self.connection.address)

    def _fail_streams(self, error: HedgerowError) -> StreamEnd:
        return fail_streams(self._calls, self.connection, error)

    def _fail(self, error: HedgerowError) -> None:
        if self._has_ended:
            return
        if self._id is not None:
            count, address = len(self._items), self.connection.address
            logger.info("the feed from %s has broken, with %d watches and subscriptions: %s", address, count, error)
        self._end(self._fail_streams(error))

    def _end(self, end: StreamEnd) -> None:
        if self._has_ended:
            return
        self._has_ended = True
        self._listener.on_ended(self)
        self._silence_timer.cancel()
        items, self._items, self._additions = self._items, {}, {}
        for item in items.values():
            item.finish(end)
        for task in self._reading, self._changing:
            # A task that ends the feed returns by itself. A cancellation would interrupt the end of its request.
            if task is not None and task is not asyncio.current_task(self.pacer.loop):
                task.cancel()
