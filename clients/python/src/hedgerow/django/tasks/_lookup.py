"""Finds a task wherever it is: in the open transaction, in the inbox, or in its actor."""

import json
from collections.abc import Iterable
from dataclasses import dataclass

from django.db import connections

from ... import Cluster
from ..._actors.declaration import declaration_of
from ..._from_wire import time_of
from ..._gen.hedgerow.v1 import hedgerow_pb as pb
from ..._transport.service import Service
from .._client import _offline, _real_client
from .._settings import read_settings
from ._actor import TaskActor
from ._record import PREFIX, Call, End, Record, Start, error_of


@dataclass(frozen=True)
class Uncommitted:
    """An enqueued task as a callback of `on_commit`. Django drops it at the commit or rollback, also of a savepoint."""

    id: str
    call: Call

    def __call__(self) -> None:
        pass


def find_record(id: str) -> Record | None:
    if offline := _offline():
        cluster = offline.offline_cluster()
        queued = _queued_record(each.call.message for each in cluster.waiting() if each.call.key == PREFIX + id)
        return queued or cluster.actor(TaskActor, id).state().task
    for _, callback, *_ in reversed(connections[read_settings().database].run_on_commit):
        if isinstance(callback, Uncommitted) and callback.id == id:
            return Record(callback.call)
    return _committed_record(_real_client(), id)


def _committed_record(client: Cluster, id: str) -> Record | None:
    """The commit that removes a queued call or an activity also writes the state. So a miss reads the state again."""
    actor, run, call = client.actor(TaskActor, id), client._loop.run, client._calls.call
    if (record := actor.state().task) is None:
        inbox = run(call(Service.list_queued_calls, pb.ListQueuedCallsRequest(key=actor.key, limit=1), "read", None))
        return _queued_record(each.message for each in inbox.calls) or actor.state().task
    if record.finished_at is not None:
        return record
    listed = run(call(Service.list_activities, pb.ListActivitiesRequest(prefix=actor.key), "read", None))
    return _with_activity(record, listed.activities[0]) if listed.activities else actor.state().task


def _queued_record(messages: Iterable[str]) -> Record | None:
    for message in messages:
        state = json.dumps({"task": {"call": json.loads(message)["args"][0]}})
        found: TaskActor = declaration_of(TaskActor).state_of("a queued task", state)
        return found.task
    return None


def _with_activity(record: Record, activity: pb.ActivityStatus) -> Record:
    """Adds what only the activity's row has, since no step stores that an attempt has begun."""
    if not activity.attempts:
        return record
    is_running = activity.phase == "running"
    time = time_of(activity.time if is_running and activity.time else activity.start_time)
    record.add_start(Start(time, activity.worker, activity.attempts))
    if is_running or activity.outcome:  # only the step that stores the outcome can say how the task has ended
        return record
    if activity.time is None:  # it has stopped after crashes, and waits for an operator
        record.add_end(End(time, error=error_of(RuntimeError, f"RuntimeError: {activity.error}\n")))
    else:
        record.status = "READY"
    return record
