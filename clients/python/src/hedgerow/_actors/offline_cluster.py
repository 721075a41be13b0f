"""Several actors for tests, without a node."""

from collections.abc import Callable, Iterable, Iterator
from datetime import UTC, datetime, timedelta
from typing import Any

from .._arguments import Seconds, seconds_of
from .._errors import HedgerowError
from .._states.offline_alarms import AttemptBudget
from .._states.offline_key import _MAX_DELAY
from .declaration import declaration_of
from .offline_actor import OfflineActor


class OfflineCluster:
    """Offline actors on one clock. It is also their `step.node`, so actors with plain methods can call each other.

    Example:
        cluster = hedgerow.testing.OfflineCluster([Auction, Wallet])
        cluster.actor(Auction, "7").call(Auction.open, 60)
        cluster.pass_time(60)

    Args:
        actors: The classes whose methods run, as in `attach`.
        time: The actors' first `time`. Default: the present second.
    """

    def __init__(self, actors: Iterable[type], *, time: datetime | None = None) -> None:
        self._kinds = {declaration_of(kind).prefix: kind for kind in actors}
        self._actors: dict[str, OfflineActor[Any]] = {}
        self._time = time or datetime.now(UTC).replace(microsecond=0)

    def actor[Actor](self, actor_type: type[Actor], id: str, *, timeout: Seconds | None = None) -> OfflineActor[Actor]:
        """Returns one actor, as `Cluster.actor` does. Raises `no_handler` unless a given class has its prefix.

        Example:
            assert cluster.actor(Auction, "7").state().status == "closed"
        """
        return self._actor_at(declaration_of(actor_type).key_of(id))

    def run_queued_call(self, call: tuple[str, str]) -> None:
        """Runs a result of `hedgerow.queued_call` on its actor, as `OfflineActor.run_queued_call` does.

        Example:
            cluster.run_queued_call(hedgerow.queued_call(Auction, "7", Auction.open, 60))
        """
        self._actor_at(call[0]).run_queued_call(call)

    def pass_time(self, delay: Seconds, *, run_activities: bool = False) -> None:
        """Like `OfflineActor.pass_time`. The alarms and activities of all actors run in the order of their times.

        Example:
            cluster.pass_time(timedelta(days=365))
        """
        self._pass_time(delay, lambda _: run_activities)

    def _pass_time(self, delay: Seconds, runs_activities: Callable[[str], bool]) -> None:
        """`runs_activities` decides by an actor's key."""
        end = self._time + timedelta(seconds=seconds_of("delay", delay, 0, _MAX_DELAY))
        budget = AttemptBudget()
        while True:
            if (call := self._take_queued_call()) is not None:
                budget.spend(f"a queued call of {call[0]!r}", self._time)
                self.run_queued_call(call)
            elif (due := min(self._due_work(runs_activities), default=None)) is not None and due[0] <= end:
                self._move_to(due[0])
                budget.spend(f"{due[2]} of {due[1]!r}", self._time)
                self._actors[due[1]].pass_time(0, run_activities=runs_activities(due[1]))
            else:
                return self._move_to(end)

    def _take_queued_call(self) -> tuple[str, str] | None:
        """A subclass returns the next call that the test or a handler has queued. It runs before the next alarm."""
        return None

    def _prefix_of(self, key: str) -> str | None:
        return next((prefix for prefix in self._kinds if key.startswith(prefix)), None)

    def _no_handler_text(self, key: str) -> str:
        return f"no actor has the prefix of {key!r}: give its class to OfflineCluster"

    def _actor_at(self, key: str) -> OfflineActor[Any]:
        if key not in self._actors:
            if (prefix := self._prefix_of(key)) is None:
                raise HedgerowError("no_handler", self._no_handler_text(key))
            self._actors[key] = self._new_actor(self._kinds[prefix], key.removeprefix(prefix))
        return self._actors[key]

    def _new_actor(self, kind: type, id: str) -> OfflineActor[Any]:
        return OfflineActor(kind, id, node=self, time=self._time)

    def _due_work(self, runs_activities: Callable[[str], bool]) -> Iterator[tuple[datetime, str, str]]:
        """The time, the key and the kind of each pending alarm, and of each actor's next activity."""
        for key, each in self._actors.items():
            yield from ((alarm.time, key, "an alarm") for alarm in each._offline._alarms.in_order())
            if runs_activities(key) and (due := each._offline._activities.earliest()):
                yield due[0], key, "an activity"

    def _move_to(self, time: datetime) -> None:
        self._time = max(time, self._time)
        for each in self._actors.values():
            each.time = max(each.time, self._time)
