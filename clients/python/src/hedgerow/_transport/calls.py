"""Repeats failed calls, and moves to the next address."""

import asyncio
import contextvars
import math
from collections.abc import Awaitable, Coroutine, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Any, cast

from protobuf.wkt import Timestamp

from .._arguments import Seconds, seconds_of
from .._errors import HedgerowError, closed_error
from .._gen.hedgerow.v1 import hedgerow_pb as pb
from .._runtime.clock import backoff, now
from .._runtime.loop_thread import LoopThread
from .._runtime.per_loop import PerLoop
from .._runtime.program_waits import ProgramWaits
from .._runtime.signal import Signal, interrupted_by
from .._runtime.timers import sleep
from .block_meter import BlockMeter
from .connection import Connection, Method
from .duplicated_attempts import DuplicatedAttempts
from .log_time import LogTime
from .retry_rules import (
    Idempotency,
    error_after_unknown_outcome,
    had_no_effect,
    is_outcome_unknown,
    is_permanent_refusal,
    is_recorded_rejection,
    is_transient,
    may_repeat,
)
from .service import Service
from .waiting_call import grace_of
from .watch_starts import WatchStarts
from .wire_errors import not_sent_error

_DEFAULT_TIMEOUT = 10
"""Default seconds of a client's `timeout`."""
FIRST_PAUSE, LONGEST_PAUSE = 0.05, 1
"""Seconds between two attempts. The first pause hides a short fault, and the longest spares a node that recovers."""
_MIN_ATTEMPT = 1
"""Minimum seconds for an attempt that a retry can follow. A busy node may need that long."""
_MIN_RETRY = 0.05
"""Minimum seconds for a retry. A shorter retry would time out, and skip a working node."""
_MIN_RETRY_AFTER_PAUSE = 0.25
"""Seconds. A retry gets at least as much time as the pause before it, up to this limit."""
_DRAIN_TIMEOUT = 2
"""Seconds that `close` waits for calls in progress. A healthy node responds, and a silent one delays it little."""
_MAX_BLOCKING_ATTEMPT = 1.75
"""Maximum timeout of an attempt on the caller's thread. Ctrl-C and `close` cannot interrupt it, and wait up to 2 s."""
_MAX_WRITE_ATTEMPT = 15
"""Maximum seconds of a write's attempt, with several addresses. Later attempts must fit before its `valid_until`."""
_MAX_EXPIRED_WRITES = 3
"""Maximum `expired` errors of one write. It gets a new `valid_until` only if all its attempts had no effect."""
_WRITES = (pb.PutRequest, pb.TransactRequest, pb.DeleteRequest, pb.PurgeRequest)
_EXPIRING = (*_WRITES, pb.EraseActorRequest)
"""Requests with a `valid_until`."""
_CLAIM_REQUESTS = (pb.AcquireLockRequest, pb.AcquireSemaphoreRequest, pb.AcquireRunRequest, pb.RenewRunRequest)
"""A second acquisition could get a second grant, and renewals overlap by their own rules."""
_ORDER_DEPENDENT = (pb.PauseScheduleRequest, pb.ResumeScheduleRequest)
"""A duplicate could outlast its call, and undo the caller's next change. So a slow attempt ends, and is retried."""
_NEVER_DUPLICATED = frozenset(
    (*_CLAIM_REQUESTS, *_ORDER_DEPENDENT, pb.AwaitRunsRequest, pb.RenewRunsRequest, pb.EraseActorRequest)
)
MAX_DURATION = 24 * 86_400
"""Maximum seconds of a timeout, wait or lease. A node's timers count milliseconds in 31 bits."""
CLOSE_POLL = 0.01
"""Seconds between two checks of a closing client. It polls, so the end of each call or claim needs no notification."""


@dataclass(eq=False, slots=True)
class _Call[Request, Response]:
    """One call, across its attempts."""

    method: Method[Request, Awaitable[Response]]
    request: Request
    idempotency: Idempotency
    deadline: float
    is_write: bool = False
    wait: float = 0
    """Seconds for which a healthy node may hold the request."""
    needs_valid_until: bool = False
    """True before a write's first attempt, and after `expired`. All other attempts keep the time of the first."""
    pause: float | None = None
    """Seconds before the next attempt. None if no failure precedes it."""
    failures: int = 0
    expirations: int = 0
    had_unknown_outcome: bool = False
    has_one_duplicate: bool = False
    """Whether the call has an id, and so gets one duplicate with any number of addresses."""
    connection: Connection | None = None
    """The address of the attempt that may get a duplicate."""

    def set_valid_until(self, time: Timestamp | None) -> None:
        cast(Any, self.request).valid_until = time
        self.needs_valid_until = False

    def duplicate_time(self, time: float) -> float:
        """Time of the duplicate after a request of this time. Infinite if no time is left for a duplicate."""
        if self.has_one_duplicate and self.had_unknown_outcome:
            return math.inf
        time += min(share_of(self.deadline - time, self.wait), _MAX_WRITE_ATTEMPT if self.is_write else math.inf)
        return time if time + _MIN_RETRY < self.deadline else math.inf


class Calls:
    """All calls of a client. They share one current address."""

    def __init__(self, connections: Sequence[Connection], timeout: Seconds | None) -> None:
        self.timeout = seconds_of("timeout", _DEFAULT_TIMEOUT if timeout is None else timeout, maximum=MAX_DURATION)
        self.has_default_timeout = timeout is None
        self.closing = Signal()
        """Set before `close` waits for the calls in progress. Its listeners may start last calls."""
        self.closed = Signal()
        self.waits = ProgramWaits()
        self.blocks = BlockMeter()
        self.watch_starts = WatchStarts()
        self.connection = connections[0]
        """The current address."""
        self.in_progress: set[object] = set()
        """The calls for which `close` waits."""
        self.connections = connections
        for connection in connections:
            # A request that arrives while the node closes its port is reset, and its outcome is unknown.
            connection.on_stopping = partial(self.fail_over, connection)
        self._log_time = LogTime()
        self._duplicated = PerLoop(
            lambda: DuplicatedAttempts[_Call[Any, Any]](self._start_duplicate, _Call.duplicate_time, _MIN_ATTEMPT)
        )
        self._tasks: set[asyncio.Task[None]] = set()

    async def call[Request, Response](
        self,
        method: Method[Request, Awaitable[Response]],
        request: Request,
        idempotency: Idempotency,
        timeout: Seconds | None = None,
        wait: float = 0,
        *,
        has_one_duplicate: bool = False,
    ) -> Response:
        """Repeats the call until its timeout, where that is safe. No node counts as silent within `wait` seconds."""
        call = self._new_call(method, request, idempotency, timeout)
        call.wait, call.has_one_duplicate = wait, has_one_duplicate
        return await self._complete(call)

    def call_blocking[Request, Response](
        self,
        method: Method[Request, Awaitable[Response]],
        request: Request,
        idempotency: Idempotency,
        timeout: Seconds | None,
        loop_thread: LoopThread,
    ) -> Response:
        """The same for a program's thread, which makes the first attempt itself. That saves two thread switches.

        The loop does all that may take long, since `close` and Ctrl-C can interrupt it there: retries, the only attempt
        of a call that is never repeated, and the read of the log's time before a write.
        """
        call = self._new_call(method, request, idempotency, timeout)
        if call.needs_valid_until and (valid_until := self._log_time.valid_until()):
            call.set_valid_until(valid_until)
        loop = loop_thread.loop_for_blocking()
        may_wait = call.needs_valid_until or (call.is_write and bool(self.watch_starts))
        if loop is None or idempotency == "at_most_once" or may_wait:
            return loop_thread.run(self._complete(call))
        self.in_progress.add(call)
        try:
            self.closed.raise_if_set()
            try:
                return self._accept(call, self._attempt_blocking(call, loop))
            except HedgerowError as error:
                if not self._plan_retry(call, error):
                    raise
            return loop_thread.run(self._complete(call))
        finally:
            self.in_progress.discard(call)

    def start_task(
        self, work: Coroutine[Any, Any, None], context: contextvars.Context | None = None
    ) -> asyncio.Task[None]:
        """Starts a task that sends requests for others. `close` ends it before the connections."""
        task = asyncio.create_task(work, context=context)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        return task

    def start_awaited_task(self, work: Coroutine[Any, Any, None]) -> asyncio.Task[None]:
        """Starts a task for which `close` waits as for a call."""
        task = self.start_task(work)
        self.in_progress.add(task)
        task.add_done_callback(self.in_progress.discard)
        return task

    def unused_copy(self) -> Calls:
        """Returns calls with the same options, and without any state."""
        connections = [connection.unused_copy() for connection in self.connections]
        return Calls(connections, None if self.has_default_timeout else self.timeout)

    def has_called(self) -> bool:
        return any(connection.has_called for connection in self.connections)

    def timeout_of(self, given: Seconds | None) -> float:
        return self.timeout if given is None else seconds_of("timeout", given, maximum=MAX_DURATION)

    async def attempt[Request, Response](
        self,
        method: Method[Request, Awaitable[Response]],
        request: Request,
        timeout: float,
        headers: Mapping[str, str] | None = None,
        is_alone: bool = False,
    ) -> Response:
        """Calls the current address once. Fails over to the next address after a transient error.

        `headers` are those of the callers for whom this task sends the request.
        """
        connection, sent_at = self.connection, now()
        if not self.closed.is_aborted:
            self.blocks.watch(sent_at + timeout)
        try:
            return await connection.call(method, request, timeout, self.closed, headers, is_alone)
        except HedgerowError as error:
            self._handle_failure(connection, error, sent_at, timeout)
            raise

    def fail_over(self, failed: Connection) -> None:
        """Moves to the next address, unless another call has done so."""
        if self.connection is failed:
            self.connection = self.connection_after(failed)

    def connection_after(self, connection: Connection) -> Connection:
        return self.connections[(self.connections.index(connection) + 1) % len(self.connections)]

    def withdraw(self, wait_id: str) -> bool:
        """Whether the acquisition is in a queue or batch, where CancelWait cannot reach it. It is sent no further."""
        return any(connection.withdraw(wait_id) for connection in self.connections)

    def attempt_timeout(self, remaining: float, wait: float = 0) -> float:
        """Seconds for an attempt that may be repeated. A paused node must not use up the remaining time."""
        return remaining if len(self.connections) == 1 else share_of(remaining, wait)

    def retry_delay(self, error: HedgerowError, earlier_failures: int) -> float:
        """Seconds before the next attempt. The first round over the addresses has no back-off."""
        backoff_step = earlier_failures + 1 - len(self.connections)
        return max(error.retry_delay, 0 if backoff_step < 0 else backoff(backoff_step, FIRST_PAUSE, LONGEST_PAUSE))

    async def close(self) -> None:
        self.closing.abort(closed_error())
        deadline = now() + _DRAIN_TIMEOUT
        while self.in_progress and now() < deadline:
            await sleep(CLOSE_POLL)
        self.closed.abort(closed_error())
        self.blocks.stop()
        await self._end_tasks()
        for connection in self.connections:
            await connection.close()

    async def _end_tasks(self) -> None:
        loop = asyncio.get_running_loop()
        if tasks := [task for task in list(self._tasks) if task.get_loop() is loop]:
            for task in tasks:
                if not task.cancelling():
                    task.cancel()
            await asyncio.wait(tasks)

    def _new_call[Request, Response](
        self,
        method: Method[Request, Awaitable[Response]],
        request: Request,
        idempotency: Idempotency,
        timeout: Seconds | None,
    ) -> _Call[Request, Response]:
        deadline, is_write = now() + self.timeout_of(timeout), isinstance(request, _WRITES)
        return _Call(method, request, idempotency, deadline, is_write, needs_valid_until=isinstance(request, _EXPIRING))

    async def _complete[Request, Response](self, call: _Call[Request, Response]) -> Response:
        """Makes the call's remaining attempts."""
        self.in_progress.add(call)
        try:
            self.closed.raise_if_set()
            if call.is_write and self.watch_starts:
                await self.watch_starts.wait_before(call.request, call.deadline)
            while True:
                if call.pause is not None:
                    async with interrupted_by(self.closed):
                        await sleep(call.pause)
                if call.needs_valid_until:
                    call.set_valid_until(self._log_time.valid_until() or await self._fetch_valid_until(call.deadline))
                try:
                    return self._accept(call, await self._duplicated_attempt(call))
                except HedgerowError as error:
                    if not self._plan_retry(call, error):
                        raise
        finally:
            self.in_progress.discard(call)

    def _duplicated_attempt[Request, Response](self, call: _Call[Request, Response]) -> Awaitable[Response]:
        """With one address a duplicate leaves when a client with several would call the next."""
        timeout = self._next_timeout(call)
        lacks_duplicates = call.idempotency == "at_most_once" or type(call.request) in _NEVER_DUPLICATED
        if not call.has_one_duplicate and (len(self.connections) > 1 or lacks_duplicates):
            return self.attempt(call.method, call.request, timeout)
        call.connection = self.connection
        duplicated = self._duplicated.of(asyncio.get_running_loop())  # the attempt checks for a fork
        if call.has_one_duplicate:
            return duplicated.run(call, self._attempt_with_id(call, timeout, duplicated), call.deadline - timeout)
        return duplicated.run(call, self.attempt(call.method, call.request, timeout), call.deadline - timeout)

    async def _attempt_with_id[Request, Response](
        self, call: _Call[Request, Response], timeout: float, duplicated: DuplicatedAttempts[_Call[Any, Any]]
    ) -> Response:
        """If the attempt or its only duplicate is refused, the other alone decides the outcome."""
        try:
            return await self.attempt(call.method, call.request, timeout)
        except HedgerowError as error:
            if not (duplicates := duplicated.duplicates_of(call)):
                raise
            duplicate: asyncio.Task[Response] = duplicates[0]
            call.had_unknown_outcome = not had_no_effect(duplicate.exception() if duplicate.done() else error)
            if duplicate.done() or call.had_unknown_outcome:
                raise
        return await duplicate

    def _start_duplicate[Request, Response](self, call: _Call[Request, Response]) -> Coroutine[Any, Any, Response]:
        """Marks the call at once, since the time of its next duplicate depends on that."""
        call.had_unknown_outcome |= call.idempotency != "read"
        return self._send_duplicate(call)

    async def _send_duplicate[Request, Response](self, call: _Call[Request, Response]) -> Response:
        if now() >= call.deadline:  # the process was blocked
            raise not_sent_error(self.connection.address)
        silent = call.connection or self.connection
        silent.reconnect()
        self.fail_over(silent)
        # The duplicate of an actor's call must not share the fate of other calls.
        return await self.attempt(call.method, call.request, self._next_timeout(call), is_alone=call.has_one_duplicate)

    def _attempt_blocking[Request, Response](
        self, call: _Call[Request, Response], loop: asyncio.AbstractEventLoop
    ) -> Response:
        connection, sent_at, timeout = self.connection, now(), min(self._next_timeout(call), _MAX_BLOCKING_ATTEMPT)
        try:
            return connection.call_blocking(call.method, call.request, timeout, loop)
        except HedgerowError as error:
            self._handle_failure(connection, error, sent_at, timeout)
            raise

    def _next_timeout(self, call: _Call[Any, Any]) -> float:
        """Seconds for the call's next attempt."""
        remaining = max(0.001, call.deadline - now())
        # An erasure waits in its key's queue. A retry would lose that position, and the next alarm would fire first.
        if call.idempotency == "at_most_once" or type(call.request) is pb.EraseActorRequest:
            return remaining
        if type(call.request) in _ORDER_DEPENDENT:
            return share_of(remaining)
        timeout = self.attempt_timeout(remaining, call.wait)
        return min(timeout, _MAX_WRITE_ATTEMPT) if call.is_write and len(self.connections) > 1 else timeout

    def _accept[Response](self, call: _Call[Any, Response], response: Response) -> Response:
        """The response of each write is a reading of the log's clock."""
        if call.is_write:
            self._log_time.update(cast(Any, response).timestamp)
        return response

    def _handle_failure(self, connection: Connection, error: HedgerowError, sent_at: float, timeout: float) -> None:
        """Fails over after an attempt's transient error. Raises another error if that names the cause better."""
        if is_transient(error):
            self.fail_over(connection)
        if error.code == "timeout":
            connection.reconnect()  # its other connections may be silent too
            problem, due_at = f"the call to {connection.address} has timed out", sent_at + timeout + grace_of(timeout)
            if blocked := self.blocks.timeout_error(sent_at, due_at, problem):
                raise blocked from None

    def _plan_retry(self, call: _Call[Any, Any], error: HedgerowError) -> bool:
        """Returns whether another attempt follows the error, and prepares the call for it.

        Raises `outcome_unknown` in place of a refusal if an earlier attempt may still take effect.
        """
        if error.code == "expired" and isinstance(call.request, _EXPIRING) and not call.had_unknown_outcome:
            return self._plan_new_valid_until(call)
        if error.code == "overloaded" and isinstance(call.request, pb.SpillAppendRequest | pb.SpillFetchRequest):
            return False  # `move_records` repeats the call
        pause = self.retry_delay(error, call.failures)
        if has_time_for_retry(pause, call.deadline) and may_repeat(error, call.idempotency):
            call.had_unknown_outcome |= call.idempotency == "idempotent" and is_outcome_unknown(error)
            call.failures, call.pause = call.failures + 1, pause
            return True
        is_conclusive = is_outcome_unknown(error) or is_permanent_refusal(error, _conditions_of(call.request))
        is_conclusive |= call.has_one_duplicate and is_recorded_rejection(error)
        if call.had_unknown_outcome and not is_conclusive:
            raise error_after_unknown_outcome(error) from error
        return False

    def _plan_new_valid_until(self, call: _Call[Any, Any]) -> bool:
        """An expired write starts again with a new reading of the log's clock, which may have jumped."""
        call.expirations += 1
        if call.expirations == _MAX_EXPIRED_WRITES:
            return False
        self._log_time.forget()
        call.needs_valid_until, call.failures, call.pause = True, 0, None
        return True

    async def _fetch_valid_until(self, deadline: float) -> Timestamp | None:
        """Reads the log's time. Returns None if the node reports none."""
        try:
            status = await self._complete(_Call(Service.status, pb.StatusRequest(ask_log_time=True), "read", deadline))
            self._log_time.update(status.log_time)
        except HedgerowError as error:
            # A proxy may allow only writes. After a permanent error, the write reports its own.
            if is_transient(error):
                raise
        return self._log_time.valid_until()


def share_of(remaining: float, wait: float = 0) -> float:
    """The part of a call's remaining seconds after which its node counts as silent."""
    return min(remaining, max(remaining / 2, wait + _MIN_ATTEMPT))


def has_time_for_retry(pause: float, deadline: float) -> bool:
    """An attempt with almost no time would only replace the last error by a timeout."""
    return now() + pause + max(_MIN_RETRY, min(pause, _MIN_RETRY_AFTER_PAUSE)) < deadline


def _conditions_of(request: object) -> dict[str, str]:
    """Returns the version that a write expects for each key."""
    if isinstance(request, pb.TransactRequest):
        return {each.key: each.version for each in request.conditions}
    if isinstance(request, pb.PutRequest | pb.DeleteRequest | pb.PurgeRequest) and request.has_field("if_version"):
        return {request.key: request.if_version}
    return {}
