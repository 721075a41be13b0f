"""Translates the errors of nodes, proxies and connections."""

import asyncio
import base64
import json
import math
import re
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from typing import Any

import pyqwest
from connectrpc.client import ResponseMetadata
from connectrpc.errors import ConnectError

from .._errors import HedgerowError, RejectedError, Rejection
from .._gen.hedgerow.v1 import hedgerow_pb as pb

ENCODING_ERRORS = (TypeError, ValueError, OverflowError)

_FORMAT_ERRORS = (ValueError, TypeError, KeyError, AttributeError)
_NODES_FIX = "check that the nodes behind the proxy are running"
_ADDRESS_FIX = "check that the address is a node's HTTP listener, with https if that has TLS"
_PROXY_ERRORS = {
    400: ("invalid_argument", "see the proxy's log"),
    401: ("unauthenticated", "send the credentials that the proxy requires"),
    403: ("forbidden", "allow this client at the proxy"),
    404: ("not_found", "correct the address, or route /hedgerow.v1.* to a node"),
    413: ("too_large", "raise the proxy's limit for request bodies"),
    429: ("overloaded", "raise the proxy's rate limit, or try again later"),
    502: ("outcome_unknown", _NODES_FIX),
    503: ("outcome_unknown", _NODES_FIX),
    504: ("outcome_unknown", f"raise the proxy's timeout, and {_NODES_FIX}"),
}
_NEVER_FORWARDED = re.compile(
    rb"headers\. reset reason: ((local |remote )?connection (failure|timeout)|overflow|(local|remote) refused)"  # Envoy
    rb"|^no healthy upstream"  # Envoy
    rb"|No server is available to handle this request"  # HAProxy
    rb"|503 Service Temporarily Unavailable</h1></center>\s*<hr><center>nginx"  # nginx
    rb"|^no available server"  # Traefik
)
"""The pages of a 503 which prove that no node got the request. Platforms also send that status if a node dies during a
call, and so does Envoy with other reasons. After its own retries Envoy names only the last reason."""

dev_command = "hedgerow dev"
"""The command that starts a node in development. The Django app replaces it with its own."""


def response_error(address: str, response: pyqwest.FullResponse) -> HedgerowError:
    """The error of a unary call whose response has no result."""
    node_error = None
    with suppress(*_FORMAT_ERRORS):  # a proxy's body has another form
        node_error = _node_error_of_json(address, json.loads(response.content))
    return node_error or _proxy_error(address, response.status, response.headers, response.content)


def with_route_fix(error: HedgerowError, service: str) -> HedgerowError:
    """For a call of another service than HedgerowService. A proxy may pass only that one by mistake."""
    if error._is_from_node or error._reason == "no_route":
        return error
    message = f"{error.message}; if other calls work, route /{service}/ to a node too"
    # Each schedule then makes its own calls, so these are not retried.
    is_refused = service == "hedgerow.v1.RunService" and error._reason == "wrong_route"
    return HedgerowError("not_supported" if is_refused else error.code, message, retry_delay=error.retry_delay)


def end_of_stream_error(address: str, message: bytes) -> HedgerowError:
    """The error of the calls that have no result at a stream's last message."""
    cause = "the response has no result"
    with suppress(*_FORMAT_ERRORS):  # the message has no error
        error = json.loads(message)["error"]
        cause = f"{error['code']}: {error.get('message', '')}"
        if node_error := _node_error_of_json(address, error):
            return node_error
        if code := {"unimplemented": "not_supported", "permission_denied": "forbidden"}.get(error["code"]):
            return HedgerowError(code, f"{address} has refused the request ({cause}): see the proxy's log")
    return interrupted_error(address, cause)


def batched_error(address: str, error: pb.BatchedError | pb.FeedFailure) -> HedgerowError:
    return _node_error(address, error.message, error.detail) or interrupted_error(address, error.message)


@contextmanager
def stream_errors(address: str) -> Iterator[None]:
    """Translates the errors of a stream that is read in the block."""
    with ResponseMetadata() as metadata:
        try:
            yield
        except ConnectError as error:
            if isinstance(error.__cause__, asyncio.CancelledError):
                raise error.__cause__ from None  # Connect wraps it, which would keep the task alive
            detail = next((value for each in error.details if (value := each.value(pb.ErrorDetail))), None)
            if node_error := _node_error(address, error.message, detail):
                raise node_error from None
            status, cause = metadata.http_status, error.__cause__ or error
            if status is None and isinstance(cause, ENCODING_ERRORS):
                raise encoding_error(cause) from None
            if status is not None and status != 200:
                raise _proxy_error(address, status, metadata.headers, None) from None
            raise connection_error(address, cause if status is None else error) from None


def encoding_error(cause: BaseException) -> HedgerowError:
    return HedgerowError("invalid_argument", f"the request cannot be encoded: {cause}")


def connection_error(address: str, cause: BaseException) -> HedgerowError:
    """Only a connection that was never made proves that the call had no effect."""
    if isinstance(cause, TimeoutError):
        fix = "see `hedgerow doctor`, or raise the timeout"
        return HedgerowError("timeout", f"{address} did not respond in time: {fix}")
    if isinstance(cause, ConnectionError):
        fix = f'start a node there, as with "{dev_command}", or correct the address'
        if "certificate" in str(cause):
            fix = "pass its authority as ca_file, and use a host name of its certificate"
        return HedgerowError("unavailable", f"cannot connect to {address} ({cause}): {fix}")
    return interrupted_error(address, cause)


def silent_stream_error(address: str) -> HedgerowError:
    """A client cannot tell a silent node from a proxy that holds a stream back."""
    fix = "see `hedgerow doctor`, and let no proxy buffer streams (nginx: proxy_buffering off)"
    return HedgerowError("timeout", f"a stream from {address} has sent nothing in time: {fix}")


def not_sent_error(address: str) -> HedgerowError:
    """The error of a call whose time has ended in the client's queue. `timeout` would mean an unknown outcome."""
    problem = f"the call to {address} was not sent in time, since this process was busy or blocked"
    return HedgerowError("overloaded", f"{problem}: raise the timeout, or make fewer calls at once")


def interrupted_error(address: str, cause: BaseException | str) -> HedgerowError:
    message = f"the call to {address} was interrupted ({cause}): if it happens again, {_ADDRESS_FIX}"
    return HedgerowError("outcome_unknown", message)


def _node_error_of_json(address: str, error: Any) -> HedgerowError | None:
    detail = None
    for each in error.get("details", ()):
        if each["type"] == "hedgerow.v1.ErrorDetail":
            detail = pb.ErrorDetail.from_binary(base64.b64decode(each["value"] + "=="))
    return _node_error(address, str(error.get("message", "")), detail)


def _node_error(address: str, message: str, detail: pb.ErrorDetail | None) -> HedgerowError | None:
    if detail is None:
        return None
    reason, why = detail.reason, "" if detail.facts is None else detail.facts.why
    if reason == "unknown_method":
        fix = "update the node, or correct the address"
        error = HedgerowError("not_supported", f"{address} lacks this call ({message}): {fix}")
    else:
        current = detail.current if detail.has_field("current") else None
        error = HedgerowError(detail.code, message, current, detail.key or None, detail.retry_delay_ms / 1000)
    error._is_from_node, error._reason, error._why = True, reason, why
    if detail.lost is not None:
        error.lost = range(detail.lost.from_, detail.lost.to)
    if isinstance(error, RejectedError) and detail.rejection is not None:
        error.rejection = Rejection(detail.rejection.code, detail.rejection.text)
    return error


def _proxy_error(
    address: str, status: int, headers: Mapping[str, str] | pyqwest.Headers, body: bytes | None
) -> HedgerowError:
    """`body` is None for a stream, since Connect drops it. The outcome of a 503 is then unknown."""
    code, fix = _PROXY_ERRORS.get(status, ("outcome_unknown", _ADDRESS_FIX))
    if status == 503 and body is not None and _was_never_forwarded(headers, body):
        code = "unavailable"
    retry_after = headers.get("retry-after", "")
    delay = int(retry_after) if retry_after.isdecimal() else math.inf if status == 429 else 0
    error = HedgerowError(code, f"HTTP status {status} from {address}, not from a node: {fix}", retry_delay=delay)
    if status == 404:
        error._reason = "no_route"
    elif status <= 501 and status not in (*_PROXY_ERRORS, 408, 499):  # these two report an interruption
        error._reason = "wrong_route"
    return error


def _was_never_forwarded(headers: Mapping[str, str] | pyqwest.Headers, body: bytes) -> bool:
    attempts = headers.get("x-envoy-attempt-count", "")
    if attempts.isdecimal() and int(attempts) > 1:
        return False  # the page describes only the last attempt
    if not body:
        return headers.get("server") == "Caddy"  # it has no pages
    return _NEVER_FORWARDED.search(body) is not None
