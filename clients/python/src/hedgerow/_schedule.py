"""Requests the attempts of a schedule, renews the lock of each while its job runs, and reports its outcome.

A node grants an attempt in the response to AcquireRun, together with the schedule's lock. The attempt is confirmed once
the lock's lease is known to hold: the response came quickly, or a renewal has succeeded. The first AcquireRun also
declares the schedule: it tells the cluster its name and times.
"""

import asyncio
import copy
import math
import uuid
from contextlib import suppress
from dataclasses import dataclass
from enum import Enum, auto

from protobuf.wkt import Duration

from ._claims.cancel_wait import cancel_wait
from ._claims.claim import Claim, Grant
from ._errors import HedgerowError
from ._from_wire import time_of
from ._gen.hedgerow.v1 import hedgerow_pb as pb
from ._job import Job
from ._log import WARNING_INTERVAL, logger
from ._runtime.clock import backoff, now
from ._runtime.signal import Signal, any_signal, interrupted_by
from ._runtime.timers import wait_all
from ._shared_runs.limits import REQUEST_TIMEOUT
from ._shared_runs.shared_runs import SharedRuns
from ._tasks import pause
from ._transport.calls import Calls
from ._transport.connection import Connection
from ._transport.retry_rules import is_outside_scope, is_transient
from ._transport.service import Service
from ._types import Run

_FIRST_REFUSAL_PAUSE, _LONGEST_REFUSAL_PAUSE = 1, 2
"""Back-off in seconds after a refused request. It is short, so the job runs soon after the cause is removed."""
_REPORT_PAUSE = 1
"""Seconds before a failed report of a job's outcome is sent again."""
_MAX_ERROR_LENGTH = 1000
"""Maximum characters of a job's error. The schedule's history stores it with each run."""


class _State(Enum):
    """What a schedule knows from its last AcquireRun. That decides how it gets its next attempt."""

    NEW = auto()
    """No node has responded yet.

    The schedule asks for an immediate response, so the program learns at once of a mistake such as a bad expression.
    """
    UNDECLARED = auto()
    """The cluster does not accept the cron expression yet.

    The schedule waits in an AcquireRun of its own, since the shared request AwaitRuns would not return that error.
    """
    IDLE = auto()
    """The last call has returned no attempt, or a confirmed one. The schedule waits until it is due."""
    UNSURE = auto()
    """The last call has failed, or its attempt was not confirmed.

    A node may have begun an attempt for this process, which the shared request AwaitRuns would not report as due. So
    the schedule calls AcquireRun at once.
    """


@dataclass(frozen=True)
class _Attempt:
    """A confirmed attempt. `claim` renews its lock, and `what` names it in log messages."""

    what: str
    lock: str
    status: pb.RunStatus
    claim: Claim


class Schedule:
    """One schedule of this process. Start `run`, then await `declaration`."""

    def __init__(
        self,
        calls: Calls,
        shared: SharedRuns,
        request: pb.AcquireRunRequest,
        job: Job,
    ) -> None:
        self.awaits_node = True
        """Whether the schedule runs, and no node has accepted or refused it yet."""
        self._calls = calls
        self._shared = shared
        self._definition = request
        self._request = copy.copy(request)
        self._request.acquisition_id = str(uuid.uuid4())
        self._state = _State.NEW
        self._job = job
        self._what = f"schedule {request.name!r}"
        self._overruled_by = ""
        self._settled: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        """Done when the caller of `declaration` no longer waits."""
        self._warned_code = ""
        self._warn_at = 0.0

    async def declaration(self, timeout: float) -> None:
        """Waits for the first response to the schedule, and raises the error if a node refuses the schedule.

        Returns when a node has accepted it, when each of the client's addresses has failed, or after `timeout` seconds.
        """
        try:
            await wait_all([self._settled], timeout)
        finally:
            is_late = self._settled.cancel()
        if not is_late:
            self._settled.result()

    async def run(self, stopping: Signal) -> None:
        """Runs the schedule until `stopping` is set. Retries each error, except a refusal that `declaration` raises."""
        try:
            await self._keep_requesting(stopping)
        except Exception as error:
            if not self._settled.done():
                self._settled.set_exception(stopping.reason.copy() if stopping.reason else error)
            elif not stopping.is_set():
                raise
        finally:
            self.awaits_node = False

    async def _keep_requesting(self, stopping: Signal) -> None:
        """Requests and runs one attempt after another.

        It ends only by raising: when the schedule stops, or when a node refuses the schedule while `declaration` still
        waits.
        """
        failures, responded_at = 0, now()
        while True:
            try:
                attempt = await self._await_attempt(stopping)
            except HedgerowError as error:
                may_pass = is_transient(error) or is_outside_scope(error)
                if stopping.is_set() or not (may_pass or self._settled.done()):
                    raise
                delay = self._delay_after(error, failures, responded_at)
                failures += 1
                await pause(delay, stopping)
                continue
            if attempt is not None:
                await self._attempt(attempt, stopping)
            failures, responded_at = 0, now()

    def _delay_after(self, error: HedgerowError, failures: int, responded_at: float) -> float:
        """Returns the seconds to wait after a failed request, and may log a warning.

        It warns of a refusal. It warns of an outage only if no node has responded to this schedule yet, or none for
        `REQUEST_TIMEOUT` seconds.
        """
        delay = self._calls.retry_delay(error, failures)
        if not is_transient(error) or math.isinf(delay):
            self.awaits_node, delay = False, backoff(failures, _FIRST_REFUSAL_PAUSE, _LONGEST_REFUSAL_PAUSE)
            self._warn(error)
        elif delay > 0 and (self.awaits_node or now() > responded_at + REQUEST_TIMEOUT):
            self._warn(error)
        if delay > 0:  # a back-off begins only after each address has failed, so let `declaration` return
            self._settle()
        return delay

    def _settle(self) -> None:
        if not self._settled.done():
            self._settled.set_result(None)

    def _warn(self, error: HedgerowError) -> None:
        """Logs at most one warning in `WARNING_INTERVAL`, except that a refusal with a new code is logged at once."""
        if now() >= self._warn_at or (not is_transient(error) and error.code != self._warned_code):
            self._warn_at, self._warned_code = now() + WARNING_INTERVAL, error.code
            logger.warning("%s cannot run, and tries again: %s", self._what, error)

    async def _await_attempt(self, stopping: Signal) -> _Attempt | None:
        """Waits for the schedule's next attempt. Returns None if the wait has ended without a confirmed attempt."""
        if self._state is _State.UNDECLARED:
            return await self._request_attempt(None, stopping)
        is_refused = self._state is _State.IDLE and not await self._shared.waits.until_due(self._definition, stopping)
        # Also after a refusal the limited call comes first. If it fails too, thousands of waits would only open
        # connections.
        async with self._shared.start(stopping):
            attempt = await self._request_attempt(Duration(), stopping)
        return await self._request_attempt(None, stopping) if is_refused and attempt is None else attempt

    async def _request_attempt(self, wait: Duration | None, stopping: Signal) -> _Attempt | None:
        """Calls AcquireRun, and confirms the attempt in its response. Only this method changes `_state`.

        If `stopping` is set, it asks the node to end the wait, and still reads the response. The node may just have
        granted an attempt, which would count as crashed if this process never reported its outcome.
        """
        stopping.raise_if_set()
        was_declared = self._state in (_State.IDLE, _State.UNSURE)
        if was_declared:
            self._state = _State.UNSURE  # in case the call raises
        sent_at, self._request.wait, self._request.declared = now(), wait, was_declared
        self._request.wait_id = wait_id = str(uuid.uuid4())
        timeout = self._calls.attempt_timeout(REQUEST_TIMEOUT if wait is None else self._calls.timeout)
        request = asyncio.create_task(self._calls.attempt(Service.acquire_run, self._request, timeout))
        try:
            with suppress(HedgerowError):  # raised when `stopping` is set
                async with interrupted_by(stopping):
                    await asyncio.wait([request])
            response = request.result() if request.done() else await cancel_wait(self._calls, wait_id, request)
        finally:
            request.cancel()
        if response.overruled_by not in ("", self._overruled_by):
            logger.warning("%s follows a process that started later: %s", self._what, response.overruled_by)
        self._overruled_by = response.overruled_by
        self.awaits_node = False
        if not stopping.is_set():
            self._settle()
        attempt = None if response.run is None else await self._confirm(response, response.run, sent_at)
        if response.declared:
            self._state = _State.UNSURE if response.run is not None and attempt is None else _State.IDLE
        else:
            self._state = _State.UNDECLARED
        return attempt

    async def _confirm(self, granted: pb.AcquireRunResponse, status: pb.RunStatus, sent_at: float) -> _Attempt | None:
        """Starts the renewals of an attempt. Returns None if it is lost before a node has confirmed it."""
        renewal = pb.RenewRunRequest(name=self._request.name, token=granted.token, own_timer=True)

        async def renew(connection: Connection, timeout: float) -> Duration | None:
            return (await connection.call(Service.renew_run, renewal, timeout, self._calls.closed, None)).lease

        what, shared = f"attempt {status.attempt} of {self._what}", self._shared.renewals.shared
        grant = Grant(granted.token, granted.lease, renew, lambda _: asyncio.sleep(0), "attempt", shared, renewal)
        claim = Claim(what, grant, sent_at, self._shared.renewer)
        try:
            await claim.confirm()
        except BaseException as error:
            await claim.release()
            if not isinstance(error, HedgerowError):
                raise
            logger.error("the outcome of %s is not recorded: %s", what, error)
            return None
        return _Attempt(what, granted.lock, status, claim)

    async def _attempt(self, attempt: _Attempt, stopping: Signal) -> None:
        name, claim, status = self._request.name, attempt.claim, attempt.status
        self._request.acquisition_id = str(uuid.uuid4())
        try:
            with any_signal(claim.lost) as stop:
                run = Run[asyncio.Event](attempt.lock, claim.id, stop, time_of(status.time), status.attempt)
                try:
                    outcome, problem = await self._job.run(run, stop, claim.lost, stopping)
                finally:
                    # Set `run.lost`, since tasks that the job has left behind must stop before the next attempt starts.
                    stop.abort(HedgerowError("canceled", "the job has ended"))
            problem = problem[:_MAX_ERROR_LENGTH]
            request = pb.FinishRunRequest(name=name, token=claim.id, outcome=outcome, error=problem, own_timer=True)
            await self._report(request, claim, stopping)
        except HedgerowError as error:
            logger.error("the outcome of %s is not recorded: %s", attempt.what, error)
        finally:
            await claim.release()

    async def _report(self, request: pb.FinishRunRequest, claim: Claim, stopping: Signal) -> None:
        """Reports the job's outcome. Retries through an outage until the schedule ends.

        Without the report, the attempt would count as crashed, and the job would run again.
        """
        while True:
            try:
                async with self._shared.finish():
                    # Once the schedule has ended, do not report an attempt whose lock is lost. In an outage, thousands
                    # of such reports would time out one after another, and delay the client's close by minutes.
                    if stopping.is_set():
                        claim.lost.raise_if_set()
                    await self._calls.call(Service.finish_run, request, "idempotent")  # releases the lock
                    return
            except HedgerowError as error:
                if stopping.is_set() or not is_transient(error):
                    raise
                self._warn(error)
            await pause(_REPORT_PAUSE, stopping)  # if the schedule ends now, the loop tries once more
