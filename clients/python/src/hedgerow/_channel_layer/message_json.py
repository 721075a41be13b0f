"""A message of Channels as JSON.

If it has bytes, the text begins with a random marker, and each such value is an object with the marker as its key.
With a fixed marker, a user's dict could pass for bytes.
"""

import base64
import json
import secrets
from collections.abc import Mapping
from typing import Any

from .layer_errors import MessageTooLargeError

_MAX_MESSAGE_BYTES = 8 * 1024 * 1024


def encode_message(message: Mapping[str, Any]) -> bytes:
    if not isinstance(message, Mapping):
        raise TypeError(f'the message is a {type(message).__name__}: pass a dict such as {{"type": "chat.message"}}')
    marker = ""

    def encode_bytes(value: object) -> dict[str, str]:
        nonlocal marker
        if not isinstance(value, bytes | bytearray | memoryview):
            raise TypeError(f"the message has a {type(value).__name__}: convert it to str, bytes or a value of JSON")
        marker = marker or secrets.token_hex(12)
        return {marker: base64.b64encode(value).decode()}

    fields = dict(message)
    text = json.dumps(fields, default=encode_bytes, ensure_ascii=False, separators=(",", ":"))
    _check_keys(fields)
    body = (marker + text).encode(errors="surrogatepass")
    if len(body) > _MAX_MESSAGE_BYTES:
        problem = f"the encoded message is {len(body)} bytes, the limit is {_MAX_MESSAGE_BYTES}"
        raise MessageTooLargeError("too_large", f"{problem}: store its data, and send a link")
    return body


def decode_message(body: bytes) -> dict[str, Any]:
    text = body.decode(errors="surrogatepass")
    marker = text[: text.index("{")]

    def decode_bytes(fields: dict[str, Any]) -> object:
        return base64.b64decode(fields[marker]) if marker in fields else fields

    message: dict[str, Any] = json.loads(text[len(marker) :], object_hook=decode_bytes if marker else None)
    return message


def _check_keys(value: object) -> None:
    """JSON would silently turn the key 7 into "7"."""
    if isinstance(value, dict):
        for key, field in value.items():
            if not isinstance(key, str):
                raise TypeError(f"the message has the key {key!r}: convert it to str")
            _check_keys(field)
    elif isinstance(value, list | tuple):
        for item in value:
            _check_keys(item)
