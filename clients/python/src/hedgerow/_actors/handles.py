"""The handles through which a program calls, reads and watches one actor, for threads and for asyncio.

An actor is stored under a key. The key's owner is the process that currently runs the actor's methods.
"""

from __future__ import annotations

import asyncio
import copy
import threading
from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, Any, Self, cast

from .._arguments import Seconds, check_text, seconds_of
from .._types import Entry
from .._watches.async_watch import AsyncWatch
from .declaration import declaration_of
from .decorators import CalledMethod
from .dispatch import translating_refusals
from .state_watch import StateWatch

if TYPE_CHECKING:
    from .._async_cluster import AsyncCluster
    from .._cluster import Cluster, Watch


class _Handle[Actor]:
    def __init__(self, actor_type: type[Actor], id: str, timeout: Seconds | None) -> None:
        self._actor = declaration_of(actor_type)
        self._timeout = None if timeout is None else seconds_of("timeout", timeout)
        self.key = self._actor.key_of(id)
        """The actor's prefix and id."""
        self._id_options: dict[str, Any] = {}
        """The options of `send_to_owner` that `with_id` has set."""

    def with_id(self, id: str, ttl: Seconds | None = None) -> Self:
        """Returns a handle whose call takes effect once, however often any process makes it. It sends nothing.

        Each retry gets the first result or rejection, even after a delete of the actor. Failures are not remembered. So
        after `timeout` or `outcome_unknown`, make the same call again. If the client's node fails, the client retries
        once by itself. A rejection is final for its id: to try again after one, use a new id.

        The id belongs to this actor and to one call: another method or other arguments raise `conflict`. So pass no
        argument that varies, such as the present time. A result over 64 KiB raises `too_large`, and nothing is stored.

        Example:
            subscription.with_id(event.id).call(Subscription.start)

        Args:
            id: At most 256 bytes, such as the id of a webhook's event.
            ttl: Time for which the id is remembered, from 1 second. Default: a day.
        """
        check_text(id=id)
        handle = copy.copy(self)
        handle._id_options = {"id": id, "id_ttl": None if ttl is None else seconds_of("ttl", ttl, 1)}
        return handle

    def _state_of(self, entry: Entry | None) -> Actor:
        return cast(Actor, self._actor.state_of(self.key, None if entry is None else entry.value))

    def _watch(self, cluster: AsyncCluster, until: object) -> AsyncWatch[Any]:
        key, decode = self.key, partial(self._actor.state_of, self.key)
        return AsyncWatch(lambda streams: StateWatch(streams, key, decode), cluster._streams, until)


class ActorHandle[Actor](_Handle[Actor]):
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

    def call[**Arguments, Result](
        self, method: CalledMethod[Actor, Arguments, Result], /, *args: Arguments.args, **kwargs: Arguments.kwargs
    ) -> Result:
        """Runs a method on the key's owner, at most once. Returns its result after the state is stored.

        Raises `RejectedError` if the method refuses, and the other errors of `send_to_owner`. If the owner's class
        lacks the method, the call raises `no_handler`, and if an argument does not fit there, `invalid_argument`. In
        both cases nothing has changed. A result of another type raises `outcome_unknown`, but the state was stored.

        Example:
            price = auction.call(Auction.bid, "ann", amount=10)
        """
        declared = self._actor.method_of(method)
        message = declared.encode_call(args, kwargs, is_stable=bool(self._id_options))
        with translating_refusals(self.key):
            reply = self._cluster.send_to_owner(self.key, message, timeout=self._timeout, **self._id_options)
        return cast(Result, declared.decode_result(self.key, reply))

    def state(self) -> Actor:
        """Reads a copy of the stored state, without the owner. An absent or deleted key has the initial state.

        Raises `no_handler` for a state of a higher version, and `handler_failed` for one that does not fit the class.

        Example:
            print(auction.state().price)
        """
        return self._state_of(self._cluster.get(self.key, timeout=self._timeout))

    def find_state(self) -> Actor | None:
        """The same as `state`, but returns None if the actor has no stored state.

        Example:
            if (found := auction.find_state()) is None:
                print("there is no such auction")
        """
        entry = self._cluster.get(self.key, timeout=self._timeout)
        return None if entry is None else self._state_of(entry)

    def watch(self, *, until: threading.Event | None = None) -> Watch[Actor]:
        """Yields the current state, then each change. It ends with the errors of `state`.

        If changes are deleted before the watch has read them, it skips to the current state. It never raises `expired`.

        Example:
            for state in auction.watch():
                print(state.price)
        """
        return self._start_watch(self._watch(self._cluster._async, until))


class AsyncActorHandle[Actor](_Handle[Actor]):
    """One actor, as `AsyncCluster.actor` returns it. `ActorHandle` has the rules and errors of its calls."""

    def __init__(self, cluster: AsyncCluster, actor_type: type[Actor], id: str, timeout: Seconds | None) -> None:
        super().__init__(actor_type, id, timeout)
        self._cluster = cluster

    async def call[**Arguments, Result](
        self, method: CalledMethod[Actor, Arguments, Result], /, *args: Arguments.args, **kwargs: Arguments.kwargs
    ) -> Result:
        """Runs a method on the key's owner, at most once. Returns its result after the state is stored.

        Example:
            price = await auction.call(Auction.bid, "ann", amount=10)
        """
        declared = self._actor.method_of(method)
        message = declared.encode_call(args, kwargs, is_stable=bool(self._id_options))
        with translating_refusals(self.key):
            reply = await self._cluster.send_to_owner(self.key, message, timeout=self._timeout, **self._id_options)
        return cast(Result, declared.decode_result(self.key, reply))

    async def state(self) -> Actor:
        """Reads a copy of the stored state, without the owner. An absent or deleted key has the initial state.

        Example:
            print((await auction.state()).price)
        """
        return self._state_of(await self._cluster.get(self.key, timeout=self._timeout))

    async def find_state(self) -> Actor | None:
        """The same as `state`, but returns None if the actor has no stored state.

        Example:
            if (found := await auction.find_state()) is None:
                print("there is no such auction")
        """
        entry = await self._cluster.get(self.key, timeout=self._timeout)
        return None if entry is None else self._state_of(entry)

    def watch(self, *, until: asyncio.Event | None = None) -> AsyncWatch[Actor]:
        """Yields the current state, then each change. It may skip states, and never raises `expired`.

        Example:
            async for state in auction.watch():
                print(state.price)
        """
        return self._watch(self._cluster, until)
