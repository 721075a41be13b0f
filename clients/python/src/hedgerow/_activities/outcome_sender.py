"""Sends the outcomes of attempts by FinishActivities."""

import asyncio
import itertools
from collections.abc import Callable
from typing import Literal

from protobuf import Oneof

from .._attach.worker_retries import WorkerRetries
from .._errors import HedgerowError
from .._gen.hedgerow.v1 import hedgerow_pb as pb
from .._runtime.fatal_error import end_process_if_failed
from .._runtime.timers import sleep
from .._transport.calls import Calls
from .._transport.service import Service
from .call_failures import CallFailures
from .limits import MAX_ATTEMPTS_PER_CALL, RESULT_TOO_LARGE

_MAX_BYTES = 256 * 1024
"""Maximum bytes of a request with several outcomes. That is well below the 1 MiB that nginx accepts by default."""
_MAX_IN_FLIGHT = 2
"""The node works on one request while the next travels. More would make the requests smaller."""
_SLOW_REQUEST, _SLOW_OUTCOME = 1, 0.01
"""Seconds for a request, and for each of its outcomes, after which it is also sent to another node."""
_TIMEOUT = 10
"""Seconds for one request."""

type _Queue = dict[int, tuple[pb.FinishedAttempt, int]]
"""Outcomes with their sizes in bytes, by the number of their arrival."""


class OutcomeSender:
    """Outcomes that are ready share a request, which is retried until `stop`. `on_stored` follows its success."""

    def __init__(self, calls: Calls, on_stored: Callable[[pb.FinishedAttempt], None]) -> None:
        self._calls = calls
        self._on_stored = on_stored
        self._retries = WorkerRetries(calls)
        self._failures = CallFailures(calls, "the outcomes of activities are not stored yet")
        self._numbers = itertools.count()
        self._ready: _Queue = {}
        self._max_bytes = _MAX_BYTES
        self._senders: set[asyncio.Task[None]] = set()
        self._is_stopped = False

    def add(self, finished: pb.FinishedAttempt) -> None:
        self._ready[next(self._numbers)] = finished, len(finished.to_binary())
        self._start_sender()

    async def stop(self) -> None:
        self._is_stopped = True
        if senders := list(self._senders):
            for sender in senders:
                sender.cancel()
            await asyncio.wait(senders)

    def _start_sender(self) -> None:
        if self._ready and len(self._senders) < _MAX_IN_FLIGHT and not self._is_stopped:
            self._senders.add(sender := asyncio.create_task(self._send_ready()))
            sender.add_done_callback(end_process_if_failed)
            sender.add_done_callback(self._on_sender_ended)

    def _on_sender_ended(self, sender: asyncio.Task[None]) -> None:
        """Also replaces a sender that the program has canceled, as the end of `asyncio.run` does."""
        self._senders.discard(sender)
        self._start_sender()

    async def _send_ready(self) -> None:
        while batch := self._take_batch():
            try:
                await self._send(batch)
            finally:
                self._ready |= batch

    def _take_batch(self) -> _Queue:
        batch: _Queue = {}
        size = 0
        for number, entry in itertools.islice(self._ready.items(), MAX_ATTEMPTS_PER_CALL):
            size += entry[1]
            if batch and size > self._max_bytes:
                break
            batch[number] = entry
        for number in batch:
            del self._ready[number]
        return batch

    async def _send(self, batch: _Queue) -> None:
        """Makes one attempt, and empties the batch if it succeeds."""
        request = pb.FinishActivitiesRequest(attempts=[finished for finished, _ in batch.values()])
        slow_time = _SLOW_REQUEST + _SLOW_OUTCOME * len(batch)
        try:
            await self._retries.race(
                slow_time, lambda: self._calls.attempt(Service.finish_activities, request, _TIMEOUT)
            )
        except HedgerowError as error:
            if error.code == "too_large":
                self._shrink(batch, error)
            await sleep(self._failures.pause_after(error))
            return
        self._failures.reset()
        batch.clear()
        for finished in request.attempts:
            self._on_stored(finished)

    def _shrink(self, batch: _Queue, error: HedgerowError) -> None:
        """A proxy would refuse each retry. So requests get smaller, and a result that is too large alone fails."""
        (finished, _), *others = batch.values()
        if others:
            self._max_bytes = sum(size for _, size in batch.values()) // 2
        elif finished.outcome is not None and finished.outcome.field == "result":
            rejection = pb.Rejection(code=RESULT_TOO_LARGE, text=f"the result was not stored: {error.message}")
            finished.outcome = Oneof[Literal["rejection"], pb.Rejection]("rejection", rejection)
