"""One attempt of an activity, from its grant to its outcome."""

import asyncio
import inspect
import math
from collections.abc import Awaitable, Callable
from contextlib import ExitStack, suppress
from dataclasses import dataclass
from functools import partial
from typing import Any, NamedTuple

from opentelemetry import context, propagate
from protobuf import Oneof

from .._attach.runners import HandlerKind, HandlerRunner
from .._claims.claim import Claim
from .._errors import HedgerowError
from .._gen.hedgerow.v1 import hedgerow_pb as pb
from .._log import logger
from .._rejected import rejection_of
from .._runtime.callbacks import is_interruption
from .._runtime.program_failure import ProgramFailure, report_failure
from .._runtime.signal import Signal
from .._runtime.timers import Timer
from .._transport.block_meter import is_caused_by_block
from .._types import Held
from .declaration import DeclaredActivity
from .limits import RESULT_TOO_LARGE
from .types import Activity

type Outcome = Oneof[Any, Any]
"""The `outcome` of a `FinishedAttempt`."""

REFUSED: Outcome = Oneof("refused", True)
_INTERRUPTED: Outcome = Oneof("interrupted", True)
_CRASHED: Outcome = Oneof("crashed", True)

_STOP_TIMEOUT = 5
"""Seconds that a handler gets to return after any signal but a cancellation."""
CLOSE_STOP_TIMEOUT = 1
"""The same once the grace of a close is over."""
_MAX_FAILURE_LENGTH = 500
"""Maximum characters of a stored error. The log has the whole error."""


@dataclass(eq=False)
class ActivityHandler:
    """One declared activity in this process."""

    prefix: str
    declared: DeclaredActivity
    run: Callable[[Activity[Any], str], object]
    """Calls the program's function with the JSON of an input."""
    running: int = 0
    """Number of functions that have not ended, also of those whose attempt has."""

    @property
    def capacity(self) -> int:
        return (self.declared.options.max_concurrent or self.declared.default_max_concurrent) - self.running


class _End(NamedTuple):
    """How the program's function has ended."""

    result: str | ProgramFailure
    signal: HedgerowError | None
    """The reason of its `lost` at that moment."""


class Attempt:
    """Calls `on_outcome` once. It has no task of its own, since a program may cancel all tasks.

    `loop_end` returns an error if the program has done so, which the function sees before any signal.
    """

    def __init__(
        self,
        granted: pb.ActivityAttempt,
        handler: ActivityHandler,
        claim: Claim,
        on_outcome: Callable[[Outcome], None],
        loop_end: Callable[[], HedgerowError | None],
    ) -> None:
        self.claim = claim
        self.lost = Signal(lambda: claim.lost.reason or loop_end(), claim.lost.expiry_checks)
        self._granted = granted
        self._handler = handler
        self._on_outcome = on_outcome
        self._what = f"attempt {granted.attempt} of the activity {handler.declared.title} of {granted.key!r}"
        self._has_outcome = False
        self._end: _End | None = None
        """Stays None if the function was not called."""
        self._cancel: Callable[[], object] = lambda: None
        self._timers = ExitStack()

    def start(self, runner: HandlerRunner, node: object) -> None:
        granted, handler, lost = self._granted, self._handler, runner.event_of(self.lost)
        assert granted.fence is not None
        fence = Held(granted.fence.name, granted.fence.token, runner.event_of(self.claim.lost))
        end = partial(self._end_early, asyncio.get_running_loop())
        activity = Activity(granted.id, granted.key, granted.name, granted.attempt, lost, fence, lambda: node, end)
        kind = HandlerKind(f"activity {granted.prefix}", is_attempt=True, has_own_thread=True)
        handler.running += 1
        self._cancel = runner.start(partial(self._invoke, activity), self._on_end, kind, math.inf)
        timeout = handler.declared.options.timeout
        self._after(timeout, lambda: self.signal(_timeout_error(timeout), _STOP_TIMEOUT))
        self._timers.enter_context(self.claim.lost.listening(self._on_lock_lost))

    def signal(self, reason: HedgerowError, stop_timeout: float = math.inf) -> None:
        """Sets `lost`. The attempt ends without its function after `stop_timeout` seconds."""
        if not self._has_outcome:
            self.lost.abort(reason)
            self._cancel()
            if stop_timeout < math.inf:
                self._after(stop_timeout, partial(self._give_up, reason))

    def _end_early(self, loop: asyncio.AbstractEventLoop, result: object) -> None:
        def decide(text: str) -> None:
            signal = self.lost.reason
            if not self._has_outcome and (signal is None or signal.code == "canceled"):
                self._decide(Oneof("result", text))

        with suppress(RuntimeError):  # the client has closed
            loop.call_soon_threadsafe(decide, self._handler.declared.dump_result(result))

    def _after(self, seconds: float, callback: Callable[[], object]) -> None:
        self._timers.callback(Timer(seconds, callback).cancel)

    def _on_lock_lost(self) -> None:
        if reason := self.claim.lost.reason:
            self.signal(reason, _STOP_TIMEOUT)

    def _invoke(self, activity: Activity[Any]) -> Awaitable[None] | None:
        """Runs on the function's thread or task, since the encoding of a result may run the program's code too."""
        if self.lost.is_set():
            return None
        context.attach(propagate.extract({"traceparent": self._granted.traceparent}, context.Context()))
        try:
            returned = self._handler.run(activity, self._granted.input)
            if inspect.isawaitable(returned) and isinstance(activity.lost, asyncio.Event):
                return self._await_result(returned)
            self._keep_result(returned)
        except BaseException as error:
            self._end = _End(ProgramFailure(error), self.lost.reason)
            raise
        return None

    async def _await_result(self, running: Awaitable[object]) -> None:
        try:
            self._keep_result(await running)
        except BaseException as error:
            self._end = _End(ProgramFailure(error), self.lost.reason)
            raise

    def _keep_result(self, returned: object) -> None:
        signal = self.lost.reason
        is_dropped = signal is not None and signal.code != "canceled"
        self._end = _End("" if is_dropped else self._handler.declared.dump_result(returned), signal)

    def _on_end(self, *_: object) -> None:
        self._handler.running -= 1
        end, self._end = self._end, None  # an error's stack refers to this attempt
        if end is not None and isinstance(end.result, ProgramFailure) and _is_unexpected(end.result, end.signal):
            end.result.log(f"{self._what} failed")
        if not self._has_outcome:
            self._decide(REFUSED if end is None else self._outcome_of(end))

    def _give_up(self, reason: HedgerowError) -> None:
        logger.warning("%s still runs after its `lost`: %s", self._what, self._handler.declared.late_fix)
        first = self.lost.reason or reason
        self._decide(self._outcome_after(reason if first.code == "canceled" else first))

    def _outcome_of(self, end: _End) -> Outcome:
        result, signal = end
        if isinstance(result, ProgramFailure) and isinstance(result.error, SystemExit):
            return _CRASHED
        if signal is not None and signal.code != "canceled":
            return self._outcome_after(signal, result if isinstance(result, ProgramFailure) else None)
        if isinstance(result, str):
            return Oneof("result", result)
        if rejection := rejection_of(result.error):
            return Oneof("rejection", pb.Rejection(code=rejection.code, text=rejection.text))
        message = signal.message if signal and not _is_unexpected(result, signal) else result.message
        return Oneof("failure", message[:_MAX_FAILURE_LENGTH])

    def _outcome_after(self, signal: HedgerowError, failure: ProgramFailure | None = None) -> Outcome:
        """The outcome after a timeout, a close or the loss of the lock, however the function ends."""
        log = logger.error if signal.code == "timeout" else logger.warning
        log("%s was stopped: %s", self._what, signal.message)
        if signal.code == "timeout":
            if failure is None or not _is_unexpected(failure, signal):  # else its own error was reported
                report_failure(f"{self._what} failed", signal, failure)
            return Oneof("failure", signal.message)
        return _CRASHED if is_caused_by_block(signal) else _INTERRUPTED

    def _decide(self, outcome: Outcome) -> None:
        self._has_outcome = True
        self._timers.close()
        # Tasks that the function has left behind must stop before the next attempt begins.
        self.lost.abort(HedgerowError("canceled", "the attempt has ended"))
        self._on_outcome(outcome)


def _is_unexpected(failure: ProgramFailure, signal: HedgerowError | None) -> bool:
    """False for the function's rejection, and for an error with which the function has only obeyed its signal."""
    error = failure.error
    if rejection := rejection_of(error):
        return rejection.code == RESULT_TOO_LARGE
    is_signal = signal is not None and isinstance(error, HedgerowError) and error.message == signal.message
    return signal is None or not (is_signal or isinstance(error, asyncio.CancelledError) or is_interruption(error))


def _timeout_error(seconds: float) -> HedgerowError:
    fix = "look for a call that hangs, or raise the activity's timeout"
    return HedgerowError("timeout", f"the attempt was not done within {seconds:g} s: {fix}")
