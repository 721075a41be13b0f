"""HTTP/1.1 on the event loop, for a forked child. The threads of pyqwest start once, and a fork loses them for good."""

import io
import ipaddress
from collections import deque
from collections.abc import AsyncIterator, Mapping
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass, field
from http.client import parse_headers
from urllib.parse import urlsplit
from urllib.request import getproxies

import pyqwest

from .._runtime.clock import now
from .client_socket import ClientSocket, TlsFiles, tls_context

_Headers = Mapping[str, str] | pyqwest.Headers


@dataclass
class SocketResponse:
    """The part of `pyqwest.Response` that the client and Connect read."""

    status: int
    headers: pyqwest.Headers
    content: AsyncIterator[bytes]
    trailers: pyqwest.Headers = field(default_factory=pyqwest.Headers)


class SocketClient:
    """The part of `pyqwest.Client` that the client and Connect call, for one address. Any event loop may use it.

    As there, only a connection that was never made raises `ConnectionError`.
    """

    def __init__(self, address: str, tls: TlsFiles, connect_timeout: float, idle_timeout: float, max_idle: int) -> None:
        url = urlsplit(address)
        self._host, self._port = url.hostname or "", url.port or (443 if url.scheme == "https" else 80)
        self._authority = url.netloc
        self._tls = tls_context(tls) if url.scheme == "https" else None
        self._connect_timeout = connect_timeout
        self._idle_timeout = idle_timeout
        self._idle = deque[tuple[ClientSocket, float]](maxlen=max_idle)
        """The connections without a request, each with the end of its last response."""

    async def post(self, url: str, headers: _Headers, content: bytes) -> pyqwest.FullResponse:
        async with self.stream("POST", url, headers, content) as response:
            body = b"".join([chunk async for chunk in response.content])
        return pyqwest.FullResponse(response.status, response.headers, body, response.trailers)

    @asynccontextmanager
    async def stream(self, method: str, url: str, headers: _Headers, content: bytes) -> AsyncIterator[SocketResponse]:
        lines = [f"{method} {urlsplit(url).path} HTTP/1.1", f"host: {self._authority}"]
        lines += [f"{name}: {value}" for name, value in (*headers.items(), ("content-length", len(content)))]
        socket = self._take_idle() or await ClientSocket.open(self._host, self._port, self._tls, self._connect_timeout)
        try:
            with suppress(pyqwest.WriteError):  # a proxy may refuse a large body early, and its response says why
                await socket.write("\r\n".join([*lines, "", ""]).encode() + content)
            status, received = await _read_head(socket)
            body = _Body(socket, status, received)
            yield SocketResponse(status, received, body)
        except BaseException:
            socket.close()
            raise
        if body.has_ended and received.get("connection", "").lower() != "close":
            self._idle.append((socket, now()))
        else:
            socket.close()

    async def aclose(self) -> None:
        self._idle.clear()

    def _take_idle(self) -> ClientSocket | None:
        with suppress(IndexError):  # no connection is left
            while True:
                socket, idle_since = self._idle.pop()
                if now() < idle_since + self._idle_timeout and socket.is_quiet():
                    return socket
                socket.close()
        return None


class _Body:
    """Yields a response's body as it arrives."""

    def __init__(self, socket: ClientSocket, status: int, headers: pyqwest.Headers) -> None:
        self.has_ended = False
        self._socket = socket
        self._is_chunked = "chunked" in headers.get("transfer-encoding", "").lower()
        length = "0" if self._is_chunked or status in (204, 304) else headers.get("content-length")
        self._left = None if length is None else _number_of(length.encode(), 10)
        """Unread bytes of the body or of its present chunk. None if the body ends with the connection."""
        self._has_read_chunk = False

    def __aiter__(self) -> _Body:
        return self

    async def __anext__(self) -> bytes:
        if self._left == 0 and self._is_chunked and not self.has_ended:
            self._left = await self._read_chunk_size()
        data = b"" if self._left == 0 else await self._socket.read(self._left)
        if data:
            self._left = self._left and self._left - len(data)
            return data
        if self._left:
            raise pyqwest.ReadError("the connection was closed during the response")
        self.has_ended = True
        raise StopAsyncIteration

    async def _read_chunk_size(self) -> int:
        if self._has_read_chunk:
            await self._socket.read_until(b"\r\n")
        self._has_read_chunk = True
        size = _number_of((await self._socket.read_until(b"\r\n")).partition(b";")[0], 16)
        while size == 0 and await self._socket.read_until(b"\r\n"):
            pass  # Connect has no trailers
        return size


async def _read_head(socket: ClientSocket) -> tuple[int, pyqwest.Headers]:
    while True:
        first_line, _, fields = (await socket.read_until(b"\r\n\r\n")).partition(b"\r\n")
        if not first_line.startswith(b"HTTP/1."):
            raise pyqwest.ReadError("the response is not HTTP/1.1")
        if (status := _number_of(first_line[9:12], 10)) >= 200:
            return status, pyqwest.Headers(parse_headers(io.BytesIO(fields)).items())


def _number_of(text: bytes, base: int) -> int:
    with suppress(ValueError):
        if (number := int(text, base)) >= 0:
            return number
    raise pyqwest.ReadError(f"the response has {text[:20]!r} in place of a number")


def check_no_proxy(address: str) -> None:
    """Raises if the environment names a proxy for the address. The requests must not bypass it in silence."""
    url, proxies = urlsplit(address), getproxies()
    exceptions = [each.strip().lower() for each in proxies.get("no", "").split(",")]
    if {url.scheme, "all"} & proxies.keys() and not any(_covers(each, url.hostname or "") for each in exceptions):
        problem = (
            "this process was forked after its parent had called a cluster, and cannot use the environment's proxy"
        )
        raise RuntimeError(f"{problem}: add {url.hostname} to NO_PROXY, or make the first call after the fork")


def _covers(exception: str, host: str) -> bool:
    """Whether an entry of NO_PROXY, which is a domain or a network, includes the host."""
    with suppress(ValueError):
        return ipaddress.ip_address(host) in ipaddress.ip_network(exception, strict=False)
    return exception == "*" or f".{host}".endswith(f".{exception.lstrip('.')}")
