"""Sends a client's messages to topics, in their order. src/client/transport/DESIGN.md has the rules."""

import asyncio
import contextvars
from collections import OrderedDict
from collections.abc import Mapping
from dataclasses import dataclass
from functools import partial

from .._errors import HedgerowError, closed_error
from .._gen.hedgerow.v1 import hedgerow_pb as pb
from .._runtime.clock import now
from .._runtime.signal import interrupted_by
from .._runtime.timers import Timer, sleep
from .._topics import check_message_size, topic_size_of
from .._watches.stream_kinds import MESSAGE_OVERHEAD
from .calls import Calls, has_time_for_retry
from .publisher_sequence import PublisherSequence, SequenceTurn
from .retry_rules import is_outcome_unknown, is_outside_scope, may_repeat
from .service import Service
from .waiting_call import grace_of
from .wire_errors import connection_error

_MAX_REQUEST_MESSAGES = 1000
"""The nodes' limit for one request."""
_MAX_REQUEST_BYTES = 1024 * 1024
"""The nodes' limit, and nginx's default. Each message counts with its overhead, which covers the encoding."""
_MAX_QUEUED_BYTES = 16 * 1024 * 1024
"""Limit of the queue. It bounds the memory of a program that publishes during an outage."""


@dataclass(eq=False, slots=True)
class _Publication:
    """One call of `publish`."""

    message: pb.TopicMessage
    size: int
    headers: Mapping[str, str]
    """Read in the call, since a token function may depend on the caller's context."""
    deadline: float
    outcome: asyncio.Future[HedgerowError | None]
    timer: Timer | None = None
    last_error: HedgerowError | None = None
    """The error of the last request that has carried the message, without effect."""

    def finish(self, error: HedgerowError | None) -> None:
        if not self.outcome.done():
            self.outcome.set_result(error)

    def set_timer(self, timer: Timer | None) -> None:
        if self.timer is not None:
            self.timer.cancel()
        self.timer = timer


def _finish_forbidden(calls: list[_Publication], error: HedgerowError) -> list[_Publication]:
    """Ends the calls whose topic is outside the token's scope. Returns the others, if they must be sent again."""
    refused = [call for call in calls if is_outside_scope(error) and call.message.topic == error.key]
    for call in refused:
        call.finish(error)
    return [call for call in calls if not call.outcome.done()] if refused else []


class Publisher:
    """One request is in flight, and the calls that come meanwhile share the next. It belongs to one event loop."""

    def __init__(self, calls: Calls, sequence: PublisherSequence) -> None:
        self._calls = calls
        self._sequence = sequence
        self._queued: OrderedDict[_Publication, None] = OrderedDict()
        self._queued_bytes = 0
        self._token_turn = asyncio.Lock()
        """Keeps the order of the messages while threads call the token function."""
        self._in_flight: list[_Publication] = []
        self._sending: asyncio.Task[None] | None = None

    async def publish(self, topic: str, data: bytes, timeout: float) -> None:
        size = topic_size_of(topic) + len(data) + MESSAGE_OVERHEAD
        check_message_size(data)
        deadline = now() + timeout
        self._calls.closed.raise_if_set()
        if (connection := self._calls.connection).token.needs_thread:
            async with interrupted_by(self._calls.closed), self._token_turn:
                headers = await connection.read_headers(deadline - now())
        else:
            headers = connection.headers()
        if self._queued_bytes + size > _MAX_QUEUED_BYTES:
            problem = f"the queue of this client's messages is full, at {_MAX_QUEUED_BYTES} bytes"
            raise HedgerowError("overloaded", f"{problem}: see `hedgerow doctor`, or publish less at once")
        message = pb.TopicMessage(topic=topic, data=data)
        call = _Publication(message, size, headers, deadline, asyncio.get_running_loop().create_future())
        self._enqueue(call)
        if self._sending is None:
            # In an empty context, the requests join no caller's trace.
            self._sending = self._calls.start_task(self._send_all(), contextvars.Context())
            self._sending.add_done_callback(self._on_done)
        self._calls.in_progress.add(call)
        try:
            error = await call.outcome
        finally:
            self._calls.in_progress.discard(call)
            self._dequeue(call)
            call.set_timer(None)
        if error is not None:
            raise error.copy()  # the calls of a request share one error

    def _enqueue(self, call: _Publication) -> None:
        self._queued[call] = None
        self._queued_bytes += call.size
        call.set_timer(Timer(call.deadline - now(), partial(self._expire_queued, call)))

    def _dequeue(self, call: _Publication) -> None:
        if call in self._queued:
            del self._queued[call]
            self._queued_bytes -= call.size

    def _expire_queued(self, call: _Publication) -> None:
        problem = "the message was not sent in time, since earlier messages were waiting for the node"
        fix = "see `hedgerow doctor`, or raise the timeout"
        self._dequeue(call)
        call.finish(call.last_error or HedgerowError("overloaded", f"{problem}: {fix}"))

    async def _send_all(self) -> None:
        failures = 0
        while self._queued:
            async with self._sequence.turn(self._calls.timeout + grace_of(self._calls.timeout)) as turn:
                calls = self._take_calls()
                error = await self._send(calls, turn) if calls else None
                while error is not None and (others := _finish_forbidden(calls, error)):
                    calls = others
                    error = await self._send(calls, turn)
            if error is not None and may_repeat(error, "at_most_once"):
                pause = self._calls.retry_delay(error, failures)
                is_repeated = self._requeue(calls, error, pause)
                failures = failures + 1 if is_repeated else 0
                await sleep(pause if is_repeated else 0)
                continue
            failures = 0
            for call in calls:
                call.finish(error)
        self._sending = None

    def _take_calls(self) -> list[_Publication]:
        """Returns the calls of the next request. Calls with different tokens never share one."""
        calls: list[_Publication] = []
        time, size = now(), 0
        while self._queued and len(calls) < _MAX_REQUEST_MESSAGES:
            call = next(iter(self._queued))
            if size + call.size > _MAX_REQUEST_BYTES or (calls and call.headers != calls[0].headers):
                break
            self._dequeue(call)
            if time >= call.deadline:
                self._expire_queued(call)
            elif not call.outcome.done():
                calls.append(call)
                size += call.size
        return calls

    async def _send(self, calls: list[_Publication], turn: SequenceTurn) -> HedgerowError | None:
        """Makes one attempt. It also outlasts its callers, since an aborted request could cause a gap."""
        address, time = self._calls.connection.address, now()
        for call in calls:
            delay = call.deadline - time + grace_of(call.deadline - time)
            call.set_timer(Timer(delay, partial(self._expire_in_flight, call, address)))
        request = pb.PublishRequest(
            messages=[call.message for call in calls], publisher=turn.publisher, sequence=turn.number
        )
        self._in_flight, turn.is_used = calls, True
        try:
            # One call with a long timeout must not keep all later ones at a frozen node.
            await self._calls.attempt(Service.publish, request, self._calls.timeout, calls[0].headers)
            error = None
        except HedgerowError as failure:
            error = failure
        self._in_flight = []
        # After `internal` the node may have the messages too. A number that is used twice would hide that.
        turn.is_used = error is None or is_outcome_unknown(error) or error.code == "internal"
        return error

    def _expire_in_flight(self, call: _Publication, address: str) -> None:
        call.finish(connection_error(address, TimeoutError()))

    def _requeue(self, calls: list[_Publication], error: HedgerowError, pause: float) -> bool:
        """Puts the calls that have time for another attempt before all others. Returns whether there are any."""
        for call in reversed(calls):
            if not has_time_for_retry(pause, call.deadline):
                call.finish(error)
            elif not call.outcome.done():
                call.last_error = error
                self._enqueue(call)
                self._queued.move_to_end(call, last=False)
        return any(not call.outcome.done() for call in calls)

    def _on_done(self, task: asyncio.Task[None]) -> None:
        """Fails the calls if the client has closed, or if the program has canceled all tasks of its loop."""
        if task is not self._sending:
            return
        error = closed_error()
        if not task.cancelled():
            error = HedgerowError("internal", f"publishing has failed ({task.exception()!r}): report this defect")
        for call in [*self._in_flight, *self._queued]:
            self._dequeue(call)
            call.finish(error)
        self._sending, self._in_flight = None, []
