"""The tasks of `while_leader` and `while_owner`."""

import asyncio
from collections.abc import Callable
from functools import partial

from .._errors import HedgerowError
from .._gen.hedgerow.v1 import hedgerow_pb as pb
from .._retried_task import FailureCounts, RetriedTask
from .._runtime.signal import Signal, any_signal, interrupted_by
from .._tasks import Background, BackgroundGroup
from .grant import Grant

GrantTask = Callable[[Grant, Signal], object]
"""It gets the grant, and the signal of its attempt."""


class GrantTasks:
    """Runs each task under each grant of its key. The key None stands for the leadership.

    `failures` has the client's counts of failed tasks, which include those of `while_locked`.
    """

    def __init__(self, grant_of: Callable[[str | None], Grant | None], failures: FailureCounts) -> None:
        self._grant_of = grant_of
        self._failures = failures
        self._earlier_failures = FailureCounts()
        """The counts at the start of the newest attachment."""
        self._group = BackgroundGroup()
        self._leader_tasks: set[RetriedTask] = set()
        self._announced = asyncio.Event()
        """Set and replaced when work may start under new grants."""

    def start(self, what: str, key: str | None, task: GrantTask) -> Background:
        return self._group.start(partial(self._run, what, key, task))

    def start_announced(self) -> None:
        """Called when the observers have learned of new grants."""
        self._announced.set()
        self._announced = asyncio.Event()

    def restart_counts(self) -> None:
        """Called for each new attachment, whose node counts from zero."""
        self._earlier_failures = self._failures.copy()

    def report(self) -> pb.TaskFailures:
        """The failures for a renewal. The node lets another process lead if a leader's task keeps failing."""
        counts = self._failures - self._earlier_failures
        keeps_failing = any(task.keeps_failing for task in self._leader_tasks)
        return pb.TaskFailures(
            leader=counts["leader"], owner=counts["owner"], lock=counts["lock"], leader_keeps_failing=keeps_failing
        )

    async def close(self, timeout: float) -> None:
        await self._group.close(timeout)

    async def _run(self, what: str, key: str | None, task: GrantTask, stopping: Signal) -> None:
        """Keeps the grant when the task returns. After a loss it waits for the task's end, then for the next grant."""
        while grant := await self._next_grant(key, stopping):
            with any_signal(grant.lost, stopping) as stop:
                count_failure = partial(self._failures.update, ["leader" if key is None else "owner"])
                retried = RetriedTask(what, partial(task, grant), stop, count_failure)
                grant.retain()
                if key is None:
                    self._leader_tasks.add(retried)
                try:
                    await retried.run()
                finally:
                    self._leader_tasks.discard(retried)
                    grant.release()
                await stop.wait()

    async def _next_grant(self, key: str | None, stopping: Signal) -> Grant | None:
        """Waits for a grant that the observers know. Returns None after a stop."""
        try:
            async with interrupted_by(stopping):
                while (grant := self._grant_of(key)) is None or not grant.announced.is_set():
                    await self._announced.wait()
        except HedgerowError:  # the stop
            return None
        return grant
