"""The client for threads."""

import asyncio
import atexit
import builtins
import threading
from collections.abc import Awaitable, Callable, Coroutine, Iterable, Iterator, Mapping
from contextlib import contextmanager, suppress
from functools import partial
from typing import Any, Self, cast
from zoneinfo import ZoneInfo

from ._actors.declaration import declaration_of
from ._actors.handles import ActorHandle
from ._actors.inspection import ActorInfo
from ._actors.listing import ListedActor, listed_actors
from ._arguments import Seconds, check_type, texts_of
from ._async_cluster import AsyncCluster, connect_async
from ._batches.inbox import Inbox
from ._batches.iterators import Stream, owning_stream
from ._claims.claims import DEFAULT_LEASE
from ._close_on_signal import ClosingClient, add_blocking_client, remove_client
from ._errors import FencedError, HedgerowError
from ._from_wire import entry_of, members_of, run_of, schedule_of, written_of
from ._gen.hedgerow.v1 import hedgerow_pb as pb
from ._messages.broadcast import broadcast_request, start_broadcast
from ._messages.channel import Messages
from ._messages.sender import start_leader_stream, start_member_stream, thread_feeder
from ._runtime.fork import restart_after_fork
from ._runtime.loop_thread import LoopThread, call_in_thread, check_blocking
from ._runtime.signal import Signal
from ._runtime.single_use import single_use
from ._runtime.threads import Latch, keep_hub_running, work_starter
from ._spill.remote_store import find_store, open_store
from ._spill.store import SpillStore
from ._states.named_alarms import Alarm
from ._tasks import Background
from ._transport.connection import File, Method
from ._transport.pages import history_request, pages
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
    TopicMessage,
    Updated,
    Value,
    Written,
)
from ._updates import Update
from ._watches.async_watch import AsyncWatch
from ._watches.mirror import Mirror
from ._writes import Write, build_delete, build_delete_prefix, build_put, build_transaction


def connect(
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
) -> Cluster:
    """Returns a client that all threads of the process can share. The first call makes the connection.

    A wrong argument raises `TypeError` or `ValueError`, here and in each call.

    Example:
        with hedgerow.connect("http://127.0.0.1:9090") as cluster:
            cluster.put("greeting", "hello")

    Args:
        addresses: URLs of the nodes' HTTP listeners. When one fails, the client uses the next.
        token: A token of the nodes' `--client-token-file`, or a function that returns it for each attempt.
        timeout: Timeout of a call with all its attempts. Default: 10 seconds, and 30 for a batch of spill records.
        ca_file: PEM file of the authority of the nodes' certificates. Default: the system's authorities.
        cert_file: PEM certificate for a proxy that asks for one, with its `key_file`.
        on_ephemeral_lost: Called when the client's ephemeral keys are lost: put them again.
        share_requests: Whether concurrent reads, writes, acquisitions, releases and actors' calls share HTTP requests,
            and watches, mirrors and subscriptions one stream. Each call keeps its own timeout and result. With False, a
            proxy sees each call as its own method.
        close_on_signal: Closes the client at SIGTERM and Ctrl-C, and prints no stack trace for the calls that this
            interrupts. A program that still runs a second after the close gets `SystemExit`. If that or an interrupted
            call ends the program, its status is 128 plus the signal's number. A second signal, or 8 seconds and the
            jobs' `grace`, end the process by force. An earlier handler of the program is called too, and must end the
            process itself. A later handler replaces the option. Raises `RuntimeError` on another thread than the main
            thread. In a forked child, the option applies from the child's first call.
    """
    check_type(bool, close_on_signal=close_on_signal)
    if on_ephemeral_lost is not None:
        check_blocking(on_ephemeral_lost=on_ephemeral_lost)
        on_ephemeral_lost = partial(call_in_thread, work_starter(), on_ephemeral_lost)
    cluster = Cluster(
        connect_async(
            addresses,
            token=token,
            timeout=timeout,
            ca_file=ca_file,
            cert_file=cert_file,
            key_file=key_file,
            on_ephemeral_lost=on_ephemeral_lost,
            share_requests=share_requests,
        ),
        close_on_signal,
    )
    restart_after_fork(cluster, Cluster._restart_in_child)
    return cluster


def _for_threads(lost: asyncio.Event) -> threading.Event:
    return cast(Signal, lost).for_threads


class Watch[Item]:
    """An iterator that ends with `close`, its `with` block, or its `until`."""

    def __init__(self, loop: LoopThread, watch: AsyncWatch[Item]) -> None:
        self._loop = loop
        self._watch = loop.run(watch.__aenter__())

    def __enter__(self) -> Self:
        return self.__iter__()

    def __exit__(self, *_: object) -> None:
        self.close()

    def __iter__(self) -> Self:
        aiter(self._watch)  # raises for a closed subscription
        return self

    def __next__(self) -> Item:
        try:
            return self._loop.run(self._watch.__anext__())
        except StopAsyncIteration:
            raise StopIteration from None

    def close(self) -> None:
        """Ends the iteration, also in another thread."""
        if not self._loop.is_inherited:
            with suppress(HedgerowError):  # a closed client has ended its watches
                self._loop.run(self._watch.close())


class Cluster:
    """A client of a cluster. Its locks, permits and ephemeral keys last until it closes, even if nodes stop.

    Times are seconds or a timedelta. Each call raises `unavailable` if it reaches no node within its timeout, `timeout`
    or `outcome_unknown` if it gets no response, and `stopped` once the client is closed. After the last three, a write
    or message may have taken effect. A wrong token raises `unauthenticated` or `forbidden`.

    The caller's thread makes the first attempt of a read or write. An `AsyncCluster` on a `LoopThread` does the rest,
    such as renewals and watches. Each task and job gets a thread.
    """

    def __init__(self, cluster: AsyncCluster, close_on_signal: bool = False) -> None:
        self._async = cluster
        self._calls = cluster._calls
        self._loop = LoopThread()
        self._closed = Latch()
        self._workers: builtins.list[int] = []
        """Thread ids of the blocks, tasks and jobs in progress."""
        self._release_hub: Callable[[], object] | None = None
        self._signalled: ClosingClient | None = None
        """Set with `close_on_signal`."""
        if close_on_signal:
            self._signalled = add_blocking_client(self._close, cluster._longest_grace, lambda: self._calls.has_called())
        atexit.register(self._close)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._close()

    def put(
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
        write = build_put(key, value, if_version, ttl, ephemeral, no_append, id)
        return written_of(self._write(write, fence, direct_write, timeout))

    def update(
        self,
        key: str,
        change: Callable[[str | None], str | None],
        *,
        ttl: Seconds | None = None,
        ephemeral: bool = False,
        fence: Fence | None = None,
        direct_write: bool = False,
        timeout: Seconds | None = None,
    ) -> Updated:
        """Reads a key, calls `change`, and writes the result unless another write came first. It then starts again.

        The change is applied at most once. A client's updates of one key take turns. Nothing was written after
        `conflict` (other writes came first until the timeout) and `overloaded` (no turn in time). After `timeout`,
        `outcome_unknown` and `stopped` the change may have been applied.

        Example:
            visits = cluster.update("visits", lambda count: str(int(count or 0) + 1))

        Args:
            change: Gets the value, or None for an absent key. Returns the new value, or None to write nothing. It runs
                on the caller's thread, perhaps several times. Its exception ends the update.
            ttl: As in `put`, like the other options. Without `ttl` and `ephemeral` the key keeps its ttl, which starts
                again, and an ephemeral key is refused.
        """
        check_blocking(change=change)
        updates = self._async._updates
        update = Update(updates, key, ttl, ephemeral, fence, direct_write, timeout)
        with self._loop.enter(updates.turn(update)):
            while True:
                update.read_blocking(self.get)
                if updated := self._loop.run(update.write(update.call(change))):
                    return updated

    def transaction(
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

        Raises `conflict` if a key has another version, and `fenced` as `put` does. Nothing was written then.

        Example:
            cluster.transaction(if_versions={"todo/7": entry.version}, put={"done/7": entry.value}, delete=["todo/7"])
        """
        return written_of(self._write(build_transaction(if_versions, put, delete, id), fence, direct_write, timeout))

    def delete(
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

        Raises `conflict` and `fenced` as `put` does.

        Example:
            cluster.delete("sessions/7")
        """
        return written_of(self._write(build_delete(key, if_version, purge, id), fence, direct_write, timeout))

    def delete_prefix(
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
            cluster.delete_prefix("customers/7/", purge=True)
        """
        return self._write(build_delete_prefix(prefix, purge, partial), fence, direct_write, timeout).count

    def get(self, key: str, *, timeout: Seconds | None = None) -> Entry | None:
        """Returns the newest version, or None if the key is absent or deleted.

        Example:
            entry = cluster.get("greeting")
        """
        check_type(str, key=key)
        response = self._read(Service.get, pb.GetRequest(key=key), timeout)
        return entry_of(response.entries[0]) if response.entries else None

    def history(self, key: str, *, limit: int | None = None, timeout: Seconds | None = None) -> builtins.list[Entry]:
        """Returns the versions of a key with its deletions, newest first. `timeout` applies to each page.

        Example:
            last_ten = cluster.history("greeting", limit=10)
        """
        entries: builtins.list[Entry] = []
        for page in pages(history_request(key, limit), lambda request: self._read(Service.get, request, timeout)):
            entries.extend(map(entry_of, page.entries))
        return entries

    def list(self, prefix: str = "", *, timeout: Seconds | None = None) -> builtins.list[Entry]:
        """Returns the keys with a prefix and their values, as of one moment. `timeout` applies to each page.

        Raises `expired` if versions of that moment are deleted before the last page: call it again.

        Example:
            flags = {entry.key: entry.value for entry in cluster.list("flags/")}
        """
        check_type(str, prefix=prefix)
        listed = pages(pb.ListRequest(prefix=prefix), lambda request: self._read(Service.list, request, timeout))
        return [entry_of(each) for page in listed for each in page.entries]

    def keys(self, prefix: str = "", *, timeout: Seconds | None = None) -> builtins.list[str]:
        """Returns the keys with a prefix. `timeout` applies to each page.

        Example:
            sessions = cluster.keys("sessions/")
        """
        check_type(str, prefix=prefix)
        listed = pages(pb.KeysRequest(prefix=prefix), lambda request: self._read(Service.keys, request, timeout))
        return [each.key for page in listed for each in page.keys]

    def watch(
        self, key: str, *, from_id: str | None = None, initial: bool = False, until: threading.Event | None = None
    ) -> Watch[Entry]:
        """Yields each new version of a key once. It starts after the version `from_id`, or for "" at the oldest.

        With `initial` it yields the current value first, unless the key is absent or deleted. With either option it
        waits for a database that is down. Without them its start then fails, like `get`. The watch starts at this call,
        so it yields this client's later writes.

        Example:
            for entry in cluster.watch("settings", initial=True):
                print(entry.value)
        """
        create = partial(self._async.watch, key, from_id=from_id, initial=initial, until=cast(Any, until))
        return Watch(self._loop, self._loop.run_function(create))

    def watch_prefix(self, prefix: str, *, cursor: str = "", until: threading.Event | None = None) -> Watch[Batch]:
        """Yields the keys with a prefix, then each change. With a batch's `cursor` it continues after that batch.

        Example:
            for batch in cluster.watch_prefix("flags/"):
                print(batch.entries)
        """
        create = partial(self._async.watch_prefix, prefix, cursor=cursor, until=cast(Any, until))
        return Watch(self._loop, self._loop.run_function(create))

    def mirror(
        self,
        prefix: str,
        *,
        on_change: Callable[[builtins.list[MirrorChange]], object] | None = None,
        on_error: Callable[[HedgerowError], object] | None = None,
        timeout: Seconds | None = None,
        background: bool = False,
    ) -> Mirror:
        """Returns a live copy of the keys with a prefix, once the first copy is complete.

        Raises `timeout` if that takes too long, `unavailable` without a node, and a node's refusal. The callbacks run
        on threads, each one call at a time, and perhaps before the program has stored the mirror in its variable.

        Example:
            flags = cluster.mirror("flags/", on_change=lambda changes: print([each.key for each in changes]))

        Args:
            on_change: Called after each update of the copy, but for the first copy only with `background`. The mirror
                does not wait for it: a busy callback gets each key's further changes as one. If it raises, its changes
                come again after a back-off of up to 5 seconds, merged with newer ones.
            on_error: Called when the mirror loses sync, once for each code of an outage. It gets `handler_failed` for
                an exception of `on_change`, and `stopped` when the client closes.
            timeout: Maximum wait for the first copy. Default: 30 seconds, or more if the client's timeout is longer.
            background: Returns at once, and catches up through any outage. Until its first copy the mirror is empty and
                not `synced`, and its `error` says why. A refusal is logged, and the mirror tries again.
        """
        opening = self._async.mirror(
            prefix,
            on_change=None if on_change is None else self._on_thread("on_change", on_change),
            on_error=None if on_error is None else self._on_thread("on_error", on_error),
            timeout=timeout,
            background=background,
        )
        return self._loop.run(opening)

    @single_use
    def lock(
        self,
        name: str,
        *,
        timeout: Seconds | None = None,
        lease: Seconds = DEFAULT_LEASE,
        label: str | None = None,
        until: threading.Event | None = None,
    ) -> Iterator[Held[threading.Event]]:
        """Holds a lock during the block. Leaving the block raises `claim_lost` if the lock was lost.

        `timeout` limits the wait, which then fails with the code `timeout`. With `timeout=0` a held lock fails with
        `taken`. `lease` is the time for which the lock stays locked after a crash. `label` names the holder for
        operators, by default as HOST/PID. Once `until` is set, the wait fails with `canceled`: in a job, task or
        handler, pass its `lost`.

        Example:
            with cluster.lock("orders") as held:
                cluster.put("orders", "42", fence=held)
        """
        block = self._async.lock(name, timeout=timeout, lease=lease, label=label, until=cast(Any, until))
        with self._loop.enter(block) as held, self._marking_worker():
            yield Held(name, held.token, _for_threads(held.lost))

    @single_use
    def semaphore(
        self,
        name: str,
        limit: int,
        *,
        owner: str | None = None,
        timeout: Seconds | None = None,
        until: threading.Event | None = None,
    ) -> Iterator[Permit[threading.Event]]:
        """Holds one of `limit` permits during the block. `timeout`, `until` and the errors are those of `lock`.

        An `owner` can have one permit: a second raises `already_held`. By default each permit gets a new owner.

        Example:
            with cluster.semaphore("exports", 3) as permit:
                export(stop=permit.lost)
        """
        block = self._async.semaphore(name, limit, owner=owner, timeout=timeout, until=cast(Any, until))
        with self._loop.enter(block) as permit, self._marking_worker():
            yield Permit(name, permit.owner, _for_threads(permit.lost))

    def while_locked(
        self,
        name: str,
        task: Callable[[Held[threading.Event]], object],
        *,
        lease: Seconds = DEFAULT_LEASE,
        label: str | None = None,
    ) -> Background:
        """Runs `task` on a thread, on one process at a time. The task must return when `held.lost` is set.

        The client keeps the lock when the task returns. It calls the task again after an error, and after it has lost
        and reacquired the lock. An error sets that attempt's `held.lost`. After five errors in a row, other waiters get
        the lock first.

        Example:
            cluster.while_locked("mailer", send_mail)
        """
        check_blocking(task=task)
        start, task = self._new_work_starter(), self._marking_worker()(task)

        async def call(held: Held[asyncio.Event]) -> None:
            await call_in_thread(start, partial(task, Held(name, held.token, _for_threads(held.lost))))

        return self._loop.run(self._async.while_locked(name, call, lease=lease, label=label))

    def schedule(
        self,
        name: str,
        cron: str,
        job: Callable[[Run[threading.Event]], object],
        *,
        time_zone: str | ZoneInfo | None = None,
        timeout: Seconds | None = None,
        retries: int = 0,
        attempts: int = 3,
        catch_up: bool = True,
        grace: Seconds = 0,
    ) -> Background:
        """Declares a schedule, and runs `job` on a thread. Each run happens in only one process.

        The job must return when `run.lost` is set. `schedule` raises a node's refusal, for example of a wrong
        expression or token. In an outage it returns within a fifth of the client's timeout, and goes on declaring in
        the background. `cron` may be an interval such as `@every 30s`, and its day `L` is a month's last.
        The schedule logs warnings and waits while its name is outside the token's scope.
        If this client already runs a schedule with this name, it raises
        `invalid_argument`.

        Example:
            cluster.schedule("report", "30 2 * * *", write_report, time_zone="Europe/Berlin")

        Args:
            time_zone: The expression's zone, as IANA name or `ZoneInfo`. Default: the schedule's stored zone, or
                else the zone of the process.
            timeout: Maximum time of an attempt.
            retries: How often a job that raises or times out is repeated, after 1 s, 2 s, 4 s, up to a minute.
            attempts: Number of crashed attempts after which a run is given up.
            catch_up: Whether the last missed run happens late, instead of being skipped.
            grace: Time for which a job may continue after the client starts to close.
        """
        check_blocking(job=job)
        start, job = self._new_work_starter(), self._marking_worker()(job)

        async def call(run: Run[asyncio.Event]) -> None:
            await call_in_thread(
                start, partial(job, Run(run.name, run.token, _for_threads(run.lost), run.time, run.attempt))
            )

        return self._loop.run(
            self._async.schedule(
                name,
                cron,
                call,
                time_zone=time_zone,
                timeout=timeout,
                retries=retries,
                attempts=attempts,
                catch_up=catch_up,
                grace=grace,
            )
        )

    def schedules(self, *, timeout: Seconds | None = None) -> builtins.list[ScheduleInfo]:
        """Returns the schedules of the cluster, sorted by name.

        Example:
            due = {schedule.name: schedule.next for schedule in cluster.schedules()}
        """
        response = self._read(Service.schedules, pb.SchedulesRequest(), timeout)
        return [schedule_of(each) for each in response.schedules]

    def runs(self, name: str, *, timeout: Seconds | None = None) -> builtins.list[RunInfo]:
        """Returns the last 100 runs of a schedule, newest first.

        Example:
            outcome = cluster.runs("report")[0].outcome
        """
        check_type(str, name=name)
        response = self._read(Service.schedule_runs, pb.ScheduleRunsRequest(name=name), timeout)
        return [run_of(each) for each in response.runs]

    def run_schedule(self, name: str, *, timeout: Seconds | None = None) -> RunInfo:
        """Runs a schedule's job now, in one process that declares it. Returns when the run has started.

        Raises `not_found` for an unknown schedule, `no_handler` if no process declares it, and `taken` while it runs.

        Example:
            cluster.run_schedule("report")
        """
        return self._loop.run(self._async.run_schedule(name, timeout=timeout))

    def pause_schedule(self, name: str, *, timeout: Seconds | None = None) -> ScheduleInfo:
        """Skips a schedule's times in the whole cluster until `resume_schedule`. A running attempt continues.

        Example:
            cluster.pause_schedule("report")
        """
        return self._loop.run(self._async.pause_schedule(name, timeout=timeout))

    def resume_schedule(self, name: str, *, timeout: Seconds | None = None) -> ScheduleInfo:
        """Ends a schedule's pause, if it has one. The job runs again at its next time: no time is caught up.

        Example:
            cluster.resume_schedule("report")
        """
        return self._loop.run(self._async.resume_schedule(name, timeout=timeout))

    def delete_schedule(self, name: str, *, timeout: Seconds | None = None) -> None:
        """Deletes a schedule that no process declares any more, with its history.

        Example:
            cluster.delete_schedule("old-report")
        """
        self._loop.run(self._async.delete_schedule(name, timeout=timeout))

    def send(self, data: bytes | str, *, timeout: Seconds | None = None) -> bytes:
        """Sends a message to the leader's handler, at most once, and returns the reply.

        Raises `no_handler`, `handler_failed`, and `no_leader`. After `timeout` and `outcome_unknown` the handler may
        have run.

        Example:
            reply = cluster.send("hello")
        """
        return self._loop.run(self._async.send(data, timeout=timeout))

    def send_to_owner(
        self,
        key: str,
        data: bytes | str,
        *,
        id: str | None = None,
        id_ttl: Seconds | None = None,
        timeout: Seconds | None = None,
    ) -> bytes:
        """Sends a message to the handler of the key's owner, at most once. The nodes need `--shards`.

        The errors are those of `send`, and `unavailable` while the key has no owner. If the handlers of attached
        processes wait for each other in a cycle, the call fails at its timeout with `conflict`, and names their keys.

        Example:
            reply = cluster.send_to_owner("customers/7", "hello")

        Args:
            id: Makes the call safe to retry, by the rules of `ActorHandle.with_id`. The key must have a state prefix.
            id_ttl: Time for which the id is remembered, from 1 second. Default: a day.
        """
        return self._loop.run(self._async.send_to_owner(key, data, timeout=timeout, id=id, id_ttl=id_ttl))

    def actor[Actor](self, actor_type: type[Actor], id: str, *, timeout: Seconds | None = None) -> ActorHandle[Actor]:
        """Returns the handle of one actor, whose key is the class's prefix and `id`. It sends nothing.

        Example:
            price = cluster.actor(Auction, "7").call(Auction.bid, "ann", 10)

        Args:
            actor_type: A class with `@hedgerow.actor`. Some attached process must have its prefix.
            timeout: Timeout of each call and read of the handle. Default: the client's.
        """
        return ActorHandle(self, lambda watch: Watch(self._loop, watch), actor_type, id, timeout)

    def list_actors[Actor](
        self, actor_type: type[Actor], *, timeout: Seconds | None = None
    ) -> Iterator[ListedActor[Actor]]:
        """Yields the id and state of each stored actor of a class once, in the order of the keys. It runs no step.

        It reads a page when the loop needs it, and `timeout` applies to each page. All pages are of one moment, but a
        loop that takes over a minute may continue after its last key at a later one.

        If a state does not fit, the loop first yields all other actors. It then raises the error of
        `ActorHandle.state`, which names the first 20 such keys and counts the rest. A loop that ends early logs that
        text as a warning.

        Example:
            for id, auction in cluster.list_actors(Auction):
                print(id, auction.price)
        """
        return listed_actors(declaration_of(actor_type), lambda request: self._read(Service.list, request, timeout))

    def erase_actor(self, key: str, *, timeout: Seconds | None = None) -> ErasedActor:
        """Erases one actor for good: its state with the history, its alarms and activities, and its calls' ids.

        It waits for the key's running handler, and fires no alarm. A later call creates the actor again, even the retry
        of a call with an id, so stop its callers first. A handler that waits for its own key's erasure gets `conflict`.

        The result's `found` is false if nothing is stored for the key, as after a typing mistake.

        It raises `invalid_argument` for a key that is no actor. After any other error the actor may be partly
        erased: call it again.

        Example:
            cluster.erase_actor(cluster.actor(Auction, "7").key)
        """
        return self._loop.run(self._async.erase_actor(key, timeout=timeout))

    def inspect_actor(self, key: str, *, timeout: Seconds | None = None) -> ActorInfo:
        """Returns an actor's state, alarms, activities, queued calls and running steps.

        It calls no handler, and waits for none. A token with a scope needs `ro` for the key. Raises `invalid_argument`
        for a key that is no actor.

        Example:
            print(cluster.inspect_actor(cluster.actor(Auction, "7").key).alarms)
        """
        return self._loop.run(self._async.inspect_actor(key, timeout=timeout))

    def retry_alarm(
        self, key: str, alarm: Alarm[Any, object] | str | None = None, *, timeout: Seconds | None = None
    ) -> bool:
        """Ends the pause of an alarm that awaits a retry, and gives a failed alarm new attempts.

        Returns False if the alarm has not failed, and so keeps its time. `alarm` is a function with `@hedgerow.alarm`
        or its name; None or an empty name means `on_alarm`. The call waits for the actor's running handler, so that
        handler must not make it. A scope needs `rw` for the key. Raises `not_found` without such an alarm.

        Example:
            for alarm in cluster.inspect_actor("auctions/7").alarms:
                cluster.retry_alarm("auctions/7", alarm.name)
        """
        return self._loop.run(self._async.retry_alarm(key, alarm, timeout=timeout))

    def retry_activity(self, key: str, id: str, *, timeout: Seconds | None = None) -> bool:
        """Ends the pause of an activity that awaits a retry, and gives a failed activity new attempts.

        A stored result is kept, and only its `done` is retried. Returns False if there is nothing to retry, as while
        an attempt runs. A scope needs `rw` for the key. Raises `not_found` without such an activity.

        Example:
            for activity in cluster.inspect_actor("orders/7").activities:
                cluster.retry_activity("orders/7", activity.id)
        """
        return self._loop.run(self._async.retry_activity(key, id, timeout=timeout))

    def cancel_activity(self, key: str, id: str, *, timeout: Seconds | None = None) -> bool:
        """Cancels an activity as its actor's `step.cancel` does, so its `done` or `failed` follows.

        Returns False if it is canceled already, or has its result. A scope needs `rw` for the key. Raises `not_found`
        without such an activity.

        Example:
            cluster.cancel_activity("orders/7", activity.id)
        """
        return self._loop.run(self._async.cancel_activity(key, id, timeout=timeout))

    def retry_queued_call(self, key: str, id: str, *, timeout: Seconds | None = None) -> bool:
        """Gives a queued call that has an error new attempts at once. A rejected call is queued again, with a new id.

        Returns False if the key has no such call with an error. A scope needs `rw` for the key.

        Example:
            for call in cluster.inspect_actor("auctions/7").queued_calls:
                cluster.retry_queued_call("auctions/7", call.id)
        """
        return self._loop.run(self._async.retry_queued_call(key, id, timeout=timeout))

    def broadcast(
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
        if only_send_to is not None:  # a lazy iterable, such as a query, must run on the caller's thread
            only_send_to = texts_of("only_send_to", only_send_to)
        return self._loop.run(
            self._async.broadcast(data, only_send_to=only_send_to, skip_self=skip_self, timeout=timeout)
        )

    def broadcast_stream(
        self,
        data: bytes | str,
        *,
        only_send_to: Iterable[str] | None = None,
        skip_self: bool = False,
        timeout: Seconds | None = None,
    ) -> Stream[Reply]:
        """Like `broadcast`, but yields each reply as it arrives. Closing or dropping the iterator ends the call.

        After the first reply, a failed call raises `outcome_unknown`, since some members have the message.

        Example:
            for reply in cluster.broadcast_stream("status"):
                print(reply.node, reply.error_code or reply.data)
        """
        request = broadcast_request(data, only_send_to, skip_self)
        return self._start_stream("broadcast_stream", lambda: start_broadcast(self._calls, request, timeout))

    def stream_to_leader(
        self,
        messages: Messages,
        *,
        metadata: Mapping[str, str] | None = None,
        timeout: Seconds | None = None,
        until: threading.Event | None = None,
    ) -> Stream[bytes]:
        """Streams messages to the leader's `on_stream`, and yields its replies. A thread consumes `messages`.

        The stream has succeeded only when the iteration ends. Closing or dropping the iterator cancels it. Errors
        follow the replies that have arrived: those of `send`, `outcome_unknown` for a broken stream, and any exception
        of `messages`. It raises `too_large` for a message above the nodes' `--max-message`, and if sending is held up
        by 16 MiB of replies that you do not read.

        A change of leader gives `not_leader`, as may a crash of the handler's process. Unlike in `send`, messages may
        then have taken effect.

        Example:
            for reply in cluster.stream_to_leader(["one", "two"]):
                print(reply.decode())

        Args:
            metadata: Data for the handler, at most 16 KiB. The node adds an `id` if there is none.
            timeout: Maximum time of the whole stream. Default: no limit.
            until: An event that fails the stream with `canceled`, such as the `lost` of a job.
        """
        feeder = thread_feeder(messages, self._loop, self._new_work_starter())
        start = partial(start_leader_stream, self._calls, feeder, metadata, timeout, until)
        return self._start_stream("stream_to_leader", start)

    def stream_broadcast(
        self,
        messages: Messages,
        *,
        only_send_to: Iterable[str] | None = None,
        skip_self: bool = False,
        metadata: Mapping[str, str] | None = None,
        timeout: Seconds | None = None,
        until: threading.Event | None = None,
    ) -> Stream[Reply]:
        """Streams messages to each member's `on_stream_broadcast`, and yields the replies as they arrive.

        A member that fails has a last reply with its `error`, and the others continue. The other rules and the options
        are those of `stream_to_leader` and `broadcast`.

        Example:
            for reply in cluster.stream_broadcast(["one", "two"]):
                print(reply.node, reply.error or reply.data)
        """
        feeder = thread_feeder(messages, self._loop, self._new_work_starter())
        addresses = None if only_send_to is None else texts_of("only_send_to", only_send_to)
        start = partial(start_member_stream, self._calls, feeder, addresses, skip_self, metadata, timeout, until)
        return self._start_stream("stream_broadcast", start)

    def spill(
        self,
        name: str,
        *,
        memory_bytes: int | None = None,
        disk_bytes: int | None = None,
        expiry: Seconds | None = None,
        timeout: Seconds | None = None,
    ) -> SpillStore:
        """Opens the called node's spill store of this name, or creates it. The result works through any node.

        A name is known only at its node, so give other processes the store's `handle`. Raises `other_limit` if the
        store exists with other limits.

        Example:
            with cluster.spill("orders") as store:
                with store.writer() as writer:
                    writer.append("order 1")
                print(list(store.reader()))

        Args:
            memory_bytes: Maximum bytes of memory on each node. Default: the node's own limit.
            disk_bytes: Maximum bytes of disk on each node. Default: the node's own limit.
            expiry: Time for which the store lives after its last use, 0.1 seconds to one day. Default: 30 seconds.
        """
        opening = open_store(self._calls, name, memory_bytes, disk_bytes, expiry, timeout)
        return SpillStore(self._loop, self._loop.run(opening))

    def find_spill(self, name_or_handle: str, *, timeout: Seconds | None = None) -> SpillStore:
        """Returns an existing spill store: by its handle at any node, or by its name at the called node.

        Raises `not_found` if the store was closed, has expired, or has ended with its node.

        Example:
            records = list(cluster.find_spill(handle).reader())
        """
        return SpillStore(self._loop, self._loop.run(find_store(self._calls, name_or_handle, timeout)))

    def publish(self, topic: str, data: bytes | str, *, timeout: Seconds | None = None) -> None:
        """Sends a message to the topic's present subscribers. It returns when a node has it, and waits for no one.

        No node stores the message. Subscribers get one client's messages in their order. A topic has 1 to 1,024 bytes,
        and `data` at most 256 KiB: otherwise it raises `invalid_argument` or `too_large`. It raises `overloaded` if the
        client's earlier messages fill its queue of 16 MiB, or hold up this one until its timeout.
        After `timeout`, `outcome_unknown` and `stopped` the message may have been published.
        One request waits for at most the client's timeout, also if `timeout` is longer.

        Example:
            cluster.publish("rooms/7", "hello")
        """
        self._loop.run(self._async.publish(topic, data, timeout=timeout))

    def subscribe(self, topic: str, *, until: threading.Event | None = None) -> Watch[TopicMessage]:
        """Yields each later message of a topic, or a gap after it. It returns when a node has confirmed that.

        Load your state after the call, and again at each gap. A gap follows an outage, and 4 MiB of unread messages.
        Until the confirmation it fails like a read, and with `canceled`
        if `until` is set. Afterwards it outlasts any outage. A loop or block that begins after the close raises
        RuntimeError. Two loops at once split the messages.

        Example:
            with cluster.subscribe("rooms/7") as messages:
                for message in messages:
                    print("some are missing" if message.gap else message.data)
        """
        return Watch(self._loop, self._async.subscribe(topic, until=cast(Any, until)))

    def list_members(self, *, timeout: Seconds | None = None) -> builtins.list[Member]:
        """Returns the members that the called node knows, sorted by address.

        Example:
            addresses = [member.address for member in cluster.list_members()]
        """
        return members_of(self._read(Service.status, pb.StatusRequest(), timeout).members)

    def wait_closed(self) -> None:
        """Waits until the client is closed, or for Ctrl-C. Tasks and schedules do not keep a process alive.

        Example:
            with hedgerow.connect("http://127.0.0.1:9090", close_on_signal=True) as cluster:
                cluster.wait_closed()
        """
        self._closed.wait()

    def close(self) -> None:
        """Ends tasks, schedules, watches and subscriptions, and releases locks, permits and ephemeral keys. Idempotent.

        The end of the `with` block, or of the program, does the same. It sets `lost` for work under a lock or permit.
        That work has 5 seconds to end, or its claim is left to expire. After 3 of these seconds all waits for locks,
        permits, watches, subscriptions and streams raise `stopped`. Called inside such work, or in a signal handler
        that interrupts it, `close` returns at once, and the client closes when the work has ended. Streams are
        canceled, and open writers get 2 seconds to flush.

        Example:
            cluster.close()
        """
        if threading.get_ident() in self._workers and not self._loop.is_inherited:
            with suppress(HedgerowError):  # it is closed already
                self._loop.run(self._async._close_from_work())
            work_starter()(self._close)
        else:
            self._close()

    def _read[Request, Response](
        self, method: Method[Request, Awaitable[Response]], request: Request, timeout: Seconds | None
    ) -> Response:
        return self._calls.call_blocking(method, request, "read", timeout, self._loop)

    def _write[Response](
        self, write: Write[Response], fence: Fence | None, direct_write: bool, timeout: Seconds | None
    ) -> Response:
        if fence is None and write.has_ephemeral_key:  # the loop holds the lock of the client's ephemeral keys
            return self._loop.run(self._async._write(write, fence, direct_write, timeout))
        write.set_options(fence, direct_write)
        try:
            return self._calls.call_blocking(write.method, write.request, write.idempotency, timeout, self._loop)
        except FencedError:
            if fence is not None:
                self._loop.run_function(partial(self._async._invalidate, fence))
            raise

    def _start_stream[Item](self, method: str, start: Callable[[], Inbox[Item]]) -> Stream[Item]:
        """The loop creates the iterator, so a KeyboardInterrupt cannot leave a stream without its owner."""
        return self._loop.run_function(lambda: owning_stream(self._loop, start(), method))

    def _on_thread[Argument](
        self, name: str, function: Callable[[Argument], object]
    ) -> Callable[[Argument], Coroutine[Any, Any, None]]:
        """Checks a program's blocking function. Returns an async function that runs it on a thread."""
        check_blocking(**{name: function})
        start, function = self._new_work_starter(), self._marking_worker()(function)

        async def call(argument: Argument) -> None:
            await call_in_thread(start, partial(function, argument))

        return call

    def _new_work_starter(self) -> Callable[[Callable[[], None]], object]:
        self._release_hub = self._release_hub or keep_hub_running()
        return work_starter()

    @contextmanager
    def _marking_worker(self) -> Iterator[None]:
        workers = self._workers  # a fork in the block replaces the list
        workers.append(worker := threading.get_ident())
        try:
            yield
        finally:
            workers.remove(worker)

    def _restart_in_child(self) -> None:
        """Follows the restart of the `AsyncCluster`, which was registered first."""
        if self._calls is not self._async._calls and not self._closed.is_set():
            self._calls, self._loop, self._closed, self._workers = self._async._calls, LoopThread(), Latch(), []

    def _close(self) -> None:
        if self._loop.is_inherited:
            return  # a child must not release its parent's locks
        if self._loop.has_started:
            with suppress(HedgerowError):  # it is closed already
                self._loop.run(self._async.close())
        self._loop.stop()
        if self._release_hub is not None:
            self._release_hub()
        if self._signalled is not None:
            remove_client(self._signalled)
        self._closed.set()
        atexit.unregister(self._close)
