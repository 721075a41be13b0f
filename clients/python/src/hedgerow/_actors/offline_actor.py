"""One actor for tests, without a node."""

import asyncio
import inspect
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import UTC, datetime, timedelta
from typing import Any, Generic, cast

from .._arguments import Seconds, seconds_of
from .._errors import HandlerFailedError
from .._log import logger
from .._states.named_alarms import Alarm
from .._states.offline_key import OfflineKey
from .declaration import declaration_of
from .decorators import Actor, Arguments, CalledMethod, Result
from .dispatch import translating_refusals

_MAX_ADVANCE = 100 * 365 * 86_400
"""Seconds. It exceeds the longest delay of an alarm."""


class OfflineActor(Generic[Actor]):
    """Runs one actor without a node, through the same JSON and with the same errors as an `ActorHandle`.

    Its time stands still until the test moves it. `call` and `ring_alarm` run async methods on a new event loop. In an
    async test, await `call_async` and `ring_alarm_async`.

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
        node: The value of `step.node`, such as a mock. Without it, reading `step.node` fails the step.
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

    @property
    def time(self) -> datetime:
        """The next step's `step.time`. You can set it."""
        return cast(datetime, self._offline.time)

    @time.setter
    def time(self, time: datetime) -> None:
        self._offline.time = time

    @property
    def alarm_time(self) -> datetime | None:
        """The time of the alarm without a name. None if it is not pending."""
        return cast(datetime | None, self._offline.alarm_time)

    @property
    def stored(self) -> str | None:
        """The key's JSON, with its version. None if the key has no state."""
        return cast(str | None, self._offline._stored)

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
            assert subscription.alarm_time_of(Subscription.charge) == subscription.time + timedelta(days=14)
        """
        return cast(datetime | None, self._offline.alarm_time_of(alarm))

    def advance(self, delay: Seconds) -> None:
        """Moves `time` forward. An alarm that becomes due fires at the next `call` or `ring_alarm`.

        Example:
            auction.advance(timedelta(minutes=5))
        """
        self.time += timedelta(seconds=seconds_of("delay", delay, 0, _MAX_ADVANCE))

    def call(
        self, method: CalledMethod[Actor, Arguments, Result], /, *args: Arguments.args, **kwargs: Arguments.kwargs
    ) -> Result:
        """Runs a method, and stores its changes. As on a node, one attempt of each due alarm runs first.

        The errors of those attempts are only logged. The cause of a `HandlerFailedError` is the method's own error.

        Example:
            assert auction.call(Auction.bid, "ann", 10) == 10
        """
        if self._actor.key_state._is_async:
            _check_no_loop("call")
            return asyncio.run(self.call_async(method, *args, **kwargs))
        declared = self._actor.method_of(method)
        message = declared.encode_call(args, kwargs)
        for name in self._offline._due_alarms():
            with self._logging_failure(name):
                self._offline._ring(name)
        with translating_refusals(self.key):
            return cast(Result, declared.decode_result(self.key, self._offline.send(message)))

    async def call_async(
        self, method: CalledMethod[Actor, Arguments, Result], /, *args: Arguments.args, **kwargs: Arguments.kwargs
    ) -> Result:
        """The same as `call`, on the running event loop.

        Example:
            assert await auction.call_async(Auction.bid, "ann", 10) == 10
        """
        if not self._actor.key_state._is_async:
            return self.call(method, *args, **kwargs)
        declared = self._actor.method_of(method)
        message = declared.encode_call(args, kwargs)
        for name in self._offline._due_alarms():
            with self._logging_failure(name):
                await self._offline._ring(name)
        with translating_refusals(self.key):
            return cast(Result, declared.decode_result(self.key, await self._offline.send(message)))

    def ring_alarm(self, alarm: Alarm[Actor, object] | str | None = None) -> None:
        """Runs one attempt of `alarm`, or else of the earliest alarm, and stores its changes.

        `time` advances to the alarm's, if that is later. Raises `NotFoundError` if the actor has no such alarm. After a
        `HandlerFailedError` the alarm is still pending, without a pause or a limit of attempts.

        Example:
            auction.ring_alarm()
            subscription.ring_alarm(Subscription.charge)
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

    @contextmanager
    def _logging_failure(self, name: str) -> Iterator[None]:
        try:
            yield
        except HandlerFailedError as error:
            alarm = f"the due alarm {name}".rstrip()
            logger.warning("%s of %r has failed: %s", alarm, self.key, error.message, exc_info=error.__cause__)


def _check_no_loop(name: str) -> None:
    try:
        asyncio.get_running_loop()
    except RuntimeError:
        return
    raise RuntimeError(f"{name} cannot run async methods inside an event loop: await {name}_async")
