"""The calls of async views, consumers and tasks."""

from typing import TYPE_CHECKING, Any, cast

from asgiref.sync import sync_to_async

from .._actors.decorators import CalledMethod
from .._actors.handles import AsyncActorHandle
from .._arguments import Seconds
from .._async_cluster import AsyncCluster
from .._cluster import Cluster
from .._types import Entry
from ._client import Id, _offline, _real_client, _text_of, queue_call, queue_call_using

if TYPE_CHECKING:
    from .._actors.offline_actor import OfflineActor


class _OnClientLoop:
    """Makes a handle's requests on the loop of the process's one client. Under WSGI each view has a new loop."""

    def __init__(self, client: Cluster) -> None:
        self._client = client

    async def send_to_owner(self, key: str, data: str, **options: Any) -> bytes:
        return await self._client._loop.run_async(self._client._async.send_to_owner(key, data, **options))

    async def get(self, key: str, **options: Any) -> Entry | None:
        return await self._client._loop.run_async(self._client._async.get(key, **options))


class AsyncActor[Actor]:
    """One actor, as `aget_actor` returns it. Its calls take no thread, and have the rules of `ActorHandle`."""

    def __init__(self, handle: AsyncActorHandle[Actor] | OfflineActor[Actor]) -> None:
        self._handle = handle
        self.key = handle.key
        """The actor's prefix and id."""

    def with_id(self, id: str, ttl: Seconds | None = None) -> AsyncActor[Actor]:
        """Returns a handle whose call takes effect once, however often any process makes it."""
        return AsyncActor(self._handle.with_id(id, ttl))

    async def call[**P, Result](
        self, method: CalledMethod[Actor, P, Result], /, *args: P.args, **kwargs: P.kwargs
    ) -> Result:
        """Runs a method, and returns its result after the state is stored."""
        return cast(Result, await self._method("call")(method, *args, **kwargs))

    async def state(self) -> Actor:
        """Reads a copy of the stored state, or the initial state."""
        return cast(Actor, await self._method("state")())

    async def find_state(self) -> Actor | None:
        """The same as `state`, but returns None if the actor has no stored state."""
        return cast(Actor | None, await self._method("find_state")())

    def _method(self, name: str) -> Any:
        """An offline actor runs on the test's thread, which has the test's transaction."""
        method = getattr(self._handle, name)
        return method if isinstance(self._handle, AsyncActorHandle) else sync_to_async(method)


def aget_actor[Actor](kind: type[Actor], id: Id, *, timeout: Seconds | None = None) -> AsyncActor[Actor]:
    """Like `get_actor`, for async code. It sends nothing, so only the handle's calls are awaited.

    Example:
        await aget_actor(Hold, 7).call(Hold.pay)
    """
    if offline := _offline():
        return AsyncActor(offline.offline_cluster().actor(kind, _text_of(id)))
    return AsyncActor(AsyncActorHandle(cast(AsyncCluster, _OnClientLoop(_real_client())), kind, _text_of(id), timeout))


async def aqueue_call[Actor, **P, Result](
    kind: type[Actor], id: Id, method: CalledMethod[Actor, P, Result], /, *args: P.args, **kwargs: P.kwargs
) -> None:
    """Like `queue_call`, on the connection that the ORM's async queries use."""
    await sync_to_async(lambda: queue_call(kind, id, method, *args, **kwargs))()


async def aqueue_call_using[Actor, **P, Result](
    alias: str, kind: type[Actor], id: Id, method: CalledMethod[Actor, P, Result], /, *args: P.args, **kwargs: P.kwargs
) -> None:
    """Like `queue_call_using`, on the connection that the ORM's async queries use."""
    await sync_to_async(lambda: queue_call_using(alias, kind, id, method, *args, **kwargs))()
