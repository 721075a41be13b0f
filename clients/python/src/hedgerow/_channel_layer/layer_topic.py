"""The one topic that connects the layers of an application's processes."""

import asyncio
import contextvars
import math
import secrets
from functools import cached_property

from .._async_cluster import AsyncCluster
from .._errors import HedgerowError, closed_error
from .._log import WARNING_INTERVAL, logger
from .._runtime.clock import now
from .._runtime.timers import sleep, wait_all
from .mailboxes import Mailboxes
from .parts import Assembler, Command, read_part, split_message

_BYTES_PER_SECOND = 8 * 1024 * 1024
"""Topics have no back-pressure. At this pace, a receiver that stalls for 0.5 s still fits its buffer of 4 MiB."""
_BURST_SECONDS = 0.03
"""The sender may be this far ahead of its pace, so small messages never wait for a timer."""
_MAX_UNSENT_BYTES = 32 * 1024 * 1024
_START_SECONDS = 3
"""The first consumers wait this long for the subscription. Daphne ends a WebSocket's handshake after 5 seconds."""
_RETRY_SECONDS = 1
_SWEEP_SECONDS = 10
_LOSS_NOTICE = b"lost"
"""The message by which a process tells the others that it has failed to publish."""
_FOREIGN_GAP_SECONDS = 5
"""Minimum time between the gaps that other processes cause. After an outage, each of hundreds may send a notice."""


class LayerTopic:
    """Publishes this process's calls in their order, and applies those of other processes. It belongs to one loop."""

    def __init__(self, cluster: AsyncCluster, topic: str, mailboxes: Mailboxes) -> None:
        self._cluster = cluster
        self._topic = topic
        self._mailboxes = mailboxes
        self._assembler = Assembler(lambda command: self._report_gap("a large message is incomplete", command))
        self._tasks: list[asyncio.Task[None]] = []
        self._attempt: asyncio.Future[HedgerowError | None] | None = None
        """The outcome of the present attempt to subscribe. None in a process without consumers, which only sends."""
        self._start_deadline = 0.0
        self._owes_gap = False
        """Whether consumers have run without a subscription."""
        self._owes_loss_notice = False
        self._notifying: asyncio.Task[None] | None = None
        self._foreign_gap_cause: str | None = None
        """The cause of a gap that another process has caused, and that the consumers have not got yet."""
        self._reporting: asyncio.Task[None] | None = None
        self._publish_lock = asyncio.Lock()
        """Keeps a small message from overtaking the parts of a large one."""
        self._unsent_bytes = 0
        self._paced_until = 0.0
        """The time at which the pace would have sent all bytes so far."""
        self._warned_at: dict[str, float] = {}

    @cached_property
    def _sender(self) -> str:
        """Chosen at its first use, since forked workers would share an id of the constructor."""
        return secrets.token_hex(8)

    async def listen(self) -> None:
        """Subscribes at the first call, and waits briefly for a node's confirmation."""
        if self._attempt is None:
            self._attempt = asyncio.get_running_loop().create_future()
            self._start_deadline = now() + _START_SECONDS
            # In an empty context, the tasks keep nothing of the first request alive.
            for work in (self._follow(), self._sweep()):
                self._tasks.append(asyncio.create_task(work, context=contextvars.Context()))
        if not self._attempt.done():
            await wait_all([self._attempt], max(0, self._start_deadline - now()))
            self._owes_gap |= not self._attempt.done()

    async def publish(self, command: Command, body: bytes) -> None:
        self._unsent_bytes += len(body)
        try:
            if self._unsent_bytes > _MAX_UNSENT_BYTES:
                raise _backlog_error(f"{_MAX_UNSENT_BYTES} bytes of messages are waiting")
            await self._publish_parts(split_message(self._sender, command, body))
        except HedgerowError as error:
            self._warn("a publish has failed, so other processes may miss messages", error)
            self._owes_loss_notice = True
            if self._notifying is None or self._notifying.done():
                self._notifying = asyncio.create_task(self._send_loss_notices(), context=contextvars.Context())
            raise
        finally:
            self._unsent_bytes -= len(body)

    async def close(self) -> None:
        if self._notifying is not None:
            await wait_all([self._notifying], 2 * _RETRY_SECONDS)
            self._notifying.cancel()
        if self._reporting is not None:
            self._reporting.cancel()
        for task in self._tasks:
            task.cancel()
        if self._attempt is not None and not self._attempt.done():
            self._attempt.set_result(closed_error())
        await self._cluster.close()

    async def _publish_parts(self, parts: list[bytes]) -> None:
        attempt, deadline = self._attempt, now() + self._cluster._calls.timeout
        async with self._publish_lock:
            # A reply to this message must not arrive before this process listens.
            if attempt is not None and (error := await asyncio.shield(attempt)) is not None:
                raise error.copy()
            for part in parts[:-1]:
                await self._keep_pace(len(part))
                await self._cluster.publish(self._topic, part, timeout=_seconds_until(deadline))
            await self._keep_pace(len(parts[-1]))
        # The client queues this part before the next caller runs. So concurrent calls share a request, in their order.
        await self._cluster.publish(self._topic, parts[-1], timeout=_seconds_until(deadline))

    async def _send_loss_notices(self) -> None:
        """Retries until a node has the notice. The failures of one second share it, since it may reload browsers."""
        while self._owes_loss_notice:
            await sleep(_RETRY_SECONDS)
            self._owes_loss_notice = False
            try:
                await self._cluster.publish(self._topic, _LOSS_NOTICE)
            except HedgerowError as error:
                self._warn("cannot notify other processes of their gap: trying again", error)
                self._owes_loss_notice = True

    async def _keep_pace(self, size: int) -> None:
        if (pause := self._paced_until - now() - _BURST_SECONDS) > 0:
            await sleep(pause)
        self._paced_until = max(self._paced_until, now()) + size / _BYTES_PER_SECOND

    async def _follow(self) -> None:
        """It also retries after a refusal, since a token may get its right later."""
        assert self._attempt is not None
        while True:
            try:
                await self._read(self._attempt)
            except Exception as error:  # a token function may raise any error
                self._warn("cannot subscribe: trying again", error)
                if not self._attempt.done():
                    failure = error if isinstance(error, HedgerowError) else HedgerowError("internal", repr(error))
                    self._attempt.set_result(failure)
            self._attempt, self._owes_gap = asyncio.get_running_loop().create_future(), True
            self._assembler.clear()
            await sleep(_RETRY_SECONDS)

    async def _read(self, attempt: asyncio.Future[HedgerowError | None]) -> None:
        async with self._cluster.subscribe(self._topic) as messages:
            attempt.set_result(None)
            if self._owes_gap:
                self._report_gap("the subscription began late")
            async for message in messages:
                if message.gap:
                    self._assembler.clear()
                    self._report_gap("the subscription was interrupted or too slow")
                else:
                    self._receive(message.data)

    def _receive(self, data: bytes) -> None:
        if data == _LOSS_NOTICE:
            self._add_foreign_gap("a process has failed to publish")
            return
        if (part := read_part(data)) is None:
            self._add_foreign_gap("a message has an unknown format (update this client, or choose another prefix)")
            return
        is_wanted = self._mailboxes.has_recipient(part.command) or self._assembler.is_joining(part.sender)
        if is_wanted and part.sender != self._sender and (body := self._assembler.add(part)) is not None:
            self._mailboxes.apply(part.command, body)

    def _add_foreign_gap(self, cause: str) -> None:
        self._foreign_gap_cause = cause
        if self._reporting is None or self._reporting.done():
            self._reporting = asyncio.create_task(self._report_foreign_gaps())

    async def _report_foreign_gaps(self) -> None:
        """Reports the first gap at once. All that arrive during the following pause become one gap at its end."""
        while (cause := self._foreign_gap_cause) is not None:
            self._foreign_gap_cause = None
            self._report_gap(cause)
            await sleep(_FOREIGN_GAP_SECONDS)

    async def _sweep(self) -> None:
        while True:
            await sleep(_SWEEP_SECONDS)
            self._assembler.drop_stale()
            self._mailboxes.remove_abandoned()

    def _report_gap(self, cause: str, lost: Command | None = None) -> None:
        self._warn(f"a gap, since {cause}", "consumers may have missed messages")
        self._mailboxes.deliver_gap(lost)

    def _warn(self, problem: str, detail: object) -> None:
        if now() - self._warned_at.get(problem, -math.inf) >= WARNING_INTERVAL:
            self._warned_at[problem] = now()
            logger.warning("channel layer of %s: %s: %s", self._topic, problem, detail)


def _seconds_until(deadline: float) -> float:
    if (seconds := deadline - now()) <= 0:
        raise _backlog_error("the message was not sent in time")
    return seconds


def _backlog_error(problem: str) -> HedgerowError:
    return HedgerowError("overloaded", f"{problem}: see `hedgerow doctor`, or send less at once")
