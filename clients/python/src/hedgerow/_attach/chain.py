"""Runs a call and its followers, by the rules of "Chains" in src/actors/DESIGN.md."""

import asyncio
import contextvars
import math
from collections.abc import Callable
from datetime import UTC, datetime
from typing import Any, NamedTuple

from .._errors import Rejection
from .._from_wire import time_of_ms
from .._gen.hedgerow.v1 import hedgerow_pb as pb
from .._rejected import rejection_of
from .._runtime.clock import now
from .._runtime.in_context import in_context
from .._runtime.program_failure import ProgramFailure
from .._runtime.signal import Signal
from .._states.step_runner import StepRequest, StepResult
from .._transport.trace_headers import join_trace
from .result_sender import Reply

_MAX_CHAIN_TIME = 0.02
"""Seconds after the start of a chain's first handler in which further calls begin."""
_MAX_CHAIN_BYTES = 256 * 1024
"""Bytes of replies and activities' inputs after which no further call begins."""


class BadReply(NamedTuple):
    problem: str


type StepOutcome = Reply | Rejection | BadReply | ProgramFailure


class ChainedStep(NamedTuple):
    message: bytes
    outcome: StepOutcome
    seconds: float


class Chain:
    """Each call has a context of its own, so it sees no context variable of the previous one.

    `run` and `run_async` raise only what fails the whole delivery, such as an exit. The caller discards all steps if
    `lost` is set. `run_step` is the prefix's handler, and `reply_of` checks what that has returned.
    """

    def __init__(
        self,
        delivery: pb.Delivery,
        first: StepRequest,
        run_step: Callable[[StepRequest], Any],
        reply_of: Callable[[object, pb.StepChange], Reply | BadReply],
        *,
        is_pure: bool,
        lost: Signal,
        arrived_at: float,
    ) -> None:
        self.steps: list[ChainedStep] = []
        self.call: pb.Delivery | pb.ChainedCall = delivery
        """The call that runs, or has run last."""
        self._followers = delivery.followers
        self._time = first.time or datetime.now(UTC)
        self._request = first._replace(time=self._time)
        self._run_step = run_step
        self._reply_of = reply_of
        self._is_pure = is_pure
        self._lost = lost
        self._arrived_at = arrived_at
        self._started_at = self._step_started_at = now()
        self._bytes = 0

    def run(self) -> Chain:
        while self._advance(contextvars.copy_context().run(self._run_call)):
            pass
        return self

    async def run_async(self) -> Chain:
        while self._advance(await in_context(contextvars.copy_context(), self._run_call_async())):
            pass
        return self

    def _run_call(self) -> StepOutcome:
        join_trace(self.call.traceparent, self.call.tracestate)
        try:
            result: StepResult = self._run_step(self._request)
        except (Exception, asyncio.CancelledError) as error:
            return self._outcome_of(error)
        return self._reply_of(result.reply, result.change)

    async def _run_call_async(self) -> StepOutcome:
        join_trace(self.call.traceparent, self.call.tracestate)
        try:
            result: StepResult = await self._run_step(self._request)
        except (Exception, asyncio.CancelledError) as error:
            if isinstance(error, asyncio.CancelledError) and (task := asyncio.current_task()) and task.cancelling():
                raise
            return self._outcome_of(error)
        return self._reply_of(result.reply, result.change)

    def _outcome_of(self, error: BaseException) -> Rejection | ProgramFailure:
        if rejection := rejection_of(error):
            return rejection
        if self._lost.is_set():
            raise error
        return ProgramFailure(error)

    def _advance(self, outcome: StepOutcome) -> bool:
        """Records a step. Returns whether the next follower runs, and prepares its request."""
        time = now()
        self.steps.append(ChainedStep(self.call.data, outcome, time - self._step_started_at))
        self._step_started_at = time
        self._bytes += _size_of(outcome)
        if len(self.steps) > len(self._followers) or self._lost.is_set():
            return False
        if time - self._started_at >= _MAX_CHAIN_TIME or self._bytes >= _MAX_CHAIN_BYTES:
            return False
        follower = self._followers[len(self.steps) - 1]
        if time >= self._arrived_at + follower.timeout_ms / 1000:
            return False
        request = self._request
        if isinstance(outcome, Reply) and (change := outcome.change) is not None:
            if _ends_pure_chain(change) if self._is_pure else _has_change(change):
                return False
            request = _request_after(request, change, self._time)
        self.call, self._request = follower, request._replace(data=follower.data, attempt=follower.attempt)
        return True


def _size_of(outcome: StepOutcome) -> int:
    if isinstance(outcome, Reply):
        started = () if outcome.change is None else outcome.change.started_activities
        return len(outcome.data) + sum(len(each.input) for each in started)
    return len(outcome.text) if isinstance(outcome, Rejection) else 0


def _has_change(change: pb.StepChange) -> bool:
    return bool(change.to_binary())


def _ends_pure_chain(change: pb.StepChange) -> bool:
    """An alarm that is due at once comes before the next call."""
    named = change.named_alarms
    return change.delete or _is_due(change) or (named is not None and any(map(_is_due, named.changes)))


def _is_due(change: pb.StepChange | pb.NamedAlarmChange) -> bool:
    return change.has_field("alarm_in_ms") and change.alarm_in_ms == 0


def _request_after(request: StepRequest, change: pb.StepChange, time: datetime) -> StepRequest:
    if change.has_field("state"):
        request = request._replace(state=change.state)
    if change.cancel_alarm or change.has_field("alarm_in_ms"):
        request = request._replace(alarm_time=_alarm_time_of(change, time))
    if change.named_alarms is not None:
        changed = {each.name: _alarm_time_of(each, time) for each in change.named_alarms.changes}
        times = {**(request.named_alarm_times or {}), **changed}
        request = request._replace(named_alarm_times={name: at for name, at in times.items() if at is not None})
    return request


def _alarm_time_of(change: pb.StepChange | pb.NamedAlarmChange, time: datetime) -> datetime | None:
    if change.cancel_alarm:
        return None
    if change.has_field("alarm_at_ms"):
        return time_of_ms(change.alarm_at_ms)
    return time_of_ms(math.ceil(round(time.timestamp() * 1000) + change.alarm_in_ms))
