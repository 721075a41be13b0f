"""The stand-in for the cluster in tests without a node."""

import itertools
from collections.abc import Callable
from dataclasses import dataclass, field
from functools import cache
from typing import Any, NoReturn

from django.db import connections
from django.test import SimpleTestCase

from .._actors.offline_cluster import OfflineCluster
from .._actors.queued_call import QueuedCall
from .._errors import HedgerowError
from ._declarations import discover


@dataclass(frozen=True)
class Recorded:
    """A queued call as a callback of `on_commit`. Django drops the callback at a rollback, also of a savepoint."""

    call: QueuedCall
    number: int = field(default_factory=itertools.count().__next__)

    def __call__(self) -> None:
        offline_cluster().committed.add(self)


class _ProjectCluster(OfflineCluster):
    def __init__(self) -> None:
        super().__init__(discover().values())
        self.committed: set[Recorded] = set()
        self._taken: set[Recorded] = set()

    def __getattr__(self, name: str) -> Callable[..., NoReturn]:
        def refuse(*_: object, **__: object) -> NoReturn:
            fix = "derive the test from hedgerow.django.testing.NodeTestCase, or mock the call"
            raise HedgerowError("not_supported", f"cluster.{name} needs a node, and this test has none: {fix}")

        return refuse

    def waiting(self) -> list[Recorded]:
        """A `TestCase` never commits, so the calls of open transactions count too."""
        callbacks = (entry[1] for each in connections.all(initialized_only=True) for entry in each.run_on_commit)
        recorded = self.committed | {each for each in callbacks if isinstance(each, Recorded)}
        return sorted(recorded - self._taken, key=lambda each: each.number)

    def _take_queued_call(self) -> QueuedCall | None:
        for each in self.waiting():
            self._taken.add(each)
            return each.call
        return None

    def _no_handler_text(self, key: str) -> str:
        return f"no installed app has the actor of {key!r}: define its class in an app's actors.py, or mock the call"


@cache
def offline_cluster() -> _ProjectCluster:
    """Returns the running test's cluster."""
    return _ProjectCluster()


def _run_without_actors(test: SimpleTestCase, result: Any = None, run: Any = SimpleTestCase.run) -> Any:
    offline_cluster.cache_clear()
    try:
        return run(test, result)
    finally:
        offline_cluster.cache_clear()


# Django has no signal for the start of a test. The client's plugin for pytest does the same for plain functions.
SimpleTestCase.run = _run_without_actors  # type: ignore[method-assign, assignment]
