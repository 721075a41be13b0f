"""Sends the results of deliveries to the node."""

import asyncio
from collections import deque
from collections.abc import Awaitable, Callable
from typing import Literal, NamedTuple

from protobuf import Oneof

from .._errors import HedgerowError, Rejection
from .._gen.hedgerow.v1 import hedgerow_pb as pb
from .._runtime.clock import backoff
from .._runtime.timers import sleep
from .._transport.calls import FIRST_PAUSE, LONGEST_PAUSE


class Reply(NamedTuple):
    data: bytes
    change: pb.StepChange | None = None
    """None unless the handler was a step."""


class Failure(NamedTuple):
    message: str
    has_exited: bool = False
    """Whether the handler has called `sys.exit()`."""
    was_interrupted: bool | None = None
    """Whether a worker has lost its grant, or closes. None: unknown."""


class Refusal:
    """The handler was not called, so the node may deliver the message again."""


class ChainedOutcome(NamedTuple):
    outcome: Reply | Rejection | Failure
    seconds: float


class ChainOutcome:
    """The outcomes of a delivery's own call and of its first followers. It drops each state that is replaced."""

    def __init__(self, steps: list[ChainedOutcome]) -> None:
        self.steps = steps
        # The first step keeps its state, since it is sent alone if the whole chain is too large for a proxy.
        changes = [each.change for each, _ in steps[1:] if isinstance(each, Reply) and each.change is not None]
        for change in [each for each in changes if each.has_field("state")][:-1]:
            change.clear_field("state")


Outcome = Reply | Rejection | Failure | Refusal | ChainOutcome

_Reply = Oneof[Literal["reply"], bytes]
_Refused = Oneof[Literal["refused"], bool]
_Failure = Oneof[Literal["failure"], str]

_MAX_IN_FLIGHT = 2
"""The node works on one request while the next travels. More would make the requests smaller."""
_MAX_RESULTS = 256
"""With so many results, the cost of the request is negligible."""
_MAX_BYTES = 256 * 1024
"""Well below the 1 MiB that nginx accepts by default."""
_CHAINED_RESULT_BYTES = 32
"""The tags, the duration and the alarm of a chain's step."""


class ResultSender:
    """Results that are ready share a request. A failed request is repeated until `close`.

    `is_searching` says whether the next attempt needs no back-off.
    """

    def __init__(
        self,
        send: Callable[[list[pb.DeliveryResult]], Awaitable[object]],
        on_error: Callable[[HedgerowError], None],
        is_searching: Callable[[], bool],
    ) -> None:
        self._is_searching = is_searching
        self._send = send
        self._on_error = on_error
        self._ready: deque[tuple[int, Outcome]] = deque()
        self._senders: set[asyncio.Task[None]] = set()
        self._is_starting = False
        self._is_closed = False

    def add(self, number: int, outcome: Outcome) -> None:
        if not self._is_closed:
            self._ready.append((number, outcome))
            self._start_sender()

    async def drain(self) -> None:
        while senders := [sender for sender in self._senders if not sender.done()]:
            await asyncio.wait(senders)

    def close(self) -> None:
        self._is_closed = True
        self._ready.clear()
        for sender in self._senders:
            sender.cancel()

    def _start_sender(self) -> None:
        if self._ready and not self._is_starting and len(self._senders) < _MAX_IN_FLIGHT:
            self._is_starting = True
            self._senders.add(asyncio.create_task(self._send_ready()))

    async def _send_ready(self) -> None:
        self._is_starting = False
        try:
            while batch := self._take_batch():
                self._start_sender()
                await self._send_until_success(batch)
        finally:
            self._senders.discard(asyncio.current_task())

    def _take_batch(self) -> list[tuple[int, Outcome]]:
        batch: list[tuple[int, Outcome]] = []
        size = 0
        while self._ready and len(batch) < _MAX_RESULTS:
            size += _size_of(self._ready[0][1])
            if batch and size > _MAX_BYTES:
                break
            batch.append(self._ready.popleft())
        return batch

    async def _send_until_success(self, batch: list[tuple[int, Outcome]]) -> None:
        failures = 0
        while True:
            try:
                await self._send([_result_of(number, outcome) for number, outcome in batch])
                return
            except HedgerowError as error:
                if error.code == "too_large" and (half := len(batch) // 2):
                    # Without the split, small results would fail with a large one.
                    await self._send_until_success(batch[:half])
                    await self._send_until_success(batch[half:])
                    return
                self._on_error(error)
                if error.code == "too_large":  # a proxy would refuse each repetition, and later results would wait
                    batch = [(number, _without_reply(each, error)) for number, each in batch]
                if self._is_searching():
                    failures = 0
                await sleep(backoff(failures, FIRST_PAUSE, LONGEST_PAUSE))
                failures += 1


def _size_of(outcome: Outcome) -> int:
    if isinstance(outcome, ChainOutcome):
        return sum(_CHAINED_RESULT_BYTES + _size_of(each) for each, _ in outcome.steps)
    if isinstance(outcome, Reply):
        if (change := outcome.change) is None:
            return len(outcome.data)
        return len(outcome.data) + len(change.to_binary() if _has_activities(change) else change.state.encode())
    if isinstance(outcome, Rejection):
        return 2 * len(str(outcome).encode(errors="replace"))  # it also travels as a failure
    return len(outcome.message.encode(errors="replace")) if isinstance(outcome, Failure) else 0


def _has_activities(change: pb.StepChange) -> bool:
    return bool(change.started_activities or change.canceled_activities)


def _without_reply(outcome: Outcome, error: HedgerowError) -> Outcome:
    if isinstance(outcome, ChainOutcome):
        return outcome.steps[0].outcome  # the followers run again
    if not isinstance(outcome, Reply):
        return outcome
    if outcome.change is None:
        return Failure(f"the reply was not sent: {error.message}")
    return Failure(f"the step's result is too large for a proxy, and nothing was stored: {error.message}")


def _result_of(number: int, outcome: Outcome) -> pb.DeliveryResult:
    if isinstance(outcome, ChainOutcome):
        return pb.DeliveryResult(number=number, chain=[_chained_result_of(*each) for each in outcome.steps])
    if isinstance(outcome, Reply):
        reply, change = _Reply("reply", outcome.data), outcome.change
        if change is not None and _has_activities(change):
            # A node of 0.11.0 in a rolling update then fails the step, instead of storing it without its activities.
            return pb.DeliveryResult(number=number, result=reply, change_with_activities=change)
        return pb.DeliveryResult(number=number, result=reply, change=change)
    if isinstance(outcome, Rejection):
        rejection = pb.Rejection(code=outcome.code, text=outcome.text)
        return pb.DeliveryResult(number=number, result=_Failure("failure", str(outcome)), rejection=rejection)
    if isinstance(outcome, Failure):
        failure = _Failure("failure", outcome.message)
        return pb.DeliveryResult(
            number=number, result=failure, has_exited=outcome.has_exited, was_interrupted=outcome.was_interrupted
        )
    return pb.DeliveryResult(number=number, result=_Refused("refused", True))


def _chained_result_of(outcome: Reply | Rejection | Failure, seconds: float) -> pb.ChainedResult:
    duration_ms = seconds * 1000
    if isinstance(outcome, Reply):
        return pb.ChainedResult(result=_Reply("reply", outcome.data), change=outcome.change, duration_ms=duration_ms)
    if isinstance(outcome, Failure):
        return pb.ChainedResult(result=_Failure("failure", outcome.message), duration_ms=duration_ms)
    rejection = pb.Rejection(code=outcome.code, text=outcome.text)
    return pb.ChainedResult(result=_Failure("failure", str(outcome)), rejection=rejection, duration_ms=duration_ms)
