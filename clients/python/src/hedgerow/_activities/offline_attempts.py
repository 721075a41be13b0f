"""Runs the attempts of an offline actor's activities, and their `done` and `failed`."""

import inspect
import itertools
from typing import Any

from .._arguments import Seconds
from .._errors import HedgerowError, message_of
from .._rejected import rejection_of
from .._runtime.signal import Signal
from .._states.offline_alarms import AttemptBudget
from .._states.offline_key import OfflineKey
from .._types import Held
from .offline_activities import ChosenActivity, PendingActivity
from .types import Activity, canceled_error


class OfflineAttempts:
    """Its coroutines never suspend for an actor with plain functions, so they then need no event loop."""

    def __init__(self, key: OfflineKey[Any, Any]) -> None:
        self._key = key
        self._activities = key._activities
        self._tokens = itertools.count(1)

    async def run(self, chosen: ChosenActivity) -> None:
        activity, error = self._activities.find(chosen), None
        if activity.outcome is None:
            self._key.time = max(self._key.time, activity.time or self._key.time)
            error = await self._attempt(activity)
        await self._end(activity)
        if error is not None:
            raise HedgerowError("handler_failed", message_of(error)) from error

    def begin(self, chosen: ChosenActivity) -> None:
        self._find_unended(chosen).is_running = True

    async def finish(self, chosen: ChosenActivity, result: object) -> None:
        activity = self._find_unended(chosen)
        activity.succeed(activity.declared.dump_result(result))
        await self._end(activity)

    async def fail(self, chosen: ChosenActivity, error: Exception) -> None:
        if not isinstance(error, Exception):
            raise TypeError(f"error is {type(error).__name__}: pass an exception, such as hedgerow.Rejected(...)")
        activity = self._find_unended(chosen)
        activity.fail(rejection_of(error) or message_of(error), self._key.time)
        await self._end(activity)

    async def pass_time(self, delay: Seconds) -> None:
        """Like `OfflineKey.pass_time`. An attempt takes no time, and goes before an alarm of the same time."""
        key, budget, logged = self._key, AttemptBudget(), set[str]()
        end = key._time_after(delay)
        while True:
            key._alarms.apply_pauses()
            alarm, due = next(iter(key._alarms.in_order()), None), self._activities.earliest()
            if due is not None and due[0] <= min(end, alarm.time if alarm else end):
                key.time, name = max(key.time, due[0]), due[1].declared.name
                budget.spend(f"the activity {name!r} of {key._key!r}", key.time)
                with key._logging_failure(name, logged, "activity", due[1].id):
                    await self.run(due[1].id)
            elif alarm is not None and alarm.time <= end:
                budget.spend(f"an alarm of {key._key!r}", max(alarm.time, key.time))
                with key._logging_failure(alarm.name, logged):
                    await _completed(key._ring(alarm.name))
            else:
                key.time = end
                return

    def _find_unended(self, chosen: ChosenActivity) -> PendingActivity:
        if (activity := self._activities.find(chosen)).outcome is not None:
            raise RuntimeError(f"{activity.declared.title} has its outcome already: retry its step with run_activity")
        return activity

    async def _attempt(self, activity: PendingActivity) -> Exception | None:
        """Calls the program's function, and returns its error."""
        key, declared, signal = self._key, activity.declared, Signal()
        lost: Any = signal if key._is_async else signal.for_threads
        fence = Held(f"offline/{activity.id}", str(next(self._tokens)), lost)
        context = Activity(activity.id, key._key, declared.name, activity.attempts + 1, lost, fence, key._get_node)
        activity.lost, activity.is_running = signal, True
        if activity.is_canceled:
            signal.abort(canceled_error())
        try:
            returned = declared.run(context, activity.input)
            activity.succeed(declared.dump_result(await _completed(returned) if key._is_async else returned))
        except Exception as error:
            activity.fail(rejection_of(error) or message_of(error), key.time)
            return error
        finally:
            activity.lost = None
        return None

    async def _end(self, activity: PendingActivity) -> None:
        """Runs `done` or `failed` if the activity has its outcome, and its actor was not deleted meanwhile."""
        if (end := self._activities.end_of(activity)) is not None:
            await _completed(self._key._run_async(end) if self._key._is_async else self._key._run(end))


async def _completed(returned: object) -> object:
    return await returned if inspect.isawaitable(returned) else returned
