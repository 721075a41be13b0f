"""One request that carries many calls."""

import asyncio
import contextvars
import math
from collections.abc import Callable, Sequence

import pyqwest

from .._errors import HedgerowError, closed_error
from .._gen.hedgerow.v1 import hedgerow_pb as pb
from .._runtime.clock import now
from .._runtime.timers import Timer
from .envelopes import END_OF_STREAM, envelope_of, take_envelope
from .refusals import REFUSAL_CODES, is_proxy_page, is_refusal, read_whole
from .retry_rules import is_outcome_unknown
from .service import STREAM_TYPE, Service, announces_stop
from .waiting_call import Outcome, WaitingCall
from .wire_errors import batched_error, connection_error, end_of_stream_error, interrupted_error, response_error


class BatchRequest:
    """Sends the calls, and finishes each one by its deadline. The three batch methods have the same messages.

    `on_unsupported` is called if the address does not serve the method.
    """

    def __init__(
        self, service: Service, method: str, calls: Sequence[WaitingCall], on_unsupported: Callable[[], None]
    ) -> None:
        self._service = service
        self._method = method
        self._on_unsupported = on_unsupported
        self._calls = calls
        self._pending = set(calls)
        self._is_sent = False
        self._is_aborted = False
        """Whether the last caller has gone."""
        self._has_started = False
        """Whether a response proves that the node has started the calls."""
        self._timer: Timer | None = None
        # In an empty context, the request joins no caller's trace.
        self.task = contextvars.Context().run(asyncio.create_task, self._run())
        self.task.add_done_callback(self._on_done)

    def abandon(self, call: WaitingCall) -> None:
        """Forgets a call whose caller has gone. The request ends with its last caller."""
        if call in self._pending:
            self._pending.remove(call)
            if not self._pending:
                self._is_aborted = True
                self.task.cancel()

    async def _run(self) -> None:
        time, address = now(), self._service.address
        self._calls = calls = [call for call in self._calls if call in self._pending]
        content = pb.BatchReadsRequest(calls=[_batched_call_of(call, time) for call in calls]).to_binary()
        timeout_ms = _milliseconds_of(max(call.give_up_at for call in calls) - time)
        headers = {**calls[0].headers, "connect-timeout-ms": str(timeout_ms)}
        self._expire_later()
        self._is_sent, response = True, None
        try:
            async with self._service.post_stream(self._method, headers, envelope_of(content)) as response:
                if announces_stop(response):
                    self._service.on_stopping()
                if response.status == 200 and response.headers.get("content-type") == STREAM_TYPE:
                    await self._read_results(response)
                else:
                    whole = await read_whole(response)
                    self._fail(whole, response_error(address, whole))
        except Exception as error:
            self._finish_all((connection_error if response is None else interrupted_error)(address, error))

    async def _read_results(self, response: pyqwest.Response) -> None:
        buffer = bytearray()
        async for chunk in response.content:
            buffer += chunk
            while envelope := take_envelope(buffer):
                flags, message = envelope
                if flags == END_OF_STREAM:
                    self._end(message)
                else:
                    self._deliver(pb.BatchReadsResponse.from_binary(message))
        if self._pending:
            raise EOFError("the response has ended early")

    def _deliver(self, response: pb.BatchReadsResponse) -> None:
        self._has_started = True
        for result in response.results:
            call, outcome = self._calls[result.index], result.outcome
            if call not in self._pending or outcome is None:
                continue
            self._pending.remove(call)
            if outcome.field == "response":
                call.finish(outcome.value)
            elif outcome.field == "error":
                call.finish(batched_error(self._service.address, outcome.value))
            else:
                call.finish(None)

    def _end(self, message: bytes) -> None:
        if not self._pending:
            return
        error = end_of_stream_error(self._service.address, message)
        if self._has_started and not is_outcome_unknown(error):
            error = interrupted_error(self._service.address, error)
        if error.code in REFUSAL_CODES:
            self._send_singly()
        else:
            self._finish_all(error)

    def _fail(self, response: pyqwest.FullResponse, error: HedgerowError) -> None:
        if is_refusal(response, error):
            self._send_singly()
            return
        if is_proxy_page(response):
            self._on_unsupported()
        self._finish_all(error)

    def _send_singly(self) -> None:
        self._on_unsupported()
        self._finish_all(None)

    def _on_done(self, _: object) -> None:
        if self._timer is not None:
            self._timer.cancel()
        if self._pending:  # the task was canceled
            self._finish_all(closed_error())

    def _finish_all(self, outcome: Outcome) -> None:
        for call in self._calls:
            if call in self._pending:
                call.finish(outcome)
        self._pending.clear()

    def _expire_later(self) -> None:
        """One timer serves all calls."""
        delay = min(call.give_up_at for call in self._pending or self._calls) - now()
        self._timer = Timer(delay, self._expire)

    def _expire(self) -> None:
        time = now()
        for call in [call for call in self._pending if call.give_up_at <= time]:
            self._pending.remove(call)
            call.finish(connection_error(self._service.address, TimeoutError()))
        if self._pending:
            self._expire_later()
        else:
            self.task.cancel()


def _batched_call_of(call: WaitingCall, time: float) -> pb.BatchedCall:
    batched = pb.BatchedCall(
        method=call.method, request=call.content, timeout_ms=_milliseconds_of(call.deadline - time)
    )
    if call.wait_id:
        batched.wait_id = call.wait_id
    if call.trace:
        batched.traceparent, batched.tracestate = call.trace.get("traceparent", ""), call.trace.get("tracestate", "")
    return batched


def _milliseconds_of(seconds: float) -> int:
    return math.ceil(seconds * 1000) if seconds > 0 else 1
