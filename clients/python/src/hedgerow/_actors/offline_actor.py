"""One actor for tests, without a node."""

import asyncio
import copy
import inspect
import math
from collections.abc import Callable, Coroutine
from contextlib import suppress
from datetime import UTC, datetime
from typing import Any, Self, cast

from .._activities.offline_activities import ChosenActivity, OfflineActivity
from .._activities.offline_attempts import OfflineAttempts
from .._arguments import Seconds
from .._states.named_alarms import Alarm
from .._states.offline_key import OfflineKey
from .declaration import declaration_of
from .decorators import CalledMethod
from .dispatch import translating_refusals
from .offline_calls import MAX_RECORDED_REPLY_BYTES, OfflineCalls, OfflineId, offline_id_of


class OfflineActor[Actor]:
    """Runs one actor without a node, through the same JSON and with the same errors as an `ActorHandle`.

    Its time stands still until the test moves it, and its activities wait until the test ends them. Async methods run
    on a new event loop. In an async test, await the forms that end in `_async`, such as `call_async`.

    Example:
        auction = hedgerow.testing.OfflineActor(Auction)
        auction.call(Auction.open, 60)
        auction.advance(60)
        with pytest.raises(hedgerow.RejectedError, match="closed"):
            auction.call(Auction.bid, "ann", 10)

    Args:
        actor_type: A class with `@hedgerow.actor`.
        id: The end of `step.key`.
        state: The stored state, or its JSON. Pass the JSON of an older version to test `migrate`. Default: none.
        node: The value of `step.node` and `activity.node`, such as a mock. Without it, reading either fails.
        time: The first `time`. Default: the present second.
    """

    def __init__(
        self,
        actor_type: type[Actor],
        id: str = "offline",
        *,
        state: Actor | str | None = None,
        node: object = None,
        time: datetime | None = None,
    ) -> None:
        self._actor = declaration_of(actor_type)
        self.key = self._actor.key_of(id)
        """The actor's prefix and id."""
        time = datetime.now(UTC).replace(microsecond=0) if time is None else time
        self._offline: Any = OfflineKey(self._actor.key_state, key=self.key, state=state, node=node, time=time)
        self._attempts = OfflineAttempts(self._offline)
        self._calls = OfflineCalls(self.key, lambda: self.time)
        self._id: OfflineId | None = None

    def with_id(self, id: str, ttl: Seconds | None = None) -> Self:
        """Returns the same actor for a call that takes effect once, as `ActorHandle.with_id` does.

        The id expires by the actor's `time`.

        Example:
            subscription.with_id("event-1").call(Subscription.start)
        """
        actor = copy.copy(self)
        actor._id = offline_id_of(id, ttl)
        return actor

    @property
    def time(self) -> datetime:
        """The time that the next method or alarm sees as `step.time`. You can set it."""
        return cast(datetime, self._offline.time)

    @time.setter
    def time(self, time: datetime) -> None:
        self._offline.time = time

    @property
    def alarm_time(self) -> datetime | None:
        """The time of the alarm without a name, which calls `on_alarm`. None if that alarm is not pending."""
        return cast(datetime | None, self._offline.alarm_time)

    @property
    def stored(self) -> str | None:
        """The key's JSON, with its version. None if the key has no state."""
        return cast(str | None, self._offline._stored)

    @property
    def activities(self) -> list[OfflineActivity]:
        """The unfinished activities, oldest first. If a step cancels a waiting one, its `failed` follows at once."""
        return [each.describe() for each in self._offline._activities.pending.values()]

    def state(self) -> Actor:
        """Returns a copy of the stored state, or the initial state.

        Example:
            assert auction.state().price == 10
        """
        return cast(Actor, self._actor.state_of(self.key, self.stored))

    def find_state(self) -> Actor | None:
        """The same as `state`, but returns None if the actor has no stored state.

        Example:
            assert auction.find_state() is None
        """
        return None if self.stored is None else self.state()

    def alarm_time_of(self, alarm: Alarm[Actor, object] | str) -> datetime | None:
        """Returns the time of a named alarm, or None if it is not pending. Raises ValueError for an undeclared one.

        Example:
            assert subscription.alarm_time_of(Subscription.renew) == subscription.time + timedelta(days=14)
        """
        return cast(datetime | None, self._offline.alarm_time_of(alarm))

    def advance(self, delay: Seconds) -> None:
        """Moves `time` forward, as in an outage. An alarm that becomes due fires at the next `call` or `ring_alarm`.

        Example:
            auction.advance(timedelta(minutes=5))
        """
        self.time = self._offline._time_after(delay)

    def pass_time(self, delay: Seconds, *, run_activities: bool = False) -> None:
        """Lets time pass without waiting. Each alarm fires at its own time, and so do those that it sets.

        An alarm's failure is logged. The alarm is retried after its back-off, without jitter, until it has used up its
        `attempts`. Raises RuntimeError for a chain of alarms that does not end: after 100,000 attempts, or 10,000 in
        which no time passes. With `run_activities`, each activity runs at once, and is retried in the same way.

        Example:
            subscription.pass_time(timedelta(days=365), run_activities=True)
        """
        self._complete("pass_time", lambda: self.pass_time_async(delay, run_activities=run_activities))

    async def pass_time_async(self, delay: Seconds, *, run_activities: bool = False) -> None:
        """The same as `pass_time`, on the running event loop.

        Example:
            await subscription.pass_time_async(timedelta(days=365))
        """
        if run_activities:
            await self._attempts.pass_time(delay)
        elif inspect.isawaitable(passing := self._offline.pass_time(delay)):
            await passing

    def call[**Arguments, Result](
        self, method: CalledMethod[Actor, Arguments, Result], /, *args: Arguments.args, **kwargs: Arguments.kwargs
    ) -> Result:
        """Runs a method, and stores its changes. As on a node, one attempt of each due alarm runs first.

        The errors of those alarms are only logged. The cause of a `HandlerFailedError` is the method's own error.

        Example:
            assert auction.call(Auction.bid, "ann", 10) == 10
        """
        if self._actor.key_state._is_async:
            _check_no_loop("call")
            return asyncio.run(self.call_async(method, *args, **kwargs))
        declared = self._actor.method_of(method)
        reply = self._send(declared.encode_call(args, kwargs, is_stable=bool(self._id)))
        return cast(Result, declared.decode_result(self.key, reply))

    async def call_async[**Arguments, Result](
        self, method: CalledMethod[Actor, Arguments, Result], /, *args: Arguments.args, **kwargs: Arguments.kwargs
    ) -> Result:
        """The same as `call`, on the running event loop.

        Example:
            assert await auction.call_async(Auction.bid, "ann", 10) == 10
        """
        if not self._actor.key_state._is_async:
            return self.call(method, *args, **kwargs)
        declared = self._actor.method_of(method)
        reply = await self._send_async(declared.encode_call(args, kwargs, is_stable=bool(self._id)))
        return cast(Result, declared.decode_result(self.key, reply))

    def run_queued_call(self, call: tuple[str, str]) -> None:
        """Runs a result of `hedgerow.queued_call`, so a test needs no database.

        It runs the method once, and raises the errors of `call`. On a node, only an operator would see those errors.
        Raises ValueError for another actor's call.

        Example:
            auction.run_queued_call(hedgerow.queued_call(Auction, "7", Auction.open, 60))
        """
        if self._actor.key_state._is_async:
            _check_no_loop("run_queued_call")
            asyncio.run(self.run_queued_call_async(call))
        else:
            self._send(self._message_of(call))

    async def run_queued_call_async(self, call: tuple[str, str]) -> None:
        """The same as `run_queued_call`, on the running event loop.

        Example:
            await auction.run_queued_call_async(hedgerow.queued_call(Auction, "7", Auction.open, 60))
        """
        if self._actor.key_state._is_async:
            await self._send_async(self._message_of(call))
        else:
            self.run_queued_call(call)

    def ring_alarm(self, alarm: Alarm[Actor, object] | str | None = None) -> None:
        """Runs one attempt of `alarm`, or else of the earliest alarm, and stores its changes.

        `time` advances to the alarm's, if that is later. Raises `NotFoundError` if the actor has no such alarm. After a
        `HandlerFailedError` the alarm is still pending and due, unless that was its last attempt.

        Example:
            auction.ring_alarm()
            subscription.ring_alarm(Subscription.renew)
        """
        if self._actor.key_state._is_async:
            _check_no_loop("ring_alarm")
            asyncio.run(self._offline.ring_alarm(alarm))
        else:
            self._offline.ring_alarm(alarm)

    async def ring_alarm_async(self, alarm: Alarm[Actor, object] | str | None = None) -> None:
        """The same as `ring_alarm`, on the running event loop.

        Example:
            await auction.ring_alarm_async()
        """
        if inspect.isawaitable(attempt := self._offline.ring_alarm(alarm)):
            await attempt

    def run_activity(self, activity: ChosenActivity = None) -> None:
        """Runs one attempt of an activity, and then its `done` or `failed` if that attempt has ended it.

        `activity` is an id, or a function for the oldest activity of that name. Default: the oldest of all. `time`
        advances to the end of a back-off.

        Raises `NotFoundError` without such an activity, and `HandlerFailedError` if the attempt or the step has failed.
        After an error of `done` or `failed`, the next call retries only that step.

        Example:
            order.run_activity(Order.charge)
        """
        self._complete("run_activity", lambda: self.run_activity_async(activity))

    async def run_activity_async(self, activity: ChosenActivity = None) -> None:
        """The same as `run_activity`, on the running event loop.

        Example:
            await order.run_activity_async(Order.charge)
        """
        await self._attempts.run(activity)

    def begin_activity(self, activity: ChosenActivity = None) -> None:
        """Lets an activity count as running until a later call ends its attempt, so a cancellation races with that.

        Example:
            order.begin_activity(Order.charge)
            order.call(Order.cancel)
            order.finish_activity(Order.charge, "receipt-7")
        """
        self._attempts.begin(activity)

    def finish_activity(self, activity: ChosenActivity, result: object = None) -> None:
        """Ends an attempt with this result in place of running the activity's function, and runs `done`.

        Raises the errors of `run_activity`.

        Example:
            order.finish_activity(Order.charge, "receipt-7")
        """
        self._complete("finish_activity", lambda: self._attempts.finish(activity, result))

    async def finish_activity_async(self, activity: ChosenActivity, result: object = None) -> None:
        """The same as `finish_activity`, on the running event loop.

        Example:
            await order.finish_activity_async(Order.charge, "receipt-7")
        """
        await self._attempts.finish(activity, result)

    def fail_activity(self, activity: ChosenActivity, error: Exception) -> None:
        """Ends an attempt with this error in place of running the activity's function.

        `failed` runs after a `Rejected`, after the last attempt, and after a cancellation. Otherwise the activity
        awaits its retry. Raises `NotFoundError` without such an activity, and `HandlerFailedError` if `failed` fails.

        Example:
            order.fail_activity(Order.charge, hedgerow.Rejected("declined"))
        """
        self._complete("fail_activity", lambda: self.fail_activity_async(activity, error))

    async def fail_activity_async(self, activity: ChosenActivity, error: Exception) -> None:
        """The same as `fail_activity`, on the running event loop.

        Example:
            await order.fail_activity_async(Order.charge, hedgerow.Rejected("declined"))
        """
        await self._attempts.fail(activity, error)

    def _complete(self, name: str, begin: Callable[[], Coroutine[Any, Any, None]]) -> None:
        """Runs the async form of the call `name`. Plain functions get no loop, in which Django refuses queries."""
        if self._actor.key_state._is_async:
            _check_no_loop(name)
            asyncio.run(begin())
        else:
            with suppress(StopIteration):
                begin().send(None)

    def _message_of(self, call: object) -> str:
        match call:
            case (self.key, str(message)):
                return message
            case (str(key), str()):
                fix = "give OfflineActor the same class and id"
                raise ValueError(f"the call is for {key!r}, not for {self.key!r}: {fix}")
            case _:
                raise TypeError("the call has no key and message: pass the result of hedgerow.queued_call")

    def _send(self, message: str) -> bytes:
        with translating_refusals(self.key), self._calls.recording(self._id, message) as call:
            if call.reply is None:
                self._offline._ring_each(self._offline._due_alarms())
                call.reply = self._offline._run(call.message.encode(), max_reply=self._max_reply)
        return call.reply

    async def _send_async(self, message: str) -> bytes:
        with translating_refusals(self.key), self._calls.recording(self._id, message) as call:
            if call.reply is None:
                await self._offline._ring_each_async(self._offline._due_alarms())
                call.reply = await self._offline._run_async(call.message.encode(), max_reply=self._max_reply)
        return call.reply

    @property
    def _max_reply(self) -> float:
        return math.inf if self._id is None else MAX_RECORDED_REPLY_BYTES


def _check_no_loop(name: str) -> None:
    try:
        asyncio.get_running_loop()
    except RuntimeError:
        return
    raise RuntimeError(f"{name} cannot run async methods inside an event loop: await {name}_async")
