"""Gives each delivery to its handler, one of a key at a time."""

import asyncio
from collections import Counter
from collections.abc import Mapping
from functools import partial

from .._errors import HedgerowError
from .._gen.hedgerow.v1 import hedgerow_pb as pb
from .attachment import Attachment
from .grant import LEADERSHIP, WORK_STOP_TIMEOUT
from .handler_call import Handler, HandlerCall
from .result_sender import Refusal
from .runners import HandlerRunner
from .step_handlers import missing_step_handler

_CANCEL_DELAY = WORK_STOP_TIMEOUT / 2
"""Seconds for which a handler may continue after the loss of its grant. A planned move then fails no quick message."""

_MESSAGE_HANDLERS = {
    pb.DeliveryKind.SEND: "on_send",
    pb.DeliveryKind.BROADCAST: "on_broadcast",
    pb.DeliveryKind.KEY: "on_key",
}
_STREAM_HANDLERS = {pb.DeliveryKind.SEND: "on_stream", pb.DeliveryKind.BROADCAST: "on_stream_broadcast"}


class Dispatcher:
    """It outlasts attachments, since a key's handler may do so too."""

    def __init__(
        self,
        node: object,
        handlers: Mapping[str, Handler],
        step_handlers: Mapping[str, Handler],
        runner: HandlerRunner,
    ) -> None:
        self.idle = asyncio.Event()
        self.idle.set()
        self.logs_discards = False
        """Whether a step that returns after its `lost` gets a warning."""
        self._node = node
        self._handlers = handlers
        self._step_handlers = step_handlers
        self._runner = runner
        self._calls: dict[tuple[Attachment, int], HandlerCall] = {}
        self._queues: dict[str, dict[HandlerCall, None]] = {}
        """The calls of each key, in order. The first has the key's turn."""
        self._unannounced: set[HandlerCall] = set()
        """Calls that have their turn, and wait for the observers of their grant."""
        self._is_closed = False

    def accept(self, attachment: Attachment, delivery: pb.Delivery) -> None:
        kind, grant = delivery.kind, None
        handler = None if self._is_closed else self._handler_of(delivery)
        if kind != pb.DeliveryKind.BROADCAST:
            grant = attachment.grants.get(delivery.shard if kind == pb.DeliveryKind.KEY else LEADERSHIP)
            if grant is None or grant.token != delivery.token or delivery.number in attachment.canceled:
                handler = None
        if handler is None:
            attachment.results.add(delivery.number, Refusal())
            return
        call = HandlerCall(self._node, attachment, delivery, handler, grant, self._interrupt)
        self._calls[attachment, delivery.number] = call
        self.idle.clear()
        if kind == pb.DeliveryKind.KEY:
            queue = self._queues.setdefault(delivery.key, {})
            queue[call] = None
            if len(queue) > 1:
                return
        self._start(call)

    def cancel(self, attachment: Attachment, number: int) -> None:
        if call := self._calls.get((attachment, number)):
            call.abort(HedgerowError("canceled", "the sender no longer waits"))

    def count_earlier(self, attachment: Attachment) -> dict[str, int]:
        """Counts by kind the steps that still run for other attachments, of which this one's node knows nothing."""
        earlier = (call for call in self._calls.values() if call.has_started and call.attachment is not attachment)
        kinds = (call.kind for call in earlier if call.delivery.step is not None)
        return dict(Counter(kind.name for kind in kinds if not kind.has_own_thread))

    def start_announced(self) -> None:
        """Called when the observers have learned of new grants."""
        waiting, self._unannounced = self._unannounced, set()
        for call in waiting:
            self._start(call)

    def close(self) -> None:
        """Refuses further deliveries."""
        self._is_closed = True

    def abort_all(self, reason: HedgerowError) -> None:
        """Sets `lost` for the present deliveries."""
        for call in list(self._calls.values()):
            if not call.has_ended:
                call.abort(reason)

    def cancel_all(self) -> None:
        for call in self._calls.values():
            call.cancel_after(0)

    def _handler_of(self, delivery: pb.Delivery) -> Handler | None:
        if delivery.step is None:
            names = _MESSAGE_HANDLERS if delivery.stream is None else _STREAM_HANDLERS
            return self._handlers.get(names.get(delivery.kind, ""))
        return self._step_handlers.get(delivery.step.prefix) or missing_step_handler(delivery.step.prefix)

    def _start(self, call: HandlerCall) -> None:
        if call.grant is not None and not call.grant.announced.is_set():
            self._unannounced.add(call)
        else:
            invoke = partial(call.invoke, self._runner.event_of(call.lost))
            call.cancel = self._runner.start(invoke, partial(self._finish, call), call.kind, call.max_wait)

    def _interrupt(self, call: HandlerCall) -> None:
        if call.delivery.kind == pb.DeliveryKind.BROADCAST and call.delivery.stream is None:
            return  # a broadcast is handled even if its sender has left
        if call.cancel is None:
            self._unannounced.discard(call)
            self._finish(call, None, None)
        elif call.has_started and call.grant is not None and call.grant.lost.is_set():
            call.cancel_after(min(_CANCEL_DELAY, call.grant.lease.remaining()))
        else:
            call.cancel()

    def _finish(self, call: HandlerCall, reply: object, error: BaseException | None) -> None:
        delivery = call.delivery
        call.finish(reply, error)
        if self.logs_discards:
            call.warn_if_discarded(reply)
        del self._calls[call.attachment, delivery.number]
        if not self._calls:
            self.idle.set()
        if delivery.kind == pb.DeliveryKind.KEY:
            queue = self._queues[delivery.key]
            had_turn = next(iter(queue)) is call
            del queue[call]
            if not queue:
                del self._queues[delivery.key]
            elif had_turn:
                self._start(next(iter(queue)))
