"""One attempt of a broadcast."""

import json
from collections.abc import Awaitable, Callable, Mapping

import pyqwest

from .._errors import HedgerowError
from .._from_wire import reply_of
from .._gen.hedgerow.v1 import hedgerow_pb as pb
from .._types import Reply
from .connection import Method
from .envelopes import END_OF_STREAM, envelope_of, take_envelope
from .refusals import read_whole
from .service import STREAM_TYPE, Service, encode
from .wire_errors import connection_error, end_of_stream_error, interrupted_error, response_error


def reply_reader(on_reply: Callable[[Reply], object]) -> Method[pb.BroadcastRequest, Awaitable[None]]:
    """Returns a method that passes on each reply as it arrives.

    It reads the stream itself. Connect drops the body of a proxy's 503, which says whether a node got the request.
    """

    async def broadcast(
        service: Service, request: pb.BroadcastRequest, /, *, headers: Mapping[str, str], timeout_ms: int | None
    ) -> None:
        address, content, response = service.address, envelope_of(encode(request)), None
        try:
            async with service.post_stream("Broadcast", headers, content) as response:
                if response.status != 200 or response.headers.get("content-type") != STREAM_TYPE:
                    raise response_error(address, await read_whole(response))
                await _read_replies(address, response, on_reply)
        except HedgerowError:
            raise
        except Exception as error:
            raise (connection_error if response is None else interrupted_error)(address, error) from None

    return broadcast


async def _read_replies(address: str, response: pyqwest.Response, on_reply: Callable[[Reply], object]) -> None:
    """Reads the whole body, so the connection can serve the next call."""
    buffer, has_replies, last = bytearray(), False, None
    async for chunk in response.content:
        buffer += chunk
        while last is None and (envelope := take_envelope(buffer)):
            flags, message = envelope
            if flags == END_OF_STREAM:
                last = message
            else:
                has_replies = True
                on_reply(reply_of(pb.BroadcastResponse.from_binary(message)))
    if last is None:
        raise interrupted_error(address, "the response has ended early")
    if json.loads(last).get("error") is not None:
        error = end_of_stream_error(address, last)
        # After a reply some members have the message, so no error may say that nothing was done.
        raise interrupted_error(address, error) if has_replies else error
