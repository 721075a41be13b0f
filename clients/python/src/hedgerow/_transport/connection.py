"""Single attempts at one address."""

import asyncio
import copy
import ipaddress
import math
import os
import re
from collections.abc import AsyncGenerator, AsyncIterator, Awaitable, Callable, Mapping
from pathlib import Path
from typing import Any, Protocol
from urllib.parse import urlsplit

import pyqwest

from .._errors import HedgerowError
from .._runtime.clock import now
from .._runtime.fork import ForkGuard, is_forked
from .._runtime.signal import Signal, interrupted_by
from .._runtime.timers import time_limit
from .client_socket import TlsFiles
from .limited_method import LimitedMethod
from .service import Service
from .shared_requests import SharedRequests
from .socket_client import check_no_proxy
from .token_source import Token, TokenSource
from .trace_headers import trace_headers
from .waiting_call import grace_of
from .wire_errors import connection_error, silent_stream_error, stream_errors

File = str | os.PathLike[str]

STREAM_IDLE_TIMEOUT = 12
"""Seconds without a message after which a stream counts as broken. Heartbeats come every 8."""
_MIN_RECONNECT_INTERVAL = 1
"""Minimum seconds between two reconnects, since many calls may time out at a node that is only slow."""


class Method[Request, Result](Protocol):
    """A method of the generated client, such as `Service.put`."""

    @property
    def __name__(self) -> str: ...

    def __call__(
        self, service: Service, request: Request, /, *, headers: Mapping[str, str], timeout_ms: int | None
    ) -> Result: ...


class Connection:
    """The calls to one address. It uses HTTP/1.1, so a renewal never queues behind waits and watches."""

    def __init__(
        self,
        address: str,
        token: Token,
        ca_file: File | None,
        cert_file: File | None,
        key_file: File | None,
        share_requests: bool,
    ) -> None:
        host = _host_of(address)
        if (cert_file is None) != (key_file is None):
            raise ValueError("only one of cert_file and key_file is set: pass both")
        if (ca_file or cert_file) and not address.startswith("https:"):
            raise ValueError(f"{address} has no TLS: use https, or omit ca_file and cert_file")
        self.address = address.rstrip("/")
        self.on_stopping: Callable[[], None] = lambda: None
        """Called when a response announces the node's stop. It must be set before the first call."""
        self.token = TokenSource(token)
        self._attachment_headers: dict[str, str] = {}
        self.shares_requests = share_requests
        ca = _pem_of("ca_file", ca_file, "CERTIFICATE")
        self._options: dict[str, Any] = {
            "tls_ca_cert": ca,
            "tls_cert": _pem_of("cert_file", cert_file, "CERTIFICATE"),
            "tls_key": _pem_of("key_file", key_file, "PRIVATE KEY"),
            "tls_include_system_certs": ca is None and address.startswith("https:"),
            "http_version": pyqwest.HTTPVersion.HTTP1,
            # An explicit proxy that excludes the host turns off the environment's proxy.
            "proxy": pyqwest.Proxy(address, no_proxy=host) if is_loopback(host) else None,
            "connect_timeout": 5,
            "pool_idle_timeout": 5,  # shorter than the time for which a stopping pod still serves
            "pool_max_idle_per_host": 64,
            "use_system_dns": True,
            "follow_redirects": False,
        }
        self._tls = TlsFiles(ca, cert_file, key_file)
        self._is_loopback = is_loopback(host)
        self._reset()

    def unused_copy(self) -> Connection:
        (connection := copy.copy(self))._reset()
        return connection

    def _reset(self) -> None:
        self._fork_guard = ForkGuard()
        self._shared: SharedRequests | None = None
        self._service: Service | None = None
        self._created_services: list[Service] = []
        """Threads may make their first calls together. All use the first one, as with `_created_shared`."""
        self._created_shared: dict[asyncio.AbstractEventLoop, SharedRequests] = {}
        self._reconnected_at = -math.inf

    async def call[Request, Response](
        self,
        method: Method[Request, Awaitable[Response]],
        request: Request,
        timeout: float,
        closed: Signal,
        given_headers: Mapping[str, str] | None,
        is_alone: bool = False,
    ) -> Response:
        """Makes one attempt on the running loop. `closed` interrupts it. With `is_alone` it shares no request."""
        service = self.service()
        if given_headers is None and self.token.needs_thread:
            deadline = now() + timeout
            async with interrupted_by(closed):
                given_headers = await self.read_headers(timeout)
            timeout = max(0.001, deadline - now())
        headers = self.headers() if given_headers is None else given_headers

        async def send_alone(timeout: float) -> Response:
            try:
                async with interrupted_by(closed, timeout + grace_of(timeout)):
                    return await method(service, request, headers=with_timeout(headers, timeout), timeout_ms=None)
            except TimeoutError as error:
                raise connection_error(self.address, error) from None

        shared = self._shared_requests(service, asyncio.get_running_loop())
        if shared is None or is_alone:
            return await send_alone(timeout)
        needs_batch = isinstance(method, LimitedMethod) and method.is_busy
        return await shared.call(request, headers, timeout, send_alone, needs_batch)

    def call_blocking[Request, Response](
        self,
        method: Method[Request, Awaitable[Response]],
        request: Request,
        timeout: float,
        loop: asyncio.AbstractEventLoop,
    ) -> Response:
        """Makes one attempt on the calling thread. If the attempt joins a batch, `loop` sends that."""
        service, headers = self.service(), self.headers()
        blocking_method: Callable[..., Response] = getattr(service.blocking, method.__name__)

        def send_alone(timeout: float) -> Response:
            timeout_ms = math.ceil((timeout + grace_of(timeout)) * 1000)
            return blocking_method(request, headers=with_timeout(headers, timeout), timeout_ms=timeout_ms)

        shared = self._shared_requests(service, loop)
        return send_alone(timeout) if shared is None else shared.call_blocking(request, headers, timeout, send_alone)

    def reconnect(self, min_interval: float = _MIN_RECONNECT_INTERVAL) -> None:
        """Gives later requests new connections, which a Service may lead to another pod."""
        if self._service is not None and now() >= self._reconnected_at + min_interval:
            self._reconnected_at = now()
            self._service.connect()

    def withdraw(self, wait_id: str) -> bool:
        return self._shared is not None and self._shared.withdraw(wait_id)

    def set_attachment(self, id: str | None) -> None:
        """A stopping node goes on serving the calls that name an attachment."""
        self._attachment_headers = {} if id is None else {"hedgerow-attachment": id}

    async def stream[Request, Response](
        self,
        method: Method[Request, AsyncIterator[Response]],
        request: Request,
        first_timeout: float | None,
        idle_timeout: float = STREAM_IDLE_TIMEOUT,
    ) -> AsyncGenerator[Response]:
        """Yields the responses of a stream with heartbeats. Raises when the stream ends."""
        timeout = first_timeout or idle_timeout
        headers = {**trace_headers(), **await self.read_headers(timeout)}
        responses = method(self.service(), request, headers=headers, timeout_ms=None)
        try:
            while (response := await self._await_stream(anext(responses, None), timeout)) is not None:
                timeout = idle_timeout
                yield response
        finally:
            if isinstance(responses, AsyncGenerator):
                await self._await_stream(responses.aclose(), STREAM_IDLE_TIMEOUT)
        raise HedgerowError("outcome_unknown", f"{self.address} ended the stream")

    async def close(self) -> None:
        self.shares_requests, self._reconnected_at = False, math.inf
        if self._fork_guard.is_inherited:
            return
        if self._shared is not None and self._shared.loop is asyncio.get_running_loop():
            await self._shared.close()
        if self._service is not None:
            await self._service.close()

    @property
    def has_called(self) -> bool:
        """Whether this process has used the connection."""
        return self._service is not None and not self._fork_guard.is_inherited

    def service(self) -> Service:
        """The first call creates the transport, since a fork would lose the threads that it starts."""
        self._fork_guard.check()
        if self._service is None:
            if is_forked() and not self._is_loopback:
                check_no_proxy(self.address)
            self._created_services.append(Service(self.address, self._options, self._tls, self.on_stopping))
            self._service = self._created_services[0]
        return self._service

    def _shared_requests(self, service: Service, loop: asyncio.AbstractEventLoop) -> SharedRequests | None:
        """Returns None if the call must go alone. The queues belong to one loop, until that loop is closed."""
        if not self.shares_requests:
            return None
        if self._shared is not None and self._shared.loop is not loop and self._shared.loop.is_closed():
            self._shared, self._created_shared = None, {}
        if self._shared is None:
            self._shared = self._created_shared.setdefault(loop, SharedRequests(service, loop))
        return self._shared if self._shared.loop is loop else None

    def headers(self) -> Mapping[str, str]:
        """Calls the token function on this thread. Where `token.needs_thread`, use `read_headers`."""
        return self._with_attachment(self.token.read())

    async def read_headers(self, timeout: float) -> Mapping[str, str]:
        token = self.token
        return self._with_attachment(await token.read_on_thread(timeout) if token.needs_thread else token.read())

    def _with_attachment(self, headers: Mapping[str, str]) -> Mapping[str, str]:
        return {**headers, **self._attachment_headers} if self._attachment_headers else headers

    async def _await_stream[Response](self, step: Awaitable[Response], timeout: float) -> Response:
        try:
            async with time_limit(timeout):
                with stream_errors(self.address):
                    return await step
        except TimeoutError:
            raise silent_stream_error(self.address) from None


def with_timeout(headers: Mapping[str, str], timeout: float) -> dict[str, str]:
    return {**headers, "connect-timeout-ms": str(math.ceil(timeout * 1000))}


def _pem_of(name: str, file: File | None, kind: str) -> bytes | None:
    pem = None if file is None else Path(file).read_bytes()
    if pem is not None and f"{kind}-----".encode() not in pem:
        raise ValueError(f"{name} has no {kind.lower()}: pass the path of a PEM file")
    return pem


def _host_of(address: str) -> str:
    fix = 'pass the URL of a node\'s HTTP listener, such as "http://127.0.0.1:9090"'
    if "@" in address:
        raise ValueError("an address has credentials: remove them, and pass token")
    try:
        url = urlsplit(address)
        is_plain = url.port != 0 and not re.search(r"[\s?#,]", address)
    except ValueError as error:
        raise ValueError(f"address {address!r} is not a URL ({error}): {fix}") from None
    if not address.startswith(("http://", "https://")) or not url.hostname or not is_plain:
        raise ValueError(f"address {address!r} is not an HTTP URL: {fix}, or a list of them")
    return url.hostname


def is_loopback(host: str) -> bool:
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return host == "localhost"
