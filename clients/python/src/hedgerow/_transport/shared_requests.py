"""Lets concurrent attempts at one address share requests."""

import asyncio
from collections.abc import Awaitable, Callable, Mapping
from typing import Any, NamedTuple, cast

from protobuf import Message
from protobuf.wkt import Duration

from .._errors import HedgerowError
from .._gen.hedgerow.v1 import hedgerow_pb as pb
from .._runtime.clock import now
from .actor_queue import ActorQueue
from .call_queue import LATE_AFTER, CallQueue
from .service import Service, encode
from .trace_headers import trace_headers
from .waiting_call import WaitingCall
from .wire_errors import interrupted_error, not_sent_error

_MAX_CALL_BYTES = 64 * 1024
"""A larger call gains little from sharing, and would delay the small ones."""
_TRACE_HEADERS = frozenset({"traceparent", "tracestate"})
_NO_WAIT = Duration()


class _Route(NamedTuple):
    queue: str
    method: str
    response: type[Message[Any]]
    is_shareable: Callable[[Any], object] | None = None


_ROUTES: dict[type, _Route] = {
    pb.GetRequest: _Route("BatchReads", "Get", pb.GetResponse, lambda get: get.limit in (0, 1) and not get.page_token),
    pb.PutRequest: _Route("BatchWrites", "Put", pb.PutResponse),
    pb.TransactRequest: _Route("BatchWrites", "Transact", pb.TransactResponse),
    pb.DeleteRequest: _Route("BatchWrites", "Delete", pb.DeleteResponse, lambda delete: not delete.prefix),
    pb.PurgeRequest: _Route("BatchWrites", "Purge", pb.PurgeResponse, lambda purge: not purge.prefix),
    pb.AcquireLockRequest: _Route("BatchClaims", "AcquireLock", pb.AcquireLockResponse),
    pb.ReleaseLockRequest: _Route("BatchClaims", "ReleaseLock", pb.ReleaseLockResponse),
    pb.AcquireSemaphoreRequest: _Route("BatchClaims", "AcquireSemaphore", pb.AcquireSemaphoreResponse),
    pb.ReleaseSemaphoreRequest: _Route("BatchClaims", "ReleaseSemaphore", pb.ReleaseSemaphoreResponse),
    # A handler's own call holds a key's turn, and so never queues.
    pb.SendToOwnerRequest: _Route("actors", "SendToOwner", pb.SendToOwnerResponse, lambda call: not call.callers),
    pb.SendToOwnerOnceRequest: _Route(
        "actors", "SendToOwnerOnce", pb.SendToOwnerOnceResponse, lambda call: not call.callers
    ),
}
_CLAIM_REQUESTS = (pb.AcquireLockRequest, pb.AcquireSemaphoreRequest)
"""Each acquires a claim, or without a wait id renews one."""


class SharedRequests:
    """The queues of one address, on one loop."""

    def __init__(self, service: Service, loop: asyncio.AbstractEventLoop) -> None:
        self.loop = loop
        self._address = service.address
        self._queues = {name: CallQueue(service, name, loop) for name in ("BatchReads", "BatchWrites", "BatchClaims")}
        self._queues["renewals"] = CallQueue(service, "BatchClaims", loop)  # no acquisition may delay them
        self._queues["actors"] = ActorQueue(service, loop)
        self._acquisitions: dict[str, WaitingCall] = {}
        """Acquisitions in a queue or batch, by wait id, until they are withdrawn."""

    async def call[Response](
        self,
        request: Any,
        headers: Mapping[str, str],
        timeout: float,
        send_alone: Callable[[float], Awaitable[Response]],
        needs_batch: bool,
    ) -> Response:
        """Makes one attempt on the loop. `send_alone` sends the request as its own method, with a timeout.

        With `needs_batch` the call leaves in a batch even if no other call joins it.
        """
        if (route := _route_of(request)) is None:
            return await send_alone(timeout)
        is_claim = isinstance(request, _CLAIM_REQUESTS)
        is_acquisition = is_claim and bool(request.wait_id)
        queue = self._queues["renewals" if is_claim and not is_acquisition else route.queue]
        may_wait = is_acquisition and request.wait != _NO_WAIT
        if not needs_batch and not queue.must_queue(may_wait):
            queue.begin_request(send_alone, may_wait)
            try:
                return await send_alone(timeout)
            finally:
                queue.end_request(send_alone)

        content, trace = encode(request), trace_headers()
        if not _fits_batch(content, trace, timeout):
            return await send_alone(timeout)
        call = WaitingCall(route.method, content, headers, trace, timeout, may_wait, self.loop.create_future())
        call.needs_batch = needs_batch
        await (self._wait_for_acquisition(queue, call, request) if is_acquisition else queue.wait(call))
        if call.outcome is not None:
            return cast(Response, self._response_of(route, call.outcome))
        try:
            return await send_alone(self._remaining_time(call))
        finally:
            queue.end_request(call)

    def call_blocking[Response](
        self, request: Any, headers: Mapping[str, str], timeout: float, send_alone: Callable[[float], Response]
    ) -> Response:
        """Makes the same steps as `call` on a program's thread, for a read or write."""
        if (route := _route_of(request)) is None:
            return send_alone(timeout)
        queue = self._queues[route.queue]
        if not queue.must_queue(may_wait=False):
            queue.begin_request(send_alone, may_wait=False)
            try:
                return send_alone(timeout)
            finally:
                queue.end_blocking_request(send_alone)

        content, trace = encode(request), trace_headers()
        if not _fits_batch(content, trace, timeout):
            return send_alone(timeout)
        call = WaitingCall(route.method, content, headers, trace, timeout, may_wait=False, future=None)
        queue.wait_blocking(call)
        if call.outcome is not None:
            return cast(Response, self._response_of(route, call.outcome))
        try:
            return send_alone(self._remaining_time(call))
        finally:
            queue.end_blocking_request(call)

    def withdraw(self, wait_id: str) -> bool:
        """Whether the acquisition is in a queue or batch. It is then sent no further, but returns a batch's grant."""
        call = self._acquisitions.pop(wait_id, None)
        if call is not None:
            self._queues["BatchClaims"].fail_if_queued(call, _withdrawn_error())
        return call is not None

    async def close(self) -> None:
        for queue in self._queues.values():
            await queue.close()

    def _response_of(self, route: _Route, outcome: bytes | HedgerowError) -> Message[Any]:
        if isinstance(outcome, HedgerowError):
            raise outcome.copy()  # the calls of a failed batch share one error
        try:
            return route.response.from_binary(outcome)
        except Exception as error:
            raise interrupted_error(self._address, error) from None

    def _remaining_time(self, call: WaitingCall) -> float:
        """Seconds for a call that goes alone after its time in the queue. Raises `overloaded` if none are left."""
        if (remaining := call.deadline - now()) <= 0:
            raise not_sent_error(self._address)
        return remaining

    async def _wait_for_acquisition(
        self, queue: CallQueue, call: WaitingCall, request: pb.AcquireLockRequest | pb.AcquireSemaphoreRequest
    ) -> None:
        queued_at = now()
        self._acquisitions[request.wait_id] = call
        try:
            await queue.wait(call)
        finally:
            is_withdrawn = self._acquisitions.pop(request.wait_id, None) is None
        if call.outcome is not None:
            return
        if is_withdrawn:
            queue.end_request(call)
            raise _withdrawn_error()
        # The time in the queue and the batch is part of the wait.
        elapsed = now() - queued_at
        if call.may_wait and request.wait is not None:
            request.wait = Duration.from_seconds(max(0.001, request.wait.to_seconds() - elapsed))
        if request.waited is not None:
            request.waited = Duration.from_seconds(request.waited.to_seconds() + elapsed)


def _route_of(request: object) -> _Route | None:
    """Returns None for a request that no batch may carry."""
    route = _ROUTES.get(type(request))
    return route if route is not None and (route.is_shareable is None or route.is_shareable(request)) else None


def _fits_batch(content: bytes, trace: Mapping[str, str], timeout: float) -> bool:
    """A large call would delay the others, and a hurried one could end in the queue. A batch carries no baggage."""
    return len(content) <= _MAX_CALL_BYTES and timeout > LATE_AFTER and (not trace or _TRACE_HEADERS.issuperset(trace))


def _withdrawn_error() -> HedgerowError:
    return HedgerowError("canceled", "the acquisition was canceled")
