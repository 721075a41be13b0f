"""The calls of one spill store, which both forms of the client share."""

from collections.abc import Awaitable, Callable
from contextlib import nullcontext, suppress
from datetime import timedelta

from protobuf.wkt import Duration

from .._arguments import Seconds, check_text, check_type, seconds_of
from .._batches.byte_batch import invalid_response_error
from .._errors import HedgerowError
from .._gen.hedgerow.v1 import hedgerow_pb as pb
from .._runtime.fork import ForkGuard
from .._runtime.signal import Signal, interrupted_by
from .._runtime.timers import sleep
from .._transport.calls import Calls
from .._transport.connection import Method
from .._transport.service import Service
from .types import SpillLimits, SpillStats, Tier, TierStats

_HANDLE_PREFIX = "hedgerow-spill:"
_RECORDS_TIMEOUT = 30
"""Replaces the client's default timeout for a call with records, since a node waits 10 s for a silent host."""
_MAX_KEEP_ALIVE_INTERVAL = 10
"""Maximum seconds between two calls of an open writer or a running iteration."""
_MIN_EXPIRY, _MAX_EXPIRY = 0.1, 86_400


class RemoteStore:
    """A store by its handle, which any node accepts."""

    def __init__(self, calls: Calls, status: pb.SpillStatus | None) -> None:
        if status is None or not status.handle:
            raise invalid_response_error("no spill store")
        self.calls = calls
        self.name, self.handle, self.max_record_bytes = status.name, status.handle, status.max_record_bytes
        expiry = _limits_of(status).expiry.total_seconds()
        self.keep_alive_interval = min(_MAX_KEEP_ALIVE_INTERVAL, expiry / 3) or _MAX_KEEP_ALIVE_INTERVAL
        self.flushes: dict[Callable[[], Awaitable[None]], None] = {}
        """The `flush_for_read` of each open writer, oldest first."""
        self.closed = Signal()
        self.is_freed = False
        self.fork_guard = ForkGuard.of_this_process()

    def closed_error(self) -> HedgerowError:
        return HedgerowError("not_found", f"the spill store {self.name!r} is closed: open a new one with spill()")

    async def flush_writers(self, *, may_fail: bool = False) -> None:
        """A writer that fails keeps its records, and its next call tries again."""
        for flush in list(self.flushes):
            if flush in self.flushes:
                with suppress(HedgerowError) if may_fail else nullcontext():
                    await flush()
        self.closed.raise_if_set()

    async def move_records[Request, Response](
        self, method: Method[Request, Awaitable[Response]], request: Request
    ) -> Response:
        """Makes a call that appends or fetches records, and waits for an overloaded node without a limit."""
        timeout, refusals = _RECORDS_TIMEOUT if self.calls.has_default_timeout else None, 0
        while True:
            try:
                return await self.calls.call(method, request, "read", timeout)
            except HedgerowError as error:
                if error.code != "overloaded":
                    raise
                pause, refusals = self.calls.retry_delay(error, refusals), refusals + 1
            # A refused call does not delay the store's expiry. The next one reports any lasting error.
            with suppress(HedgerowError):
                await self.find()
            async with interrupted_by(self.closed), interrupted_by(self.calls.closed):
                await sleep(pause)

    async def find(self, timeout: Seconds | None = None) -> pb.SpillStatus:
        response = await self.calls.call(Service.spill_find, pb.SpillFindRequest(store=self.handle), "read", timeout)
        if response.store is None:
            raise invalid_response_error("no spill store")
        return response.store

    async def stats(self, timeout: Seconds | None) -> SpillStats:
        timeout = self.calls.timeout_of(timeout)
        await self.flush_writers(may_fail=True)
        return _stats_of(await self.find(timeout))

    async def close(self) -> None:
        self.fork_guard.check()
        self.closed.abort(self.closed_error())
        if not self.is_freed:
            await self.calls.call(Service.spill_free, pb.SpillFreeRequest(handle=self.handle), "read", None)
            self.is_freed = True


async def open_store(
    calls: Calls,
    name: str,
    memory_bytes: int | None,
    disk_bytes: int | None,
    expiry: Seconds | None,
    timeout: Seconds | None,
) -> RemoteStore:
    check_text(name=name)
    if name.startswith(_HANDLE_PREFIX):
        raise HedgerowError("invalid_argument", "name is the handle of a spill store: pass it to find_spill()")
    for option, value in ("memory_bytes", memory_bytes), ("disk_bytes", disk_bytes):
        if value is not None:
            check_index(option, value)
    limits = pb.SpillLimits(memory_bytes=memory_bytes, disk_bytes=disk_bytes)
    if expiry is not None:
        limits.expiry = Duration.from_timedelta(timedelta(0, seconds_of("expiry", expiry, _MIN_EXPIRY, _MAX_EXPIRY)))
    response = await calls.call(Service.spill_open, pb.SpillOpenRequest(name=name, limits=limits), "read", timeout)
    return RemoteStore(calls, response.store)


async def find_store(calls: Calls, name_or_handle: str, timeout: Seconds | None) -> RemoteStore:
    check_text(name_or_handle=name_or_handle)
    response = await calls.call(Service.spill_find, pb.SpillFindRequest(store=name_or_handle), "read", timeout)
    return RemoteStore(calls, response.store)


def check_index(name: str, value: int) -> None:
    """Checks a number of bytes or records. A node counts exactly up to 2**53."""
    check_type(int, **{name: value})
    if not 0 <= value < 2**53:
        raise ValueError(f"{name} is {value}: pass 0 to {2**53 - 1}")


def _limits_of(status: pb.SpillStatus) -> SpillLimits:
    limits = status.limits or pb.SpillLimits()
    return SpillLimits(limits.memory_bytes, limits.disk_bytes, (limits.expiry or Duration()).to_timedelta())


def _tier_of(tier: pb.SpillTier | None) -> TierStats:
    return TierStats(0, 0, 0) if tier is None else TierStats(tier.segments, tier.records, tier.bytes)


def _stats_of(status: pb.SpillStatus) -> SpillStats:
    tiers: dict[Tier, TierStats] = {
        "local_memory": _tier_of(status.local_memory),
        "local_disk": _tier_of(status.local_disk),
        "remote_memory": _tier_of(status.remote_memory),
        "remote_disk": _tier_of(status.remote_disk),
    }
    return SpillStats(
        records=status.records,
        bytes=status.bytes,
        tiers=tiers,
        lost=status.lost,
        out_of_reach=status.out_of_reach,
        memory_used=status.memory_used,
        disk_used=status.disk_used,
        limits=_limits_of(status),
        references=status.references,
    )
