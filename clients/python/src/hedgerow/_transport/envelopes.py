"""The framing of a Connect stream's messages."""

import struct

END_OF_STREAM = 2
"""Flags of the last message, which has the stream's error as JSON."""

_HEADER = struct.Struct(">BI")
"""Flags and length."""


def envelope_of(message: bytes) -> bytes:
    return _HEADER.pack(0, len(message)) + message


def take_envelope(buffer: bytearray) -> tuple[int, bytes] | None:
    """Removes the first envelope if it is complete. Returns its flags and its message."""
    if len(buffer) < _HEADER.size:
        return None
    flags, length = _HEADER.unpack_from(buffer)
    if len(buffer) < (end := _HEADER.size + length):
        return None
    if flags not in (0, END_OF_STREAM):
        raise ValueError("a message is compressed")
    message = bytes(buffer[_HEADER.size : end])
    del buffer[:end]
    return flags, message
