"""A sender's handle of one actor, for threads and for asyncio."""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, Any, Generic, cast

from .._arguments import Seconds, seconds_of
from .._types import Entry
from .._watches.async_watch import AsyncWatch
from .declaration import declaration_of
from .decorators import Actor, Arguments, CalledMethod, Result
from .dispatch import translating_refusals
from .state_watch import StateWatch

if TYPE_CHECKING:
    from .._async_cluster import AsyncCluster
    from .._cluster import Cluster, Watch


class _Handle(Generic[Actor]):
    def __init__(self, actor_type: type[Actor], id: str, timeout: Seconds | None) -> None:
        self._actor = declaration_of(actor_type)
        self._timeout = None if timeout is None else seconds_of("timeout", timeout)
        self.key = self._actor.key_of(id)
        """The actor's prefix and id."""

    def _state_of(self, entry: Entry | None) -> Actor:
        return cast(Actor, self._actor.state_of(self.key, None if entry is None else entry.value))

    def _watch(self, cluster: AsyncCluster, until: object) -> AsyncWatch[Any]:
        key, decode = self.key, partial(self._actor.state_of, self.key)
        return AsyncWatch(lambda streams: StateWatch(streams, key, decode), cluster._streams, until)


class ActorHandle(_Handle[Actor]):
    """One actor, as `Cluster.actor` returns it. It holds no resource, and threads can share it."""

    def __init__(
        self,
        cluster: Cluster,
        start_watch: Callable[[AsyncWatch[Any]], Watch[Any]],
        actor_type: type[Actor],
        id: str,
        timeout: Seconds | None,
    ) -> None:
        super().__init__(actor_type, id, timeout)
        self._cluster = cluster
        self._start_watch = start_watch

    def call(
        self, method: CalledMethod[Actor, Arguments, Result], /, *args: Arguments.args, **kwargs: Arguments.kwargs
    ) -> Result:
        """Runs a method on the key's owner, at most once. Returns its result after the state is stored.

        Raises `RejectedError` if the method refuses, and the other errors of `send_to_owner`. If the owner declares the
        actor otherwise, it raises `no_handler` for an unknown method and `invalid_argument` for an argument, and
        nothing has changed. A result of another type raises `outcome_unknown`, although the step was stored.

        Example:
            price = auction.call(Auction.bid, "ann", amount=10)
        """
        declared = self._actor.method_of(method)
        with translating_refusals(self.key):
            reply = self._cluster.send_to_owner(self.key, declared.encode_call(args, kwargs), timeout=self._timeout)
        return cast(Result, declared.decode_result(self.key, reply))

    def state(self) -> Actor:
        """Reads a copy of the stored state, without the owner. An absent or deleted key has the initial state.

        Raises `no_handler` for a state of a higher version, and `handler_failed` for one that does not fit the class.

        Example:
            print(auction.state().price)
        """
        return self._state_of(self._cluster.get(self.key, timeout=self._timeout))

    def watch(self, *, until: threading.Event | None = None) -> Watch[Actor]:
        """Yields the current state, then each change. It ends with the errors of `state`.

        A watch that falls behind the key's history skips to the current state, so it never raises `expired`.

        Example:
            for state in auction.watch():
                print(state.price)
        """
        return self._start_watch(self._watch(self._cluster._async, until))


class AsyncActorHandle(_Handle[Actor]):
    """One actor, as `AsyncCluster.actor` returns it. `ActorHandle` has the rules and errors of its calls."""

    def __init__(self, cluster: AsyncCluster, actor_type: type[Actor], id: str, timeout: Seconds | None) -> None:
        super().__init__(actor_type, id, timeout)
        self._cluster = cluster

    async def call(
        self, method: CalledMethod[Actor, Arguments, Result], /, *args: Arguments.args, **kwargs: Arguments.kwargs
    ) -> Result:
        """Runs a method on the key's owner, at most once. Returns its result after the state is stored.

        Example:
            price = await auction.call(Auction.bid, "ann", amount=10)
        """
        declared = self._actor.method_of(method)
        message = declared.encode_call(args, kwargs)
        with translating_refusals(self.key):
            reply = await self._cluster.send_to_owner(self.key, message, timeout=self._timeout)
        return cast(Result, declared.decode_result(self.key, reply))

    async def state(self) -> Actor:
        """Reads a copy of the stored state, without the owner. An absent or deleted key has the initial state.

        Example:
            print((await auction.state()).price)
        """
        return self._state_of(await self._cluster.get(self.key, timeout=self._timeout))

    def watch(self, *, until: asyncio.Event | None = None) -> AsyncWatch[Actor]:
        """Yields the current state, then each change. It may skip states, and never raises `expired`.

        Example:
            async for state in auction.watch():
                print(state.price)
        """
        return self._watch(self._cluster, until)
