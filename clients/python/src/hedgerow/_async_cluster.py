"""The client for asyncio. The client for threads runs it on a thread of its own."""

import asyncio
import builtins
import itertools
import os
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Mapping
from contextlib import asynccontextmanager
from functools import cache
from typing import Self, TypeVar
from zoneinfo import ZoneInfo

from protobuf.wkt import Duration

from ._arguments import (
    Seconds,
    bytes_of,
    check_background,
    check_callable,
    check_count,
    check_optional_callable,
    check_text,
    check_type,
    seconds_of,
    texts_of,
)
from ._broadcast import collect_replies
from ._callbacks import with_blocking_warning
from ._calls import Calls
from ._claim import Claim
from ._claims import DEFAULT_LEASE, Claims, lease_ms_of, worker_name
from ._close_on_signal import ClosingClient, add_client, remove_client
from ._connection import Connection, File, Method, Token
from ._ephemeral_lock import EphemeralLock
from ._errors import HedgerowError
from ._fork import check_process
from ._from_wire import entry_of, run_of, schedule_of, written_of
from ._gen.hedgerow.v1 import hedgerow_pb as pb
from ._loop_thread import enter_loop
from ._mirror import FIRST_COPY_TIMEOUT, Mirror, check_prefix_size, open_mirror
from ._mirror_callbacks import MirrorCallbacks
from ._retried_task import FailureCounts
from ._schedule import Schedule, zone_name_of
from ._service import Response, Service
from ._single_use import async_single_use
from ._tasks import Background, BackgroundGroup
from ._types import (
    Batch,
    Entry,
    Fence,
    Held,
    Member,
    MirrorChange,
    Permit,
    Reply,
    Run,
    RunInfo,
    ScheduleInfo,
    Updated,
    Value,
    Written,
)
from ._updates import Update, Updates
from ._watches import AsyncWatch, KeyWatch, PrefixWatch
from ._while_locked import WhileLocked

_Write = TypeVar("_Write", pb.PutRequest, pb.TransactRequest, pb.DeleteRequest, pb.PurgeRequest)

_write_numbers = itertools.count()

_TASK_STOP_TIMEOUT = 1
"""Seconds that `close` waits for background work that holds no lock."""
_DECLARATION_SHARE = 0.2
"""Share of the client's timeout for which `schedule` waits for a silent node."""


def connect_async(
    addresses: str | Iterable[str],
    *,
    token: Token = None,
    timeout: Seconds = 10,
    ca_file: File | None = None,
    cert_file: File | None = None,
    key_file: File | None = None,
    on_ephemeral_lost: Callable[[], object] | None = None,
    share_requests: bool = True,
    close_on_signal: bool = False,
) -> "AsyncCluster":
    """Returns a client for one event loop. The options and errors are those of `connect`.

    With `close_on_signal`, call it in a coroutine of the client's loop.

    Example:
        async with hedgerow.connect_async("http://127.0.0.1:9090") as cluster:
            await cluster.put("greeting", "hello")
    """
    urls = [addresses] if isinstance(addresses, str) else texts_of("addresses", addresses)
    if not urls:
        raise ValueError('addresses is empty: pass a URL such as "http://127.0.0.1:9090"')
    check_optional_callable(on_ephemeral_lost=on_ephemeral_lost)
    check_type(bool, share_requests=share_requests, close_on_signal=close_on_signal)
    connections = [Connection(url, token, ca_file, cert_file, key_file, share_requests) for url in urls]
    cluster = AsyncCluster(Calls(connections, timeout), on_ephemeral_lost)
    if close_on_signal:
        cluster._close_on_signal()
    return cluster


class AsyncCluster:
    """A client of a cluster. Its locks, permits and ephemeral keys last until it closes, even if nodes stop.

    It checks the arguments, and passes each call to its part: `Calls` repeats requests, `Claims` acquires locks and
    permits, and the groups run tasks, schedules and mirrors. Times are seconds or a timedelta. The examples of calls
    that `Cluster` shares omit `await`.
    """

    def __init__(self, calls: Calls, on_ephemeral_lost: Callable[[], object] | None) -> None:
        self._calls = calls
        self._claims = Claims(calls)
        self._updates = Updates(self, calls)
        self._tasks = BackgroundGroup()
        self._task_failures = FailureCounts()
        self._schedules = BackgroundGroup()
        self._last_schedule: Schedule | None = None
        """The schedule that `schedule` has returned last."""
        self._support = BackgroundGroup()
        """Mirrors and the report of lost ephemeral keys. They stop last, since tasks and jobs may need them."""
        self._ephemeral_lock = EphemeralLock(self._claims, self._support, on_ephemeral_lost)
        self._closing: asyncio.Task[None] | None = None
        self._longest_grace = 0.0
        self._signalled: ClosingClient | None = None
        """Set with `close_on_signal`."""

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    async def put(
        self,
        key: str,
        value: str,
        *,
        if_version: str | None = None,
        ttl: Seconds | None = None,
        ephemeral: bool = False,
        no_append: bool = False,
        fence: Fence | None = None,
        id: str | None = None,
        direct_write: bool = False,
        timeout: Seconds | None = None,
    ) -> Written:
        """Appends a version to a key. The database has committed it when `put` returns.

        Example:
            cluster.put("sessions/7", "open", ttl=1800, if_version="")

        Args:
            if_version: The version that the key must have, or "" for an absent key. Otherwise raises `conflict`.
            ttl: Time after which the key is purged.
            ephemeral: Purges the key when the lock in `fence` ends. Without a fence: when this client ends.
            no_append: Replaces the value of the last such put, and keeps no history of it. The client does not repeat
                such a put if its outcome is unknown.
            fence: A lock that must still be held. Otherwise raises `fenced`.
            id: Your own id for the write. A repeated write with the same id is written once.
            direct_write: The called node writes, not the leader. Watchers may get the version 30 seconds later.
        """
        check_type(str, key=key, value=value, if_version="" if if_version is None else if_version)
        check_type(bool, no_append=no_append)
        if no_append and id is not None:
            raise ValueError("a put with no_append has no id: remove one of them")
        id = "" if no_append else _id_of(id)
        if ttl is not None or ephemeral is not False:  # an older node would ignore them in a Put
            transaction = pb.TransactRequest(
                conditions=[] if if_version is None else [_condition_of(key, if_version)],
                puts=[_key_put_of(key, Value(value, ttl=ttl, ephemeral=ephemeral))],
                id=id,
                no_append=no_append,
            )
            return await self._transact(transaction, fence, direct_write, timeout)
        request = pb.PutRequest(key=key, value=value, if_version=if_version, id=id, no_append=no_append)
        return written_of(await self._write(Service.put, request, fence, direct_write, timeout))

    async def update(
        self,
        key: str,
        change: Callable[[str | None], str | Awaitable[str | None] | None],
        *,
        ttl: Seconds | None = None,
        ephemeral: bool = False,
        fence: Fence | None = None,
        direct_write: bool = False,
        timeout: Seconds | None = None,
    ) -> Updated:
        """Changes a key's value at most once, as `Cluster.update` does. An async `change` is canceled at the timeout.

        Example:
            visits = await cluster.update("visits", lambda count: str(int(count or 0) + 1))
        """
        check_callable(change=change)
        update = Update(self._updates, key, ttl, ephemeral, fence, direct_write, timeout)
        async with self._updates.turn(update):
            while True:
                await update.read()
                if updated := await update.write(await update.call_async(change)):
                    return updated

    async def transaction(
        self,
        *,
        if_versions: Mapping[str, str] | None = None,
        put: Mapping[str, str | Value] | None = None,
        delete: Iterable[str] = (),
        fence: Fence | None = None,
        id: str | None = None,
        direct_write: bool = False,
        timeout: Seconds | None = None,
    ) -> Written:
        """Checks versions, puts keys and deletes keys, all or nothing.

        Example:
            cluster.transaction(if_versions={"todo/7": entry.version}, put={"done/7": entry.value}, delete=["todo/7"])
        """
        if_versions, put = ({} if if_versions is None else if_versions), ({} if put is None else put)
        check_type(Mapping, if_versions=if_versions, put=put)
        request = pb.TransactRequest(
            conditions=[_condition_of(key, version) for key, version in if_versions.items()],
            puts=[_key_put_of(key, value) for key, value in put.items()],
            deletes=texts_of("delete", delete),
            id=_id_of(id),
        )
        return await self._transact(request, fence, direct_write, timeout)

    async def delete(
        self,
        key: str,
        *,
        if_version: str | None = None,
        purge: bool = False,
        fence: Fence | None = None,
        id: str | None = None,
        direct_write: bool = False,
        timeout: Seconds | None = None,
    ) -> Written:
        """Deletes a key. Deleting an absent key succeeds. `purge` also removes the history.

        Example:
            cluster.delete("sessions/7")
        """
        check_type(str, key=key, if_version="" if if_version is None else if_version)
        check_type(bool, purge=purge)
        if purge:
            purging = pb.PurgeRequest(key=key, if_version=if_version, id=_id_of(id))
            return written_of(await self._write(Service.purge, purging, fence, direct_write, timeout))
        request = pb.DeleteRequest(key=key, if_version=if_version, id=_id_of(id))
        return written_of(await self._write(Service.delete, request, fence, direct_write, timeout))

    async def delete_prefix(
        self,
        prefix: str,
        *,
        purge: bool = False,
        fence: Fence | None = None,
        direct_write: bool = False,
        timeout: Seconds | None = None,
    ) -> int:
        """Deletes the keys with a prefix, in steps, and returns their number. After an error, call it again.

        Example:
            cluster.delete_prefix("customers/7/", purge=True)
        """
        check_text(prefix=prefix)
        check_type(bool, purge=purge)
        if purge:
            return (
                await self._write(Service.purge, pb.PurgeRequest(prefix=prefix), fence, direct_write, timeout)
            ).count
        return (await self._write(Service.delete, pb.DeleteRequest(prefix=prefix), fence, direct_write, timeout)).count

    async def get(self, key: str, *, timeout: Seconds | None = None) -> Entry | None:
        """Returns the newest version, or None if the key is absent or deleted.

        Example:
            entry = cluster.get("greeting")
        """
        check_type(str, key=key)
        response = await self._calls.call(Service.get, pb.GetRequest(key=key), "read", timeout)
        return entry_of(response.entries[0]) if response.entries else None

    async def history(
        self, key: str, *, limit: int | None = None, timeout: Seconds | None = None
    ) -> builtins.list[Entry]:
        """Returns the versions of a key with its deletions, newest first. `timeout` applies to each page.

        Example:
            last_ten = cluster.history("greeting", limit=10)
        """
        check_type(str, key=key)
        check_count(1, limit=1 if limit is None else limit)
        request = pb.GetRequest(key=key, limit=limit or -1, page_token="")
        entries: builtins.list[Entry] = []
        while True:
            page = await self._calls.call(Service.get, request, "read", timeout)
            if not page.has_field("next_page_token"):
                entries.clear()  # an older node sends all versions at once
            entries.extend(map(entry_of, page.entries))
            if not page.next_page_token:
                return entries
            request.page_token = page.next_page_token

    async def list(self, prefix: str = "", *, timeout: Seconds | None = None) -> builtins.list[Entry]:
        """Returns the keys with a prefix and their values, as of one moment. `timeout` applies to each page.

        Example:
            flags = {entry.key: entry.value for entry in cluster.list("flags/")}
        """
        check_type(str, prefix=prefix)
        request = pb.ListRequest(prefix=prefix)
        entries: builtins.list[Entry] = []
        while True:
            page = await self._calls.call(Service.list, request, "read", timeout)
            entries.extend(map(entry_of, page.entries))
            if not page.next_page_token:
                return entries
            request.page_token = page.next_page_token

    async def keys(self, prefix: str = "", *, timeout: Seconds | None = None) -> builtins.list[str]:
        """Returns the keys with a prefix. `timeout` applies to each page.

        Example:
            sessions = cluster.keys("sessions/")
        """
        check_type(str, prefix=prefix)
        request = pb.KeysRequest(prefix=prefix)
        keys: builtins.list[str] = []
        while True:
            page = await self._calls.call(Service.keys, request, "read", timeout)
            keys.extend(each.key for each in page.keys)
            if not page.next_page_token:
                return keys
            request.page_token = page.next_page_token

    def watch(self, key: str, *, from_id: str | None = None, until: asyncio.Event | None = None) -> AsyncWatch[Entry]:
        """Yields each new version of a key once. It starts after the version `from_id`, or for "" at the oldest.

        Example:
            async with cluster.watch("settings", from_id="") as versions:
                async for entry in versions:
                    print(entry.value)
        """
        check_type(str, key=key, from_id="" if from_id is None else from_id)
        return AsyncWatch(KeyWatch(self._calls, key, from_id).versions, self._calls, until)

    def watch_prefix(self, prefix: str, *, cursor: str = "", until: asyncio.Event | None = None) -> AsyncWatch[Batch]:
        """Yields the keys with a prefix, then each change. With a batch's `cursor` it continues after that batch.

        Example:
            async for batch in cluster.watch_prefix("flags/"):
                print(batch.entries)
        """
        check_type(str, prefix=prefix, cursor=cursor)
        return AsyncWatch(PrefixWatch(self._calls, prefix, cursor).batches, self._calls, until)

    async def mirror(
        self,
        prefix: str,
        *,
        on_change: Callable[[builtins.list[MirrorChange]], object] | None = None,
        on_error: Callable[[HedgerowError], object] | None = None,
        timeout: Seconds | None = None,
        background: bool = False,
    ) -> Mirror:
        """Returns a live copy of the keys with a prefix, once the first copy is complete.

        The options and errors are those of `Cluster.mirror`. The callbacks may be async, and closing cancels
        `on_change`.

        Example:
            flags = await cluster.mirror("flags/", on_change=reload_flags)
        """
        check_type(str, prefix=prefix)
        check_optional_callable(on_change=on_change, on_error=on_error)
        check_background(background, timeout=timeout)
        callbacks = MirrorCallbacks(prefix, on_change, on_error)
        if background:
            check_prefix_size(prefix)  # no node checks it before the return
            return Mirror(self._calls, prefix, self._support, callbacks, in_background=True)
        if timeout is None:
            timeout = max(FIRST_COPY_TIMEOUT, self._calls.timeout + 1)  # the second lets the watch's error come first
        return await open_mirror(self._calls, prefix, self._support, callbacks, seconds_of("timeout", timeout))

    @async_single_use
    async def lock(
        self, name: str, *, timeout: Seconds | None = None, lease: Seconds = DEFAULT_LEASE, label: str | None = None
    ) -> AsyncIterator[Held[asyncio.Event]]:
        """Holds a lock during the block. Leaving the block raises `claim_lost` if the lock was lost.

        `timeout` limits the wait, which then fails with the code `timeout`. With `timeout=0` a held lock fails with
        `taken`. `lease` is the time for which the lock stays locked after a crash. `label` names the holder for
        operators, by default as HOST/PID.

        Example:
            async with cluster.lock("orders") as held:
                await cluster.put("orders", "42", fence=held)
        """
        async with self._holding(await self._claims.lock(name, lease, label, timeout)) as claim:
            yield Held[asyncio.Event](name, claim.id, claim.lost)

    @async_single_use
    async def semaphore(
        self, name: str, limit: int, *, owner: str | None = None, timeout: Seconds | None = None
    ) -> AsyncIterator[Permit[asyncio.Event]]:
        """Holds one of `limit` permits during the block. The errors are those of `lock`.

        An `owner` can have one permit: a second raises `already_held`. By default each permit gets a new owner.

        Example:
            async with cluster.semaphore("exports", 3) as permit:
                await export(stop=permit.lost)
        """
        async with self._holding(await self._claims.permit(name, limit, owner, timeout)) as claim:
            yield Permit[asyncio.Event](name, claim.id, claim.lost)

    async def while_locked(
        self,
        name: str,
        task: Callable[[Held[asyncio.Event]], object],
        *,
        lease: Seconds = DEFAULT_LEASE,
        label: str | None = None,
    ) -> Background:
        """Runs `task` in the background, on one process at a time. A loss of the lock cancels it.

        The client keeps the lock when the task returns. It calls the task again after an error, and after it has lost
        and reacquired the lock. An error sets that attempt's `held.lost`. After five errors in a row, other waiters get
        the lock first. Run blocking work with `hedgerow.to_thread`.

        Example:
            await cluster.while_locked("mailer", send_mail)
        """
        check_text(name=name, label="-" if label is None else label)
        check_callable(task=task)
        lease_ms_of(lease)
        task = with_blocking_warning(f"the task of lock {name!r}", task)
        return self._tasks.start(WhileLocked(self._claims, name, lease, label, task, self._task_failures).run)

    async def schedule(
        self,
        name: str,
        cron: str,
        job: Callable[[Run[asyncio.Event]], object],
        *,
        time_zone: str | ZoneInfo | None = None,
        timeout: Seconds | None = None,
        retries: int = 0,
        attempts: int = 3,
        catch_up: bool = True,
        grace: Seconds = 0,
    ) -> Background:
        """Declares a schedule, and runs `job` in the background. Each run happens in only one process.

        `run.lost` cancels the job. The options and errors are those of `Cluster.schedule`.

        Example:
            await cluster.schedule("report", "30 2 * * *", write_report, time_zone="Europe/Berlin")
        """
        time_zone = zone_name_of(time_zone)
        check_text(name=name, cron=cron, time_zone=time_zone)
        check_callable(job=job)
        check_count(0, retries=retries)
        check_count(1, attempts=attempts)
        check_type(bool, catch_up=catch_up)
        request = pb.AcquireRunRequest(
            name=name,
            cron=cron,
            time_zone=time_zone,
            attempts=attempts,
            retries=retries,
            timeout=None if timeout is None else Duration.from_seconds(seconds_of("timeout", timeout)),
            catch_up=catch_up,
            worker=worker_name(),
        )
        job = with_blocking_warning(f"the job of schedule {name!r}", job)
        grace = seconds_of("grace", grace, 0)
        self._longest_grace = max(self._longest_grace, grace)
        schedule = Schedule(self._calls, request, job, grace)
        background = self._schedules.start(schedule.run)
        # A program with many schedules waits only once in an outage.
        is_outage = self._last_schedule is not None and self._last_schedule.awaits_node
        try:
            await schedule.declaration(0 if is_outage else self._calls.timeout * _DECLARATION_SHARE)
        except BaseException:
            background.stop()
            raise
        self._last_schedule = schedule
        return background

    async def schedules(self, *, timeout: Seconds | None = None) -> builtins.list[ScheduleInfo]:
        """Returns the schedules of the cluster, sorted by name.

        Example:
            due = {schedule.name: schedule.next for schedule in cluster.schedules()}
        """
        response = await self._calls.call(Service.schedules, pb.SchedulesRequest(), "read", timeout)
        return [schedule_of(each) for each in response.schedules]

    async def runs(self, name: str, *, timeout: Seconds | None = None) -> builtins.list[RunInfo]:
        """Returns the last 100 runs of a schedule, newest first.

        Example:
            outcome = cluster.runs("report")[0].outcome
        """
        check_type(str, name=name)
        response = await self._calls.call(Service.schedule_runs, pb.ScheduleRunsRequest(name=name), "read", timeout)
        return [run_of(each) for each in response.runs]

    async def run_schedule(self, name: str, *, timeout: Seconds | None = None) -> RunInfo:
        """Runs a schedule's job now, in one process that declares it. Returns when the run has started.

        Example:
            cluster.run_schedule("report")
        """
        check_type(str, name=name)
        response = await self._calls.call(
            Service.run_schedule, pb.RunScheduleRequest(name=name), "at_most_once", timeout
        )
        if response.run is None:
            raise HedgerowError("outcome_unknown", "the response has no run: check the address")
        return run_of(response.run)

    async def pause_schedule(self, name: str, *, timeout: Seconds | None = None) -> ScheduleInfo:
        """Skips a schedule's times in the whole cluster until `resume_schedule`. A running attempt continues.

        Example:
            cluster.pause_schedule("report")
        """
        check_type(str, name=name)
        request = pb.PauseScheduleRequest(name=name)
        return schedule_of((await self._calls.call(Service.pause_schedule, request, "idempotent", timeout)).schedule)

    async def resume_schedule(self, name: str, *, timeout: Seconds | None = None) -> ScheduleInfo:
        """Ends a schedule's pause, if it has one. The job runs again at its next time: no time is caught up.

        Example:
            cluster.resume_schedule("report")
        """
        check_type(str, name=name)
        request = pb.ResumeScheduleRequest(name=name)
        return schedule_of((await self._calls.call(Service.resume_schedule, request, "idempotent", timeout)).schedule)

    async def delete_schedule(self, name: str, *, timeout: Seconds | None = None) -> None:
        """Deletes a schedule that no process declares any more, with its history.

        Example:
            cluster.delete_schedule("old-report")
        """
        check_type(str, name=name)
        await self._calls.call(Service.delete_schedule, pb.DeleteScheduleRequest(name=name), "at_most_once", timeout)

    async def send(self, data: bytes | str, *, timeout: Seconds | None = None) -> bytes:
        """Sends a message to the leader's handler, at most once, and returns the reply.

        Example:
            reply = cluster.send("hello")
        """
        return (await self._calls.call(Service.send, pb.SendRequest(data=bytes_of(data)), "at_most_once", timeout)).data

    async def send_to_owner(self, key: str, data: bytes | str, *, timeout: Seconds | None = None) -> bytes:
        """Sends a message to the handler of the key's owner, at most once. The nodes need `--shards`.

        Example:
            reply = cluster.send_to_owner("customers/7", "hello")
        """
        check_type(str, key=key)
        request = pb.SendToOwnerRequest(key=key, data=bytes_of(data))
        return (await self._calls.call(Service.send_to_owner, request, "at_most_once", timeout)).data

    async def broadcast(
        self,
        data: bytes | str,
        *,
        only_send_to: Iterable[str] | None = None,
        skip_self: bool = False,
        timeout: Seconds | None = None,
    ) -> builtins.list[Reply]:
        """Sends a message to all members, or to those with the given addresses. Returns each one's reply or error.

        A member that stops before the message reaches it has no reply.
        `skip_self` leaves out the node that the client calls.

        Example:
            failed = [reply.node for reply in cluster.broadcast("reload") if reply.error]
        """
        check_type(bool, skip_self=skip_self)
        request = pb.BroadcastRequest(data=bytes_of(data), skip_self=skip_self)
        if only_send_to is not None:
            request.only_send_to = texts_of("only_send_to", only_send_to)
            if not request.only_send_to:
                return []  # in a request it would mean all members
        return await self._calls.call(collect_replies, request, "at_most_once", timeout)

    async def list_members(self, *, timeout: Seconds | None = None) -> builtins.list[Member]:
        """Returns the members that the called node knows, sorted by address.

        Example:
            addresses = [member.address for member in cluster.list_members()]
        """
        response = await self._calls.call(Service.status, pb.StatusRequest(), "read", timeout)
        return [Member(each.name, each.address, each.state) for each in response.members]

    async def wait_closed(self) -> None:
        """Waits until the client is closed, while its tasks and schedules run.

        Example:
            cluster.wait_closed()
        """
        await self._calls.closed.wait()

    async def close(self) -> None:
        """Ends tasks, schedules and watches, and releases locks, permits and ephemeral keys. Idempotent.

        It sets `lost` for work under a lock or permit. That work has 5 seconds to end, or its claim is left to expire.
        Such work must therefore not await `close`.

        Example:
            await cluster.close()
        """
        await asyncio.shield(await self._start_close())

    async def _start_close(self) -> asyncio.Task[None]:
        if self._closing is None:
            self._closing = asyncio.create_task(self._close())
        return self._closing

    async def _close(self) -> None:
        self._tasks.stop()
        await self._schedules.close(None)  # a job may use locks until its grace is over
        await self._claims.end_work()
        await asyncio.gather(self._tasks.close(_TASK_STOP_TIMEOUT), self._support.close(_TASK_STOP_TIMEOUT))
        await self._claims.close()
        await self._calls.close()
        if self._signalled is not None:
            remove_client(self._signalled)

    def _close_on_signal(self) -> None:
        async def close() -> None:
            try:
                await self.close()
            except asyncio.CancelledError:  # the main coroutine has ended first, and `asyncio.run` cancels all tasks
                await self._close()
                raise

        def start_close() -> None:
            if loop.is_running():
                asyncio.run_coroutine_threadsafe(close(), loop)
            else:
                remove_client(client)

        try:
            loop = asyncio.get_running_loop()
        except RuntimeError:
            raise RuntimeError("close_on_signal needs the client's loop: create the client in a coroutine") from None
        self._signalled = client = ClosingClient(start_close, lambda: self._longest_grace)
        add_client(client)

    @asynccontextmanager
    async def _holding(self, claim: Claim) -> AsyncIterator[Claim]:
        try:
            yield claim
            claim.lost.raise_if_set()
        finally:
            await self._claims.release(claim)

    async def _transact(
        self, request: pb.TransactRequest, fence: Fence | None, direct_write: bool, timeout: Seconds | None
    ) -> Written:
        if fence is None and any(each.ephemeral for each in request.puts):
            await enter_loop()
            fence = await self._ephemeral_lock.fence(None if timeout is None else seconds_of("timeout", timeout))
        return written_of(await self._write(Service.transact, request, fence, direct_write, timeout))

    async def _write(
        self,
        method: Method[_Write, Awaitable[Response]],
        request: _Write,
        fence: Fence | None,
        direct_write: bool,
        timeout: Seconds | None,
    ) -> Response:
        check_type(bool, direct_write=direct_write)
        request.direct_write = direct_write
        if fence is not None:
            if not all(isinstance(getattr(fence, field, None), str) for field in ("name", "token")):
                raise TypeError(f"fence is {type(fence).__name__}: pass the value of `with cluster.lock(...) as held`")
            request.fence = pb.Fence(name=fence.name, token=fence.token)
        try:
            return await self._calls.call(method, request, "idempotent" if request.id else "at_most_once", timeout)
        except HedgerowError as error:
            if fence is not None and error.code == "fenced":
                await enter_loop()
                self._invalidate(fence)
            raise

    def _invalidate(self, fence: Fence) -> None:
        """Called when the database rejected a write with this fence."""
        self._claims.invalidate(fence)


@cache
def _id_prefix() -> str:
    """One prefix for all writes. Reading random bytes releases the GIL, which is slow with many threads."""
    return os.urandom(12).hex()


def _id_of(id: str | None) -> str:
    """All attempts of a write share its id, so the database inserts it once."""
    if id is None:
        check_process()  # a forked child would repeat its parent's ids
        return f"{_id_prefix()}-{next(_write_numbers)}"
    check_text(id=id)
    return id


def _condition_of(key: str, version: str) -> pb.KeyCondition:
    check_type(str, key=key, version=version)
    return pb.KeyCondition(key=key, version=version)


def _key_put_of(key: str, given: str | Value) -> pb.KeyPut:
    value = given if isinstance(given, Value) else Value(given)
    check_type(str, key=key, value=value.value)
    check_type(bool, ephemeral=value.ephemeral)
    ttl = None if value.ttl is None else Duration.from_nanos(round(seconds_of("ttl", value.ttl, 1) * 1000) * 1_000_000)
    return pb.KeyPut(key=key, value=value.value, ttl=ttl, ephemeral=value.ephemeral)
