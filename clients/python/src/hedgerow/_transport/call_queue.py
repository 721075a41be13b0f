"""Decides when calls share a request.

A call leaves at once while fewer than two requests are in flight. Otherwise it queues, and the whole queue leaves as a
batch when a request ends or is late. src/client/transport/DESIGN.md has all rules.
"""

import asyncio
import math
from collections.abc import Iterator
from contextlib import suppress

from .._errors import HedgerowError, closed_error
from .._runtime.clock import now
from .._runtime.threads import SIGNAL_POLL
from .._runtime.timers import Timer
from .batch_request import BatchRequest
from .service import Service
from .waiting_call import WaitingCall
from .wire_errors import connection_error, not_sent_error

LATE_AFTER = 0.02
"""Seconds after which a request no longer counts as in flight. Also the maximum time of a call in the queue.
It is longer than a usual commit, and bounds the delay behind a slow request."""

_FULL_LOAD_CALLS = 40
"""Calls without a result from which a request counts as in flight for all of LATE_AFTER. With fewer it is late sooner,
in proportion: few calls gain little from a batch, and on a real network would wait a round trip for it."""
_MAX_IN_FLIGHT = 2
"""The node works on one request while the next travels. More would make the batches smaller."""
_MAX_BATCH_CALLS = 256
"""The cost of the request is then negligible, and one failure hits few calls."""
_MAX_BATCH_BYTES = 256 * 1024
"""Well below the 1 MiB that nginx accepts by default."""
_CALL_OVERHEAD = 40
"""Bytes that a batch adds to a call: the method's name, the timeout and tags, but no trace context or wait id."""
_UNSUPPORTED_PAUSE = 60
"""Seconds without batches after a refused one. A proxy gets few of them, and its correction is noticed soon."""


class CallQueue:
    """The calls of one kind to one address. The loop sends the batches, also for callers on other threads.

    It has no mutex, since a signal handler may close the client between any two lines of a caller. Whichever thread
    removes a call from `_queued` owns it. A race can only put an additional request in flight.
    """

    def __init__(self, service: Service, method: str, loop: asyncio.AbstractEventLoop) -> None:
        self._service = service
        self._method = method
        self._loop = loop
        self._queued: dict[WaitingCall, bool] = {}
        self._in_flight: dict[object, tuple[float, int]] = {}
        """Each request that has not ended, with its start and its number of calls, oldest first."""
        self._lone_wait: object = None
        """The last request that the node may hold."""
        self._batches: set[BatchRequest] = set()
        self._batch_of: dict[WaitingCall, BatchRequest] = {}
        self._timer: Timer | None = None
        self._is_flush_requested = False
        """One thread wakes the loop for all, since each wake-up releases the GIL."""
        self._unsupported_until = -math.inf
        self._is_closed = False

    def must_queue(self, may_wait: bool) -> bool:
        if self._queued or (may_wait and self._has_lone_wait()):
            return True
        return len(self._in_flight) >= _MAX_IN_FLIGHT and self._busy_seconds() > 0

    def begin_request(self, request: object, may_wait: bool, calls: int = 1) -> None:
        self._in_flight[request] = (now(), calls)
        if may_wait:
            self._lone_wait = request

    def end_request(self, request: object) -> None:
        """Call it on the loop."""
        if self._in_flight.pop(request, None) is not None and self._queued:
            self._flush_soon()

    def end_blocking_request(self, request: object) -> None:
        """The same on a program's thread."""
        if self._in_flight.pop(request, None) is not None and self._queued:
            self._request_flush()

    async def wait(self, call: WaitingCall) -> None:
        """Queues the call, and waits for its outcome. If it must go alone, call `end_request` after that."""
        assert call.future is not None
        try:
            self._queued[call] = True
            self._on_queued(call)
            await call.future
        except BaseException:
            self._leave(call)
            raise

    def wait_blocking(self, call: WaitingCall) -> None:
        """The same on a program's thread. If the call must go alone, call `end_blocking_request` after that."""
        try:
            self._queued[call] = True
            # Since `must_queue`, another thread may have ended a request, and have found the queue empty.
            if self._timer is None or self._busy_seconds() <= 0:
                self._request_flush()
            while not call.gate.acquire(timeout=SIGNAL_POLL):
                if self._is_closed:
                    raise closed_error()
                if now() > call.give_up_at:  # the loop is blocked
                    if self._queued.pop(call, False):
                        raise not_sent_error(self._service.address)
                    raise connection_error(self._service.address, TimeoutError())
        except BaseException:
            self._leave(call)
            raise

    def fail_if_queued(self, call: WaitingCall, error: HedgerowError) -> None:
        if self._queued.pop(call, False):
            call.finish(error)

    def pause_batches(self) -> None:
        self._unsupported_until = now() + _UNSUPPORTED_PAUSE

    async def close(self) -> None:
        self._is_closed = True
        self._flush()
        if self._timer is not None:
            self._timer.cancel()
        if tasks := [batch.task for batch in self._batches]:
            for task in tasks:
                task.cancel()
            await asyncio.wait(tasks)

    def _on_queued(self, call: WaitingCall) -> None:
        # A call that may not go alone also queues while a request could leave.
        if self._timer is None or ((call.may_wait or call.needs_batch) and self._busy_seconds() <= 0):
            self._flush()

    def _flush_soon(self) -> None:
        """Call it on the loop. A subclass may first wait for further calls."""
        self._flush()

    def _has_lone_wait(self) -> bool:
        """Only one request in flight may wait at the node, since two would delay a release. The next is a batch."""
        request = self._in_flight.get(self._lone_wait)
        return request is not None and self._unsupported_until <= now() < request[0] + LATE_AFTER

    def _busy_seconds(self) -> float:
        """Seconds until the next request may leave, unless a request ends before or more calls come."""
        requests, time = list(self._in_flight.values()), now()
        if len(requests) < _MAX_IN_FLIGHT or time < self._unsupported_until:
            return 0
        unsent = len(self._queued) or 1  # the call that asks `must_queue`
        load = min(1, (unsent + sum(calls for _, calls in requests[-_FULL_LOAD_CALLS:])) / _FULL_LOAD_CALLS)
        sent_at, _ = requests[-_MAX_IN_FLIGHT]
        return sent_at + load * LATE_AFTER - time

    def _leave(self, call: WaitingCall) -> None:
        """Takes a call whose caller has gone out of the queue, or else out of its request."""
        if not self._queued.pop(call, False):
            with suppress(RuntimeError):  # the loop has closed, and the request with it
                self._loop.call_soon_threadsafe(self._abandon, call)

    def _request_flush(self) -> None:
        """Lets the loop call `_flush`."""
        if self._is_flush_requested:
            return
        try:
            self._is_flush_requested = True
            with suppress(RuntimeError):  # the loop has closed; the waiters notice `_is_closed`
                self._loop.call_soon_threadsafe(self._flush)
        except BaseException:  # as from Ctrl-C
            self._is_flush_requested = False
            raise

    def _flush(self) -> None:
        """Sends all queued calls, or sets the timer for that."""
        self._is_flush_requested = False
        if not self._queued:
            return
        if not self._is_closed and (delay := self._busy_seconds()) > 0:
            self._timer = self._timer or Timer(delay, self._on_timer)
            return
        for calls in _split_batches(self._take_calls()):
            if len(calls) == 1 and not calls[0].needs_batch and not (calls[0].may_wait and self._has_lone_wait()):
                self.begin_request(calls[0], calls[0].may_wait)
                calls[0].finish(None)
            else:
                self._send(calls)

    def _on_timer(self) -> None:
        self._timer = None
        self._flush()

    def _take_calls(self) -> Iterator[WaitingCall]:
        """Empties the queue, and yields the calls that may share a request."""
        time = now()
        for call in self._queued.copy():
            if not self._queued.pop(call, False) or (call.future is not None and call.future.cancelled()):
                continue
            if self._is_closed:
                call.finish(closed_error())
            elif time >= call.deadline:
                call.finish(not_sent_error(self._service.address))
            elif time < self._unsupported_until:
                call.finish(None)
            else:
                yield call

    def _send(self, calls: list[WaitingCall]) -> None:
        def end(_: object) -> None:
            self._batches.discard(batch)
            for call in calls:
                del self._batch_of[call]
            self.end_request(batch)

        batch = self._new_batch(calls)
        self._batches.add(batch)
        self._batch_of.update(dict.fromkeys(calls, batch))
        self.begin_request(batch, False, len(calls))
        batch.task.add_done_callback(end)

    def _new_batch(self, calls: list[WaitingCall]) -> BatchRequest:
        return BatchRequest(self._service, self._method, calls, self.pause_batches)

    def _abandon(self, call: WaitingCall) -> None:
        if batch := self._batch_of.get(call):
            batch.abandon(call)
        self.end_request(call)


def _split_batches(calls: Iterator[WaitingCall]) -> Iterator[list[WaitingCall]]:
    """Yields the calls of each request. Calls with different tokens never share one."""
    batch: list[WaitingCall] = []
    total = 0
    for call in calls:
        size = len(call.content) + _CALL_OVERHEAD + (sum(map(len, call.trace.values())) if call.trace else 0)
        is_full = len(batch) == _MAX_BATCH_CALLS or total + size > _MAX_BATCH_BYTES
        if batch and (is_full or call.headers != batch[0].headers):
            yield batch
            batch, total = [], 0
        batch.append(call)
        total += size
    if batch:
        yield batch
