"""The unfinished activities of an offline actor. They end by a node's rules, but only when a test says so."""

from __future__ import annotations

import math
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from datetime import datetime
from typing import TYPE_CHECKING, Any, Literal

from protobuf import Oneof

from .._errors import HedgerowError, Rejection
from .._gen.hedgerow.v1 import hedgerow_pb as pb
from .._runtime.signal import Signal
from .._states.offline_alarms import PLAIN_POLICY, pause_after
from .changes import too_many_activities_error
from .decorator import ActivityFunction, name_of_activity
from .limits import MAX_ACTOR_ACTIVITIES
from .types import canceled_error

if TYPE_CHECKING:
    from .declaration import DeclaredActivity

type ChosenActivity = ActivityFunction[Any, Any] | str | None
"""An activity's id, its function for the oldest of that name, or None for the oldest of all."""


@dataclass(frozen=True, slots=True, kw_only=True)
class OfflineActivity:
    """One unfinished activity of an `OfflineActor`."""

    id: str
    name: str
    input: Any
    phase: Literal["waiting", "running", "retrying", "ending", "failed"]
    """As in `ActivityInfo`. It is `ending` after an error of its `done` or `failed`."""
    attempts: int
    """Number of attempts that have ended."""
    is_canceled: bool


@dataclass(eq=False)
class PendingActivity:
    id: str
    declared: DeclaredActivity
    input: str
    time: datetime | None
    """Time of its next attempt or step. None while it waits for an operator."""
    attempts: int = 0
    error: str = ""
    is_canceled: bool = False
    is_running: bool = False
    lost: Signal | None = None
    """The signal of the attempt, while the activity's function runs."""
    outcome: Oneof[Any, Any] | None = None
    """The `outcome` of its `ActivityEnd`, once its attempts are over."""
    failed_steps: int = 0

    @property
    def awaits_attempt(self) -> bool:
        return not self.is_running and self.outcome is None

    def describe(self) -> OfflineActivity:
        return OfflineActivity(
            id=self.id,
            name=self.declared.name,
            input=self.declared.load_input(self.input),
            phase=self._phase,
            attempts=self.attempts,
            is_canceled=self.is_canceled,
        )

    def succeed(self, result: str) -> None:
        self.attempts, self.is_running = self.attempts + 1, False
        self.outcome = Oneof("result", result)

    def fail(self, failure: Rejection | str, now: datetime) -> None:
        """Counts a failed attempt. A retry or an outcome follows."""
        policy = self.declared.options.policy
        self.attempts, self.is_running = self.attempts + 1, False
        self.error = failure if isinstance(failure, str) else failure.text
        if self.is_canceled:
            self.give_up("canceled")
        elif isinstance(failure, Rejection):
            self.give_up("rejected", failure.code)
        elif self.attempts >= (policy.attempts or math.inf):
            self.give_up("exhausted")
        else:
            self.time = now + pause_after(policy, self.attempts)

    def give_up(self, reason: str, code: str = "") -> None:
        if "failed" not in self.declared.endings and not self.is_canceled:
            self.time = None
            return
        failure = pb.ActivityFailure(
            reason=reason, message=self.error, code=code, has_begun=self.attempts > 0, attempts=self.attempts
        )
        self.outcome = Oneof("failure", failure)

    def fail_step(self, now: datetime) -> None:
        self.failed_steps += 1
        self.time = now + pause_after(PLAIN_POLICY, self.failed_steps)

    @property
    def _phase(self) -> Literal["waiting", "running", "retrying", "ending", "failed"]:
        if self.is_running:
            return "running"
        if self.outcome is not None:
            return "ending"
        return "failed" if self.time is None else "retrying" if self.attempts else "waiting"


class OfflineActivities:
    def __init__(self, key: str, declared: Mapping[str, DeclaredActivity]) -> None:
        self.pending: dict[str, PendingActivity] = {}
        """By id, oldest first."""
        self._key = key
        self._declared = declared

    def find(self, chosen: ChosenActivity) -> PendingActivity:
        """Raises `not_found`. Only its id chooses an activity whose function runs, or that waits for an operator."""
        if isinstance(chosen, str):
            found, what = self.pending.get(chosen), f"activity with the id {chosen!r}"
        else:
            name = None if chosen is None else name_of_activity(chosen)
            found = next((each for each in self._waiting() if name in (None, each.declared.name)), None)
            what = "activity that can run" if name is None else f"activity {name!r} that can run"
        if found is None:
            raise HedgerowError("not_found", f"{self._key!r} has no {what}: call a method whose step starts one")
        if found.lost is not None:
            raise RuntimeError(f"an attempt of {found.declared.title} is running: wait for its end")
        return found

    def earliest(self) -> tuple[datetime, PendingActivity] | None:
        """The activity whose attempt or step is due next, with that time."""
        due = ((each.time, each) for each in self._waiting() if each.time is not None and not each.is_running)
        return min(due, key=lambda each: each[0], default=None)

    def apply(self, change: pb.StepChange, ended: pb.ActivityEnd | None, now: datetime) -> None:
        """Applies a step's change. Raises `handler_failed`, and changes nothing, if the actor would have too many."""
        if len(self.pending) + len(change.started_activities) - (ended is not None) > MAX_ACTOR_ACTIVITIES:
            raise HedgerowError("handler_failed", str(too_many_activities_error()))
        if ended is not None:
            del self.pending[ended.id]
        for each in change.started_activities:
            self.pending[each.id] = PendingActivity(each.id, self._declared[each.name], each.input, now)
        for id in list(self.pending) if change.delete else change.canceled_activities:
            if (activity := self.pending.get(id)) is not None:
                activity.is_canceled = True
                if activity.lost is not None:
                    activity.lost.abort(canceled_error())
        if change.delete:
            self.pending.clear()

    def end_of(self, activity: PendingActivity) -> pb.ActivityEnd | None:
        """Returns the input of the activity's `done` or `failed`, if that is due. Removes an activity that has none."""
        declared = activity.declared
        if activity.outcome is None or activity.id not in self.pending:
            return None
        if ("done" if activity.outcome.field == "result" else "failed") not in declared.endings:
            del self.pending[activity.id]
            return None
        return pb.ActivityEnd(id=activity.id, name=declared.name, input=activity.input, outcome=activity.outcome)

    def canceled_ends(self) -> Iterator[pb.ActivityEnd]:
        """Ends the canceled activities that do not run. The caller runs each step, which may cancel further ones."""
        while canceled := [each for each in self.pending.values() if each.is_canceled and each.awaits_attempt]:
            for activity in canceled:
                activity.give_up("canceled")
                if (end := self.end_of(activity)) is not None:
                    yield end

    def _waiting(self) -> list[PendingActivity]:
        return [each for each in self.pending.values() if each.time is not None and each.lost is None]
