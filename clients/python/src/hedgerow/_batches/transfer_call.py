"""One call of a spill store or stream."""

from collections.abc import Awaitable

from .._arguments import Seconds
from .._errors import HedgerowError
from .._older import missing_transfers_error
from .._transport.calls import Calls
from .._transport.connection import Method
from .._transport.service import Request, Response


async def transfer_call(
    calls: Calls,
    method: Method[Request, Awaitable[Response]],
    request: Request,
    timeout: Seconds | None = None,
    wait: float = 0,
) -> Response:
    """Retries the call like a read, since its numbers make a second attempt harmless."""
    try:
        return await calls.call(method, request, "read", timeout, wait)
    except HedgerowError as error:
        if missing := missing_transfers_error(method.__name__, error):
            raise missing from None
        raise
