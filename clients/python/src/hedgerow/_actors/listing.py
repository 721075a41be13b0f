"""Lists the actors of a class, one page at a time."""

import json
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator
from contextlib import contextmanager
from typing import Any, NamedTuple

from .._errors import HedgerowError
from .._gen.hedgerow.v1 import hedgerow_pb as pb
from .._log import logger
from .._transport.pages import async_pages, pages
from .declaration import ActorDeclaration

_MAX_NAMED_KEYS = 20
"""Maximum unreadable keys that a list remembers, and names in its error. It only counts further ones."""


class ListedActor[Actor](NamedTuple):
    """One actor of `list_actors`."""

    id: str
    """The key without the class's prefix."""
    state: Actor


class _UnreadableStates:
    """The keys that one listing has left out, because their states could not be decoded."""

    def __init__(self) -> None:
        self._first: HedgerowError | None = None
        self._keys: list[str] = []
        self._unnamed = 0

    def add(self, key: str, error: HedgerowError) -> None:
        self._first = self._first or error
        if len(self._keys) < _MAX_NAMED_KEYS:
            self._keys.append(key)
        else:
            self._unnamed += 1

    @contextmanager
    def reported(self) -> Iterator[None]:
        """Wraps the loop over the actors, and then reports the keys that it has left out, if any.

        After a complete loop, it raises an error that names them. If the loop ends early, it only logs them.
        """
        try:
            yield
        except BaseException:
            if self._first is not None:
                logger.warning("%s", self._message(self._first))
            raise
        if self._first is not None:
            raise HedgerowError(self._first.code, self._message(self._first), key=self._keys[0]) from self._first

    def _message(self, first: HedgerowError) -> str:
        named = ", ".join(json.dumps(key, ensure_ascii=False) for key in self._keys)
        more = f" and {self._unnamed} more" if self._unnamed else ""
        return f"the list has left out the unreadable states of {named}{more}: {first.message}"


class _Listing:
    """One loop over the actors of a class."""

    def __init__(self, actor: ActorDeclaration) -> None:
        self._actor = actor
        self.unreadable = _UnreadableStates()
        self.request = pb.ListRequest(prefix=actor.prefix, renew_snapshot=True)
        """A snapshot lasts only a minute, so the node renews it for a slow loop."""

    def actors_of(self, page: pb.ListResponse) -> Iterator[ListedActor[Any]]:
        for entry in page.entries:
            if (key := entry.key) != self._actor.prefix:  # an id is never empty
                try:
                    state = self._actor.state_of(key, entry.value)
                except HedgerowError as error:
                    self.unreadable.add(key, error)
                else:
                    yield ListedActor(key.removeprefix(self._actor.prefix), state)


def listed_actors(
    actor: ActorDeclaration, read: Callable[[pb.ListRequest], pb.ListResponse]
) -> Iterator[ListedActor[Any]]:
    listing = _Listing(actor)
    with listing.unreadable.reported():
        for page in pages(listing.request, read):
            yield from listing.actors_of(page)


async def async_listed_actors(
    actor: ActorDeclaration, read: Callable[[pb.ListRequest], Awaitable[pb.ListResponse]]
) -> AsyncIterator[ListedActor[Any]]:
    listing = _Listing(actor)
    with listing.unreadable.reported():
        async for page in async_pages(listing.request, read):
            for each in listing.actors_of(page):
                yield each
