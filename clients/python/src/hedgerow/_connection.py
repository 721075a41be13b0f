"""Single attempts at one address, with their errors translated."""

import asyncio
import ipaddress
import math
import os
import re
from collections.abc import AsyncGenerator, AsyncIterator, Awaitable, Callable, Mapping
from contextlib import AsyncExitStack
from functools import cached_property
from pathlib import Path
from typing import Any, NoReturn, Protocol, TypeVar
from urllib.parse import urlsplit

import pyqwest
from connectrpc.client import ResponseMetadata
from connectrpc.errors import ConnectError

from ._arguments import check_type
from ._errors import HedgerowError
from ._fork import check_process
from ._gen.hedgerow.v1 import hedgerow_pb as pb
from ._gen.hedgerow.v1.hedgerow_connect import HedgerowServiceClient as Service
from ._gen.hedgerow.v1.hedgerow_connect import HedgerowServiceClientSync as BlockingService

Request = TypeVar("Request")
Response = TypeVar("Response")
_Request_contra = TypeVar("_Request_contra", contravariant=True)
_Result_co = TypeVar("_Result_co", covariant=True)

File = str | os.PathLike[str]
Token = str | Callable[[], str | None] | None

_GRACE = 0.25
"""Additional seconds for the node's own error, which says more than a timeout."""
_SILENCE = 12
"""Seconds without a message after which a stream counts as broken. Heartbeats come every 8."""

_NODES_RUN = "see that the nodes behind it run"
_NODE_ADDRESS = "see that the address is a node's HTTP listener, with https if that has TLS"
_PROXY_ERRORS = {
    400: ("invalid_argument", "see its log"),
    401: ("unauthenticated", "give the credentials that it asks for"),
    403: ("forbidden", "have it admit this client"),
    404: ("not_found", "correct the address, or have it pass /hedgerow.v1.HedgerowService/ on to a node"),
    413: ("too_large", "raise its limit for request bodies"),
    429: ("overloaded", "raise its rate limit, or try again later"),
    502: ("outcome_unknown", _NODES_RUN),
    503: ("unavailable", _NODES_RUN),
    504: ("outcome_unknown", f"raise its timeout, and {_NODES_RUN}"),
}


class Method(Protocol[_Request_contra, _Result_co]):
    """A method of the generated client, such as `Service.put`."""

    @property
    def __name__(self) -> str: ...
    def __call__(self, service: Service, request: _Request_contra, /, *, headers: Mapping[str, str]) -> _Result_co: ...


class Connection:
    """The calls to one address. It uses HTTP/1.1, so a renewal never queues behind waits and watches."""

    def __init__(
        self, address: str, token: Token, ca_file: File | None, cert_file: File | None, key_file: File | None
    ) -> None:
        host = _host_of(address)
        if (cert_file is None) != (key_file is None):
            raise ValueError("cert_file and key_file belong together: pass both")
        if (ca_file or cert_file) and not address.startswith("https:"):
            raise ValueError(f"{address} has no TLS: use https, or omit ca_file and cert_file")
        self.address = address.rstrip("/")
        self._token = token
        if not callable(token):
            _headers_of(token)  # checks it
        ca = _pem_of("ca_file", ca_file, "CERTIFICATE")
        self._options: dict[str, Any] = {
            "tls_ca_cert": ca,
            "tls_cert": _pem_of("cert_file", cert_file, "CERTIFICATE"),
            "tls_key": _pem_of("key_file", key_file, "PRIVATE KEY"),
            "tls_include_system_certs": ca is None and address.startswith("https:"),
            "http_version": pyqwest.HTTPVersion.HTTP1,
            # An explicit proxy that excludes the host turns off the environment's proxy.
            "proxy": pyqwest.Proxy(address, no_proxy=host) if _is_loopback(host) else None,
            "connect_timeout": 5,
            "pool_idle_timeout": 5,  # a node closes idle connections after 10 seconds
            "pool_max_idle_per_host": 64,
            "use_system_dns": True,
            "follow_redirects": False,
        }
        self._transports = AsyncExitStack()

    async def call(self, method: Method[Request, Awaitable[Response]], request: Request, timeout: float) -> Response:
        headers = self._headers()
        headers["connect-timeout-ms"] = str(math.ceil(timeout * 1000))
        return await self._await(method(self._service, request, headers=headers), timeout + min(_GRACE, timeout / 8))

    def call_blocking(self, method: Method[Request, Awaitable[Response]], request: Request, timeout: float) -> Response:
        """Calls the method of the same name in the generated client for threads."""
        call: Callable[..., Response] = getattr(self._blocking_service, method.__name__)
        with ResponseMetadata() as metadata:
            try:
                return call(request, headers=self._headers(), timeout_ms=math.ceil(timeout * 1000))
            except ConnectError as error:
                self._raise(error, metadata)

    async def stream(
        self, method: Method[Request, AsyncIterator[Response]], request: Request, first_within: float | None
    ) -> AsyncGenerator[Response, None]:
        """Yields the responses of a stream with heartbeats. Raises when the stream ends."""
        headers = self._headers()
        responses = method(self._service, request, headers=headers)
        timeout = first_within or _SILENCE
        try:
            while (response := await self._await(anext(responses, None), timeout)) is not None:
                timeout = _SILENCE
                yield response
        finally:
            if isinstance(responses, AsyncGenerator):
                await self._await(responses.aclose(), _SILENCE)
        raise HedgerowError("outcome_unknown", f"{self.address} ended the stream")

    async def close(self) -> None:
        await self._transports.aclose()

    @cached_property
    def _service(self) -> Service:
        """Created late, since a transport starts threads that a fork would lose."""
        transport = pyqwest.HTTPTransport(**self._options)
        self._transports.push_async_callback(transport.aclose)
        http = pyqwest.Client(transport)
        return Service(self.address, http_client=http, send_compression=None, accept_compression=())

    @cached_property
    def _blocking_service(self) -> BlockingService:
        http = pyqwest.SyncClient(self._transports.enter_context(pyqwest.SyncHTTPTransport(**self._options)))
        return BlockingService(self.address, http_client=http, send_compression=None, accept_compression=())

    def _headers(self) -> dict[str, str]:
        check_process()
        if not callable(self._token):
            return _headers_of(self._token)
        try:
            return _headers_of(self._token())
        except Exception as error:  # renewals and background work outlast only errors of calls
            raise HedgerowError("unauthenticated", f"the token function failed: {error}") from error

    async def _await(self, response: Awaitable[Response], timeout: float) -> Response:
        try:
            async with asyncio.timeout(timeout):
                with ResponseMetadata() as metadata:
                    try:
                        return await response
                    except ConnectError as error:
                        self._raise(error, metadata)
        except TimeoutError:
            raise _timeout_error(self.address) from None

    def _raise(self, error: ConnectError, metadata: ResponseMetadata) -> NoReturn:
        if isinstance(error.__cause__, asyncio.CancelledError):
            raise error.__cause__ from None  # Connect wraps it, which would keep the task alive
        if error.message.startswith("nothing is served at"):
            message = f"{self.address} lacks this call ({error.message}): update the node, or correct the address"
            raise HedgerowError("not_supported", message) from None
        raise _node_error(error) or self._foreign_error(error, metadata) from None

    def _foreign_error(self, error: ConnectError, metadata: ResponseMetadata) -> HedgerowError:
        """The error of a response that no node sent, or of a failed connection."""
        cause, status = error.__cause__, metadata.http_status
        if isinstance(cause, TimeoutError):
            return _timeout_error(self.address)
        if status not in (None, 200):
            return _proxy_error(self.address, status or 0, metadata.headers)
        if status is None and isinstance(cause, TypeError | ValueError | OverflowError):
            return HedgerowError("invalid_argument", f"the request cannot be encoded: {cause}")
        if status is None and isinstance(cause, ConnectionError):
            fix = 'start a node there, as with "hedgerow dev", or correct the address'
            if "certificate" in error.message:
                fix = "pass its authority as ca_file, and use a host name of its certificate"
            return HedgerowError("unavailable", f"cannot connect to {self.address} ({error.message}): {fix}")
        message = f"the call to {self.address} broke off ({error.message}): if it happens again, {_NODE_ADDRESS}"
        return HedgerowError("outcome_unknown", message)


def _pem_of(name: str, file: File | None, kind: str) -> bytes | None:
    pem = None if file is None else Path(file).read_bytes()
    if pem is not None and f"{kind}-----".encode() not in pem:
        raise ValueError(f"{name} has no {kind.lower()}: pass the path of a PEM file")
    return pem


def _headers_of(token: str | None) -> dict[str, str]:
    if token is None:
        return {}
    check_type(str, token=token)
    if not re.fullmatch(r"[!-~]+", token.strip()):
        raise ValueError("token is empty, or has spaces or non-ASCII characters: pass only the text after rw or ro")
    return {"authorization": f"Bearer {token.strip()}"}


def _node_error(error: ConnectError) -> HedgerowError | None:
    for each in error.details:
        if detail := each.value(pb.ErrorDetail):
            current = detail.current if detail.has_field("current") else None
            return HedgerowError(detail.code, error.message, current, detail.key or None, detail.retry_delay_ms / 1000)
    return None


def _timeout_error(address: str) -> HedgerowError:
    return HedgerowError("timeout", f"{address} did not respond in time: see that its node runs, or raise the timeout")


def _proxy_error(address: str, status: int, headers: Mapping[str, str]) -> HedgerowError:
    code, fix = _PROXY_ERRORS.get(status, ("outcome_unknown", _NODE_ADDRESS))
    if status == 503 and "envoy" in headers.get("server", ""):
        code = "outcome_unknown"  # Envoy also sends 503 after a node has got the request
    retry_after = headers.get("retry-after", "")
    delay = int(retry_after) if retry_after.isdecimal() else math.inf if status == 429 else 0
    return HedgerowError(code, f"HTTP status {status} from {address}, not from a node: {fix}", retry_delay=delay)


def _host_of(address: str) -> str:
    fix = 'pass the URL of a node\'s HTTP listener, such as "http://127.0.0.1:9090"'
    if "@" in address:
        raise ValueError("an address has credentials: remove them, and pass token")
    try:
        url = urlsplit(address)
        is_plain = url.port != 0 and not re.search(r"[\s?#,]", address)
    except ValueError as error:
        raise ValueError(f"address {address!r} is no URL ({error}): {fix}") from None
    if not address.startswith(("http://", "https://")) or not url.hostname or not is_plain:
        raise ValueError(f"address {address!r} is no HTTP URL: {fix}, or a list of them")
    return url.hostname


def _is_loopback(host: str) -> bool:
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return host == "localhost"
