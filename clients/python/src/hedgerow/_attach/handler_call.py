"""One delivery, from its arrival to its result."""

import asyncio
import contextvars
import inspect
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from opentelemetry import context, propagate

from .._callbacks import is_interruption, log_failure
from .._clock import now
from .._errors import HedgerowError, message_of
from .._gen.hedgerow.v1 import hedgerow_pb as pb
from .._log import logger
from .._signal import Signal
from .._timers import Timer
from .attachment import Attachment
from .grant import Grant
from .result_sender import Outcome
from .runners import NoThreadError
from .types import KeyMessage, LeaderMessage, Message

_MAX_FAILURE_LENGTH = 500
"""Maximum characters of a handler's error for its sender. The log has the whole error."""

_current: contextvars.ContextVar["HandlerCall"] = contextvars.ContextVar("hedgerow_handler_call")


@dataclass(frozen=True)
class Handler:
    name: str
    function: Callable[[bytes, Any], object]


def current_callers(node: object) -> str | None:
    """Returns the callers of the message that the current thread or task handles for this client."""
    call = _current.get(None)
    return call.delivery.callers if call is not None and call.node is node and not call.has_ended else None


class HandlerCall:
    """`grant` is None for a broadcast. `on_lost` is called once when `lost` is set, until `finish`."""

    def __init__(
        self,
        node: object,
        attachment: Attachment,
        delivery: pb.Delivery,
        handler: Handler,
        grant: Grant | None,
        on_lost: Callable[["HandlerCall"], None],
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
        self._on_lost = on_lost
        self._source = source = attachment.ended if grant is None else grant.lost
        self.lost = Signal(lambda: source.reason, source.expiry_checks)
        self._deadline = now() + delivery.timeout_ms / 1000
        self._timer = Timer(delivery.timeout_ms / 1000, self._time_out)
        source.add_listener(self._follow_source)
        if grant is not None:
            grant.retain()

    @property
    def timeout(self) -> float:
        """Seconds until the sender's timeout."""
        return max(0, self._deadline - now())

    def abort(self, reason: HedgerowError) -> None:
        if not self.lost.is_aborted:
            self.lost.abort(reason)
            self._on_lost(self)

    def cancel_after(self, seconds: float) -> None:
        if self.cancel is not None:
            self._timer.cancel()
            self._timer = Timer(seconds, self.cancel)

    def invoke(self, lost: Any) -> object:
        """Calls the handler, unless the grant is lost or the sender has left. It runs on the handler's thread."""
        delivery, grant, timeout = self.delivery, self.grant, self.timeout
        if grant is not None and (timeout == 0 or self.lost.is_set()):
            return None
        _current.set(self)
        if delivery.traceparent:
            context.attach(propagate.extract({"traceparent": delivery.traceparent, "tracestate": delivery.tracestate}))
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
        self._timer.cancel()
        self._source.remove_listener(self._follow_source)
        self.attachment.results.add(self.delivery.number, self._outcome_of(reply, error))
        if self.grant is not None:
            self.grant.release()

    def _follow_source(self) -> None:
        if reason := self._source.reason:
            self.abort(reason)

    def _time_out(self) -> None:
        self.abort(HedgerowError("timeout", "the sender's timeout is over"))

    def _outcome_of(self, reply: object, error: BaseException | None) -> Outcome:
        name = self._handler.name
        if not self.has_started:
            return f"{name} was not called, since {error}" if isinstance(error, NoThreadError) else None
        if error is None:
            try:
                return _bytes_of_reply(reply, self.attachment.node.max_message_bytes)
            except (TypeError, ValueError) as problem:
                logger.error("%s has a bad reply: %s", name, problem)
                return f"{name} has a bad reply: {problem}"
        reason = self.lost.reason
        if reason is not None and isinstance(error, asyncio.CancelledError):
            return f"{name} was canceled: {reason.message}"
        if reason is None or not is_interruption(error):
            log_failure(f"{name} failed", error)
        return message_of(error)[:_MAX_FAILURE_LENGTH]


def _bytes_of_reply(reply: object, limit: int) -> bytes:
    if inspect.iscoroutine(reply):
        reply.close()
        raise TypeError("it is a coroutine: await it in an async handler of hedgerow.attach_async()")
    if reply is not None and not isinstance(reply, str | bytes | bytearray | memoryview):
        raise TypeError(f"it is {type(reply).__name__}: return bytes, str or None, as from json.dumps()")
    data = reply.encode() if isinstance(reply, str) else bytes(reply or b"")
    if len(data) > limit:
        raise ValueError(f"it has {len(data)} bytes: return at most {limit}, or raise the nodes' --max-message")
    return data
