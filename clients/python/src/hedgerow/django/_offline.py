"""The stand-in for the cluster in tests without a node."""

import itertools
from collections.abc import Callable, Coroutine, Iterator
from dataclasses import dataclass, field
from datetime import datetime
from functools import cache
from typing import Any, NoReturn

from django.db import connections

from .._actors.offline_actor import OfflineActor
from .._actors.offline_cluster import OfflineCluster
from .._actors.queued_call import QueuedCall
from .._arguments import Seconds
from .._errors import HandlerFailedError, HedgerowError
from .._states.offline_alarms import PLAIN_POLICY, pause_after
from ._declarations import discover
from ._test_clock import clock
from ._test_failures import Failures

_MAX_KEY_BYTES = 4087


@dataclass(frozen=True)
class Recorded:
    """A queued call as a callback of `on_commit`. Django drops the callback at a rollback, also of a savepoint."""

    call: QueuedCall
    number: int = field(default_factory=itertools.count().__next__)

    def __call__(self) -> None:
        offline_cluster().committed.add(self)


class _ProjectActor(OfflineActor[Any]):
    """An actor whose time is the test's clock."""

    def _send(self, message: str) -> bytes:
        with clock.standing():
            return super()._send(message)

    def _complete(self, name: str, begin: Callable[[], Coroutine[Any, Any, None]]) -> None:
        with clock.standing():
            super()._complete(name, begin)


class _ProjectCluster(OfflineCluster):
    def __init__(self) -> None:
        super().__init__(discover().values())
        self.failures = Failures()
        self.committed: set[Recorded] = set()
        self._taken: set[Recorded] = set()
        self._last_taken: Recorded | None = None
        self._retries: dict[str, tuple[datetime, int]] = {}
        """For each key whose first queued call has failed, the time of its retry and the number of its attempts."""

    def __getattr__(self, name: str) -> Callable[..., NoReturn]:
        def refuse(*_: object, **__: object) -> NoReturn:
            fix = "derive the test from hedgerow.django.testing.NodeTestCase, or mock the call"
            raise HedgerowError("not_supported", f"cluster.{name} needs a node, and this test has none: {fix}")

        return refuse

    def _pass_time(self, delay: Seconds, runs_activities: Callable[[str], bool]) -> None:
        with clock.standing():
            self._time = clock.actors_time
            super()._pass_time(delay, runs_activities)

    def note_failure(self, title: str, error: BaseException) -> None:
        """Fails the test unless it expects the error. `title` names the work, as "the alarm expire of 'holds/7'"."""
        self.failures.note(title, error)

    def run_queued_call(self, call: tuple[str, str]) -> None:
        """After an expected failure the call awaits its retry, and holds up its key's later calls."""
        key, recorded = call[0], self._last_taken
        try:
            super().run_queued_call(call)
        except HandlerFailedError as error:
            if not self.failures.is_expected(cause := error.__cause__ or error):
                raise
            self.failures.note(f"a queued call of {key!r}", cause)
            attempts = self._retries[key][1] + 1 if key in self._retries else 1
            self._retries[key] = self._time + pause_after(PLAIN_POLICY, attempts), attempts
            self._taken.discard(recorded)
        else:
            self._retries.pop(key, None)

    def waiting(self) -> list[Recorded]:
        """A `TestCase` never commits, so the calls of open transactions count too."""
        callbacks = (entry[1] for each in connections.all(initialized_only=True) for entry in each.run_on_commit)
        recorded = self.committed | {each for each in callbacks if isinstance(each, Recorded)}
        return sorted(recorded - self._taken, key=lambda each: each.number)

    def _take_queued_call(self) -> QueuedCall | None:
        self.failures.raise_unexpected()  # `pass_time` comes here after each attempt
        paused = {key for key, (time, _) in self._retries.items() if time > self._time}
        for each in self.waiting():
            if each.call.key not in paused:
                self._taken.add(each)
                self._last_taken = each
                return each.call
        return None

    def _due_work(self, runs_activities: Callable[[str], bool]) -> Iterator[tuple[datetime, str, str]]:
        yield from super()._due_work(runs_activities)
        yield from ((time, key, "a queued call") for key, (time, _) in self._retries.items() if time > self._time)

    def _move_to(self, time: datetime) -> None:
        self._time = max(time, clock.actors_time)
        clock.move_to(self._time)

    def _new_actor(self, kind: type, id: str) -> OfflineActor[Any]:
        actor = _ProjectActor(kind, id, node=self)
        if (size := len(actor.key.encode())) > _MAX_KEY_BYTES:
            problem = f"the actor's key has {size} bytes, and the limit is {_MAX_KEY_BYTES}"
            raise HedgerowError("too_large", f"{problem}: give the actor a shorter id")
        clock.catch_up()
        actor._offline._clock, actor._offline._on_failure = clock, self.note_failure
        return actor

    def _no_handler_text(self, key: str) -> str:
        return f"no installed app has the actor of {key!r}: define its class in an app's actors.py, or mock the call"


@cache
def offline_cluster() -> _ProjectCluster:
    """Returns the running test's cluster."""
    return _ProjectCluster()
