"""One key for tests, without a node."""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Coroutine, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from typing import Any, Generic, cast, overload

from .._arguments import bytes_of, check_aware, check_text
from .._errors import HedgerowError, message_of
from .._from_wire import time_of_ms
from .._gen.hedgerow.v1 import hedgerow_pb as pb
from .._handler_reply import bytes_of_reply
from .._rejected import rejection_of
from .._types import Event
from .key_state import KeyState, State
from .step_runner import StepRequest, StepResult, StepRunner
from .versions import NewerStateError


@dataclass
class _Alarm:
    delay: float
    time: datetime
    shown_time: datetime
    """For `step.alarm_time`. Until a test sets the key's time, a delay counts from the real time, as in 0.6.0."""
    attempts: int = 0


class OfflineKey(Generic[State, Event]):
    """Runs the steps of one key without a node, through the same JSON as an attached process.

    An alarm fires only by `ring_alarm`. With async handlers, await `send` and `ring_alarm`. A call during
    another step raises RuntimeError.

    Example:
        key = hedgerow.testing.OfflineKey(games, state=Game(player="o"))
        key.send("o")
        assert (key.state, key.alarm_in) == (Game(player="x"), 20)

    Args:
        key_state: The handlers.
        key: The value of `step.key`.
        state: The stored state, or its JSON, as an older release of your program has stored it. Default: none.
        node: The value of `step.node`, such as a mock. Without it, reading `step.node` fails the step.
        time: The key's first `time`.
    """

    def __init__(
        self,
        key_state: KeyState[State, Event],
        *,
        key: str = "offline",
        state: State | str | None = None,
        node: object = None,
        time: datetime | None = None,
    ) -> None:
        if not isinstance(key_state, KeyState):
            raise TypeError(f"key_state is {type(key_state).__name__}: pass hedgerow.KeyState(Game, on_message=...)")
        check_text(key=key)
        self._key = key
        self._node = node
        self._json = key_state._json
        self._is_async = key_state._is_async
        self._runner = StepRunner(key_state)
        self._stored = state if state is None or isinstance(state, str) else self._json.dump(key, state)
        self._alarm: _Alarm | None = None
        self._turn = threading.Lock()
        self._time: datetime | None = None
        self._is_time_set = False
        if time is not None:
            self.time = time

    @property
    def time(self) -> datetime:
        """The next step's `step.time`. It follows the real clock until you set it, or until `ring_alarm` advances it.

        Example:
            key.time += timedelta(hours=1)
        """
        return self._time or datetime.now(UTC)

    @time.setter
    def time(self, time: datetime) -> None:
        check_aware(time=time)
        self._time, self._is_time_set = time.astimezone(UTC), True

    @property
    def state(self) -> State | None:
        """A copy of the stored state. None if the key has none."""
        return None if self._stored is None else cast(State, self._json.load(self._key, self._stored).value)

    @property
    def alarm_in(self) -> float | None:
        """The delay of the pending alarm in seconds, as given to `set_alarm`. None if the key has no alarm."""
        return None if self._alarm is None else self._alarm.delay

    @property
    def alarm_time(self) -> datetime | None:
        """The time of the pending alarm. None if the key has no alarm."""
        return None if self._alarm is None else self._alarm.time

    @overload
    def send(self: OfflineKey[Any, threading.Event], data: bytes | str) -> bytes: ...
    @overload
    def send(self: OfflineKey[Any, asyncio.Event], data: bytes | str) -> Coroutine[Any, Any, bytes]: ...
    def send(self, data: bytes | str) -> object:
        """Runs `on_message`, stores its changes, and returns the reply.

        Raises what a sender would get: `RejectedError`, or `HandlerFailedError`, whose cause is the handler's error.

        Example:
            assert key.send("x") == b"moved"
        """
        return self._run_async(bytes_of(data)) if self._is_async else self._run(bytes_of(data))

    @overload
    def ring_alarm(self: OfflineKey[Any, threading.Event]) -> None: ...
    @overload
    def ring_alarm(self: OfflineKey[Any, asyncio.Event]) -> Coroutine[Any, Any, None]: ...
    def ring_alarm(self) -> object:
        """Runs one attempt of `on_alarm`, and stores its changes. `time` advances to the alarm's, if that is later.

        Raises `NotFoundError` if the key has no alarm. After a `HandlerFailedError` the alarm is still pending.

        Example:
            key.ring_alarm()
        """
        return self._run_async(None) if self._is_async else self._run(None)

    def _run(self, data: bytes | None) -> bytes | None:
        with self._step(data, threading.Event()) as request:
            return self._commit(request, self._runner.run(request))

    async def _run_async(self, data: bytes | None) -> bytes | None:
        with self._step(data, asyncio.Event()) as request:
            return self._commit(request, await self._runner.run_async(request))

    @contextmanager
    def _step(self, data: bytes | None, lost: object) -> Iterator[StepRequest]:
        """Takes the key's turn, and translates the errors of the block into those of a sender."""
        alarm = self._alarm
        if data is None and alarm is None:
            raise HedgerowError("not_found", f"{self._key!r} has no alarm: send a message whose step sets one")
        if not self._turn.acquire(blocking=False):
            raise RuntimeError(f"a step of {self._key!r} is running: wait for its end")
        attempt = 1
        if data is None and alarm is not None:
            attempt = alarm.attempts = alarm.attempts + 1
            if alarm.time > self.time:
                self._time = alarm.time
        alarm_time = None if alarm is None else alarm.shown_time
        try:
            yield StepRequest(self._key, self._stored, data, attempt, alarm_time, lost, self._get_node, self.time)
        except NewerStateError as error:
            raise HedgerowError("no_handler", str(error)) from None
        except Exception as error:
            if (rejection := rejection_of(error)) and data is not None:
                raise HedgerowError("rejected", str(rejection)) from error
            raise HedgerowError("handler_failed", message_of(error)) from error
        finally:
            self._turn.release()

    def _commit(self, request: StepRequest, result: StepResult) -> bytes | None:
        try:
            reply, change = bytes_of_reply(result.reply), result.change
        except TypeError as problem:
            raise TypeError(f"the handler has a bad reply: {problem}") from None
        if change.delete:
            self._stored = None
        elif change.has_field("state"):
            self._stored = change.state
        if change.has_field("alarm_in_ms"):
            self._alarm = self._alarm_of(change, request.time or self.time)
        elif change.delete or change.cancel_alarm or request.data is None:
            self._alarm = None
        return None if request.data is None else reply

    def _alarm_of(self, change: pb.StepChange, now: datetime) -> _Alarm:
        delay = timedelta(milliseconds=change.alarm_in_ms)
        if change.has_field("alarm_at_ms"):
            time = max(now, time_of_ms(change.alarm_at_ms))
            return _Alarm(delay.total_seconds(), time, time)
        return _Alarm(delay.total_seconds(), now + delay, (now if self._is_time_set else datetime.now(UTC)) + delay)

    def _get_node(self) -> object:
        if self._node is None:
            raise RuntimeError("an OfflineKey has no step.node: pass a mock as node, or use start_node")
        return self._node
