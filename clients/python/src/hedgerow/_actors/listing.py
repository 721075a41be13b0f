"""Lists the actors of a class, one page at a time."""

from collections.abc import AsyncIterator, Awaitable, Callable, Iterator
from typing import Any, Generic, NamedTuple

from .._errors import ExpiredError
from .._gen.hedgerow.v1 import hedgerow_pb as pb
from .._transport.pages import async_pages, pages
from .declaration import ActorDeclaration
from .decorators import Actor

_MAX_RESUME_KEY_BYTES = 256
"""Maximum bytes of a key after which a list can continue. PostgreSQL may sort longer keys by their hashes."""


class ListedActor(NamedTuple, Generic[Actor]):
    """One actor of `list_actors`."""

    id: str
    """The key without the class's prefix."""
    state: Actor


class _Listing:
    """The position of one loop. A snapshot of states lasts only a minute, so a slow loop continues in a new one."""

    def __init__(self, actor: ActorDeclaration) -> None:
        self._actor = actor
        self._last_key = actor.prefix
        """The key that equals the prefix is left out, since an id is never empty."""
        self._start_after = actor.prefix

    @property
    def can_continue(self) -> bool:
        """If this snapshot had no further actor, the next one would expire too."""
        return self._last_key != self._start_after and len(self._last_key.encode()) <= _MAX_RESUME_KEY_BYTES

    def start_snapshot(self) -> pb.ListRequest:
        self._start_after = self._last_key
        return pb.ListRequest(prefix=self._actor.prefix)

    def actors_of(self, page: pb.ListResponse) -> Iterator[ListedActor[Any]]:
        for entry in page.entries:
            if (key := entry.key) > self._start_after:
                self._last_key = key
                yield ListedActor(key.removeprefix(self._actor.prefix), self._actor.state_of(key, entry.value))


def listed_actors(
    actor: ActorDeclaration, read: Callable[[pb.ListRequest], pb.ListResponse]
) -> Iterator[ListedActor[Any]]:
    listing = _Listing(actor)
    while True:
        try:
            for page in pages(listing.start_snapshot(), read):
                yield from listing.actors_of(page)
            return
        except ExpiredError:
            if not listing.can_continue:
                raise


async def async_listed_actors(
    actor: ActorDeclaration, read: Callable[[pb.ListRequest], Awaitable[pb.ListResponse]]
) -> AsyncIterator[ListedActor[Any]]:
    listing = _Listing(actor)
    while True:
        try:
            async for page in async_pages(listing.start_snapshot(), read):
                for each in listing.actors_of(page):
                    yield each
            return
        except ExpiredError:
            if not listing.can_continue:
                raise
