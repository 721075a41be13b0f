"""The calls that show one actor, retry its alarms and queued calls, and change its activities."""

from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Any, Literal

from protobuf import Oneof

from .._arguments import Seconds, check_type
from .._from_wire import time_of
from .._gen.hedgerow.v1 import hedgerow_pb as pb
from .._runtime.clock import now
from .._states.named_alarms import Alarm, name_of_alarm
from .._transport.calls import Calls
from .._transport.service import Service

_MAX_INSPECTED_CALLS = 100
"""Maximum queued calls of `inspect_actor`. Only a key's first call can hold up the others."""

type _AlarmPhase = Literal["pending", "running", "late", "retrying", "failed"]


@dataclass(frozen=True, slots=True, kw_only=True)
class AlarmInfo:
    """One alarm of an `ActorInfo`."""

    name: str
    """Empty for the alarm without a name."""
    phase: _AlarmPhase
    """`retrying` after two failures. `failed` after ten, or once it has stopped. `late` if it has been due for 10 s."""
    time: datetime | None
    """Time of the next attempt. None if the alarm has stopped."""
    attempts: int
    """Number of attempts that have begun."""
    error: str | None
    """The error of the last failed attempt."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ActivityInfo:
    """One unfinished activity of an `ActorInfo`."""

    id: str
    name: str
    phase: str
    """`waiting` for its first attempt, `running`, `retrying`, `ending` while its outcome waits for `done` or `failed`,
    or `failed` if it waits for an operator. Later releases may add phases."""
    started_at: datetime
    """Time of the step that has started it."""
    time: datetime | None
    """While it runs, the start of the attempt. Otherwise the time of the next attempt or step, if there is one."""
    attempts: int
    """Number of attempts that have begun."""
    error: str | None
    """The error of the last failed attempt, or of its `done` or `failed`."""
    is_canceled: bool
    """Whether its cancellation was requested."""
    worker: str | None
    """Name of the process that runs the attempt. None if none does, and for a scope that may not write the key."""


@dataclass(frozen=True, slots=True, kw_only=True)
class QueuedCallInfo:
    """One queued call of an `ActorInfo`."""

    id: str
    message: str
    """The JSON with the method and its arguments."""
    phase: str
    """`waiting`, `running`, `late` after 10 s, `retrying` after a failure, `failed` after ten, `stopped` after crashes,
    or `rejected`."""
    queued_at: datetime
    attempts: int
    """Number of failed attempts."""
    error: str | None
    """The last error, or the rejection."""


@dataclass(frozen=True, slots=True, kw_only=True)
class StepInfo:
    """A step that has begun, and has not ended."""

    kind: str
    """`call`, `alarm`, `queued_call` or `activity_end`. Later releases may add kinds."""
    name: str
    """The method, or the alarm's name. Empty if it has none, or if that is not known yet."""
    stage: str
    """`handler` while it runs. Otherwise it waits for a `worker`, a `slot`, `memory` or the `database`."""
    worker: str | None
    """Name of the process. None while none has the step, and for a scope that may not write the key."""
    age: timedelta
    waiting_calls: int
    """Number of direct calls that wait for the step's end."""
    is_abandoned: bool
    """Whether the handler goes on although its `lost` is set."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ActorInfo:
    """One actor as an operator sees it."""

    key: str
    state: str | None
    """The stored JSON. None if the key has no state."""
    owner: str | None
    """Address of the node that owns the key."""
    alarms: list[AlarmInfo]
    """The alarm without a name first."""
    activities: list[ActivityInfo]
    """Oldest first."""
    queued_calls: list[QueuedCallInfo]
    """Up to 100 calls: those that wait in their order, and then the rejected ones."""
    has_more_queued_calls: bool
    running: list[StepInfo]
    """Oldest first. There are several only if a handler has outlasted its step."""
    unreported_nodes: list[str]
    """Addresses of the nodes that have not said which steps they run. `running` may lack those."""


async def inspect_actor(calls: Calls, key: str, timeout: Seconds | None) -> ActorInfo:
    check_type(str, key=key)
    deadline = now() + calls.timeout_of(timeout)
    actor = await calls.call(Service.get_actor, pb.GetActorRequest(key=key), "read", timeout)
    request = pb.ListQueuedCallsRequest(key=key, limit=_MAX_INSPECTED_CALLS)
    queued = await calls.call(Service.list_queued_calls, request, "read", max(0.001, deadline - now()))
    running_ids = {step.id for step in actor.running}
    return ActorInfo(
        key=key,
        state=None if actor.state is None else actor.state.value,
        owner=actor.owner or None,
        alarms=[_alarm_of(alarm) for alarm in actor.alarms],
        activities=[_activity_of(activity) for activity in actor.activities],
        queued_calls=[_queued_call_of(call, call.id in running_ids) for call in queued.calls],
        has_more_queued_calls=bool(queued.next),
        running=[_step_of(step) for step in actor.running],
        unreported_nodes=[node.address for node in actor.unreported],
    )


async def retry_alarm(calls: Calls, key: str, alarm: Alarm[Any, object] | str | None, timeout: Seconds | None) -> bool:
    check_type(str, key=key)
    name = "" if alarm is None else alarm if isinstance(alarm, str) else name_of_alarm(alarm)
    request = pb.ChangeAlarmRequest(key=key, name=name, change=Oneof[Literal["retry"], bool]("retry", True))
    return (await calls.call(Service.change_alarm, request, "at_most_once", timeout)).changed


async def change_activity(calls: Calls, key: str, id: str, action: pb.ActivityAction, timeout: Seconds | None) -> bool:
    check_type(str, key=key, id=id)
    request = pb.ChangeActivityRequest(key=key, id=id, action=action)
    return (await calls.call(Service.change_activity, request, "at_most_once", timeout)).changed


async def retry_queued_call(calls: Calls, key: str, id: str, timeout: Seconds | None) -> bool:
    check_type(str, key=key, id=id)
    if not id:  # a node would retry all of the key's calls
        raise ValueError("id is empty: pass one of inspect_actor")
    request = pb.RetryQueuedCallsRequest(key=key, id=id)
    return (await calls.call(Service.retry_queued_calls, request, "at_most_once", timeout)).retried > 0


def _alarm_of(alarm: pb.AlarmStatus) -> AlarmInfo:
    time, error = None if alarm.time is None else time_of(alarm.time), alarm.error or None
    return AlarmInfo(name=alarm.name, phase=_phase_of(alarm), time=time, attempts=alarm.attempts, error=error)


def _phase_of(alarm: pb.AlarmStatus) -> _AlarmPhase:
    if alarm.running is not None:
        return "running"
    if alarm.phase == pb.AlarmPhase.FAILED:
        return "failed"
    if alarm.phase == pb.AlarmPhase.LATE:
        return "late"
    return "retrying" if alarm.retrying else "pending"


def _activity_of(activity: pb.ActivityStatus) -> ActivityInfo:
    return ActivityInfo(
        id=activity.id,
        name=activity.name,
        phase=activity.phase,
        started_at=time_of(activity.start_time),
        time=None if activity.time is None else time_of(activity.time),
        attempts=activity.attempts,
        error=activity.error or None,
        is_canceled=activity.is_canceled,
        worker=activity.worker or None,
    )


def _queued_call_of(call: pb.QueuedCallStatus, is_running: bool) -> QueuedCallInfo:
    return QueuedCallInfo(
        id=call.id,
        message=call.message,
        phase="running" if is_running else call.phase,
        queued_at=time_of(call.queued),
        attempts=call.attempts,
        error=call.error or None,
    )


def _step_of(step: pb.RunningStep) -> StepInfo:
    return StepInfo(
        kind=step.kind,
        name=step.name,
        stage=step.stage,
        worker=step.worker or None,
        age=timedelta() if step.age is None else step.age.to_timedelta(),
        waiting_calls=step.waiting_calls,
        is_abandoned=step.is_abandoned,
    )
