"""Lists the actors of a class, one page at a time."""

from collections.abc import AsyncIterator, Awaitable, Callable, Iterator
from typing import Any, Generic, NamedTuple

from .._gen.hedgerow.v1 import hedgerow_pb as pb
from .._transport.pages import async_pages, pages
from .declaration import ActorDeclaration
from .decorators import Actor


class ListedActor(NamedTuple, Generic[Actor]):
    """One actor of `list_actors`."""

    id: str
    """The key without the class's prefix."""
    state: Actor


def listed_actors(
    actor: ActorDeclaration, read: Callable[[pb.ListRequest], pb.ListResponse]
) -> Iterator[ListedActor[Any]]:
    for page in pages(pb.ListRequest(prefix=actor.prefix), read):
        for entry in page.entries:
            yield _listed_actor_of(actor, entry)


async def async_listed_actors(
    actor: ActorDeclaration, read: Callable[[pb.ListRequest], Awaitable[pb.ListResponse]]
) -> AsyncIterator[ListedActor[Any]]:
    async for page in async_pages(pb.ListRequest(prefix=actor.prefix), read):
        for entry in page.entries:
            yield _listed_actor_of(actor, entry)


def _listed_actor_of(actor: ActorDeclaration, entry: pb.Entry) -> ListedActor[Any]:
    return ListedActor(entry.key.removeprefix(actor.prefix), actor.state_of(entry.key, entry.value))
