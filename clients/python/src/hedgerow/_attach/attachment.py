"""The calls of one attachment: its renewals, its stream and its results."""

import asyncio
from collections.abc import AsyncGenerator, Awaitable, Callable, Coroutine, Sequence
from contextlib import aclosing, suppress
from functools import partial
from typing import Any, Protocol

from .._errors import HedgerowError
from .._gen.hedgerow.v1 import hedgerow_pb as pb
from .._runtime.clock import backoff, now
from .._runtime.fatal_error import end_process_if_failed
from .._runtime.signal import Signal
from .._runtime.timers import sleep, time_limit
from .._transport.calls import FIRST_PAUSE, LONGEST_PAUSE, Calls
from .._transport.connection import Connection
from .._transport.retry_rules import is_outcome_unknown, is_transient
from .._transport.service import Service
from .grant import Grant
from .grants import Grants
from .result_sender import ResultSender
from .worker_retries import (
    SLOW_OPENING,
    SLOW_RESULT,
    UNRENEWED_LEASES,
    WORKER_IDLE_TIMEOUT,
    AttachmentCall,
    WorkerRetries,
    slow_time,
)

ENDING_CODES = ("claim_lost", "wrong_node")
"""The node no longer knows the attachment, or another node has responded. A worker only retries the latter."""
_MIN_RENEWAL_INTERVAL = 0.01
"""Seconds. A lease that is almost over must not cause a busy loop."""


class AttachmentListener(Protocol):
    """The process, which outlasts its attachments."""

    def roles(self) -> pb.ProcessRoles: ...
    def task_failures(self) -> pb.TaskFailures: ...
    def earlier_handlers(self, attachment: Attachment) -> dict[str, int]: ...
    def on_grants(self, gained: Sequence[Grant], lost: Sequence[Grant]) -> None: ...
    def on_members(self, members: Sequence[pb.MemberStatus]) -> None: ...
    async def on_stream_open(self) -> None: ...
    def on_deliveries(self, attachment: Attachment, response: pb.WatchAttachmentResponse) -> None: ...
    def on_canceled(self, attachment: Attachment, numbers: Sequence[int]) -> None: ...
    def on_gap(self) -> None: ...
    def on_error(self, call: AttachmentCall, error: HedgerowError) -> None: ...
    def on_renewed(self, unserved: str) -> None: ...


class Attachment:
    """It runs from its creation until `ended` is set."""

    def __init__(
        self,
        calls: Calls,
        retries: WorkerRetries,
        node: pb.AttachResponse,
        listener: AttachmentListener,
    ) -> None:
        self.node = node
        self.lease = node.lease.to_seconds() if node.lease else 0.0
        self.ended = Signal()
        self.is_stream_open = False
        self.canceled: frozenset[int] = frozenset()
        """The deliveries that the newest renewal has canceled. A stream may still bring them."""
        self.grants = Grants(node, listener.on_grants, self.renew_soon, calls.blocks)
        self.results = ResultSender(
            self._send_results, partial(self._on_error, "finish"), partial(retries.is_searching, "finish")
        )
        self.calls = calls
        self._retries = retries
        retries.forget("renew", "watch", "finish")
        self._listener = listener
        self._leader = ""
        self._renewed_at = now()
        """Time at which the last successful renewal was sent."""
        self._renew_after = self.lease / 8
        self._renewed = asyncio.Event()
        self._is_renewal_due = asyncio.Event()
        self._sequence = 0
        self._stream_sequence = 0
        self._received = 0
        self._tasks: set[asyncio.Task[None]] = set()
        self._start(self._keep_renewing())
        self._start(self._keep_watching())

    @property
    def leader(self) -> str | None:
        """None also while the node is unreachable for a lease. Any thread may read it."""
        is_current = not self.ended.is_set() and now() < self._renewed_at + self.lease
        return self._leader if self._leader and is_current else None

    def renew_soon(self) -> None:
        self._is_renewal_due.set()

    def end(self, reason: HedgerowError) -> None:
        self.grants.close(reason.message)
        self.ended.abort(reason)
        self.results.close()
        for task in self._tasks:
            task.cancel()

    async def detach(self, timeout: float) -> None:
        """Stops reading the stream, sends the remaining results, and calls Detach. May raise TimeoutError."""
        async with time_limit(timeout):
            for task in self._tasks:
                task.cancel()
            await self.results.drain()
            request = pb.DetachRequest(attachment=self.node.attachment, received=self._received)
            while True:
                try:
                    await self._send_promptly(partial(self.calls.attempt, Service.detach, request, timeout))
                    return
                except HedgerowError as error:
                    if not (self.node.is_worker and self._retries.tolerates("detach", error)):
                        raise
                    if error.code == "claim_lost":  # the home has stopped meanwhile
                        return
                await sleep(backoff(0, FIRST_PAUSE, LONGEST_PAUSE))

    async def wait_stopped(self) -> None:
        """Waits for the requests that `end` has canceled."""
        await self.results.drain()
        if self._tasks:
            await asyncio.wait(self._tasks)

    def _start(self, work: Coroutine[Any, Any, None]) -> asyncio.Task[None]:
        task = asyncio.create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        task.add_done_callback(end_process_if_failed)
        return task

    async def _keep_renewing(self) -> None:
        """Starts a renewal when one is due. A slow renewal delays the next by at most a quarter of the interval."""
        called = self.calls.connection
        while True:
            if self.node.is_worker and now() >= self._renewed_at + UNRENEWED_LEASES * self.lease:
                # The home may be paused, and the other nodes then cannot say that the attachment has ended.
                problem = "no renewal has succeeded for two leases: check the nodes and the network"
                return self._on_error("renew", HedgerowError("claim_lost", problem))
            if self.node.is_worker and self._sequence > self.grants.applied:
                self._retries.leave_silent(called)
            called = self.calls.connection
            self._renewed.clear()
            self._start(self._renew())
            if await wait_for_event(self._renewed, max(self._renew_after / 4, _MIN_RENEWAL_INTERVAL)):
                delay = self._renewed_at + self._renew_after - now()
                await wait_for_event(self._is_renewal_due, max(delay, _MIN_RENEWAL_INTERVAL))

    async def _renew(self) -> None:
        self._is_renewal_due.clear()
        self._sequence += 1
        request = pb.RenewAttachmentRequest(
            attachment=self.node.attachment,
            sequence=self._sequence,
            applied=self.grants.applied,
            in_use=self.grants.in_use(),
            roles=self._listener.roles(),
            task_failures=self._listener.task_failures(),
            earlier_handlers=self._listener.earlier_handlers(self),
        )
        sent_at = now()
        try:
            response = await self.calls.attempt(Service.renew_attachment, request, self.lease / 2)
        except HedgerowError as error:
            # A later renewal has overtaken this one: at the node for `conflict`, else on the way back.
            is_outdated = error.code == "conflict" or request.sequence <= self.grants.applied
            if not is_outdated or (error.code in ENDING_CODES and not self.node.is_worker):
                self.renew_soon()
                self._on_error("renew", error)
                if self._retries.is_searching("renew"):
                    self._start(self._renew_after_pause(request.sequence))
            return
        if request.sequence > self.grants.applied:  # the extended grant does not cover these deliveries
            self.canceled = frozenset(response.canceled)
            self._listener.on_canceled(self, response.canceled)
        if self.grants.apply(request.sequence, sent_at, response):
            self._leader, self._renewed_at = response.leader, sent_at
            if response.renew_after is not None:
                self._renew_after = response.renew_after.to_seconds()
            self._renewed.set()
            self._retries.forget("renew")
            self._listener.on_renewed(response.unserved or "")

    async def _renew_after_pause(self, failed_sequence: int) -> None:
        await sleep(FIRST_PAUSE)
        if self._sequence == failed_sequence and not self.ended.is_set():
            await self._renew()

    async def _keep_watching(self) -> None:
        await self._renewed.wait()  # the node must know the roles
        failures = unopened = 0
        while True:
            heard_at, connection = now(), self.calls.connection
            try:
                async with aclosing(self._watch(connection, unopened)) as stream:
                    async for response in stream:
                        heard_at = now()
                        if response.members:
                            self._listener.on_members(response.members)
                        if self.is_stream_open:
                            failures = 0
                        else:
                            self._retries.forget("attach", "watch")
                            await self._listener.on_stream_open()
                            self.is_stream_open = True
                        self._accept(response)
            except HedgerowError as error:
                if is_transient(error):
                    self.calls.fail_over(connection)
                is_cut = is_outcome_unknown(error)
                cause = self._blocked_error(error, heard_at, "the stream has ended") if is_cut else error
                self._on_error("watch", cause)
            finally:
                unopened += 1
                if self.is_stream_open:
                    self.is_stream_open, unopened = False, 0
                    self._listener.on_gap()
            if self._retries.is_searching("watch"):
                failures = 0
            await sleep(backoff(failures, FIRST_PAUSE, LONGEST_PAUSE))
            failures += 1

    async def _watch(self, connection: Connection, unopened: int) -> AsyncGenerator[pb.WatchAttachmentResponse]:
        """Yields the responses of one stream. Raises when it ends. `unopened` counts the failed openings before it."""
        # A later stream replaces an earlier one, so a worker ends a slow opening instead of waiting beside it.
        opening_time = min(slow_time(SLOW_OPENING, unopened), WORKER_IDLE_TIMEOUT)
        first, idle = (opening_time, WORKER_IDLE_TIMEOUT) if self.node.is_worker else (self.lease, self.lease)
        request = self._next_watch_request()
        async with aclosing(connection.stream(Service.watch_attachment, request, first, idle)) as stream:
            async for response in stream:
                yield response

    def _next_watch_request(self) -> pb.WatchAttachmentRequest:
        self._stream_sequence += 1
        return pb.WatchAttachmentRequest(
            attachment=self.node.attachment, received=self._received, sequence=self._stream_sequence
        )

    def _accept(self, response: pb.WatchAttachmentResponse) -> None:
        if response.renew_now:
            self.renew_soon()
        if response.gap:
            self._listener.on_gap()
        if response.deliveries:
            self._received = response.deliveries[-1].number
        self._listener.on_deliveries(self, response)

    async def _send_results(self, results: list[pb.DeliveryResult]) -> None:
        request = pb.FinishDeliveriesRequest(attachment=self.node.attachment, results=results)
        await self._send_promptly(partial(self.calls.attempt, Service.finish_deliveries, request, self.lease / 2))
        self._retries.forget("finish")

    async def _send_promptly(self, send: Callable[[], Awaitable[object]]) -> None:
        """Makes a call for which keys wait. A worker sends it again beside a slow one."""
        await (self._retries.race(SLOW_RESULT, send) if self.node.is_worker else send())

    def _blocked_error(self, error: HedgerowError, since: float, problem: str) -> HedgerowError:
        """Replaces an error whose cause is that this process was blocked."""
        return self.calls.blocks.blocked_error(since, error.code, problem, minimum=self.lease / 4) or error

    def _on_error(self, call: AttachmentCall, error: HedgerowError) -> None:
        if error.code == "claim_lost":
            self.end(self._blocked_error(error, self._renewed_at, "the attachment has ended"))
        elif error.code in ENDING_CODES and not self.node.is_worker:
            self.end(error)
        else:
            self._listener.on_error(call, error)


async def wait_for_event(event: asyncio.Event, timeout: float) -> bool:
    """Returns whether the event is set."""
    with suppress(TimeoutError):
        async with time_limit(timeout):
            await event.wait()
    return event.is_set()
