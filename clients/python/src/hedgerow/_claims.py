"""Acquires locks and permits."""

import asyncio
import math
import os
import socket
import uuid
import weakref
from collections.abc import Callable, Coroutine
from contextlib import suppress
from functools import partial
from typing import Any

from protobuf.wkt import Duration

from ._arguments import Seconds, check_count, check_text, seconds_of
from ._callbacks import WORK_CLOSE_TIMEOUT
from ._calls import Calls
from ._cancel_wait import CANCELED_OPEN, cancel_wait
from ._claim import Claim, Grant, logger
from ._clock import now
from ._errors import HedgerowError, closed_error, error_after_unknown_outcome, is_outcome_unknown, is_transient
from ._gen.hedgerow.v1 import hedgerow_pb as pb
from ._older import HoldSupport
from ._service import Service
from ._signal import Signal, interrupted_by
from ._timers import Timer, result_within, sleep, time_limit
from ._types import Fence

DEFAULT_LEASE = 10

_MAX_WAIT = 8
"""Maximum seconds that one call waits. Proxies end requests that are idle for longer."""
_RESPONSE_TIMEOUT = 5
"""Seconds after the end of the wait within which a node must respond."""
_DEADLINE_GRACE = 0.25
"""Seconds for which a wait outlasts its timeout, since the node's response may be on its way."""
_MIN_RESPONSE_TIMEOUT = 1
"""Minimum seconds for a node to respond. So even a very short wait gets a free lock."""
_CANCELED_QUEUED = CANCELED_OPEN + 1
"""Seconds for which a canceled request may keep its owner in the leader's queue."""
_MAX_DURATION = 24 * 86_400
_WARNING_INTERVAL = 30

_RequestGrant = Callable[[float, float, str], Coroutine[Any, Any, Grant]]
"""One call for a grant. It takes the seconds to wait, the seconds that the caller has waited, and a wait id."""


def worker_name() -> str:
    return f"{''.join(socket.gethostname().split())}/{os.getpid()}"


def lease_ms_of(lease: Seconds) -> int:
    return round(seconds_of("lease", lease, 1, _MAX_DURATION) * 1000)


class Claims:
    """The locks and permits of one client: those that it holds, and those that it waits for."""

    def __init__(self, calls: Calls) -> None:
        self._calls = calls
        self._stopped = Signal()
        self._held: dict[Claim, str | None] = {}
        """Each claim with the name of its lock, or None for a permit."""
        self._cleanups: set[asyncio.Task[None]] = set()
        """Releases that continue after their caller is canceled."""
        self._canceled: list[str] = []
        """The lock or semaphore of each request that was canceled within `_CANCELED_QUEUED`, or awaits its release."""
        self._queues = weakref.WeakValueDictionary[str, asyncio.Lock]()
        self._warned_at = -math.inf
        self._hold_support = HoldSupport()

    async def lock(self, name: str, lease: Seconds, label: str | None, timeout: Seconds | None) -> Claim:
        label = worker_name() if label is None else label
        check_text(name=name, label=label)
        calls, lease_ms = self._calls, lease_ms_of(lease)

        async def request_grant(wait: float, waited: float, wait_id: str) -> Grant:
            request = pb.AcquireLockRequest(
                name=name,
                lease_ms=lease_ms,
                label=label,
                wait=_duration_of(wait),
                waited=_duration_of(waited),
                wait_id=wait_id,
            )
            granted = await calls.attempt(
                Service.acquire_lock, request, calls.attempt_timeout(wait + _RESPONSE_TIMEOUT, wait)
            )
            renewal = pb.AcquireLockRequest(name=name, lease_ms=lease_ms, token=granted.token)
            release = pb.ReleaseLockRequest(name=name, token=granted.token)

            async def renew(timeout: float) -> Duration | None:
                return (await calls.call(Service.acquire_lock, renewal, "read", timeout)).lease

            return Grant(
                granted.token,
                granted.lease,
                renew,
                lambda limit: calls.call(Service.release_lock, release, "idempotent", limit),
            )

        return await self._acquire(f"lock {name!r}", name, request_grant, timeout)

    async def permit(self, name: str, limit: int, given_owner: str | None, timeout: Seconds | None) -> Claim:
        check_text(name=name, owner="-" if given_owner is None else given_owner)
        check_count(1, limit=limit)
        calls = self._calls

        async def request_grant(wait: float, waited: float, wait_id: str) -> Grant:
            if given_owner is not None and not self._hold_support.is_known:
                sent_at = now()
                status = await calls.attempt(Service.status, pb.StatusRequest(), _RESPONSE_TIMEOUT)
                self._hold_support.check(status, sent_at)
            hold = str(uuid.uuid4())
            owner = given_owner or f"{worker_name()}/{hold}"  # each thread or task needs its own permit
            request = pb.AcquireSemaphoreRequest(
                name=name,
                limit=limit,
                owner=owner,
                hold=hold,
                wait=_duration_of(wait),
                waited=_duration_of(waited),
                wait_id=wait_id,
            )
            granted = await calls.attempt(
                Service.acquire_semaphore, request, calls.attempt_timeout(wait + _RESPONSE_TIMEOUT, wait)
            )
            renewal = pb.AcquireSemaphoreRequest(name=name, limit=limit, owner=owner, hold=hold, wait=Duration())
            release = pb.ReleaseSemaphoreRequest(name=name, owner=owner, hold=hold)

            async def renew(timeout: float) -> Duration | None:
                return (await calls.call(Service.acquire_semaphore, renewal, "read", timeout)).lease

            return Grant(
                owner,
                granted.lease,
                renew,
                lambda limit: calls.call(Service.release_semaphore, release, "idempotent", limit),
            )

        return await self._acquire(f"semaphore {name!r} of {limit}", None, request_grant, timeout)

    async def release(self, claim: Claim) -> None:
        try:
            await claim.release()
        except asyncio.CancelledError:
            if not claim.is_release_canceled:
                self._clean_up(claim.release())
            raise
        finally:
            if not claim.is_release_canceled:  # otherwise `close` releases it again
                self._held.pop(claim, None)

    def invalidate(self, fence: Fence) -> None:
        """Called when the database rejected a write with this fence."""
        for claim, name in self._held.items():
            if name == fence.name and claim.id == fence.token:
                claim.lose("another caller has taken it")

    async def end_work(self) -> None:
        """Ends the waits, and the work under the claims. A claim whose work takes too long is left to expire."""
        self._stopped.abort(closed_error())
        reason, deadline = "the client is closed", now() + WORK_CLOSE_TIMEOUT
        working = [claim for claim in self._held if claim.has_work]
        for claim in working:
            claim.interrupt(reason)
        while (working := [claim for claim in working if claim.has_work]) and now() < deadline:
            await sleep(0.01)
        for claim in working:
            claim.leave_to_expire(reason)

    async def close(self) -> None:
        """Releases all claims. Call `end_work` first."""
        await asyncio.gather(*(self.release(claim) for claim in list(self._held)))
        await asyncio.sleep(0)  # the waits that `end_work` has canceled start their cleanups
        while self._cleanups:
            await asyncio.wait(self._cleanups)

    def _clean_up(self, cleanup: Coroutine[Any, Any, None]) -> asyncio.Task[None]:
        task = asyncio.create_task(cleanup)
        self._cleanups.add(task)
        task.add_done_callback(self._cleanups.discard)
        return task

    async def _await_grant(self, what: str, request_grant: _RequestGrant, wait: float, waited: float) -> Grant:
        """After a cancellation the node ends the wait, and a grant that was already sent is released."""

        async def await_batched_grant() -> Grant:
            with suppress(HedgerowError):  # the client closes
                async with interrupted_by(self._stopped):
                    await asyncio.wait([request])
            return await result_within(request, CANCELED_OPEN)

        async def release_late_grant(is_batched: bool) -> None:
            with suppress(TimeoutError, HedgerowError):  # no grant, or one that ends with its lease
                grant = await (await_batched_grant() if is_batched else cancel_wait(self._calls, wait_id, request))
                await grant.release(_RESPONSE_TIMEOUT)

        wait_id = str(uuid.uuid4())
        request = asyncio.create_task(request_grant(wait, waited, wait_id))
        try:
            await asyncio.wait([request])
        except asyncio.CancelledError:
            self._clean_up(release_late_grant(self._calls.withdraw(wait_id)))
            self._canceled.append(what)
            Timer(_CANCELED_QUEUED, partial(self._canceled.remove, what))
            raise
        return request.result()

    async def _acquire(
        self, what: str, lock: str | None, request_grant: _RequestGrant, timeout: Seconds | None
    ) -> Claim:
        since = now()
        seconds = math.inf if timeout is None else seconds_of("timeout", timeout, 0, math.inf)
        async with interrupted_by(self._stopped):
            if seconds == 0:
                return await self._await_claim(what, lock, request_grant, since, since)
            queue = self._queues.setdefault(what, asyncio.Lock())  # one caller of a name waits at a node
            try:
                async with time_limit(seconds):
                    await queue.acquire()
            except TimeoutError:
                raise _wait_timeout_error(what, seconds) from None
            # The node ends the wait at the deadline. If it does not respond, the client cancels the wait.
            due_at = since + max(_MIN_RESPONSE_TIMEOUT, seconds + _DEADLINE_GRACE)
            try:
                async with time_limit(due_at - now()):
                    return await self._await_claim(what, lock, request_grant, since, since + seconds)
            except TimeoutError:
                blocked = self._calls.blocks.timeout_error(since, due_at, f"the wait for {what} has timed out")
                problem = f"{what}: no node has responded within {seconds} s"
                raise blocked or HedgerowError("timeout", f"{problem}: try again, or raise the timeout") from None
            except HedgerowError as error:
                if error.code in ("not_acquired", "taken", "claim_lost"):
                    raise _wait_timeout_error(what, seconds) from error
                raise
            finally:
                queue.release()

    async def _await_claim(
        self, what: str, lock: str | None, request_grant: _RequestGrant, since: float, deadline: float
    ) -> Claim:
        """Repeats the call until `deadline`. Once a node has responded, the wait continues through any outage."""
        connect_deadline = now() + self._calls.timeout
        has_responded = had_unknown_outcome = may_be_own = False
        failures = 0
        while True:
            sent_at = now()
            wait = min(_MAX_WAIT, max(0, deadline - sent_at))
            try:
                grant = await self._await_grant(what, request_grant, wait, sent_at - since)
                return await self._confirm(what, Claim(what, grant, sent_at, self._calls.blocks), lock)
            except HedgerowError as error:
                if error.code == "already_held" and what in self._canceled and deadline > since:
                    await sleep(min(0.1, deadline - now()))
                    if now() >= deadline:
                        raise HedgerowError("not_acquired", error.message) from error
                    continue
                is_refusal = error.code in ("not_acquired", "claim_lost")
                had_unknown_outcome |= is_outcome_unknown(error)
                may_be_own |= had_unknown_outcome or error.code == "claim_lost"
                # The owner's permit may be an earlier grant of this call, which ends with its lease.
                waits_for_own = error.code == "already_held" and may_be_own and deadline > since
                may_continue = is_refusal or waits_for_own or is_transient(error)
                has_responded |= error.code not in ("unavailable", "timeout", "outcome_unknown")
                has_responded |= error.code == "outcome_unknown" and now() > sent_at + 1  # a node died during the wait
                pause = 0 if is_refusal else self._calls.retry_delay(error, failures)
                # A caller that does not wait gets the client's default timeout.
                end = connect_deadline if deadline == since and not is_refusal else deadline
                if pause > 0 and not has_responded:  # each address has failed
                    end = min(end, connect_deadline)
                if not may_continue or now() + pause + 0.001 >= end:
                    if deadline == since and had_unknown_outcome and not is_outcome_unknown(error):
                        # The holder may be this caller's lost grant.
                        raise error_after_unknown_outcome(error) from error
                    raise
                failures = 0 if is_refusal else failures + 1
                if pause > 0.5 and now() > self._warned_at + _WARNING_INTERVAL:
                    self._warned_at = now()
                    logger.warning("the wait for %s failed, and continues: %s", what, error)
            await sleep(pause)

    async def _confirm(self, what: str, claim: Claim, lock: str | None) -> Claim:
        self._held[claim] = lock
        if self._stopped.is_set():  # `close` has missed this claim
            claim.lose("the client is closed")
        try:
            await claim.confirm()
        except HedgerowError:
            await self.release(claim)
            raise
        except asyncio.CancelledError:  # the caller does not wait, since a silent node would delay it
            self._canceled.append(what)
            self._clean_up(self.release(claim)).add_done_callback(lambda _: self._canceled.remove(what))
            raise
        return claim


def _duration_of(seconds: float) -> Duration:
    return Duration.from_nanos(math.ceil(min(seconds, _MAX_DURATION) * 1000) * 1_000_000)


def _wait_timeout_error(what: str, seconds: float) -> HedgerowError:
    return HedgerowError("timeout", f"{what} was not free within {seconds} s: try again, or raise the timeout")
