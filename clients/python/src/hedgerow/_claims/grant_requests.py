"""The requests that acquire, renew and release one lock or permit."""

import asyncio
import math
from collections.abc import Awaitable, Callable
from functools import partial
from typing import Any

from protobuf.wkt import Duration

from .._arguments import Seconds, check_count, check_text, seconds_of
from .._gen.hedgerow.v1 import hedgerow_pb as pb
from .._transport.calls import MAX_DURATION, Calls
from .._transport.connection import Connection
from .._transport.service import Service
from .._worker_name import worker_name
from .claim import Grant
from .claim_renewals import CLAIM_RENEWALS, ClaimRenewal
from .claim_wait import WaitCall

RESPONSE_TIMEOUT = 5
"""Seconds after the end of the wait within which a node must respond. It may have to find a new leader first."""


def lease_ms_of(lease: Seconds) -> int:
    return round(seconds_of("lease", lease, 1, MAX_DURATION) * 1000)


class LockRequests:
    def __init__(self, calls: Calls, name: str, lease: Seconds, label: str | None) -> None:
        label = worker_name() if label is None else label
        check_text(name=name, label=label)
        self.what = f"lock {name!r}"
        self.fence_name: str | None = name
        self._calls = calls
        self._name = name
        self._label = label
        self._lease_ms = lease_ms_of(lease)

    async def request_grant(self, call: WaitCall) -> Grant:
        """Makes one attempt."""
        calls, name = self._calls, self._name
        request = pb.AcquireLockRequest(
            name=name,
            lease_ms=self._lease_ms,
            label=self._label,
            wait=_duration_of(call.wait),
            waited=_duration_of(call.waited),
            wait_id=call.wait_id,
            next_wait_id=call.next_wait_id,
            acquisition_id=call.hold,
        )
        granted = await calls.attempt(Service.acquire_lock, request, _attempt_timeout(calls, call.wait))
        renewal = pb.AcquireLockRequest(name=name, lease_ms=self._lease_ms, token=granted.token)

        async def release(timeout: float) -> None:
            request = pb.ReleaseLockRequest(name=name, token=granted.token)
            await calls.call(Service.release_lock, request, "idempotent", timeout)

        return _grant_of(calls, granted.token, granted.lease, renewal, release)


class PermitRequests:
    """Without an `owner` each permit gets a new one, since each thread or task needs its own permit."""

    def __init__(self, calls: Calls, name: str, limit: int, owner: str | None) -> None:
        check_text(name=name, owner="-" if owner is None else owner)
        check_count(1, limit=limit)
        self.what = f"semaphore {name!r} of {limit}"
        self.fence_name: str | None = None
        """A permit is no fence."""
        self._calls = calls
        self._name = name
        self._limit = limit
        self._owner = owner

    async def request_grant(self, call: WaitCall) -> Grant:
        """As for a lock. `hold` names the permit, also in its renewals and its release."""
        calls, name, limit, hold = self._calls, self._name, self._limit, call.hold
        owner = self._owner_of(hold)
        request = pb.AcquireSemaphoreRequest(
            name=name,
            limit=limit,
            owner=owner,
            hold=hold,
            wait=_duration_of(call.wait),
            waited=_duration_of(call.waited),
            wait_id=call.wait_id,
            next_wait_id=call.next_wait_id,
        )
        granted = await calls.attempt(Service.acquire_semaphore, request, _attempt_timeout(calls, call.wait))
        renewal = pb.AcquireSemaphoreRequest(name=name, limit=limit, owner=owner, hold=hold, wait=Duration())
        release = partial(self.release, hold)
        return _grant_of(calls, owner, granted.lease, renewal, release)

    async def release(self, hold: str, timeout: float) -> None:
        """Needs no response of the acquisition, unlike the release of a lock."""
        request = pb.ReleaseSemaphoreRequest(name=self._name, owner=self._owner_of(hold), hold=hold)
        await self._calls.call(Service.release_semaphore, request, "idempotent", timeout)

    def _owner_of(self, hold: str) -> str:
        return self._owner or f"{worker_name()}/{hold}"


GrantRequests = LockRequests | PermitRequests


def node_released_grant(calls: Calls, name: str, token: str, lease: float) -> Grant:
    """A lock that a node has taken for this process, and will release, as that of an activity's attempt."""
    renewal = pb.AcquireLockRequest(name=name, lease_ms=round(lease * 1000), token=token)
    return _grant_of(calls, token, _duration_of(lease), renewal, lambda _: asyncio.sleep(0))


def _grant_of(
    calls: Calls,
    id: str,
    lease: Duration | None,
    renewal: pb.AcquireLockRequest | pb.AcquireSemaphoreRequest,
    release: Callable[[float], Awaitable[object]],
) -> Grant:
    async def renew(connection: Connection, timeout: float) -> Duration | None:
        method: Any = Service.acquire_lock if wanted else Service.acquire_semaphore
        lease: Duration | None = (await connection.call(method, renewal, timeout, calls.closed, None)).lease
        return lease

    # A response has one lease, and permits wait for a leader while locks do not.
    wanted = renewal.lease_ms / 1000 if isinstance(renewal, pb.AcquireLockRequest) else 0
    shared = CLAIM_RENEWALS if calls.connection.shares_requests else None
    return Grant(id, lease, renew, release, wanted or "permit", shared, ClaimRenewal(renewal), wanted)


def _attempt_timeout(calls: Calls, wait: float) -> float:
    return calls.attempt_timeout(wait + RESPONSE_TIMEOUT, wait)


def _duration_of(seconds: float) -> Duration:
    """Rounds up to milliseconds."""
    return Duration.from_nanos(math.ceil(min(seconds, MAX_DURATION) * 1000) * 1_000_000)
