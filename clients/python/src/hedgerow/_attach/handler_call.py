"""One delivery, from its arrival to its result."""

import asyncio
import contextvars
import inspect
import math
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

from .._activities.declaration import ending_word_of
from .._errors import HedgerowError
from .._from_wire import time_of, time_of_ms
from .._gen.hedgerow.v1 import hedgerow_pb as pb
from .._handler_reply import bytes_of_reply
from .._log import logger
from .._messages.handler import DeliveredStream
from .._rejected import rejection_of
from .._runtime.callbacks import is_interruption
from .._runtime.clock import now
from .._runtime.program_failure import ProgramFailure, report_failure
from .._runtime.signal import Signal
from .._runtime.timers import Timer
from .._states.step_runner import StepRequest, StepResult, impure_use_error
from .._transport.trace_headers import join_trace
from .attachment import Attachment
from .chain import BadReply, Chain, ChainedStep
from .grant import Grant
from .result_sender import ChainedOutcome, ChainOutcome, Failure, Outcome, Refusal, Reply
from .runners import HandlerKind, NoThreadError
from .types import KeyMessage, LeaderMessage, LeaderStreamContext, Message, StreamContext

_MAX_FAILURE_LENGTH = 500
"""Maximum characters of a handler's error for its sender. The log has the whole error."""
_MAX_WAIT_SHARE = 0.9
"""Share of its timeout for which a message waits for a thread. Its sender then still gets the cause in time."""
_ALARM_WAIT_SHARE, _MIN_ALARM_WAIT = 0.1, 0.05
"""The part of its timeout for which an alarm or a queued call waits. Other keys' handlers must not time it out."""

_current: contextvars.ContextVar[HandlerCall] = contextvars.ContextVar("hedgerow_handler_call")


@dataclass(frozen=True)
class Handler:
    name: str
    function: Callable[[Any, Any], object]
    is_pure: bool = field(default=False, kw_only=True)
    is_async: bool = field(default=False, kw_only=True)
    has_own_threads: bool = field(default=False, kw_only=True)
    """Only a handler of steps sets these three."""

    def message_handler_name(self, data: bytes) -> str:
        """How errors name the function that gets this message of a state."""
        return "on_message"


def current_callers(node: object) -> str | None:
    """Returns the callers of the message that the current thread or task handles for this client."""
    call = _current.get(None)
    return call.delivery.callers if call is not None and call.node is node and not call.has_ended else None


def check_not_pure(what: str) -> None:
    """Raises RuntimeError if the current thread or task runs a method of a pure actor."""
    if (call := _current.get(None)) is not None and call.is_pure and not call.has_ended:
        raise impure_use_error(what)


def _kind_of_step(step: pb.StepInput) -> str:
    """Each kind has a reserve of threads. Renewals report the kinds under these names."""
    kind = "alarm" if step.is_alarm else "queued_call" if step.is_queued else "call"
    return f"{kind} {step.prefix}"


def _reports_failure(step: pb.StepInput) -> bool:
    end = step.activity_end
    return end is not None and end.outcome is not None and end.outcome.field == "failure"


class HandlerCall:
    """`grant` is None for a delivery to all members. `on_lost` is called once when `lost` is set, until `finish`."""

    def __init__(
        self,
        node: object,
        attachment: Attachment,
        delivery: pb.Delivery,
        handler: Handler,
        grant: Grant | None,
        on_lost: Callable[[HandlerCall], None],
    ) -> None:
        self.node = node
        self.attachment = attachment
        self.delivery = delivery
        self.grant = grant
        self.has_started = False
        self.has_ended = False
        self.cancel: Callable[[], object] | None = None
        """Cancels the handler. None until the call has its turn."""
        self._handler = handler
        self._failure: ProgramFailure | None = None
        """Set if `invoke` has raised."""
        self._chain: Chain | None = None
        self._on_lost = on_lost
        self._source = source = attachment.ended if grant is None else grant.lost
        self.lost = Signal(lambda: source.reason, source.expiry_checks)
        timeout = delivery.timeout_ms / 1000 if delivery.stream is None else math.inf
        self._arrived_at = now()
        self._deadline = self._arrived_at + timeout
        self._start_by = self._deadline
        if self._is_attempt:
            wait = max(_MIN_ALARM_WAIT, _ALARM_WAIT_SHARE * timeout)
            self._start_by = min(self._deadline, now() + wait)
        self._timer = Timer(timeout, self._time_out) if delivery.stream is None else None
        source.add_listener(self._follow_source)
        if grant is not None:
            grant.retain()

    @property
    def timeout(self) -> float:
        """Seconds until the sender's timeout."""
        return max(0, self._deadline - now())

    @property
    def is_pure(self) -> bool:
        """Whether this is a message to a pure actor. Its alarms and the ends of its activities may have effects."""
        step = self.delivery.step
        return self._handler.is_pure and step is not None and not step.is_alarm and step.activity_end is None

    @property
    def kind(self) -> HandlerKind:
        if (step := self.delivery.step) is None:
            return HandlerKind(self._handler.name, is_attempt=False, has_own_thread=self.delivery.stream is not None)
        has_own_thread = self._handler.has_own_threads and not _reports_failure(step)
        return HandlerKind(_kind_of_step(step), self._is_attempt, has_own_thread)

    @property
    def max_wait(self) -> float:
        """Seconds for which the call may wait for a thread. A broadcast is handled even if its sender has left."""
        if self.grant is None:
            return math.inf
        return max(0, self._start_by - now()) if self._is_attempt else self.timeout * _MAX_WAIT_SHARE

    def abort(self, reason: HedgerowError) -> None:
        if not self.lost.is_aborted:
            self.lost.abort(reason)
            self._on_lost(self)

    def cancel_after(self, seconds: float) -> None:
        if self.cancel is not None:
            self._cancel_timer()
            self._timer = Timer(seconds, self.cancel)

    def invoke(self, lost: Any) -> object:
        """Calls the handler on its thread. Reads its reply or error there too, which may run the program's code."""
        try:
            returned = self._call_handler(lost)
            if returned is None or isinstance(returned, StepResult | Chain) or inspect.isawaitable(returned):
                return returned
            return self._reply_of(returned)
        except BaseException as error:
            self._failure = ProgramFailure(error)
            raise

    def _call_handler(self, lost: Any) -> object:
        """Returns None without a call if the grant is lost, or the call has waited too long."""
        delivery, grant, timeout = self.delivery, self.grant, self.timeout
        if grant is not None and (now() >= self._start_by or self.lost.is_set()):
            return None
        _current.set(self)
        if delivery.step is not None:
            return self._invoke_step(delivery.step, lost)
        join_trace(delivery.traceparent, delivery.tracestate)
        if delivery.stream is not None:
            return self._invoke_stream(delivery.stream, lost)
        fields = (delivery.id, delivery.attempt, delivery.from_, timeout, self.node)
        message: Message[Any]
        if grant is None:
            message = Message(lost, *fields)
        elif delivery.kind == pb.DeliveryKind.KEY:
            message = KeyMessage(grant.name, grant.token, lost, delivery.key, *fields)
        else:
            message = LeaderMessage(grant.name, grant.token, lost, *fields)
        self.has_started = True
        return self._handler.function(delivery.data, message)

    def finish(self, reply: object, error: BaseException | None) -> None:
        self.has_ended, self.cancel = True, None
        self._cancel_timer()
        self._source.remove_listener(self._follow_source)
        outcome, self._failure = self._outcome_of(reply, error), None  # the error's stack refers to this call
        self._chain = None
        if isinstance(outcome, Failure) and self.attachment.node.is_worker:
            outcome = outcome._replace(was_interrupted=self._was_interrupted(error))
        self.attachment.results.add(self.delivery.number, outcome)
        if self.grant is not None:
            self.grant.release()

    def warn_if_discarded(self, returned: object) -> None:
        if isinstance(returned, StepResult | Chain) and (reason := self.lost.reason):
            logger.warning("%s has ended too late, so its state was not stored: %s", self._name, reason.message)

    def _was_interrupted(self, error: BaseException | None) -> bool | None:
        """None after a cancellation without a loss, since the end of `asyncio.run` cancels before the client closes."""
        return self._source.is_set() or (None if isinstance(error, asyncio.CancelledError) else False)

    def _invoke_step(self, step: pb.StepInput, lost: Any) -> object:
        delivery, handler = self.delivery, self._handler
        request = _request_of(delivery, step, lost, self.node)
        self.has_started = True
        if not delivery.followers:
            join_trace(delivery.traceparent, delivery.tracestate)
            return handler.function(request, None)
        self._chain = chain = Chain(
            delivery,
            request,
            lambda each: handler.function(each, None),
            self._checked_reply,
            is_pure=handler.is_pure,
            lost=self.lost,
            arrived_at=self._arrived_at,
        )
        return chain.run_async() if handler.is_async else chain.run()

    def _invoke_stream(self, stream: pb.DeliveredStream, lost: Any) -> object:
        attachment, grant, metadata = self.attachment, self.grant, dict(stream.metadata)
        fields = (metadata.get("id", self.delivery.id), metadata, self.delivery.from_, self.node)
        stream_context: StreamContext[Any] = (
            StreamContext(lost, *fields)
            if grant is None
            else LeaderStreamContext(grant.name, grant.token, lost, *fields)
        )
        self.has_started = True
        max_bytes = attachment.node.max_message_bytes
        delivered = DeliveredStream(attachment.calls, stream.id, max_bytes, stream.batch_bytes, self.lost, self.abort)
        return self._handler.function(delivered, stream_context)

    def _cancel_timer(self) -> None:
        if self._timer is not None:
            self._timer.cancel()

    def _follow_source(self) -> None:
        if reason := self._source.reason:
            self.abort(reason)

    def _time_out(self) -> None:
        problem = "the alarm's timeout is over" if self._is_alarm else "the sender's timeout is over"
        self.abort(HedgerowError("timeout", problem))

    @property
    def _is_alarm(self) -> bool:
        return self.delivery.step is not None and self.delivery.step.is_alarm

    @property
    def _is_attempt(self) -> bool:
        """Whether this is an alarm or a queued call, which the node takes back at no cost if it is refused."""
        return self._is_alarm or (self.delivery.step is not None and self.delivery.step.is_queued)

    @property
    def _name(self) -> str:
        """The handler's name in errors."""
        if self.delivery.step is None:
            return self._handler.name
        if name := self.delivery.step.alarm_name:
            return f"the alarm {name} of {self.delivery.key!r}"
        if (end := self.delivery.step.activity_end) is not None:
            return f"the method with @{end.name}.{ending_word_of(end)} of {self.delivery.key!r}"
        if self._is_alarm:
            return f"on_alarm of {self.delivery.key!r}"
        return self._name_for((self.delivery if self._chain is None else self._chain.call).data)

    def _name_for(self, message: bytes) -> str:
        return f"{self._handler.message_handler_name(message)} of {self.delivery.key!r}"

    def _outcome_of(self, returned: object, error: BaseException | None) -> Outcome:
        if not self.has_started:
            fails = isinstance(error, NoThreadError) and not self._is_attempt
            return Failure(f"{self._name} was not called, since {error}") if fails else Refusal()
        if isinstance(returned, Reply | Failure):
            return returned
        if error is None:
            if isinstance(returned, StepResult | Chain):
                return self._step_outcome_of(returned)
            return self._reply_of(returned)
        rejection = rejection_of(error)
        is_plain = self.delivery.kind == pb.DeliveryKind.BROADCAST or self.delivery.stream is not None
        ends_activity = self.delivery.step is not None and self.delivery.step.activity_end is not None
        if rejection and not (is_plain or self._is_alarm or ends_activity):
            # Hedgerow's own codes, as for an unknown method, do not end the call.
            if self._is_attempt and not rejection.code.startswith("hedgerow."):
                logger.warning(
                    "%s has rejected a queued call, whose sender does not learn of it: %s", self._name, rejection
                )
            return rejection
        reason = self.lost.reason
        if reason is not None and isinstance(error, asyncio.CancelledError):
            return Failure(f"{self._name} was canceled: {reason.message}")
        failure = self._failure or ProgramFailure(error)
        if reason is None or not (error is reason or is_interruption(error)):
            failure.log(f"{self._name} failed")
        return Failure(failure.message[:_MAX_FAILURE_LENGTH], has_exited=isinstance(error, SystemExit))

    def _step_outcome_of(self, result: StepResult | Chain) -> Outcome:
        """A handler may end half done at `lost`. The node cannot see that this process closes, or has lost a grant."""
        chained = [self._chained_outcome_of(each) for each in result.steps] if isinstance(result, Chain) else []
        if reason := self.lost.reason:
            return Failure(f"{self._name} was canceled, and nothing was stored: {reason.message}")
        return ChainOutcome(chained) if isinstance(result, Chain) else self._reply_of(result.reply, result.change)

    def _chained_outcome_of(self, step: ChainedStep) -> ChainedOutcome:
        """Logs the step's failure, as for a lone call."""
        message, outcome, seconds = step
        if isinstance(outcome, BadReply):
            return ChainedOutcome(_bad_reply_failure(self._name_for(message), outcome), seconds)
        if isinstance(outcome, ProgramFailure):
            outcome.log(f"{self._name_for(message)} failed")
            return ChainedOutcome(Failure(outcome.message[:_MAX_FAILURE_LENGTH]), seconds)
        return ChainedOutcome(outcome, seconds)

    def _reply_of(self, returned: object, change: pb.StepChange | None = None) -> Reply | Failure:
        reply = self._checked_reply(returned, change)
        return _bad_reply_failure(self._name, reply) if isinstance(reply, BadReply) else reply

    def _checked_reply(self, returned: object, change: pb.StepChange | None) -> Reply | BadReply:
        limit = self.attachment.node.max_message_bytes
        try:
            if len(reply := bytes_of_reply(returned)) <= limit:
                return Reply(reply, change)
            return BadReply(f"it has {len(reply)} bytes: return at most {limit}, or raise the nodes' --max-message")
        except (TypeError, ValueError) as error:
            return BadReply(str(error))


def _bad_reply_failure(name: str, reply: BadReply) -> Failure:
    logger.error("%s has a bad reply: %s", name, reply.problem)
    report_failure(f"{name} has a bad reply", ValueError(reply.problem))
    return Failure(f"{name} has a bad reply: {reply.problem}")


def _request_of(delivery: pb.Delivery, step: pb.StepInput, lost: object, node: object) -> StepRequest:
    state = step.state if step.has_field("state") else None
    data = None if step.is_alarm else delivery.data
    alarm_time = None if step.alarm_time is None else time_of(step.alarm_time)
    time = time_of_ms(step.time_ms) if step.has_field("time_ms") else None
    named = step.named_alarms
    named_times = None if named is None else {each.name: time_of_ms(each.at_ms) for each in named.times}
    key, attempt, end = delivery.key, delivery.attempt, step.activity_end
    return StepRequest(
        key, state, data, attempt, alarm_time, lost, lambda: node, time, step.alarm_name, named_times, end
    )
