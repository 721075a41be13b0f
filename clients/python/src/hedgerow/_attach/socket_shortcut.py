"""Carries deliveries and results over the loop's own sockets, which saves the transport's several thread switches."""

import asyncio
import math
from collections.abc import AsyncGenerator, Awaitable, Callable
from contextlib import ExitStack, suppress
from functools import partial
from urllib.parse import urlsplit

from .._gen.hedgerow.v1 import hedgerow_pb as pb
from .._runtime.threads import has_greenlets
from .._runtime.timers import time_limit
from .._transport.connection import Connection, is_loopback
from .._transport.envelopes import END_OF_STREAM, envelope_of, take_envelope
from .._transport.service import STREAM_TYPE
from .._transport.wire_errors import end_of_stream_error, interrupted_error, silent_stream_error

_Socket = tuple[asyncio.StreamReader, asyncio.StreamWriter]
_Read = Callable[[], Awaitable[bytes]]
_SOCKET_ERRORS = (OSError, EOFError, asyncio.LimitOverrunError)
_MAX_READ_BYTES = 256 * 1024
"""The most that asyncio takes from a socket at once."""


class SocketShortcut:
    """It serves only plain HTTP on loopback, and understands only the status 200.

    After anything else the caller uses the transport, which reports the error. Repeating a result or opening another
    stream does no harm.
    """

    def __init__(self, connection: Connection) -> None:
        self._url = url = urlsplit(connection.address)
        self._connection = connection
        # A name would be resolved in the loop's default executor, which the program's own work may fill.
        self._host, self._port = "127.0.0.1" if url.hostname == "localhost" else url.hostname or "", url.port or 80
        self._is_usable = url.scheme == "http" and is_loopback(self._host) and not has_greenlets()
        self._idle: list[_Socket] = []

    async def send(self, request: pb.FinishDeliveriesRequest, timeout: float) -> bool:
        """Returns whether the node has the results."""
        if self._is_usable:
            with suppress(*_SOCKET_ERRORS):
                async with time_limit(timeout):
                    encoded = await self._encode("FinishDeliveries", "application/proto", request.to_binary())
                    return await self._post(encoded)
        return False

    async def watch(
        self, request: pb.WatchAttachmentRequest, first_timeout: float, idle_timeout: float
    ) -> AsyncGenerator[pb.WatchAttachmentResponse]:
        """Ends without a response if the stream does not open. An open stream raises at its end."""
        address = self._connection.address
        try:
            async with time_limit(first_timeout):
                opened = await self._open_stream(request) if self._is_usable else None
        except TimeoutError:
            raise silent_stream_error(address) from None
        if opened is None:
            return
        read, writer = opened
        buffer, timeout = bytearray(), first_timeout
        try:
            while True:
                while (envelope := take_envelope(buffer)) is None:
                    async with time_limit(timeout):
                        buffer += await read()
                    timeout = idle_timeout
                flags, message = envelope
                if flags == END_OF_STREAM:
                    raise end_of_stream_error(address, message)
                yield pb.WatchAttachmentResponse.from_binary(message)
        except TimeoutError:
            raise silent_stream_error(address) from None
        except (*_SOCKET_ERRORS, ValueError) as error:
            raise interrupted_error(address, error) from None
        finally:
            writer.transport.abort()

    def close(self) -> None:
        self._is_usable = False
        while self._idle:
            self._idle.pop()[1].close()

    async def _encode(self, method: str, content_type: str, body: bytes) -> bytes:
        fields = await self._connection.read_headers(math.inf)  # each caller has a time limit
        headers = "".join(f"{name}: {value}\r\n" for name, value in fields.items())
        head = (
            f"POST {self._url.path}/hedgerow.v1.HedgerowService/{method} HTTP/1.1\r\nhost: {self._url.netloc}\r\n"
            f"content-type: {content_type}\r\nconnect-protocol-version: 1\r\n"
            f"{headers}content-length: {len(body)}\r\n\r\n"
        )
        return head.encode() + body

    async def _post(self, request: bytes) -> bool:
        reader, writer = self._idle.pop() if self._idle else await asyncio.open_connection(self._host, self._port)
        is_reusable = False
        try:
            writer.write(request)
            fields = await _read_success(reader)
            is_success = b"content-type: application/proto" in fields
            is_reusable = is_success and b"content-length: 0" in fields and b"connection: close" not in fields
            return is_success
        finally:
            if is_reusable and self._is_usable:
                self._idle.append((reader, writer))
            else:
                writer.transport.abort()

    async def _open_stream(self, request: pb.WatchAttachmentRequest) -> tuple[_Read, asyncio.StreamWriter] | None:
        encoded = await self._encode("WatchAttachment", STREAM_TYPE, envelope_of(request.to_binary()))
        with suppress(*_SOCKET_ERRORS), ExitStack() as failure:
            reader, writer = await asyncio.open_connection(self._host, self._port)
            failure.callback(writer.transport.abort)
            writer.write(encoded)
            fields = await _read_success(reader)
            if f"content-type: {STREAM_TYPE}".encode() in fields:
                failure.pop_all()
                return partial(_read_part, reader, b"transfer-encoding: chunked" in fields), writer
        return None


async def _read_success(reader: asyncio.StreamReader) -> list[bytes]:
    """Returns the header fields of a response in lower case, or none unless its status is 200."""
    status, *fields = (await reader.readuntil(b"\r\n\r\n")).lower().split(b"\r\n")
    return fields if status[8:13] == b" 200 " else []


async def _read_part(reader: asyncio.StreamReader, is_chunked: bool) -> bytes:
    """Returns the next bytes of a response's body. Raises EOFError at its end."""
    if is_chunked:
        # A node sends the line break that ends a chunk only with the next chunk.
        line = (await reader.readuntil(b"\r\n")).strip() or await reader.readuntil(b"\r\n")
        part = await reader.readexactly(int(line.partition(b";")[0], 16))
    else:
        part = await reader.read(_MAX_READ_BYTES)
    if not part:
        raise EOFError("the response has ended early")
    return part
