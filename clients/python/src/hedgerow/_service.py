"""The generated client, with a fast path for unary calls."""

from collections.abc import Mapping
from contextlib import AbstractAsyncContextManager
from typing import Any, TypeVar, cast

import pyqwest
from connectrpc.method import MethodInfo
from connectrpc.request import Headers
from protobuf import Message

from ._gen.hedgerow.v1.hedgerow_connect import HedgerowServiceClient
from ._loop_thread import is_eager
from ._wire_errors import ENCODING_ERRORS, connection_error, encoding_error, response_error

Request = TypeVar("Request")
Response = TypeVar("Response")

STREAM_TYPE = "application/connect+proto"

_PROTO = "application/proto"
_UNARY_HEADERS = {"content-type": _PROTO, "connect-protocol-version": "1", "accept-encoding": "identity"}
_STREAM_HEADERS = {**_UNARY_HEADERS, "content-type": STREAM_TYPE}


class Service(HedgerowServiceClient):
    """A unary call is a plain POST, which saves a third of its processor time. In an eager coroutine it blocks."""

    def __init__(self, address: str, transport_options: Mapping[str, Any]) -> None:
        self.address = address
        self._transport = pyqwest.HTTPTransport(**transport_options)
        self._blocking_transport = pyqwest.SyncHTTPTransport(**transport_options)
        self._http = pyqwest.Client(self._transport)
        self._blocking_http = pyqwest.SyncClient(self._blocking_transport)
        super().__init__(address, http_client=self._http, send_compression=None, accept_compression=())

    async def execute_unary(
        self,
        *,
        request: Request,
        method: MethodInfo[Request, Response],
        headers: Headers | Mapping[str, str] | None = None,
        timeout_ms: int | None = None,
        use_get: bool = False,
    ) -> Response:
        """`timeout_ms` limits only a call that blocks. The caller times other calls out by cancellation."""
        url, headers = f"{self.address}/{method.service_name}/{method.name}", {**_UNARY_HEADERS, **(headers or {})}
        content = encode(cast("Message[Any]", request))
        try:
            if is_eager():
                response = self._blocking_http.post(url, headers, content, timeout=timeout_ms and timeout_ms / 1000)
            else:
                response = await self._http.post(url, headers, content)
            if response.status == 200 and response.headers.get("content-type") == _PROTO:
                return cast(Response, cast("type[Message[Any]]", method.output).from_binary(response.content))
        except Exception as error:
            raise connection_error(self.address, error) from None
        raise response_error(self.address, response)

    def post_stream(
        self, method: str, headers: Mapping[str, str], content: bytes
    ) -> AbstractAsyncContextManager[pyqwest.Response]:
        """Opens a server stream, whose envelopes the caller writes and reads."""
        url = f"{self.address}/hedgerow.v1.HedgerowService/{method}"
        return self._http.stream("POST", url, {**_STREAM_HEADERS, **headers}, content)

    async def close(self) -> None:
        self._blocking_transport.close()
        await self._transport.aclose()


def encode(request: "Message[Any]") -> bytes:
    try:
        return request.to_binary()
    except ENCODING_ERRORS as error:
        raise encoding_error(error) from None
