"""Waits for locks and permits, and ends them when the client closes."""

import asyncio
import math
import weakref
from collections.abc import Coroutine
from contextlib import suppress
from functools import partial
from typing import Any

from .._arguments import Seconds, seconds_of
from .._errors import CLIENT_CLOSED, HedgerowError, closed_error
from .._log import WARNING_INTERVAL, logger
from .._runtime.callbacks import WORK_CLOSE_TIMEOUT
from .._runtime.clock import now
from .._runtime.program_waits import Until, until_error
from .._runtime.signal import Signal, interrupted_by
from .._runtime.timers import Timer, result_within, sleep, time_limit
from .._transport.calls import CLOSE_POLL, Calls
from .._transport.retry_rules import is_outcome_unknown
from .._types import Fence
from .cancel_wait import CANCELED_OPEN, cancel_wait
from .claim import Claim, Grant
from .claim_wait import ClaimWait, WaitCall
from .grant_requests import RESPONSE_TIMEOUT, GrantRequests, LockRequests, PermitRequests
from .renewer import Renewer

DEFAULT_LEASE = 10
"""Seconds. All clients have this default."""

_DEADLINE_GRACE = 0.25
"""Seconds for which a wait outlasts its timeout, since the node's response may be on its way."""
_MIN_RESPONSE_TIMEOUT = 1
"""Minimum seconds for a node to respond. So even a very short wait gets a free lock."""
_CANCELED_QUEUED = CANCELED_OPEN + 1
"""Seconds for which a canceled request may keep its owner in the leader's queue: 1 s beyond its abort."""
_CANCELED_POLL = 0.1
"""Seconds between the calls of a waiter whose owner is still in that queue. It usually leaves within a round trip."""
_LOGGED_PAUSE = 0.5
"""Seconds of back-off from which a failed wait is logged. Shorter pauses follow faults that end by themselves."""


class Claims:
    """The locks and permits of one client: those that it holds, and those that it waits for."""

    def __init__(self, calls: Calls) -> None:
        self.renewer = Renewer(calls)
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

    async def lock(
        self, name: str, lease: Seconds, label: str | None, timeout: Seconds | None, until: Until = None
    ) -> Claim:
        return await self._acquire(LockRequests(self._calls, name, lease, label), timeout, until)

    async def permit(self, name: str, limit: int, owner: str | None, timeout: Seconds | None, until: Until) -> Claim:
        requests = PermitRequests(self._calls, name, limit, owner)
        return await self._acquire(requests, timeout, until)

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
        reason, deadline = CLIENT_CLOSED, now() + WORK_CLOSE_TIMEOUT
        working = [claim for claim in self._held if claim.has_work]
        for claim in working:
            claim.interrupt(reason)
        with self._calls.waits.ending_if_stuck():
            while (working := [claim for claim in working if claim.has_work]) and now() < deadline:
                await sleep(CLOSE_POLL)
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

    async def _acquire(self, requests: GrantRequests, timeout: Seconds | None, until: Until) -> Claim:
        """A caller whose `until` is set gets no claim, even if that is free."""
        since = now()
        seconds = math.inf if timeout is None else seconds_of("timeout", timeout, 0, math.inf)
        if until is not None and until.is_set():
            raise until_error(requests.what)
        if seconds == 0:
            async with interrupted_by(self._stopped):
                claim = await self._try(requests, self._new_wait(requests, since, since))
        elif until is None:  # the usual wait needs no signal of its own
            async with interrupted_by(self._stopped, other=self._calls.waits.ended):
                claim = await self._wait_in_turn(requests, since, seconds)
        else:
            ended = Signal()
            with self._calls.waits.following(requests.what, until, ended.abort):
                async with interrupted_by(self._stopped, other=ended):
                    claim = await self._wait_in_turn(requests, since, seconds)
        if until is not None and until.is_set():  # a plain event is only polled
            await self.release(claim)
            raise until_error(requests.what)
        return claim

    async def _wait_in_turn(self, requests: GrantRequests, since: float, seconds: float) -> Claim:
        """Only one caller of a name waits at a node. The others queue here, and need no request."""
        queue = self._queues.setdefault(requests.what, asyncio.Lock())
        try:
            async with time_limit(seconds):
                await queue.acquire()
        except TimeoutError:
            raise _wait_timeout_error(requests.what, seconds) from None
        try:
            return await self._wait_at_node(requests, since, seconds)
        finally:
            queue.release()

    def _new_wait(self, requests: GrantRequests, since: float, deadline: float) -> ClaimWait:
        return ClaimWait(self._calls, since, deadline, is_lock=not isinstance(requests, PermitRequests))

    async def _try(self, requests: GrantRequests, wait: ClaimWait) -> Claim:
        """After an unknown outcome it releases in the background the permit that it may have got."""
        try:
            return await self._await_claim(requests, wait)
        except HedgerowError as error:
            if isinstance(requests, PermitRequests) and is_outcome_unknown(error):
                self._clean_up(_release_unknown(requests, wait.hold))
            raise

    async def _wait_at_node(self, requests: GrantRequests, since: float, seconds: float) -> Claim:
        """The node ends the wait `seconds` after `since`. If it does not respond, the client cancels the wait."""
        what, due_at = requests.what, since + max(_MIN_RESPONSE_TIMEOUT, seconds + _DEADLINE_GRACE)
        try:
            async with time_limit(due_at - now()):
                return await self._await_claim(requests, self._new_wait(requests, since, since + seconds))
        except TimeoutError:
            blocked = self._calls.blocks.timeout_error(since, due_at, f"the wait for {what} has timed out")
            problem = f"{what}: no node has responded within {seconds} s"
            raise blocked or HedgerowError("timeout", f"{problem}: try again, or raise the timeout") from None
        except HedgerowError as error:
            if error.code in ("not_acquired", "taken", "claim_lost"):
                raise _wait_timeout_error(what, seconds) from error
            raise

    async def _await_claim(self, requests: GrantRequests, wait: ClaimWait) -> Claim:
        """Repeats the call until a grant is confirmed, or until `wait` gives up.

        `wait` goes on while the caller has time: at once if the claim is still taken, and with a back-off during an
        outage. Any other error ends it.
        """
        while True:
            sent_at = now()
            try:
                grant = await self._await_grant(requests, wait.next_call(sent_at))
                return await self._confirm(requests, Claim(requests.what, grant, sent_at, self.renewer))
            except HedgerowError as error:
                if error.code == "already_held" and requests.what in self._canceled and not wait.is_try:
                    # The owner's canceled request has not left the leader's queue yet.
                    await sleep(min(_CANCELED_POLL, wait.deadline - now()))
                    if now() >= wait.deadline:
                        raise HedgerowError("not_acquired", error.message) from error
                    continue
                if (pause := wait.pause_after(error, sent_at)) is None:
                    raise
                if pause > _LOGGED_PAUSE and now() > self._warned_at + WARNING_INTERVAL:
                    self._warned_at = now()
                    logger.warning("the wait for %s failed, and continues: %s", requests.what, error)
            await sleep(pause)

    async def _await_grant(self, requests: GrantRequests, call: WaitCall) -> Grant:
        """Makes one call. Its request outlasts a cancellation, since only the response has a grant's token."""
        wait_id = call.wait_id
        request = asyncio.create_task(requests.request_grant(call))
        try:
            await asyncio.wait([request])
        except asyncio.CancelledError:
            self._clean_up(self._release_late_grant(request, wait_id, is_batched=self._calls.withdraw(wait_id)))
            self._canceled.append(requests.what)
            Timer(_CANCELED_QUEUED, partial(self._canceled.remove, requests.what))
            raise
        return request.result()

    async def _release_late_grant(self, request: asyncio.Task[Grant], wait_id: str, *, is_batched: bool) -> None:
        """Ends a canceled caller's request, and releases the grant that its response may have."""
        with suppress(TimeoutError, HedgerowError):  # no grant, or one that ends with its lease
            if is_batched:  # CancelWait does not reach a batch, but no acquisition waits there
                with suppress(HedgerowError):  # the client closes
                    async with interrupted_by(self._stopped):
                        await asyncio.wait([request])
                grant = await result_within(request, CANCELED_OPEN)
            else:
                grant = await cancel_wait(self._calls, wait_id, request)
            await grant.release(RESPONSE_TIMEOUT)

    async def _confirm(self, requests: GrantRequests, claim: Claim) -> Claim:
        """Returns the claim when its work may start. Otherwise releases it."""
        self._held[claim] = requests.fence_name
        if self._stopped.is_set():  # `close` has missed this claim
            claim.lose(CLIENT_CLOSED)
        try:
            await claim.confirm()
        except HedgerowError:
            await self.release(claim)
            raise
        except asyncio.CancelledError:  # the caller does not wait, since a silent node would delay it
            self._canceled.append(requests.what)
            self._clean_up(self.release(claim)).add_done_callback(lambda _: self._canceled.remove(requests.what))
            raise
        return claim


async def _release_unknown(requests: PermitRequests, hold: str) -> None:
    with suppress(HedgerowError):  # such a permit expires
        await requests.release(hold, CANCELED_OPEN)


def _wait_timeout_error(what: str, seconds: float) -> HedgerowError:
    return HedgerowError("timeout", f"{what} was not free within {seconds} s: try again, or raise the timeout")
