"""Asks the nodes for attempts of activities, and holds their locks until their outcomes are stored."""

import asyncio
import uuid
from collections import deque
from collections.abc import Iterable
from contextlib import ExitStack
from functools import partial

from protobuf.wkt import Duration

from .._attach.attachment import wait_for_event
from .._attach.runners import HandlerRunner
from .._claims.claim import RENEWAL_SHARE, Claim
from .._claims.grant_requests import node_released_grant
from .._claims.renewer import Renewer
from .._errors import HedgerowError, closed_error
from .._gen.hedgerow.v1 import hedgerow_pb as pb
from .._log import logger
from .._runtime.clock import now
from .._runtime.fatal_error import end_process_if_failed
from .._runtime.signal import Signal, interrupted_by
from .._runtime.timers import sleep
from .._tasks import pause
from .._transport.service import Service
from .._types import Fence
from .._worker_name import worker_name
from .attempt import CLOSE_STOP_TIMEOUT, REFUSED, ActivityHandler, Attempt, Outcome
from .call_failures import CallFailures
from .limits import MAX_ACTIVITY_OFFERS, MAX_ACTIVITY_WAIT, MAX_FAILED_SEQUENCES
from .outcome_sender import OutcomeSender
from .types import canceled_error

_RESPONSE_TIMEOUT = 2
"""Seconds after the end of its wait within which a node must respond."""
_MIN_IDLE_TIME = 0.02
"""Minimum seconds from one call to the next, if two in a row have had no attempt. A node must not cause a busy loop."""
_FAILURE_MEMORY = 60
"""Seconds for which later calls list a failed one."""
_WITHDRAWAL_TIMEOUT = 2
"""Seconds that a closing process waits for a node to take back the attempts of its aborted call."""
_LAST_OUTCOMES_TIMEOUT = 5
"""Seconds after the grace in which attempts end, and their outcomes are stored. There may be thousands."""
_MAX_PROCESS_BYTES = 256
_ID_LENGTH = 36


class ActivityWorker:
    """Runs the attempts of one process, from `start` until `close`. It needs no attachment, and outlasts each."""

    def __init__(
        self, node: object, renewer: Renewer, handlers: Iterable[ActivityHandler], runner: HandlerRunner, grace: float
    ) -> None:
        self._handlers = {(each.prefix, each.declared.name): each for each in handlers}
        if len(self._handlers) > MAX_ACTIVITY_OFFERS:
            problem = f"the actors have {len(self._handlers)} activities, and a process may have {MAX_ACTIVITY_OFFERS}"
            raise ValueError(f"{problem}: run some of the actors in other processes")
        self.grace = grace if self._handlers else 0
        """Seconds for which attempts may delay a close."""
        self._node = node
        self._renewer = renewer
        self._calls = calls = renewer.calls
        self._runner = runner
        self._id = str(uuid.uuid4())
        self._sequence = 0
        self._failed: deque[tuple[int, float]] = deque(maxlen=MAX_FAILED_SEQUENCES)
        """The sequences of the failed calls, with their times."""
        self._failures = CallFailures(calls, "no activity can begin")
        self._canceled: list[str] = []
        self._attempts: dict[str, Attempt] = {}
        """The attempts whose outcomes are not stored yet, by `_name_of`."""
        self._unstored = 0
        """Number of those attempts, and of the refused ones whose outcomes are not stored yet."""
        self._idle = asyncio.Event()
        """Set while `_unstored` is 0."""
        self._idle.set()
        self._outcomes = OutcomeSender(calls, self._on_stored)
        self._polling: asyncio.Task[None] | None = None
        self._sentinel: asyncio.Task[object] | None = None
        """Only waits, so it shows when the program cancels all tasks. A timeout also cancels `_polling`, briefly."""
        self._closing = Signal()
        self._close_scope = ExitStack()
        self._has_withdrawn = asyncio.Event()
        """Set when a node knows that this process closes, or when each address has failed since."""

    def start(self) -> None:
        """Idempotent."""
        if self._handlers and self._polling is None and not self._closing.is_set():
            self._start_polling()

    def invalidate(self, fence: Fence) -> None:
        """Called when the database rejected a write with this fence. The lock's name ends with the activity's id."""
        if attempt := self._attempts.get(_name_of(fence.token, fence.name[-_ID_LENGTH:])):
            attempt.claim.lose("another attempt has taken it")

    def begin_close(self) -> None:
        """Begins no further attempt. Until the grace is over, no stuck job ends the waits of the running ones."""
        if not self._closing.is_set():
            self._closing.abort(closed_error())
            self._failures.reset()
            self._close_scope.enter_context(self._calls.waits.sparing_job(Signal()))

    async def close(self) -> None:
        """Gives the running attempts their grace, signals the rest, and sends the last outcomes."""
        self.begin_close()
        with self._close_scope:
            if self._polling is None:
                return
            if _loop_end_of(self._sentinel):
                self._start_polling()
            await wait_for_event(self._idle, self.grace)
        for attempt in list(self._attempts.values()):
            attempt.signal(_stopped_error(), CLOSE_STOP_TIMEOUT)
        deadline = now() + _LAST_OUTCOMES_TIMEOUT
        await wait_for_event(self._has_withdrawn, _WITHDRAWAL_TIMEOUT)
        await wait_for_event(self._idle, deadline - now())
        if self._unstored:
            logger.warning("the outcomes of %d activities are not stored, so they will run again", self._unstored)
        tasks, self._polling = [task for task in (self._polling, self._sentinel) if task is not None], None
        for task in tasks:
            task.cancel()
        await asyncio.gather(asyncio.wait(tasks), self._outcomes.stop())
        for attempt in list(self._attempts.values()):
            attempt.claim.lose("its process has stopped")

    def _start_polling(self) -> None:
        self._sentinel = asyncio.create_task(asyncio.Event().wait())
        self._polling = asyncio.create_task(self._keep_polling())
        self._polling.add_done_callback(end_process_if_failed)

    async def _keep_polling(self) -> None:
        idle_calls = 0
        while True:
            was_closing, sent_at = self._closing.is_set(), now()
            try:
                idle_calls = 0 if await self._poll() else idle_calls + 1
                self._failures.reset()
                rest = sent_at + _MIN_IDLE_TIME - now()
                delay = rest if idle_calls > 1 and rest > 0 else None
            except HedgerowError as error:
                if self._closing.is_set() and not was_closing:
                    continue
                delay = self._failures.pause_after(error)
            if was_closing and delay != 0:
                self._has_withdrawn.set()
            if delay is not None:
                await (sleep(delay) if was_closing else pause(delay, self._closing))

    async def _poll(self) -> bool:
        """Makes one call, and returns whether it has got an attempt.

        A close aborts a call that offers capacity, and the next call returns its attempts.
        """
        is_closing = self._closing.is_set()
        wait = 0 if is_closing and not self._has_withdrawn.is_set() else MAX_ACTIVITY_WAIT
        request, sent_at = self._next_request(wait), now()
        try:
            async with interrupted_by(Signal() if is_closing else self._closing):
                response = await self._calls.attempt(Service.acquire_activities, request, wait + _RESPONSE_TIMEOUT)
        except BaseException:
            self._failed.append((request.sequence, now()))
            raise
        lease = response.lease.to_seconds() if response.lease else 0
        deadline = sent_at + (response.held_for.to_seconds() if response.held_for else 0)
        for granted in response.attempts:
            self._accept(granted, lease, deadline)
        known, self._canceled = set(self._canceled), response.canceled
        for name in self._canceled:
            if name not in known and (attempt := self._attempts.get(name)):
                attempt.signal(canceled_error())
        return bool(response.attempts)

    def _next_request(self, wait: float) -> pb.AcquireActivitiesRequest:
        self._sequence += 1
        while self._failed and self._failed[0][1] < now() - _FAILURE_MEMORY:
            self._failed.popleft()
        offers = [
            pb.ActivityOffer(
                prefix=each.prefix,
                handler=pb.NamedAlarmHandler(**each.declared.options.policy._asdict()),
                capacity=0 if self._closing.is_set() else each.capacity,
            )
            for each in self._handlers.values()
        ]
        return pb.AcquireActivitiesRequest(
            worker=self._id,
            process=worker_name().encode()[:_MAX_PROCESS_BYTES].decode(errors="ignore"),
            sequence=self._sequence,
            failed_sequences=[sequence for sequence, _ in self._failed],
            offers=offers,
            known_canceled=self._canceled,
            wait=Duration.from_seconds(wait),
        )

    def _accept(self, granted: pb.ActivityAttempt, lease: float, deadline: float) -> None:
        """Begins or refuses an attempt. Its lock is held until `deadline`."""
        fence, handler, time = granted.fence or pb.Fence(), self._handlers.get((granted.prefix, granted.name)), now()
        if (name := _name_of(fence.token, granted.id)) in self._attempts:
            return
        self._unstored += 1
        self._idle.clear()
        report = partial(self._report, granted, fence.token)
        if handler is None or handler.capacity <= 0 or self._closing.is_set() or deadline - time <= lease / 2:
            report(REFUSED)
            return
        grant, leased_at = node_released_grant(self._calls, fence.name, fence.token, lease), deadline - lease
        claim = Claim(f"the lock of the activity {granted.id}", grant, leased_at, self._renewer)
        claim.extend(deadline, leased_at + lease * RENEWAL_SHARE, lease, time)
        self._attempts[name] = attempt = Attempt(granted, handler, claim, report, partial(_loop_end_of, self._sentinel))
        attempt.start(self._runner, self._node)

    def _report(self, granted: pb.ActivityAttempt, token: str, outcome: Outcome) -> None:
        self._outcomes.add(
            pb.FinishedAttempt(prefix=granted.prefix, key=granted.key, id=granted.id, token=token, outcome=outcome)
        )

    def _on_stored(self, finished: pb.FinishedAttempt) -> None:
        if attempt := self._attempts.pop(_name_of(finished.token, finished.id), None):
            attempt.claim.lose("its attempt has ended")
        self._unstored -= 1
        if not self._unstored:
            self._idle.set()


def _loop_end_of(sentinel: asyncio.Task[object] | None) -> HedgerowError | None:
    """The end of `asyncio.run` cancels all tasks before the client closes. That is no failure of an attempt."""
    return _stopped_error() if sentinel is not None and sentinel.cancelling() else None


def _stopped_error() -> HedgerowError:
    return HedgerowError("stopped", "its process stopped")


def _name_of(token: str, id: str) -> str:
    """Names an attempt, as `AcquireActivitiesResponse.canceled` does."""
    return f"{token} {id}"
