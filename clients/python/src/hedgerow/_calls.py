"""Retries and failover for calls and streams."""

import asyncio
import math
import weakref
from collections.abc import AsyncGenerator, AsyncIterator, Awaitable, Callable, Sequence
from contextlib import aclosing
from typing import Any, Protocol, cast

from protobuf.wkt import Timestamp

from ._arguments import Seconds, seconds_of
from ._block_meter import BlockMeter
from ._claim import logger
from ._clock import backoff, now
from ._connection import Connection, Method
from ._errors import (
    HedgerowError,
    Idempotency,
    closed_error,
    error_after_unknown_outcome,
    is_outcome_unknown,
    is_permanent_refusal,
    is_transient,
    may_repeat,
)
from ._gen.hedgerow.v1 import hedgerow_pb as pb
from ._log_time import LogTime
from ._loop_thread import enter_loop, is_eager
from ._older import uncomparable_version_error
from ._queued_call import grace_of
from ._service import Request, Response, Service
from ._signal import Signal, interrupted_by
from ._timers import sleep

FIRST_PAUSE, LONGEST_PAUSE = 0.05, 1
"""Seconds between two attempts. The first pause hides a short fault, and the longest spares a node that recovers."""
_MIN_ATTEMPT = 1
"""Minimum seconds for an attempt that a retry can follow. A busy node may need that long."""
_MIN_RETRY = 0.05
"""Minimum seconds for a retry. A shorter retry would time out, and skip a working node."""
_DRAIN_TIMEOUT = 2
"""Seconds that `close` waits for calls in progress."""
_MAX_EAGER_ATTEMPT = 1.75
"""Maximum timeout of an attempt on the caller's thread. Ctrl-C and `close` cannot interrupt it, and wait up to 2 s."""
_MAX_WRITE_ATTEMPT = 15
"""Maximum seconds of a write's attempt, with several addresses. Later attempts must fit before its `valid_until`."""
_MAX_EXPIRED_WRITES = 3
"""Maximum `expired` errors of one write. It gets a new `valid_until` only if all its attempts had no effect."""
_WRITES = (pb.PutRequest, pb.TransactRequest, pb.DeleteRequest, pb.PurgeRequest)
_MIN_REOPEN_DELAY = 0.05
_MAX_UNAUTHENTICATED_REOPENS = 3
"""Maximum consecutive reopens after `unauthenticated`. A node ends the streams of a token that was replaced, and
each new stream reads the current token. An idle stream may be valid, and yet have no response."""
_MAX_TIMEOUT = 24 * 86_400


class StreamReader(Protocol):
    async def _close_stream(self) -> None: ...


class Calls:
    """All calls of a client. They share one current address."""

    def __init__(self, connections: Sequence[Connection], timeout: Seconds) -> None:
        self.timeout = seconds_of("timeout", timeout, maximum=_MAX_TIMEOUT)
        self.closed = Signal()
        self.blocks = BlockMeter()
        self.watches = weakref.WeakSet[StreamReader]()
        """Open watches. `close` must end them, since a watch notices `closed` only during a read."""
        self._connections = connections
        self._current = 0
        self._is_limit_logged = False
        """Whether an `overloaded` was logged since a watch last opened. So many refused watches share one warning."""
        self._log_time = LogTime()
        self._in_progress: set[object] = set()

    async def call(
        self,
        method: Method[Request, Awaitable[Response]],
        request: Request,
        idempotency: Idempotency,
        timeout: Seconds | None = None,
    ) -> Response:
        """Repeats the call until its timeout, where that is safe."""
        seconds = self.timeout_of(timeout)
        if idempotency == "at_most_once":
            await enter_loop()  # its only attempt may be long
        self._in_progress.add(call := object())
        try:
            self.closed.raise_if_set()
            send = self._write if isinstance(request, _WRITES) else self._repeat
            return await send(method, request, idempotency, now() + seconds)
        finally:
            self._in_progress.discard(call)

    def timeout_of(self, given: Seconds | None) -> float:
        return self.timeout if given is None else seconds_of("timeout", given, maximum=_MAX_TIMEOUT)

    async def attempt(self, method: Method[Request, Awaitable[Response]], request: Request, timeout: float) -> Response:
        """Calls the current address once. Fails over to the next address after a transient error."""
        index, sent_at = self._current, now()
        if is_eager():
            timeout = min(timeout, _MAX_EAGER_ATTEMPT)
        elif not self.closed.is_aborted:
            self.blocks.watch(sent_at + timeout)
        try:
            return await self._connections[index].call(method, request, timeout, self.closed)
        except HedgerowError as error:
            if is_transient(error):
                self._fail_over(index)
            address = self._connections[index].address
            if unsupported := uncomparable_version_error(address, error, _conditions_of(request).values()):
                raise unsupported from None
            if error.code == "timeout":
                problem, due_at = f"the call to {address} has timed out", sent_at + timeout + grace_of(timeout)
                if blocked := self.blocks.timeout_error(sent_at, due_at, problem):
                    raise blocked from None
            raise

    def withdraw(self, wait_id: str) -> bool:
        """Whether the acquisition is in a queue or batch, where CancelWait cannot reach it. It is sent no further."""
        return any(connection.withdraw(wait_id) for connection in self._connections)

    async def resume(
        self,
        method: Method[Request, AsyncIterator[Response]],
        request: Callable[[], Request],
        *,
        is_established: bool,
        responds_immediately: bool = False,
        error_of: Callable[[Response], HedgerowError | None] = lambda _: None,
    ) -> AsyncGenerator[Response | HedgerowError, None]:
        """Yields a stream's responses, and its error when it breaks. The next stream then opens with a new request."""
        give_up_at = math.inf if is_established else now() + self.timeout
        failures, refusals = 0, 0
        while True:
            index, has_responded = self._current, False
            first_timeout = (
                self.attempt_timeout(self.timeout) if responds_immediately and give_up_at < math.inf else None
            )
            try:
                async with aclosing(self._connections[index].stream(method, request(), first_timeout)) as responses:
                    async for response in responses:
                        give_up_at, failures, refusals = math.inf, 0, 0
                        if not has_responded:
                            has_responded, self._is_limit_logged = True, False
                        yield response
                        if failure := error_of(response):
                            raise failure
            except HedgerowError as error:
                pause = self.retry_delay(error, failures)
                if error.code == "overloaded":
                    give_up_at = math.inf  # the address is right
                    if not self._is_limit_logged:
                        self._is_limit_logged = True
                        logger.warning("%s has refused a watch: %s", self._connections[index].address, error)
                if error.code == "unauthenticated" and refusals < _MAX_UNAUTHENTICATED_REOPENS:
                    refusals += 1
                elif not is_transient(error) or (pause > 0 and now() + pause >= give_up_at):
                    raise
                else:
                    self._fail_over(index)
                    failures += 1
                yield error
                await sleep(max(_MIN_REOPEN_DELAY, pause))

    def attempt_timeout(self, remaining: float, wait: float = 0) -> float:
        """Seconds for an attempt that may be repeated. A paused node must not use up the remaining time."""
        return remaining if len(self._connections) == 1 else min(remaining, max(remaining / 2, wait + _MIN_ATTEMPT))

    def retry_delay(self, error: HedgerowError, earlier_failures: int) -> float:
        """Seconds before the next attempt. The first round over the addresses has no back-off."""
        backoff_step = earlier_failures + 1 - len(self._connections)
        return max(error.retry_delay, 0 if backoff_step < 0 else backoff(backoff_step, FIRST_PAUSE, LONGEST_PAUSE))

    async def close(self) -> None:
        deadline = now() + _DRAIN_TIMEOUT
        while self._in_progress and now() < deadline:
            await sleep(0.01)
        self.closed.abort(closed_error())
        self.blocks.stop()
        await asyncio.gather(*(watch._close_stream() for watch in self.watches))
        for connection in self._connections:
            await connection.close()

    async def _write(
        self, method: Method[Request, Awaitable[Response]], request: Request, idempotency: Idempotency, deadline: float
    ) -> Response:
        """Sends a write with the same `valid_until` for all its attempts."""
        rounds = 0
        while True:
            rounds += 1
            cast(Any, request).valid_until = self._log_time.valid_until() or await self._fetch_valid_until(deadline)
            try:
                response = await self._repeat(method, request, idempotency, deadline)
            except HedgerowError as error:
                # After an attempt with an unknown outcome the error is `outcome_unknown`.
                if error.code != "expired" or rounds == _MAX_EXPIRED_WRITES:
                    raise
                self._log_time.forget()
            else:
                self._log_time.update(cast(Any, response).timestamp)
                return response

    async def _fetch_valid_until(self, deadline: float) -> Timestamp | None:
        """Reads the log's time. Returns None if the node reports none, as older releases do."""
        try:
            status = await self._repeat(Service.status, pb.StatusRequest(ask_log_time=True), "read", deadline)
            self._log_time.update(status.log_time)
        except HedgerowError as error:
            # A proxy may allow only writes. After a permanent error, the write reports its own.
            if is_transient(error):
                raise
        return self._log_time.valid_until()

    async def _repeat(
        self, method: Method[Request, Awaitable[Response]], request: Request, idempotency: Idempotency, deadline: float
    ) -> Response:
        had_unknown_outcome, failures = False, 0
        while True:
            timeout = max(0.001, deadline - now())
            if idempotency != "at_most_once":
                timeout = self.attempt_timeout(timeout)
                if len(self._connections) > 1 and isinstance(request, _WRITES):
                    timeout = min(timeout, _MAX_WRITE_ATTEMPT)
            try:
                return await self.attempt(method, request, timeout)
            except HedgerowError as error:
                pause = self.retry_delay(error, failures)
                # An attempt with almost no time would only replace this error by a timeout.
                if not may_repeat(error, idempotency) or now() + pause + max(_MIN_RETRY, min(pause, 0.25)) >= deadline:
                    is_conclusive = is_outcome_unknown(error) or is_permanent_refusal(error, _conditions_of(request))
                    if had_unknown_outcome and not is_conclusive:
                        raise error_after_unknown_outcome(error) from error
                    raise
                had_unknown_outcome |= idempotency == "idempotent" and is_outcome_unknown(error)
            failures += 1
            await enter_loop()
            async with interrupted_by(self.closed):
                await sleep(pause)

    def _fail_over(self, index: int) -> None:
        if self._current == index:
            self._current = (index + 1) % len(self._connections)


def _conditions_of(request: object) -> dict[str, str]:
    """Returns the version that a write expects for each key."""
    if isinstance(request, pb.TransactRequest):
        return {each.key: each.version for each in request.conditions}
    if isinstance(request, pb.PutRequest | pb.DeleteRequest | pb.PurgeRequest) and request.has_field("if_version"):
        return {request.key: request.if_version}
    return {}
