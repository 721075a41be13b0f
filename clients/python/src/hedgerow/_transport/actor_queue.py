"""Lets actors' calls share requests, by "Actors' calls" in src/client/transport/DESIGN.md."""

import asyncio
import contextvars
import json
import math
import uuid
from collections.abc import Coroutine, Mapping
from contextlib import suppress

import pyqwest

from .._errors import HedgerowError
from .._gen.hedgerow.v1 import hedgerow_pb as pb
from .._runtime.clock import now
from .._runtime.timers import time_limit
from .batch_request import BatchRequest
from .call_queue import CallQueue
from .envelopes import END_OF_STREAM, envelope_of, take_envelope
from .refusals import may_follow_forwarding, read_whole
from .service import STREAM_TYPE, Service
from .waiting_call import WaitingCall

_PACE = 0.001
"""Seconds for which a request holds back the next one. Its results may take any time."""
_AFTER_BATCH = 0.02
"""Seconds after a batch's result in which its callers are expected to make their next calls."""
_CANCEL_TIMEOUT = 1
"""Seconds for the only attempt of a CancelWait."""
_PROBE_TIMEOUT = 5
"""Seconds for the empty batch. No call waits for it."""


class ActorQueue(CallQueue):
    """No call waits for another's result. All its callers run on the loop."""

    def __init__(self, service: Service, loop: asyncio.AbstractEventLoop) -> None:
        super().__init__(service, "BatchWrites", loop)
        self._results_at = -math.inf
        self._is_probed = False
        """Whether the address has served an empty batch since its last refusal."""
        self._tasks: set[asyncio.Task[None]] = set()

    def must_queue(self, may_wait: bool) -> bool:
        """While further calls are likely, a call waits at least for those of its turn of the loop."""
        time = now()
        expects_calls = bool(self._in_flight) or time < self._results_at + _AFTER_BATCH
        return bool(self._queued) or (expects_calls and time >= self._unsupported_until)

    def note_results(self) -> None:
        self._results_at = now()

    def cancel_at_node(self, call: WaitingCall) -> None:
        self._spawn(self._send_cancel(call.wait_id, call.headers))

    def pause_batches(self) -> None:
        super().pause_batches()
        self._is_probed = False

    async def close(self) -> None:
        await super().close()
        if tasks := list(self._tasks):
            for task in tasks:
                task.cancel()
            await asyncio.wait(tasks)

    def _spawn(self, work: Coroutine[None, None, None]) -> None:
        task = asyncio.create_task(work, context=contextvars.Context())
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)

    def _send(self, calls: list[WaitingCall]) -> None:
        """Calls go singly until the address has served an empty batch.

        A proxy's 404 may mean that it lacks the path, or that the node has failed after the request. So no batch with
        actors' calls can find out whether the path exists.
        """
        if self._is_probed:
            super()._send(calls)
            return
        if now() >= self._unsupported_until:
            self.pause_batches()
            self._spawn(self._probe(calls[0].headers))
        for call in calls:
            call.finish(None)

    async def _probe(self, headers: Mapping[str, str]) -> None:
        headers = {**headers, "connect-timeout-ms": str(_PROBE_TIMEOUT * 1000)}
        with suppress(Exception):  # the pause then goes on
            async with (
                time_limit(_PROBE_TIMEOUT),
                self._service.post_stream(self._method, headers, envelope_of(b"")) as response,
            ):
                if _is_complete_stream(await read_whole(response)):
                    self._is_probed, self._unsupported_until = True, -math.inf

    async def _send_cancel(self, wait_id: str, headers: Mapping[str, str]) -> None:
        headers = {**headers, "connect-timeout-ms": str(_CANCEL_TIMEOUT * 1000)}
        with suppress(Exception):  # the call then runs until its timeout
            async with time_limit(_CANCEL_TIMEOUT):
                await self._service.post("CancelWait", headers, pb.CancelWaitRequest(wait_id=wait_id).to_binary())

    def _on_queued(self, call: WaitingCall) -> None:
        self._flush_soon()

    def _flush_soon(self) -> None:
        if not self._is_flush_requested:
            self._is_flush_requested = True
            self._loop.call_soon(self._flush)

    def _busy_seconds(self) -> float:
        time = now()
        if not self._in_flight or time < self._unsupported_until:
            return 0
        sent_at, _ = next(reversed(self._in_flight.values()))
        return sent_at + _PACE - time

    def _new_batch(self, calls: list[WaitingCall]) -> BatchRequest:
        return _ActorBatch(self, self._service, calls)


def _is_complete_stream(response: pyqwest.FullResponse) -> bool:
    """Whether the response is a Connect stream that ends without an error."""
    if response.status != 200 or response.headers.get("content-type") != STREAM_TYPE:
        return False
    buffer = bytearray(response.content)
    while envelope := take_envelope(buffer):
        flags, message = envelope
        if flags == END_OF_STREAM:
            return "error" not in json.loads(message)
    return False


class _ActorBatch(BatchRequest):
    def __init__(self, queue: ActorQueue, service: Service, calls: list[WaitingCall]) -> None:
        super().__init__(service, "BatchWrites", calls, queue.pause_batches)
        self._queue = queue
        id = uuid.uuid4().hex
        for index, call in enumerate(calls):
            call.wait_id = f"{id}/{index}"

    def abandon(self, call: WaitingCall) -> None:
        if call in self._pending and self._is_sent:
            asyncio.get_running_loop().call_soon(self._cancel_unless_aborted, call)
        super().abandon(call)

    def _cancel_unless_aborted(self, call: WaitingCall) -> None:
        """If all callers have left in one turn of the loop, the request's abort cancels their calls."""
        if not self._is_aborted:
            self._queue.cancel_at_node(call)

    def _deliver(self, response: pb.BatchReadsResponse) -> None:
        if response.results:
            self._queue.note_results()
        # A node of 0.11.0, as in a rolling update, carries no actor's call in a batch.
        if any(each.outcome is not None and each.outcome.field == "send_alone" for each in response.results):
            self._on_unsupported()
        super()._deliver(response)

    def _fail(self, response: pyqwest.FullResponse, error: HedgerowError) -> None:
        if may_follow_forwarding(response):
            self._on_unsupported()
            self._finish_all(error)
        else:
            super()._fail(response, error)
