"""The nodes' limits for topics. The client checks them first, since a node refuses a shared request as a whole."""

from ._errors import HedgerowError
from ._transport.wire_errors import encoding_error

_MAX_TOPIC_BYTES = 1024
_MAX_MESSAGE_BYTES = 256 * 1024


def topic_size_of(topic: str) -> int:
    """Returns the bytes of a valid topic."""
    try:
        size = len(topic.encode())
    except UnicodeEncodeError as error:
        raise encoding_error(error) from None
    if size == 0:
        raise HedgerowError("invalid_argument", "topic is empty: pass at least one character")
    if size > _MAX_TOPIC_BYTES:
        raise HedgerowError("too_large", f"topic is {size} bytes, the limit is {_MAX_TOPIC_BYTES}: shorten it")
    return size


def check_message_size(data: bytes) -> None:
    if len(data) > _MAX_MESSAGE_BYTES:
        problem = f"data is {len(data)} bytes, the limit is {_MAX_MESSAGE_BYTES}"
        raise HedgerowError("too_large", f"{problem}: store it, and publish its key")
