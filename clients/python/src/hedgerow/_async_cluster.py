"""The client for asyncio. The client for threads runs its locks, watches and tasks on a thread of its own."""

import asyncio
import builtins
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Mapping
from typing import Any, Self
from zoneinfo import ZoneInfo

from ._actors.declaration import declaration_of
from ._actors.handles import AsyncActorHandle
from ._actors.inspection import ActorInfo, change_activity, inspect_actor, retry_alarm, retry_queued_call
from ._actors.listing import ListedActor, async_listed_actors
from ._arguments import (
    Seconds,
    bytes_of,
    check_background,
    check_callable,
    check_optional_callable,
    check_text,
    check_type,
    seconds_of,
    texts_of,
)
from ._batches.iterators import AsyncStream, owning_async_stream
from ._claims.claims import DEFAULT_LEASE, Claims
from ._claims.grant_requests import lease_ms_of
from ._claims.while_locked import WhileLocked
from ._close_on_signal import ClosingClient, add_async_client, remove_client, show_interruptions
from ._ephemeral_lock import EphemeralLock
from ._errors import FencedError, HedgerowError
from ._from_wire import entry_of, members_of, run_of, schedule_of, written_of
from ._gen.hedgerow.v1 import hedgerow_pb as pb
from ._messages.broadcast import broadcast_request, start_broadcast
from ._messages.channel import AsyncMessages
from ._messages.sender import start_leader_stream, start_member_stream, task_feeder
from ._retried_task import FailureCounts
from ._runtime.callbacks import with_blocking_warning
from ._runtime.fork import restart_after_fork
from ._runtime.log_queue import drain_log
from ._runtime.per_loop import PerLoop
from ._runtime.program_waits import until_of
from ._runtime.program_work import ProgramWork
from ._runtime.single_use import async_single_use
from ._schedules import Schedules, build_run_request
from ._spill.async_store import AsyncSpillStore
from ._spill.remote_store import find_store, open_store
from ._states.named_alarms import Alarm
from ._tasks import Background, BackgroundGroup
from ._topics import topic_size_of
from ._transport.broadcast import reply_reader
from ._transport.call_with_id import call_id_of, send_call_with_id
from ._transport.calls import Calls
from ._transport.connection import Connection, File, Method
from ._transport.pages import async_pages, history_request
from ._transport.publisher import Publisher
from ._transport.publisher_sequence import PublisherSequence
from ._transport.service import Service
from ._transport.token_source import Token
from ._types import (
    Batch,
    Entry,
    ErasedActor,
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
from ._watches.async_subscription import AsyncSubscription
from ._watches.async_watch import AsyncWatch
from ._watches.mirror import FIRST_COPY_TIMEOUT, Mirror, check_prefix_size, open_mirror
from ._watches.mirror_callbacks import MirrorCallbacks
from ._watches.streams import Streams
from ._watches.subscription import Subscription
from ._watches.watches import KeyWatch, PrefixWatch
from ._writes import Write, build_delete, build_delete_prefix, build_put, build_transaction

_TASK_STOP_TIMEOUT = 1
"""Seconds that `close` waits for background work that holds no lock. No other process depends on that work."""


def connect_async(
    addresses: str | Iterable[str],
    *,
    token: Token = None,
    timeout: Seconds | None = None,
    ca_file: File | None = None,
    cert_file: File | None = None,
    key_file: File | None = None,
    on_ephemeral_lost: Callable[[], object] | None = None,
    share_requests: bool = True,
    close_on_signal: bool = False,
) -> AsyncCluster:
    """Returns a client for one event loop. The options and errors are those of `connect`.

    With `close_on_signal`, call it in a coroutine of the client's loop. `sys.exit()` in a task, job, handler or
    observer ends the loop, as in any task of asyncio.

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
    restart_after_fork(cluster, AsyncCluster._restart_in_child)
    if close_on_signal:
        cluster._close_on_signal()
    return cluster


class AsyncCluster:
    """A client of a cluster. Its locks, permits and ephemeral keys last until it closes, even if nodes stop.

    It checks the arguments, and passes each call to its part: `Calls` repeats requests, `Claims` acquires locks and
    permits, `Streams` carries watches and subscriptions, `Schedules` runs jobs, and the groups run tasks and mirrors.
    Times are seconds or a timedelta. `Cluster` lists the errors of all calls.
    """

    def __init__(
        self, calls: Calls, on_ephemeral_lost: Callable[[], object] | None, work: ProgramWork | None = None
    ) -> None:
        self._on_ephemeral_lost = on_ephemeral_lost
        self._signalled: ClosingClient | None = None
        """Set with `close_on_signal`."""
        self._create_parts(calls, work)
        show_interruptions()

    def _create_parts(self, calls: Calls, work: ProgramWork | None = None) -> None:
        self._calls = calls
        self._work = work or ProgramWork()
        self._claims = Claims(calls)
        self._streams = PerLoop(lambda: Streams(calls))
        sequence = PublisherSequence()
        self._publisher = PerLoop(lambda: Publisher(calls, sequence))
        self._updates = Updates(self, calls)
        self._tasks = BackgroundGroup()
        self._task_failures = FailureCounts()
        self._schedules = Schedules(calls, self._claims.renewer, self._work)
        self._support = BackgroundGroup()
        """Mirrors and the report of lost ephemeral keys. They stop last, since tasks and jobs may need them."""
        self._ephemeral_lock = EphemeralLock(self._claims, self._support, self._on_ephemeral_lost)
        self._closing: asyncio.Task[None] | None = None

    def _restart_in_child(self) -> None:
        """Leaves the connections, claims, tasks and schedules to the parent. A closed client stays closed."""
        if self._closing is None:
            self._create_parts(self._calls.unused_copy())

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

        The options and errors are those of `Cluster.put`.

        Example:
            await cluster.put("sessions/7", "open", ttl=1800, if_version="")
        """
        write = build_put(key, value, if_version, ttl, ephemeral, no_append, id)
        return written_of(await self._write(write, fence, direct_write, timeout))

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

        The errors are those of `Cluster.transaction`.

        Example:
            await cluster.transaction(if_versions={"todo/7": entry.version}, put={"done/7": entry.value},
            delete=["todo/7"])
        """
        return written_of(
            await self._write(build_transaction(if_versions, put, delete, id), fence, direct_write, timeout)
        )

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

        The errors are those of `Cluster.delete`.

        Example:
            await cluster.delete("sessions/7")
        """
        return written_of(await self._write(build_delete(key, if_version, purge, id), fence, direct_write, timeout))

    async def delete_prefix(
        self,
        prefix: str,
        *,
        purge: bool = False,
        partial: bool = False,
        fence: Fence | None = None,
        direct_write: bool = False,
        timeout: Seconds | None = None,
    ) -> int:
        """Deletes the keys with a prefix, in steps, and returns their number. After an error, call it again.

        The prefix must end with `/` or `:`, unless `partial` is set. Then `customers/7` includes `customers/70`.

        Example:
            await cluster.delete_prefix("customers/7/", purge=True)
        """
        return (await self._write(build_delete_prefix(prefix, purge, partial), fence, direct_write, timeout)).count

    async def get(self, key: str, *, timeout: Seconds | None = None) -> Entry | None:
        """Returns the newest version, or None if the key is absent or deleted.

        Example:
            entry = await cluster.get("greeting")
        """
        check_type(str, key=key)
        response = await self._read(Service.get, pb.GetRequest(key=key), timeout)
        return entry_of(response.entries[0]) if response.entries else None

    async def history(
        self, key: str, *, limit: int | None = None, timeout: Seconds | None = None
    ) -> builtins.list[Entry]:
        """Returns the versions of a key with its deletions, newest first. `timeout` applies to each page.

        Example:
            last_ten = await cluster.history("greeting", limit=10)
        """
        entries: builtins.list[Entry] = []
        async for page in async_pages(
            history_request(key, limit), lambda request: self._read(Service.get, request, timeout)
        ):
            entries.extend(map(entry_of, page.entries))
        return entries

    async def list(self, prefix: str = "", *, timeout: Seconds | None = None) -> builtins.list[Entry]:
        """Returns the keys with a prefix and their values, as of one moment. `timeout` applies to each page.

        The errors are those of `Cluster.list`.

        Example:
            flags = {entry.key: entry.value for entry in await cluster.list("flags/")}
        """
        check_type(str, prefix=prefix)
        listed = async_pages(pb.ListRequest(prefix=prefix), lambda request: self._read(Service.list, request, timeout))
        return [entry_of(each) async for page in listed for each in page.entries]

    async def keys(self, prefix: str = "", *, timeout: Seconds | None = None) -> builtins.list[str]:
        """Returns the keys with a prefix. `timeout` applies to each page.

        Example:
            sessions = await cluster.keys("sessions/")
        """
        check_type(str, prefix=prefix)
        listed = async_pages(pb.KeysRequest(prefix=prefix), lambda request: self._read(Service.keys, request, timeout))
        return [each.key async for page in listed for each in page.keys]

    def watch(
        self, key: str, *, from_id: str | None = None, initial: bool = False, until: asyncio.Event | None = None
    ) -> AsyncWatch[Entry]:
        """Yields each new version of a key once. It starts after the version `from_id`, or for "" at the oldest.

        With `initial` it yields the current value first, unless the key is absent or deleted. With either option it
        waits for a database that is down. Without them its start then fails, like `get`. The watch starts at this call
        if an event loop is running, so it yields this client's later writes.

        Example:
            async with cluster.watch("settings", initial=True) as versions:
                async for entry in versions:
                    print(entry.value)
        """
        check_type(str, key=key, from_id="" if from_id is None else from_id)
        check_type(bool, initial=initial)
        if initial and from_id is not None:
            raise ValueError("initial and from_id exclude each other: remove one")
        watch = AsyncWatch(lambda streams: KeyWatch(streams, key, from_id, initial), self._streams, until)
        if from_id is None and (start := watch._start_now(may_start_late=initial)):
            self._calls.watch_starts.add_key(key, start, initial)
        return watch

    def watch_prefix(self, prefix: str, *, cursor: str = "", until: asyncio.Event | None = None) -> AsyncWatch[Batch]:
        """Yields the keys with a prefix, then each change. With a batch's `cursor` it continues after that batch.

        Example:
            async for batch in cluster.watch_prefix("flags/"):
                print(batch.entries)
        """
        check_type(str, prefix=prefix, cursor=cursor)
        watch = AsyncWatch(lambda streams: PrefixWatch(streams, prefix, cursor), self._streams, until)
        if not cursor and (start := watch._start_now(may_start_late=True)):
            self._calls.watch_starts.add_prefix(prefix, start)
        return watch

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
        streams, callbacks = self._streams.get(), MirrorCallbacks(prefix, on_change, on_error)
        if background:
            check_prefix_size(prefix)  # no node checks it before the return
            return Mirror(streams, prefix, self._support, callbacks, in_background=True)
        if timeout is None:
            timeout = max(FIRST_COPY_TIMEOUT, self._calls.timeout + 1)  # the second lets the watch's error come first
        return await open_mirror(streams, prefix, self._support, callbacks, seconds_of("timeout", timeout))

    @async_single_use
    async def lock(
        self,
        name: str,
        *,
        timeout: Seconds | None = None,
        lease: Seconds = DEFAULT_LEASE,
        label: str | None = None,
        until: asyncio.Event | None = None,
    ) -> AsyncIterator[Held[asyncio.Event]]:
        """Holds a lock during the block. Leaving the block raises `claim_lost` if the lock was lost.

        `timeout` limits the wait, which then fails with the code `timeout`. With `timeout=0` a held lock fails with
        `taken`. `lease` is the time for which the lock stays locked after a crash. `label` names the holder for
        operators, by default as HOST/PID. Once `until` is set, the wait fails with `canceled`: in a job, task or
        handler, pass its `lost`.

        Example:
            async with cluster.lock("orders") as held:
                await cluster.put("orders", "42", fence=held)
        """
        claim = await self._claims.lock(name, lease, label, timeout, until_of(until))
        try:  # not in a second generator: a loop that ends closes all generators at once, and nested ones then fail
            yield Held[asyncio.Event](name, claim.id, claim.lost)
            claim.lost.raise_if_set()
        finally:
            await self._claims.release(claim)

    @async_single_use
    async def semaphore(
        self,
        name: str,
        limit: int,
        *,
        owner: str | None = None,
        timeout: Seconds | None = None,
        until: asyncio.Event | None = None,
    ) -> AsyncIterator[Permit[asyncio.Event]]:
        """Holds one of `limit` permits during the block. `timeout`, `until` and the errors are those of `lock`.

        An `owner` can have one permit: a second raises `already_held`. By default each permit gets a new owner.

        Example:
            async with cluster.semaphore("exports", 3) as permit:
                await export(stop=permit.lost)
        """
        claim = await self._claims.permit(name, limit, owner, timeout, until_of(until))
        try:
            yield Permit[asyncio.Event](name, claim.id, claim.lost)
            claim.lost.raise_if_set()
        finally:
            await self._claims.release(claim)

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
        task = self._work.marking(with_blocking_warning(f"the task of lock {name!r}", task))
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
        request = build_run_request(name, cron, time_zone, timeout, retries, attempts, catch_up)
        return await self._schedules.start(request, job, grace)

    async def schedules(self, *, timeout: Seconds | None = None) -> builtins.list[ScheduleInfo]:
        """Returns the schedules of the cluster, sorted by name.

        Example:
            due = {schedule.name: schedule.next for schedule in await cluster.schedules()}
        """
        response = await self._read(Service.schedules, pb.SchedulesRequest(), timeout)
        return [schedule_of(each) for each in response.schedules]

    async def runs(self, name: str, *, timeout: Seconds | None = None) -> builtins.list[RunInfo]:
        """Returns the last 100 runs of a schedule, newest first.

        Example:
            outcome = (await cluster.runs("report"))[0].outcome
        """
        check_type(str, name=name)
        response = await self._read(Service.schedule_runs, pb.ScheduleRunsRequest(name=name), timeout)
        return [run_of(each) for each in response.runs]

    async def run_schedule(self, name: str, *, timeout: Seconds | None = None) -> RunInfo:
        """Runs a schedule's job now, in one process that declares it. Returns when the run has started.

        The errors are those of `Cluster.run_schedule`.

        Example:
            await cluster.run_schedule("report")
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
            await cluster.pause_schedule("report")
        """
        check_type(str, name=name)
        request = pb.PauseScheduleRequest(name=name)
        return schedule_of((await self._calls.call(Service.pause_schedule, request, "idempotent", timeout)).schedule)

    async def resume_schedule(self, name: str, *, timeout: Seconds | None = None) -> ScheduleInfo:
        """Ends a schedule's pause, if it has one. The job runs again at its next time: no time is caught up.

        Example:
            await cluster.resume_schedule("report")
        """
        check_type(str, name=name)
        request = pb.ResumeScheduleRequest(name=name)
        return schedule_of((await self._calls.call(Service.resume_schedule, request, "idempotent", timeout)).schedule)

    async def delete_schedule(self, name: str, *, timeout: Seconds | None = None) -> None:
        """Deletes a schedule that no process declares any more, with its history.

        Example:
            await cluster.delete_schedule("old-report")
        """
        check_type(str, name=name)
        await self._calls.call(Service.delete_schedule, pb.DeleteScheduleRequest(name=name), "at_most_once", timeout)

    async def send(self, data: bytes | str, *, timeout: Seconds | None = None) -> bytes:
        """Sends a message to the leader's handler, at most once, and returns the reply.

        The errors are those of `Cluster.send`.

        Example:
            reply = await cluster.send("hello")
        """
        return (await self._calls.call(Service.send, pb.SendRequest(data=bytes_of(data)), "at_most_once", timeout)).data

    async def send_to_owner(
        self,
        key: str,
        data: bytes | str,
        *,
        id: str | None = None,
        id_ttl: Seconds | None = None,
        timeout: Seconds | None = None,
    ) -> bytes:
        """Sends a message to the handler of the key's owner, at most once. The nodes need `--shards`.

        The options and errors are those of `Cluster.send_to_owner`.

        Example:
            reply = await cluster.send_to_owner("customers/7", "hello")
        """
        check_type(str, key=key)
        data, callers = bytes_of(data), self._callers()
        if call_id := call_id_of(id, id_ttl):
            once = pb.SendToOwnerOnceRequest(key=key, data=data, callers=callers, id=call_id.id, id_ttl=call_id.ttl)
            return await send_call_with_id(self._calls, once, timeout)
        request = pb.SendToOwnerRequest(key=key, data=data, callers=callers)
        return (await self._calls.call(Service.send_to_owner, request, "at_most_once", timeout)).data

    def actor[Actor](
        self, actor_type: type[Actor], id: str, *, timeout: Seconds | None = None
    ) -> AsyncActorHandle[Actor]:
        """Returns the handle of one actor, as `Cluster.actor` does. It sends nothing.

        Example:
            price = await cluster.actor(Auction, "7").call(Auction.bid, "ann", 10)
        """
        return AsyncActorHandle(self, actor_type, id, timeout)

    def list_actors[Actor](
        self, actor_type: type[Actor], *, timeout: Seconds | None = None
    ) -> AsyncIterator[ListedActor[Actor]]:
        """Yields the id and state of each stored actor of a class, with the rules and errors of `Cluster.list_actors`.

        Example:
            async for id, auction in cluster.list_actors(Auction):
                print(id, auction.price)
        """
        actor = declaration_of(actor_type)
        return async_listed_actors(actor, lambda request: self._read(Service.list, request, timeout))

    async def erase_actor(self, key: str, *, timeout: Seconds | None = None) -> ErasedActor:
        """Erases one actor for good, with the rules and errors of `Cluster.erase_actor`.

        Example:
            await cluster.erase_actor(cluster.actor(Auction, "7").key)
        """
        check_type(str, key=key)
        request = pb.EraseActorRequest(key=key, callers=self._callers())
        erased = await self._calls.call(Service.erase_actor, request, "idempotent", timeout)
        counts = (erased.had_state, erased.alarms, erased.ids, erased.queued_calls)
        return ErasedActor(*counts, found=erased.found or any(counts), activities=erased.activities)

    async def inspect_actor(self, key: str, *, timeout: Seconds | None = None) -> ActorInfo:
        """Returns an actor's state, alarms, queued calls and running steps, as `Cluster.inspect_actor` does.

        Example:
            print((await cluster.inspect_actor(cluster.actor(Auction, "7").key)).alarms)
        """
        return await inspect_actor(self._calls, key, timeout)

    async def retry_alarm(
        self, key: str, alarm: Alarm[Any, object] | str | None = None, *, timeout: Seconds | None = None
    ) -> bool:
        """Retries an alarm at once, with the rules and errors of `Cluster.retry_alarm`.

        Example:
            for alarm in (await cluster.inspect_actor("auctions/7")).alarms:
                await cluster.retry_alarm("auctions/7", alarm.name)
        """
        return await retry_alarm(self._calls, key, alarm, timeout)

    async def retry_activity(self, key: str, id: str, *, timeout: Seconds | None = None) -> bool:
        """Retries an activity at once, with the rules and errors of `Cluster.retry_activity`.

        Example:
            for activity in (await cluster.inspect_actor("orders/7")).activities:
                await cluster.retry_activity("orders/7", activity.id)
        """
        return await change_activity(self._calls, key, id, pb.ActivityAction.RETRY, timeout)

    async def cancel_activity(self, key: str, id: str, *, timeout: Seconds | None = None) -> bool:
        """Cancels an activity, with the rules and errors of `Cluster.cancel_activity`.

        Example:
            await cluster.cancel_activity("orders/7", activity.id)
        """
        return await change_activity(self._calls, key, id, pb.ActivityAction.CANCEL, timeout)

    async def retry_queued_call(self, key: str, id: str, *, timeout: Seconds | None = None) -> bool:
        """Retries a queued call at once, with the rules and errors of `Cluster.retry_queued_call`.

        Example:
            for call in (await cluster.inspect_actor("auctions/7")).queued_calls:
                await cluster.retry_queued_call("auctions/7", call.id)
        """
        return await retry_queued_call(self._calls, key, id, timeout)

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
            failed = [reply.node for reply in await cluster.broadcast("reload") if reply.error]
        """
        replies: builtins.list[Reply] = []
        if (request := broadcast_request(data, only_send_to, skip_self)) is not None:
            await self._calls.call(reply_reader(replies.append), request, "at_most_once", timeout)
        return replies

    def broadcast_stream(
        self,
        data: bytes | str,
        *,
        only_send_to: Iterable[str] | None = None,
        skip_self: bool = False,
        timeout: Seconds | None = None,
    ) -> AsyncStream[Reply]:
        """Like `broadcast`, but yields each reply as it arrives. The errors are those of `Cluster.broadcast_stream`.

        Example:
            async for reply in cluster.broadcast_stream("status"):
                print(reply.node, reply.error_code or reply.data)
        """
        request = broadcast_request(data, only_send_to, skip_self)
        return owning_async_stream(start_broadcast(self._calls, request, timeout), "broadcast_stream")

    def stream_to_leader(
        self,
        messages: AsyncMessages,
        *,
        metadata: Mapping[str, str] | None = None,
        timeout: Seconds | None = None,
        until: asyncio.Event | None = None,
    ) -> AsyncStream[bytes]:
        """Streams messages to the leader's `on_stream`, and yields its replies, as `Cluster.stream_to_leader` does.

        A task consumes `messages`, which may be async. The end of the stream cancels that task.

        Example:
            async for reply in cluster.stream_to_leader(["one", "two"]):
                print(reply.decode())
        """
        inbox = start_leader_stream(self._calls, task_feeder(messages), metadata, timeout, until)
        return owning_async_stream(inbox, "stream_to_leader")

    def stream_broadcast(
        self,
        messages: AsyncMessages,
        *,
        only_send_to: Iterable[str] | None = None,
        skip_self: bool = False,
        metadata: Mapping[str, str] | None = None,
        timeout: Seconds | None = None,
        until: asyncio.Event | None = None,
    ) -> AsyncStream[Reply]:
        """Streams messages to all members, and yields their replies, as `Cluster.stream_broadcast` does.

        Example:
            async for reply in cluster.stream_broadcast(["one", "two"]):
                print(reply.node, reply.error or reply.data)
        """
        inbox = start_member_stream(
            self._calls, task_feeder(messages), only_send_to, skip_self, metadata, timeout, until
        )
        return owning_async_stream(inbox, "stream_broadcast")

    async def spill(
        self,
        name: str,
        *,
        memory_bytes: int | None = None,
        disk_bytes: int | None = None,
        expiry: Seconds | None = None,
        timeout: Seconds | None = None,
    ) -> AsyncSpillStore:
        """Opens the called node's spill store of this name, or creates it. The options are those of `Cluster.spill`.

        Example:
            async with await cluster.spill("orders") as store, store.writer() as writer:
                await writer.append("order 1")
        """
        return AsyncSpillStore(await open_store(self._calls, name, memory_bytes, disk_bytes, expiry, timeout))

    async def find_spill(self, name_or_handle: str, *, timeout: Seconds | None = None) -> AsyncSpillStore:
        """Returns an existing spill store, as `Cluster.find_spill` does.

        Example:
            store = await cluster.find_spill(handle)
        """
        return AsyncSpillStore(await find_store(self._calls, name_or_handle, timeout))

    async def publish(self, topic: str, data: bytes | str, *, timeout: Seconds | None = None) -> None:
        """Sends a message to the topic's present subscribers. It returns when a node has it, and waits for no one.

        The limits and errors are those of `Cluster.publish`. A canceled call may still be published.

        Example:
            await cluster.publish("rooms/7", "hello")
        """
        check_type(str, topic=topic)
        await self._publisher.get().publish(topic, bytes_of(data), self._calls.timeout_of(timeout))

    def subscribe(self, topic: str, *, until: asyncio.Event | None = None) -> AsyncSubscription:
        """Yields each later message of a topic, or a gap after it. `async with` or `await` waits for a node.

        The errors are those of `Cluster.subscribe`. A read before the confirmation raises RuntimeError.

        Example:
            async with cluster.subscribe("rooms/7") as messages:
                async for message in messages:
                    print("some are missing" if message.gap else message.data)
        """
        check_type(str, topic=topic)
        topic_size_of(topic)
        return AsyncSubscription(lambda streams: Subscription(streams, topic), self._streams, until)

    async def list_members(self, *, timeout: Seconds | None = None) -> builtins.list[Member]:
        """Returns the members that the called node knows, sorted by address.

        Example:
            addresses = [member.address for member in await cluster.list_members()]
        """
        return members_of((await self._read(Service.status, pb.StatusRequest(), timeout)).members)

    async def wait_closed(self) -> None:
        """Waits until the client is closed, while its tasks and schedules run.

        Example:
            await cluster.wait_closed()
        """
        await self._calls.closed.wait()

    async def close(self) -> None:
        """Ends tasks, schedules, watches and subscriptions, and releases locks, permits and ephemeral keys. Idempotent.

        It sets `lost` for work under a lock or permit. That work has 5 seconds to end, or its claim is left to expire.
        Streams are canceled, and open writers get 2 seconds to flush.

        Awaited by a job, task or handler, `close` returns at once, and the client closes when that work has ended.
        Other work under a lock or permit must not await it.

        Example:
            await cluster.close()
        """
        if self._work.is_caller:
            await self._close_from_work()
            return None
        while True:
            await asyncio.wait([closing := await self._start_close()])
            if not (closing.cancelled() and closing.cancelling()):  # else the program has canceled all tasks
                return closing.result()

    async def _close_from_work(self) -> None:
        self._work.has_closed_client = True
        await self._start_close()

    async def _start_close(self) -> asyncio.Task[None]:
        if self._closing is None or self._closing.cancelled():
            self._closing = asyncio.create_task(self._close())
        return self._closing

    async def _close(self) -> None:
        self._tasks.stop()
        await self._schedules.close()  # a job may use locks until its grace is over
        await self._claims.end_work()
        await asyncio.gather(self._tasks.close(_TASK_STOP_TIMEOUT), self._support.close(_TASK_STOP_TIMEOUT))
        await self._claims.close()
        await self._calls.close()
        await drain_log()
        if self._signalled is not None:
            remove_client(self._signalled)

    def _close_on_signal(self) -> None:
        self._signalled = add_async_client(self.close, self._longest_grace, lambda: self._calls.has_called())

    def _longest_grace(self) -> float:
        """Seconds for which jobs and activities may delay the close."""
        return self._schedules.longest_grace

    def _callers(self) -> str | None:
        """The callers of a message that the running code sends. Only the handler of an attached process has any."""
        return None

    async def _read[Request, Response](
        self, method: Method[Request, Awaitable[Response]], request: Request, timeout: Seconds | None
    ) -> Response:
        return await self._calls.call(method, request, "read", timeout)

    async def _write[Response](
        self, write: Write[Response], fence: Fence | None, direct_write: bool, timeout: Seconds | None
    ) -> Response:
        if fence is None and write.has_ephemeral_key:
            fence = await self._ephemeral_lock.fence(None if timeout is None else seconds_of("timeout", timeout))
        write.set_options(fence, direct_write)
        try:
            return await self._calls.call(write.method, write.request, write.idempotency, timeout)
        except FencedError:
            if fence is not None:
                self._invalidate(fence)
            raise

    def _invalidate(self, fence: Fence) -> None:
        """Called when the database rejected a write with this fence."""
        self._claims.invalidate(fence)
