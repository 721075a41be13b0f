"""Notifies the observers of gained and lost keys."""

import asyncio
from collections.abc import Callable, Sequence

from .._runtime.timers import wait_all
from .._tasks import Background, BackgroundGroup
from .grant import LEADERSHIP, WORK_STOP_TIMEOUT, Grant
from .observers import Observers
from .types import KeySet, OwnedChange


class OwnedNotifier:
    """The observers get a second for each change. Until then a lost shard stays in use, and a gained one gets no work.

    `on_announced` is called when work may start under new grants.
    """

    def __init__(self, group: BackgroundGroup, on_announced: Callable[[], None]) -> None:
        self._observers = Observers[OwnedChange]("the observer of observe_owned", group, latest_only=False)
        self._on_announced = on_announced
        self._waits: set[asyncio.Task[None]] = set()

    def add(self, observer: Callable[[OwnedChange], object], held: Sequence[Grant], shard_count: int) -> Background:
        """The observer first gets the keys of `held` as gained, if there are any."""
        keys = _keys_of([grant for grant in held if grant.slot != LEADERSHIP], shard_count)
        return self._observers.add(observer, OwnedChange(keys, _keys_of((), shard_count)) if keys else None)

    def notify(self, gained: Sequence[Grant], lost: Sequence[Grant], shard_count: int) -> None:
        gained_shards = [grant for grant in gained if grant.slot != LEADERSHIP]
        lost_shards = [grant for grant in lost if grant.slot != LEADERSHIP]
        change = OwnedChange(_keys_of(gained_shards, shard_count), _keys_of(lost_shards, shard_count))
        handled = self._observers.notify(change) if change.gained or change.lost else []
        self._announce([grant for grant in gained if grant.slot == LEADERSHIP or not handled])
        if handled:
            for grant in lost_shards:
                grant.retain()
            wait = asyncio.create_task(self._wait_for_observers(handled, gained_shards, lost_shards))
            self._waits.add(wait)
            wait.add_done_callback(self._waits.discard)

    async def _wait_for_observers(
        self, handled: Sequence[asyncio.Future[None]], gained: Sequence[Grant], lost: Sequence[Grant]
    ) -> None:
        await wait_all(handled, WORK_STOP_TIMEOUT)
        for grant in lost:
            grant.release()
        self._announce(gained)

    def _announce(self, grants: Sequence[Grant]) -> None:
        for grant in grants:
            grant.announced.set()
        if grants:
            self._on_announced()


def _keys_of(grants: Sequence[Grant], shard_count: int) -> KeySet:
    return KeySet(frozenset(grant.slot for grant in grants), shard_count)
