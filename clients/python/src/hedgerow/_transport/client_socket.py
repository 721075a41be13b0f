"""One connection of a `SocketClient`."""

import asyncio
import ipaddress
import socket
import ssl
from collections.abc import Callable
from contextlib import ExitStack, suppress
from dataclasses import dataclass
from functools import partial
from os import PathLike, strerror
from typing import Any

import pyqwest

from .._runtime.threads import start_native_thread, unpatched
from .._runtime.timers import time_limit

_Lookup = asyncio.Future[list[Any] | Exception]

_READ_BYTES = 256 * 1024
_MAX_HEAD_BYTES = 64 * 1024

_lookups: dict[tuple[asyncio.AbstractEventLoop, str, int], _Lookup] = {}
"""The lookups in progress, by loop, host and port."""


@dataclass(frozen=True)
class TlsFiles:
    ca: bytes | None
    cert_file: str | PathLike[str] | None
    key_file: str | PathLike[str] | None


def tls_context(files: TlsFiles) -> ssl.SSLContext:
    context = ssl.create_default_context(cadata=files.ca and files.ca.decode("ascii", "ignore"))
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT  # it refuses certificates that the parent accepts
    if files.cert_file is not None:
        context.load_cert_chain(files.cert_file, files.key_file)
    return context


class ClientSocket:
    """Unlike a stream of asyncio it belongs to no event loop, since `async_to_sync` makes a loop for each call."""

    def __init__(self, connection: socket.socket) -> None:
        self._socket = connection
        self._unread = bytearray()

    def __del__(self) -> None:
        """A pool drops its idle connections without a close."""
        self.close()

    @classmethod
    async def open(cls, host: str, port: int, tls: ssl.SSLContext | None, timeout: float) -> ClientSocket:
        """Tries each address of the host. Each failure is a `ConnectionError`."""
        failure: OSError | None = None
        try:
            targets = await _resolve(host, port)
        except OSError as error:
            raise ConnectionError(str(error)) from None
        for family, kind, protocol, _, target in targets:
            try:
                with ExitStack() as on_failure:
                    opened = cls(socket.socket(family, kind, protocol))
                    on_failure.callback(opened.close)
                    async with time_limit(timeout / len(targets)):
                        await opened._connect(target, host, tls)
                    on_failure.pop_all()
                    return opened
            except OSError as error:
                failure = error
        raise ConnectionError(str(failure) or "the attempt has timed out")

    async def write(self, data: bytes) -> None:
        rest = memoryview(data)
        try:
            while rest:
                rest = rest[await self._retry(partial(self._socket.send, rest), is_write=True) :]
        except OSError as error:
            raise pyqwest.WriteError(str(error)) from None

    async def read(self, limit: int | None) -> bytes:
        """Returns no bytes only at the connection's end."""
        if not self._unread:
            await self._receive()
        data = bytes(self._unread[:limit])
        del self._unread[:limit]
        return data

    async def read_until(self, separator: bytes) -> bytes:
        """Returns the bytes before the separator, and skips the separator."""
        while (end := self._unread.find(separator)) < 0:
            if len(self._unread) > _MAX_HEAD_BYTES:
                raise pyqwest.ReadError("the response is not HTTP/1.1")
            if not await self._receive():
                raise pyqwest.ReadError("the connection was closed before the response's end")
        return (await self.read(end + len(separator)))[:end]

    def is_quiet(self) -> bool:
        """Whether the server has neither closed the connection nor sent anything since its last response."""
        try:
            self._socket.recv(1)
        except OSError as error:
            return isinstance(error, BlockingIOError | ssl.SSLWantReadError) and not self._unread
        return False

    def close(self) -> None:
        self._socket.close()

    async def _connect(self, target: Any, host: str, tls: ssl.SSLContext | None) -> None:
        self._socket.setblocking(False)
        self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        with suppress(BlockingIOError):
            self._socket.connect(target)
        await self._until_ready(is_write=True)
        if code := self._socket.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR):
            raise OSError(code, strerror(code))
        if tls is not None:
            self._socket = secured = tls.wrap_socket(self._socket, server_hostname=host, do_handshake_on_connect=False)
            await self._retry(secured.do_handshake, is_write=False)

    async def _receive(self) -> bool:
        await asyncio.sleep(0)  # a fast stream must not keep the loop from its renewals
        try:
            data = await self._retry(partial(self._socket.recv, _READ_BYTES), is_write=False)
        except OSError as error:
            raise pyqwest.ReadError(str(error)) from None
        self._unread += data
        return bool(data)

    async def _retry[Result](self, operation: Callable[[], Result], *, is_write: bool) -> Result:
        while True:
            try:
                return operation()
            except BlockingIOError:
                awaits_write = is_write
            except (ssl.SSLWantReadError, ssl.SSLWantWriteError) as error:
                awaits_write = isinstance(error, ssl.SSLWantWriteError)
            await self._until_ready(is_write=awaits_write)

    async def _until_ready(self, *, is_write: bool) -> None:
        loop, ready, descriptor = asyncio.get_running_loop(), asyncio.Event(), self._socket.fileno()
        (loop.add_writer if is_write else loop.add_reader)(descriptor, ready.set)
        try:
            await ready.wait()
        finally:
            (loop.remove_writer if is_write else loop.remove_reader)(descriptor)


async def _resolve(host: str, port: int) -> list[Any]:
    try:
        ipaddress.ip_address(host)
    except ValueError:
        with suppress(RuntimeError):  # no thread starts at the program's exit, when the client releases its locks
            outcome = await asyncio.shield(_shared_lookup(host, port))
            if isinstance(outcome, Exception):
                raise outcome from None
            return outcome
    return _look_up(host, port)


def _look_up(host: str, port: int) -> list[Any]:
    return list(unpatched("socket", "getaddrinfo")(host, port, type=socket.SOCK_STREAM))


def _shared_lookup(host: str, port: int) -> _Lookup:
    """Starts a lookup on a thread, unless one is in progress. So a silent name server gets no thread for each retry.

    The loop's executor would not do: under gevent it has greenlets, whose results do not wake the loop in Python 3.14.
    """
    loop = asyncio.get_running_loop()
    key = (loop, host, port)
    if (running := _lookups.get(key)) is not None:
        return running
    lookup = _lookups[key] = loop.create_future()

    def run() -> None:
        outcome: list[Any] | Exception
        try:
            outcome = _look_up(host, port)
        except Exception as error:
            outcome = error
        del _lookups[key]
        with suppress(RuntimeError):  # the loop has closed
            loop.call_soon_threadsafe(lookup.set_result, outcome)

    try:
        start_native_thread("hedgerow-lookup", run)
    except RuntimeError:
        del _lookups[key]
        raise
    return lookup
