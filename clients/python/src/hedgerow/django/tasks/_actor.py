"""The actor of a task: it starts the attempts, keeps the result, and deletes itself."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, ClassVar, NamedTuple

from django.tasks.exceptions import InvalidTask
from django.tasks.signals import task_finished

from ... import ActivityFailure, Step, actor, alarm, method
from ..._log import logger
from ._attempt import Outcome, sender_of, warn_of_wait
from ._options import DEFAULT_KEEP_RESULTS
from ._record import PREFIX, Call, End, Record, error_of
from ._task import find_task

_POSTPONEMENT_GROWTH = 1.1
_MAX_POSTPONEMENT_STEPS = 60
"""A task that no worker has is tried again after 1 s and a tenth of its wait so far, at most after five minutes."""


class Queue(NamedTuple):
    backend: str
    name: str | None
    """None stands for all further queues of a backend that takes any."""


@actor(PREFIX)
@dataclass
class TaskActor:
    """A worker runs a subclass, which has an activity for each of its queues."""

    _queue_activities: ClassVar[Mapping[Queue, Any]] = {}
    _keep_results: ClassVar[Mapping[str, float]] = {}
    """Seconds, by the backend's alias."""

    task: Record | None = None

    @method
    def enqueue(self, step: Step, call: Call) -> None:
        self.task = Record(call)
        if call.run_after is not None and call.run_after > step.time:
            step.set_alarm_at(call.run_after, TaskActor.start)
        else:
            self.start(step)

    @alarm
    def start(self, step: Step) -> None:
        backend, queue = self._record.call.backend, self._record.call.queue
        activities = self._queue_activities
        if activity := activities.get(Queue(backend, queue)) or activities.get(Queue(backend, None)):
            step.start(activity, self._record)
        else:
            warn_of_wait(step.key, f"TASKS has no queue {queue!r} in the backend {backend!r}: add it")
            self._postpone(step)

    @alarm
    def expire(self, step: Step) -> None:
        step.delete()

    def on_outcome(self, step: Step, outcome: Outcome | None) -> None:
        if outcome is None:
            self._postpone(step)
        else:
            self._record.add_start(outcome.start)
            self._end(step, outcome.end)

    def on_failure(self, step: Step, failure: ActivityFailure) -> None:
        """An operator has canceled the activity, or its attempt has taken a day."""
        record = self._record
        problems = ["the task was canceled" if failure.reason == "canceled" else "", failure.message]
        error = RuntimeError("; ".join(filter(None, problems)))
        self._end(step, End(step.time, error=error_of(RuntimeError, f"RuntimeError: {error}\n")))
        try:
            raise error
        except RuntimeError:
            try:
                result = record.result_of(find_task(record.call.path), step.key.removeprefix(PREFIX))
            except InvalidTask:
                logger.error("%s (%r) failed: %s", record.call.path, step.key, error)
            else:
                task_finished.send_robust(sender_of(record), task_result=result)

    @property
    def _record(self) -> Record:
        assert self.task is not None
        return self.task

    def _postpone(self, step: Step) -> None:
        record = self._record
        step.set_alarm(_POSTPONEMENT_GROWTH ** min(record.postponements, _MAX_POSTPONEMENT_STEPS), TaskActor.start)
        record.postponements += 1

    def _end(self, step: Step, end: End) -> None:
        self._record.add_end(end)
        if end.pause is not None:
            step.set_alarm(end.pause, TaskActor.start)
        elif seconds := self._keep_results.get(self._record.call.backend, DEFAULT_KEEP_RESULTS):
            step.set_alarm(seconds, TaskActor.expire)
        else:
            step.delete()
