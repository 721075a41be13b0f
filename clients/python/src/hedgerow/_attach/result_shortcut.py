"""Sends FinishDeliveries over the loop's own sockets, which saves the transport's several thread switches."""

import asyncio
from contextlib import suppress
from urllib.parse import urlsplit

from .._connection import Connection, is_loopback
from .._gen.hedgerow.v1 import hedgerow_pb as pb
from .._threads import has_greenlets

_Socket = tuple[asyncio.StreamReader, asyncio.StreamWriter]


class ResultShortcut:
    """It serves only plain HTTP on loopback, and understands only success.

    Repeating a result has no effect. So after anything else the caller uses the transport, which reports the error.
    """

    def __init__(self, connection: Connection) -> None:
        url = urlsplit(connection.address)
        self._connection = connection
        self._host, self._port = url.hostname or "", url.port or 80
        self._is_usable = url.scheme == "http" and is_loopback(self._host) and not has_greenlets()
        self._head = (
            f"POST {url.path}/hedgerow.v1.HedgerowService/FinishDeliveries HTTP/1.1\r\nhost: {url.netloc}\r\n"
            "content-type: application/proto\r\nconnect-protocol-version: 1\r\n"
        )
        self._idle: list[_Socket] = []

    async def send(self, request: pb.FinishDeliveriesRequest, timeout: float) -> bool:
        """Returns whether the node has the results."""
        if self._is_usable:
            with suppress(OSError, EOFError, asyncio.LimitOverrunError):
                async with asyncio.timeout(timeout):
                    return await self._post(request.to_binary())
        return False

    def close(self) -> None:
        self._is_usable = False
        while self._idle:
            self._idle.pop()[1].close()

    async def _post(self, body: bytes) -> bool:
        headers = "".join(f"{name}: {value}\r\n" for name, value in self._connection.headers().items())
        reader, writer = self._idle.pop() if self._idle else await asyncio.open_connection(self._host, self._port)
        is_reusable = False
        try:
            writer.write(f"{self._head}{headers}content-length: {len(body)}\r\n\r\n".encode() + body)
            status, *fields = (await reader.readuntil(b"\r\n\r\n")).lower().split(b"\r\n")
            is_success = status[8:13] == b" 200 " and b"content-type: application/proto" in fields
            is_reusable = is_success and b"content-length: 0" in fields and b"connection: close" not in fields
            return is_success
        finally:
            if is_reusable and self._is_usable:
                self._idle.append((reader, writer))
            else:
                writer.transport.abort()
