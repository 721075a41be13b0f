"""Recognizes an address that does not serve batches or feeds. Their calls and watches then go singly."""

import pyqwest

from .._errors import HedgerowError

REFUSAL_CODES = ("not_supported", "not_found", "forbidden", "too_large", "invalid_argument")
"""Before a first response, these errors concern the shared request, not its parts."""

_REFUSAL_STATUSES = frozenset({*range(300, 499), 501}) - {408, 429}
"""HTTP statuses with which a proxy declines a request, without starting it."""


def is_refusal(response: pyqwest.FullResponse, error: HedgerowError) -> bool:
    return error.code in REFUSAL_CODES or (response.status in _REFUSAL_STATUSES and not _is_from_node(response))


def may_follow_forwarding(response: pyqwest.FullResponse) -> bool:
    """nginx also sends a 404 or a redirect as the error page of a request that a node has got."""
    return (response.status == 404 or 300 <= response.status < 400) and not _is_from_node(response)


def is_proxy_page(response: pyqwest.FullResponse) -> bool:
    """A proxy that responds to an unknown path with a web page would fail each later request too."""
    return response.status in (200, 500) and not _is_from_node(response)


async def read_whole(response: pyqwest.Response) -> pyqwest.FullResponse:
    body = b"".join([bytes(chunk) async for chunk in response.content])
    return pyqwest.FullResponse(response.status, response.headers, body, response.trailers)


def _is_from_node(response: pyqwest.FullResponse) -> bool:
    return b"hedgerow.v1.ErrorDetail" in response.content
