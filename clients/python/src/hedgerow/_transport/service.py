"""The generated clients. A unary call is a plain POST, which saves a third of its processor time."""

from collections.abc import Awaitable, Callable, Mapping
from contextlib import AbstractAsyncContextManager
from typing import Any, cast

import pyqwest
from connectrpc.method import MethodInfo
from connectrpc.request import Headers
from protobuf import Message

from .._gen.hedgerow.v1.hedgerow_connect import (
    ActorServiceClient,
    HedgerowServiceClient,
    HedgerowServiceClientSync,
    InboxServiceClient,
    RunServiceClient,
)
from .._runtime.fork import is_forked
from .client_socket import TlsFiles
from .socket_client import SocketClient
from .trace_headers import trace_headers
from .wire_errors import ENCODING_ERRORS, connection_error, encoding_error, response_error, with_route_fix

STREAM_TYPE = "application/connect+proto"

_SERVICE = "hedgerow.v1.HedgerowService"
_PROTO = "application/proto"
_UNARY_HEADERS = {"content-type": _PROTO, "connect-protocol-version": "1", "accept-encoding": "identity"}
_STREAM_HEADERS = {**_UNARY_HEADERS, "content-type": STREAM_TYPE}


class Service(HedgerowServiceClient, ActorServiceClient, InboxServiceClient, RunServiceClient):
    """The methods of one address, for the event loop."""

    def __init__(
        self, address: str, transport_options: Mapping[str, Any], tls: TlsFiles, on_stopping: Callable[[], None]
    ) -> None:
        self.address = address
        self.on_stopping = on_stopping
        self.blocking: BlockingService | None = None
        """None in a forked child, whose calls all run on the event loop."""
        self._transport_options = transport_options
        self._tls = tls
        self.connect()

    def connect(self) -> None:
        """Creates new transports. Earlier ones close their connections when their last requests have ended."""
        options = self._transport_options
        self._transport: pyqwest.HTTPTransport | SocketClient
        if is_forked():
            limits = options["connect_timeout"], options["pool_idle_timeout"], options["pool_max_idle_per_host"]
            self._transport = SocketClient(self.address, self._tls, *limits)
            self._http = cast(pyqwest.Client, self._transport)
        else:
            self.blocking = BlockingService(self.address, options, self.on_stopping)
            # A span would run the program's span processors on the loop that renews.
            self._transport = pyqwest.HTTPTransport(**options, enable_otel=False)
            self._http = pyqwest.Client(self._transport)
        super().__init__(self.address, http_client=self._http, send_compression=None, accept_compression=())

    async def execute_unary[Request, Response](
        self,
        *,
        request: Request,
        method: MethodInfo[Request, Response],
        headers: Headers | Mapping[str, str] | None = None,
        timeout_ms: int | None = None,
        use_get: bool = False,
    ) -> Response:
        """Ignores `timeout_ms`: the caller ends a late call by cancellation."""
        content = encode(cast("Message[Any]", request))
        try:
            response = await self.post(method.name, headers or {}, content, method.service_name)
        except Exception as error:
            raise connection_error(self.address, error) from None
        if announces_stop(response):
            self.on_stopping()
        return _decode(self.address, method, response)

    def post(
        self, method: str, headers: Headers | Mapping[str, str], content: bytes, service: str = _SERVICE
    ) -> Awaitable[pyqwest.FullResponse]:
        """Makes a unary call, whose response the caller judges."""
        url = f"{self.address}/{service}/{method}"
        return self._http.post(url, {**_UNARY_HEADERS, **trace_headers(), **headers}, content)

    def post_stream(
        self, method: str, headers: Mapping[str, str], content: bytes
    ) -> AbstractAsyncContextManager[pyqwest.Response]:
        """Opens a server stream, whose envelopes the caller writes and reads."""
        url = f"{self.address}/{_SERVICE}/{method}"
        return self._http.stream("POST", url, {**_STREAM_HEADERS, **trace_headers(), **headers}, content)

    async def close(self) -> None:
        if self.blocking is not None:
            self.blocking.close()
        await self._transport.aclose()


class BlockingService(HedgerowServiceClientSync):
    """The methods of `HedgerowService` for a program's threads."""

    def __init__(self, address: str, transport_options: Mapping[str, Any], on_stopping: Callable[[], None]) -> None:
        self.address = address
        self.on_stopping = on_stopping
        self._transport = pyqwest.SyncHTTPTransport(**transport_options)
        self._http = pyqwest.SyncClient(self._transport)
        super().__init__(address, http_client=self._http, send_compression=None, accept_compression=())

    def execute_unary[Request, Response](
        self,
        *,
        request: Request,
        method: MethodInfo[Request, Response],
        headers: Headers | Mapping[str, str] | None = None,
        timeout_ms: int | None = None,
        use_get: bool = False,
    ) -> Response:
        url, content = f"{self.address}/{method.service_name}/{method.name}", encode(cast("Message[Any]", request))
        timeout = None if timeout_ms is None else timeout_ms / 1000
        try:
            response = self._http.post(url, {**_UNARY_HEADERS, **(headers or {})}, content, timeout=timeout)
        except Exception as error:
            raise connection_error(self.address, error) from None
        if announces_stop(response):
            self.on_stopping()
        return _decode(self.address, method, response)

    def close(self) -> None:
        self._transport.close()


def encode(request: Message[Any]) -> bytes:
    try:
        return request.to_binary()
    except ENCODING_ERRORS as error:
        raise encoding_error(error) from None


def is_success(response: pyqwest.FullResponse) -> bool:
    return response.status == 200 and response.headers.get("content-type") == _PROTO


def announces_stop(response: pyqwest.FullResponse | pyqwest.Response) -> bool:
    """Whether the node is about to stop. A watch's response says nothing, since it always has this header."""
    return response.status == 200 and response.headers.get("connection") == "close"


def _decode[Request, Response](
    address: str, method: MethodInfo[Request, Response], response: pyqwest.FullResponse
) -> Response:
    """Returns the message of a unary call's response, or raises its error."""
    if not is_success(response):
        error = response_error(address, response)
        raise error if method.service_name == _SERVICE else with_route_fix(error, method.service_name)
    try:
        return cast(Response, cast("type[Message[Any]]", method.output).from_binary(response.content))
    except Exception as error:
        raise connection_error(address, error) from None
