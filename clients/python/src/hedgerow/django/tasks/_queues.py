"""Builds the actor that a worker runs, with an activity for each queue of the setting `TASKS`."""

import hashlib
import re
from collections.abc import Collection
from typing import Any

from django.core.exceptions import ImproperlyConfigured
from django.tasks import DEFAULT_TASK_BACKEND_ALIAS, task_backends
from django.utils.module_loading import autodiscover_modules

from ... import Activity, ActivityFailure, Step, activity, actor
from ..._activities.limits import MAX_ACTIVITY_NAMES, MAX_ACTIVITY_TIMEOUT
from ..._actors.declaration import declaration_of
from ._actor import Queue, TaskActor
from ._attempt import Outcome, run_attempt
from ._backend import Backend
from ._record import PREFIX, Record

_PLAIN_NAME = re.compile(r"[A-Za-z][A-Za-z0-9_]{0,63}")
_LATE_FIX = 'split the task, or for a stop raise HEDGEROW["ACTIVITY_GRACE"] and terminationGracePeriodSeconds'
_MAX_STEPS = 64
"""Maximum steps that run at once. More save no commits, and their threads keep the GIL from the renewals."""


def task_actors(only: Collection[str] | None) -> dict[str, type]:
    """Returns none if no alias has this backend. With `only`, the worker runs no attempt of another queue."""
    limits: dict[Queue, int | None] = {}
    keep_results: dict[str, float] = {}
    closed: set[Queue] = set()  # these only hand back the tasks that began while their backend took any queue
    for backend in task_backends.all():
        if isinstance(backend, Backend):
            options = backend.read_options()
            keep_results[backend.alias] = options.keep_results
            if backend.queues:
                closed.add(Queue(backend.alias, None))
            for name in [*(backend.queues or options.limits), None]:
                limits[Queue(backend.alias, name)] = None if name is None else options.limits.get(name)
    if unknown := set(only or ()) - {queue.name for queue in limits}:
        raise ImproperlyConfigured(f"TASKS has no queue {min(unknown)!r}: add it to QUEUES, or without those to LIMITS")
    if len(limits) > MAX_ACTIVITY_NAMES:
        fix = 'once their tasks have run, set "QUEUES" to [], with which all queues outside LIMITS count as one'
        problem = f"TASKS has {len(limits)} queues and backends, and the limit is {MAX_ACTIVITY_NAMES}"
        raise ImproperlyConfigured(f"{problem}: {fix}")
    if not limits:
        return {}
    autodiscover_modules("tasks")  # a broken module fails the worker's start, and so stops a rollout
    activities: dict[Queue, Any] = {}
    members: dict[str, object] = {"_queue_activities": activities, "_keep_results": keep_results}
    for queue, limit in limits.items():
        name = _activity_name_of(queue)
        run, done, failed = _declare_activity(name, limit, is_closed=queue in closed)
        if queue not in closed:
            activities[queue] = run
        members |= {f"run {name}": run, f"done {name}": done, f"failed {name}": failed}
    kind: type = actor(PREFIX, max_concurrent_alarms=_MAX_STEPS)(type("Task", (TaskActor,), members))
    key_state = declaration_of(kind).key_state
    key_state._has_own_threads = True
    for queue in limits:
        declared = key_state._activities[_activity_name_of(queue)]
        declared.is_offered = only is None or queue.name in only or queue in closed
        declared.late_fix = _LATE_FIX
    return {PREFIX: kind}


def _activity_name_of(queue: Queue) -> str:
    """The name is stored, and operators see it. It is the queue's own where that is possible."""
    backend, name = queue
    if backend == DEFAULT_TASK_BACKEND_ALIAS and name is not None and _PLAIN_NAME.fullmatch(name):
        return name
    readable = re.sub(r"[^A-Za-z0-9_-]", "_", f"queue-{backend}-{'any' if name is None else name}")
    return f"{readable[:51]}-{hashlib.sha256(ascii((backend, name)).encode()).hexdigest()[:12]}"


def _declare_activity(name: str, limit: int | None, *, is_closed: bool) -> tuple[object, object, object]:
    def run(activity: Activity, record: Record) -> Outcome | None:
        return None if is_closed else run_attempt(activity, record)

    def done(self: TaskActor, step: Step, outcome: Outcome | None) -> None:
        self.on_outcome(step, outcome)

    def failed(self: TaskActor, step: Step, failure: ActivityFailure) -> None:
        self.on_failure(step, failure)

    run.__name__, done.__name__, failed.__name__ = name, f"{name}.done", f"{name}.failed"
    # A task's own errors are results. A crash is retried beyond `attempts`.
    declared = activity(attempts=1, timeout=MAX_ACTIVITY_TIMEOUT, max_concurrent=limit)(staticmethod(run))
    return declared, declared.done(done), declared.failed(failed)
