"""Waits until schedules are due, with one AwaitRuns request for many schedules."""

import asyncio
import math
from dataclasses import dataclass

from .._errors import HedgerowError
from .._gen.hedgerow.v1 import hedgerow_pb as pb
from .._log import WARNING_INTERVAL, logger
from .._runtime.clock import now
from .._runtime.signal import Signal, interrupted_by
from .._runtime.timers import Timer
from .._transport.calls import Calls
from .._transport.retry_rules import needs_own_calls
from .._transport.service import Service
from .limits import COLLECT_TIME, MAX_SHARED, REQUEST_TIMEOUT

_RETRY_PAUSE = 1
"""Seconds before a failed AwaitRuns is sent again. The failed call has already retried with back-off."""


@dataclass(eq=False, slots=True)
class _Waiter:
    schedule: pb.AcquireRunRequest
    due: asyncio.Event
    is_refused: bool = False
    request: _Request | None = None
    """The request that names this schedule. None while the waiter is in `_unsent`."""


@dataclass(eq=False, slots=True)
class _Request:
    """An AwaitRuns in flight."""

    waiters: list[_Waiter]
    task: asyncio.Task[None] | None = None
    """None once the request has ended."""


class SharedWaits:
    """Collects the waiting schedules into requests of up to `MAX_SHARED` schedules.

    A request in flight cannot take further schedules. So when schedules begin to wait, the request that still has space
    is aborted, and its schedules are sent again with the new ones. Otherwise each schedule would soon have a request of
    its own.
    """

    def __init__(self, calls: Calls) -> None:
        self._calls = calls
        self._unsent: dict[_Waiter, None] = {}
        self._not_full: _Request | None = None
        """The only request in flight with fewer than MAX_SHARED schedules."""
        self._timer: Timer | None = None
        self._send_at = math.inf
        self._warn_at = -math.inf
        self._has_warned_of_refusal = False
        """Whether a refusal has been logged since the last successful request."""

    async def until_due(self, schedule: pb.AcquireRunRequest, stopping: Signal) -> bool:
        """Returns when the schedule should ask for its due job with AcquireRun.

        Returns False if the request is refused. The schedule must then wait in an AcquireRun of its own. Retries other
        failures. If `stopping` is set, raises its reason.
        """
        waiter = _Waiter(schedule, asyncio.Event())
        self._unsent[waiter] = None
        self._send_within(COLLECT_TIME)
        try:
            async with interrupted_by(stopping):
                await waiter.due.wait()
        except BaseException:
            # Abort the request at once, since nodes refuse to delete a schedule while a request names it.
            self._end(waiter.request)
            self._unsent.pop(waiter, None)
            self._send_within(COLLECT_TIME)
            raise
        return not waiter.is_refused

    def _send_within(self, delay: float) -> None:
        """Plans `_send_all` for at most `delay` from now, or cancels it if no waiter is queued."""
        send_at = now() + delay
        if self._unsent and send_at >= self._send_at:
            return
        if self._timer is not None:
            self._timer.cancel()
        self._timer, self._send_at = (Timer(delay, self._send_all), send_at) if self._unsent else (None, math.inf)

    def _send_all(self) -> None:
        self._timer, self._send_at = None, math.inf
        if len(self._unsent) % MAX_SHARED:
            self._end(self._not_full)
        unsent, self._unsent = list(self._unsent), {}
        for start in range(0, len(unsent), MAX_SHARED):
            request = _Request(unsent[start : start + MAX_SHARED])
            request.task = self._calls.start_task(self._send(request))
            for waiter in request.waiters:
                waiter.request = request
            if len(request.waiters) < MAX_SHARED:
                self._not_full = request

    async def _send(self, request: _Request) -> None:
        message = pb.AwaitRunsRequest(schedules=[waiter.schedule for waiter in request.waiters])
        delay, is_refused = 0, False
        try:
            due = set((await self._calls.call(Service.await_runs, message, "read", REQUEST_TIMEOUT)).due)
            self._has_warned_of_refusal = False
        except HedgerowError as error:
            due, is_refused = set(), needs_own_calls(error)
            if is_refused:
                self._warn_of_refusal(error)
            else:
                delay = _RETRY_PAUSE
                self._warn(error)
        if request.task is None:
            return
        request.task = None
        self._end(request)
        for position, waiter in enumerate(request.waiters):
            if is_refused or position in due:
                del self._unsent[waiter]
                waiter.is_refused = is_refused
                waiter.due.set()
        self._send_within(delay)

    def _end(self, request: _Request | None) -> None:
        """Aborts the request, and queues its waiters for the next request."""
        if request is None:
            return
        if request.task is not None:
            request.task.cancel()
            request.task = None
        if self._not_full is request:
            self._not_full = None
        for waiter in request.waiters:
            waiter.request = self._unsent[waiter] = None

    def _warn_of_refusal(self, error: HedgerowError) -> None:
        if not self._has_warned_of_refusal:
            logger.warning("the requests that schedules share are refused, so each schedule makes its own: %s", error)
        self._has_warned_of_refusal = True

    def _warn(self, error: HedgerowError) -> None:
        if now() >= self._warn_at:
            self._warn_at = now() + WARNING_INTERVAL
            logger.warning("the schedules cannot run, and try again: %s", error)
