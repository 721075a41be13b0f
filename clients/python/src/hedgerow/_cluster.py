"""The client for threads."""

import asyncio
import atexit
import builtins
import threading
from collections.abc import Callable, Coroutine, Iterable, Iterator
from contextlib import contextmanager, suppress
from functools import partial, wraps
from typing import Any, Concatenate, Generic, ParamSpec, Self, TypeVar, cast
from zoneinfo import ZoneInfo

from ._arguments import Seconds, check_type
from ._async_cluster import AsyncCluster, connect_async
from ._claims import DEFAULT_LEASE
from ._close_on_signal import ClosingClient, add_client, remove_client
from ._connection import File, Token
from ._errors import HedgerowError
from ._fork import is_forked
from ._loop_thread import LoopThread, Result, call_in_thread, check_blocking
from ._mirror import Mirror
from ._signal import Signal
from ._single_use import single_use
from ._tasks import Background
from ._threads import Latch, keep_hub_running, work_starter
from ._types import Batch, Entry, Fence, Held, MirrorChange, Permit, Run, Updated
from ._updates import Update
from ._watches import AsyncWatch, Item

_Arguments = ParamSpec("_Arguments")
_Argument = TypeVar("_Argument")


def connect(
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
) -> "Cluster":
    """Returns a client that all threads of the process can share. The first call makes the connection.

    A wrong argument raises `TypeError` or `ValueError`, here and in each call.

    Example:
        with hedgerow.connect("http://127.0.0.1:9090") as cluster:
            cluster.put("greeting", "hello")

    Args:
        addresses: URLs of the nodes' HTTP listeners. When one fails, the client uses the next.
        token: A token of the nodes' `--client-token-file`, or a quick function that returns it for each attempt.
        timeout: Default timeout of a call with all its attempts.
        ca_file: PEM file of the authority of the nodes' certificates. Default: the system's authorities.
        cert_file: PEM certificate for a proxy that asks for one, with its `key_file`.
        on_ephemeral_lost: Called when the client's ephemeral keys are lost: put them again.
        share_requests: Whether concurrent reads, writes, acquisitions and releases share HTTP requests. Each call keeps
            its own timeout and result. With False, a proxy sees each call as its own method.
        close_on_signal: Closes the client at SIGTERM and Ctrl-C, and prints no stack trace for the calls that this
            interrupts. A program that still runs a second after the close gets `SystemExit`. A second signal, or 8
            seconds and the jobs' `grace`, end the process by force. An earlier handler of the program is called too,
            and must end the process itself. A later handler replaces the option. Raises `RuntimeError` on another
            thread than the main thread.
    """
    check_type(bool, close_on_signal=close_on_signal)
    if on_ephemeral_lost is not None:
        check_blocking(on_ephemeral_lost=on_ephemeral_lost)
        on_ephemeral_lost = partial(call_in_thread, work_starter(), on_ephemeral_lost)
    return Cluster(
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


def _blocking(
    method: Callable[Concatenate[Any, _Arguments], Coroutine[Any, Any, Result]],
) -> Callable[Concatenate["Cluster", _Arguments], Result]:
    def call(self: "Cluster", /, *args: _Arguments.args, **kwargs: _Arguments.kwargs) -> Result:
        return self._loop.run_eagerly(method(self._async, *args, **kwargs))

    wraps(method)(call)
    return call


def _for_threads(lost: asyncio.Event) -> threading.Event:
    return cast(Signal, lost).for_threads


class Watch(Generic[Item]):
    """An iterator that ends with `close`, its `with` block, or its `until`."""

    def __init__(self, loop: LoopThread, watch: AsyncWatch[Item]) -> None:
        self._loop = loop
        self._watch = loop.run(watch.__aenter__())

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def __iter__(self) -> Self:
        return self

    def __next__(self) -> Item:
        try:
            return self._loop.run(self._watch.__anext__())
        except StopAsyncIteration:
            raise StopIteration from None

    def close(self) -> None:
        """Ends the iteration, also in another thread."""
        if not is_forked():
            with suppress(HedgerowError):  # a closed client has ended its watches
                self._loop.run(self._watch.close())


class Cluster:
    """A client of a cluster. Its locks, permits and ephemeral keys last until it closes, even if nodes stop.

    An `AsyncCluster` on a `LoopThread` does the work, except for the first attempt of a read or write: the caller's
    thread makes that. Each task and job gets a thread. Times are seconds or a timedelta.
    """

    def __init__(self, cluster: AsyncCluster, close_on_signal: bool = False) -> None:
        self._async = cluster
        self._loop = LoopThread()
        self._closed = Latch()
        self._workers: builtins.list[int] = []
        """Thread ids of the blocks, tasks and jobs in progress."""
        self._release_hub: Callable[[], object] | None = None
        self._signalled: ClosingClient | None = None
        """Set with `close_on_signal`."""
        if close_on_signal:
            self._signalled = ClosingClient(lambda: work_starter()(self._close), lambda: cluster._longest_grace)
            add_client(self._signalled)
        atexit.register(self._close)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._close()

    put = _blocking(AsyncCluster.put)
    transaction = _blocking(AsyncCluster.transaction)
    delete = _blocking(AsyncCluster.delete)
    delete_prefix = _blocking(AsyncCluster.delete_prefix)
    get = _blocking(AsyncCluster.get)
    history = _blocking(AsyncCluster.history)
    list = _blocking(AsyncCluster.list)
    keys = _blocking(AsyncCluster.keys)
    schedules = _blocking(AsyncCluster.schedules)
    runs = _blocking(AsyncCluster.runs)
    run_schedule = _blocking(AsyncCluster.run_schedule)
    pause_schedule = _blocking(AsyncCluster.pause_schedule)
    resume_schedule = _blocking(AsyncCluster.resume_schedule)
    delete_schedule = _blocking(AsyncCluster.delete_schedule)
    send = _blocking(AsyncCluster.send)
    send_to_owner = _blocking(AsyncCluster.send_to_owner)
    broadcast = _blocking(AsyncCluster.broadcast)
    list_members = _blocking(AsyncCluster.list_members)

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
                self._loop.run_eagerly(update.read())
                if updated := self._loop.run(update.write(update.call(change))):
                    return updated

    def watch(self, key: str, *, from_id: str | None = None, until: threading.Event | None = None) -> Watch[Entry]:
        """Yields each new version of a key once. It starts after the version `from_id`, or for "" at the oldest.

        Example:
            for entry in cluster.watch("settings", from_id=""):
                print(entry.value)
        """
        return Watch(self._loop, self._async.watch(key, from_id=from_id, until=cast(Any, until)))

    def watch_prefix(self, prefix: str, *, cursor: str = "", until: threading.Event | None = None) -> Watch[Batch]:
        """Yields the keys with a prefix, then each change. With a batch's `cursor` it continues after that batch.

        Example:
            for batch in cluster.watch_prefix("flags/"):
                print(batch.entries)
        """
        return Watch(self._loop, self._async.watch_prefix(prefix, cursor=cursor, until=cast(Any, until)))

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
                does not wait for it: a busy callback gets each key's further changes as one.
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
        self, name: str, *, timeout: Seconds | None = None, lease: Seconds = DEFAULT_LEASE, label: str | None = None
    ) -> Iterator[Held[threading.Event]]:
        """Holds a lock during the block. Leaving the block raises `claim_lost` if the lock was lost.

        `timeout` limits the wait, which then fails with the code `timeout`. With `timeout=0` a held lock fails with
        `taken`. `lease` is the time for which the lock stays locked after a crash. `label` names the holder for
        operators, by default as HOST/PID.

        Example:
            with cluster.lock("orders") as held:
                cluster.put("orders", "42", fence=held)
        """
        with (
            self._loop.enter(self._async.lock(name, timeout=timeout, lease=lease, label=label)) as held,
            self._marking_worker(),
        ):
            yield Held(name, held.token, _for_threads(held.lost))

    @single_use
    def semaphore(
        self, name: str, limit: int, *, owner: str | None = None, timeout: Seconds | None = None
    ) -> Iterator[Permit[threading.Event]]:
        """Holds one of `limit` permits during the block. The errors are those of `lock`.

        An `owner` can have one permit: a second raises `already_held`. By default each permit gets a new owner.

        Example:
            with cluster.semaphore("exports", 3) as permit:
                export(stop=permit.lost)
        """
        with (
            self._loop.enter(self._async.semaphore(name, limit, owner=owner, timeout=timeout)) as permit,
            self._marking_worker(),
        ):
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
        the background.

        Example:
            cluster.schedule("report", "30 2 * * *", write_report, time_zone="Europe/Berlin")

        Args:
            time_zone: The expression's zone, as IANA name or `ZoneInfo`. Default: the zone of the process.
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

    def wait_closed(self) -> None:
        """Waits until the client is closed, or for Ctrl-C. Tasks and schedules do not keep a process alive.

        Example:
            with hedgerow.connect("http://127.0.0.1:9090", close_on_signal=True) as cluster:
                cluster.wait_closed()
        """
        self._closed.wait()

    def close(self) -> None:
        """Ends tasks, schedules and watches, and releases locks, permits and ephemeral keys. Idempotent.

        The end of the `with` block, or of the program, does the same. It sets `lost` for work under a lock or permit.
        That work has 5 seconds to end, or its claim is left to expire. Called inside such work, or in a signal handler
        that interrupts it, `close` returns at once, and the client closes when the work has ended.

        Example:
            cluster.close()
        """
        if threading.get_ident() in self._workers and not is_forked():
            with suppress(HedgerowError):  # it is closed already
                self._loop.run(self._async._start_close())
            work_starter()(self._close)
        else:
            self._close()

    def _on_thread(
        self, name: str, function: Callable[[_Argument], object]
    ) -> Callable[[_Argument], Coroutine[Any, Any, None]]:
        """Checks a program's blocking function. Returns an async function that runs it on a thread."""
        check_blocking(**{name: function})
        start, function = self._new_work_starter(), self._marking_worker()(function)

        async def call(argument: _Argument) -> None:
            await call_in_thread(start, partial(function, argument))

        return call

    def _new_work_starter(self) -> Callable[[Callable[[], None]], object]:
        self._release_hub = self._release_hub or keep_hub_running()
        return work_starter()

    @contextmanager
    def _marking_worker(self) -> Iterator[None]:
        self._workers.append(worker := threading.get_ident())
        try:
            yield
        finally:
            self._workers.remove(worker)

    def _close(self) -> None:
        if is_forked():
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
