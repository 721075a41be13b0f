"""A broadcast's request, and its replies as they arrive."""

from collections.abc import Iterable

from .._arguments import Seconds, bytes_of, check_type, texts_of
from .._batches.inbox import Inbox, start_inbox
from .._errors import HedgerowError
from .._gen.hedgerow.v1 import hedgerow_pb as pb
from .._transport.broadcast import reply_reader
from .._transport.calls import Calls
from .._types import Reply


def broadcast_request(
    data: bytes | str, only_send_to: Iterable[str] | None, skip_self: bool
) -> pb.BroadcastRequest | None:
    """Returns None for an empty `only_send_to`, which in a request would mean all members."""
    check_type(bool, skip_self=skip_self)
    request = pb.BroadcastRequest(data=bytes_of(data), skip_self=skip_self)
    if only_send_to is not None:
        request.only_send_to = texts_of("only_send_to", only_send_to)
    return request if only_send_to is None or request.only_send_to else None


def start_broadcast(calls: Calls, request: pb.BroadcastRequest | None, timeout: Seconds | None) -> Inbox[Reply]:
    """The call never waits for the program, so a slow loop does not use up its timeout."""
    seconds, has_replies = calls.timeout_of(timeout), False

    async def fill(inbox: Inbox[Reply]) -> None:
        def on_reply(reply: Reply) -> None:
            nonlocal has_replies
            has_replies = True
            inbox.add(iter([reply]))

        async with inbox.filling():
            try:
                if request is not None:
                    await calls.call(reply_reader(on_reply), request, "at_most_once", seconds)
            except HedgerowError as error:
                if not has_replies or error.code in ("outcome_unknown", "timeout"):
                    raise
                raise HedgerowError("outcome_unknown", f"only some members have replied; {error.message}") from None

    return start_inbox(calls, fill)
