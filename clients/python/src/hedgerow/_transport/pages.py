"""Reads all pages of a history, a list or a list of keys."""

from collections.abc import AsyncIterator, Awaitable, Callable, Iterator

from .._arguments import check_count, check_type
from .._gen.hedgerow.v1 import hedgerow_pb as pb

_ALL_VERSIONS = -1


def pages[
    Request: pb.GetRequest | pb.ListRequest | pb.KeysRequest,
    Page: pb.GetResponse | pb.ListResponse | pb.KeysResponse,
](request: Request, read: Callable[[Request], Page]) -> Iterator[Page]:
    while True:
        yield (page := read(request))
        if not page.next_page_token:
            return
        request.page_token = page.next_page_token


async def async_pages[
    Request: pb.GetRequest | pb.ListRequest | pb.KeysRequest,
    Page: pb.GetResponse | pb.ListResponse | pb.KeysResponse,
](request: Request, read: Callable[[Request], Awaitable[Page]]) -> AsyncIterator[Page]:
    while True:
        yield (page := await read(request))
        if not page.next_page_token:
            return
        request.page_token = page.next_page_token


def history_request(key: str, limit: int | None) -> pb.GetRequest:
    """The empty page token asks the node for pages."""
    check_type(str, key=key)
    check_count(1, limit=1 if limit is None else limit)
    return pb.GetRequest(key=key, limit=limit or _ALL_VERSIONS, page_token="")
