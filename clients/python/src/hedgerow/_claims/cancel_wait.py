"""Ends a request that waits at a node, without losing a grant that is on its way."""

import asyncio
from contextlib import suppress

from .._errors import HedgerowError
from .._gen.hedgerow.v1 import hedgerow_pb as pb
from .._runtime.timers import result_within
from .._transport.calls import Calls
from .._transport.service import Service

CANCELED_OPEN = 1
"""Maximum seconds for which a canceled request stays open. A grant may be on its way, and must be released."""


async def cancel_wait[Response](calls: Calls, wait_id: str, request: asyncio.Task[Response]) -> Response:
    """Asks the node to respond to `request` at once, and returns that response. Raises its error, or TimeoutError."""

    async def send() -> None:
        with suppress(HedgerowError):  # the request then times out
            await calls.attempt(Service.cancel_wait, pb.CancelWaitRequest(wait_id=wait_id), CANCELED_OPEN)

    sending = asyncio.create_task(send())
    try:
        return await result_within(request, CANCELED_OPEN)
    except TimeoutError:
        await sending  # its timeout moves the client to the next address, which the canceled request does not
        raise
    finally:
        sending.cancel()
