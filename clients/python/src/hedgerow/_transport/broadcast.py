"""One attempt of a broadcast."""

import json
from collections.abc import Mapping

import pyqwest

from .._errors import HedgerowError
from .._from_wire import reply_of
from .._gen.hedgerow.v1 import hedgerow_pb as pb
from .._types import Reply
from .envelopes import END_OF_STREAM, envelope_of, take_envelope
from .service import STREAM_TYPE, Service, encode
from .wire_errors import connection_error, end_of_stream_error, interrupted_error, response_error


async def collect_replies(
    service: Service, request: pb.BroadcastRequest, /, *, headers: Mapping[str, str], timeout_ms: int | None
) -> list[Reply]:
    """Reads the stream itself. Connect drops the body of a proxy's 503, which says whether a node got the request."""
    address, content, response = service.address, envelope_of(encode(request)), None
    try:
        async with service.post_stream("Broadcast", headers, content) as response:
            body = b"".join([bytes(chunk) async for chunk in response.content])
            whole = pyqwest.FullResponse(response.status, response.headers, body, response.trailers)
    except Exception as error:
        raise (connection_error if response is None else interrupted_error)(address, error) from None
    if whole.status != 200 or whole.headers.get("content-type") != STREAM_TYPE:
        raise response_error(address, whole)
    try:
        return _replies_of(address, bytearray(body))
    except HedgerowError:
        raise
    except Exception as error:  # no node has sent this body
        raise interrupted_error(address, error) from None


def _replies_of(address: str, body: bytearray) -> list[Reply]:
    replies: list[Reply] = []
    while envelope := take_envelope(body):
        flags, message = envelope
        if flags != END_OF_STREAM:
            replies.append(reply_of(pb.BroadcastResponse.from_binary(message)))
        elif json.loads(message).get("error") is None:
            return replies
        else:
            error = end_of_stream_error(address, message)
            # After a reply some members have the message, so no error may say that nothing was done.
            raise interrupted_error(address, error) if replies else error
    raise interrupted_error(address, "the response has ended early")
