"""The attached client for threads."""

import asyncio
import builtins
import contextvars
import inspect
import sys
import threading
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import AbstractContextManager
from dataclasses import replace
from functools import partial
from typing import Any

from .._activities.limits import DEFAULT_ACTIVITY_GRACE
from .._arguments import Seconds, check_callable, check_count, check_type
from .._batches.iterators import Stream
from .._cluster import Cluster, _for_threads
from .._from_wire import members_of
from .._gen.hedgerow.v1 import hedgerow_pb as pb
from .._handler_reply import HandlerReply
from .._messages.handler import DeliveredStream, StreamReplies, check_stream_handlers, serve_blocking
from .._runtime.loop_thread import call_in_thread
from .._runtime.threads import has_greenlets
from .._runtime.timers import Timer
from .._states.key_state import KeyState
from .._tasks import Background
from .._transport.connection import Connection, File
from .._transport.service import Service
from .._transport.token_source import Token
from .._types import Member
from .async_cluster import AsyncAttachedCluster, attach_wait_of, given, lookup_request, urls_of
from .fences import refusing_none_fence
from .process import AttachWait
from .runners import ThreadRunner
from .sigterm import handling_sigterm
from .step_handlers import StepHandler, step_handlers_of, with_thread_limit
from .thread_pool import ThreadPool
from .types import KeyMessage, LeaderMessage, LeaderStreamContext, Message, Owned, OwnedChange, StreamContext, Term

type HandlerContext = Callable[[], AbstractContextManager[object]]

_HANDLER_START_DELAY = 0.05
"""Seconds from the return of `attach` to the first handler, in which the program stores the client in its variable."""


def attach(
    address: str | Sequence[str],
    *,
    on_send: Callable[[bytes, LeaderMessage[threading.Event]], HandlerReply] | None = None,
    on_broadcast: Callable[[bytes, Message[threading.Event]], HandlerReply] | None = None,
    on_key: Callable[[bytes, KeyMessage[threading.Event]], HandlerReply] | None = None,
    on_stream: Callable[[Stream[bytes], LeaderStreamContext[threading.Event]], StreamReplies] | None = None,
    on_stream_broadcast: Callable[[Stream[bytes], StreamContext[threading.Event]], StreamReplies] | None = None,
    actors: Iterable[type] | None = None,
    key_states: Mapping[str, KeyState[Any, threading.Event]] | None = None,
    on_gap: Callable[[], object] | None = None,
    attach_timeout: Seconds | None = None,
    background: bool = False,
    activity_grace: Seconds = DEFAULT_ACTIVITY_GRACE,
    max_handler_threads: int = 256,
    handler_context: HandlerContext | None = None,
    token: Token = None,
    timeout: Seconds | None = None,
    ca_file: File | None = None,
    cert_file: File | None = None,
    key_file: File | None = None,
    on_ephemeral_lost: Callable[[], object] | None = None,
    share_requests: bool = True,
    close_on_signal: bool = False,
) -> AttachedCluster:
    """Attaches this process to a node with `--attach`, and returns a client that leads and owns keys in its place.

    At nodes with `--workers` the process is a worker, which runs only `actors` and `key_states`. Other handlers, and
    the tasks and observers of the leadership and of keys, then raise `not_supported`.

    A handler gets the message and its context, whose `node` is this client. It returns the reply, and should return
    when `lost` is set. The options from `token` on are those of `connect`. In a server that forks, call `attach` in
    each worker, after the fork.

    Example:
        with hedgerow.attach("http://127.0.0.1:9090", on_key=lambda data, owned: data.upper()) as node:
            node.wait_closed()

    Args:
        address: URL of the HTTP listener of the one node beside this process. A worker may pass a load balancer's
            URL, or a list of URLs.
        on_send: Handles the messages to the leader. Its context is also the leader's fence.
        on_broadcast: Handles the broadcasts. Each attached process gets them.
        on_key: Handles the messages to the keys that this process owns, one of a key at a time.
        on_stream: Handles the streams to the leader. It gets an iterator of the messages, which raises if the stream
            fails, and a context that is also the leader's fence. It yields its replies, or returns an iterable or None.
        on_stream_broadcast: Handles the streams to all members in the same way. Each attached process gets them, and
            the sender gets the replies of a node's oldest process.
        actors: The classes with `@hedgerow.actor` whose methods this process runs. The rules of `key_states` apply.
        key_states: The handlers of keys with a stored state and an alarm, by prefix. Such keys never reach `on_key`.
            Raises `not_found` unless the cluster has each prefix, as by the nodes' `--state-prefix`.
        on_gap: Called when the process may have missed a broadcast: drop your cache.
        attach_timeout: Maximum wait for a node that is starting. Default: 60 seconds, renewed while the node waits
            for its database.
        background: Returns at once, and attaches through any outage. Until then the process leads nothing and owns
            nothing. A refusal is logged, and the process tries again. If the cluster lacks an actor's prefix, the
            others are served. See `is_ready`.
        activity_grace: Time for which running activities may go on when the client closes. It serves its actors
            meanwhile. An attempt that then gets its `lost` does not count, and another process runs it again.
        max_handler_threads: Further handlers wait while so many run. A message then fails shortly before its timeout,
            and an alarm or a queued call is postponed at no cost of an attempt. But each function, such as
            `on_broadcast` or a prefix's `on_alarm`, may always use a quarter as many threads, rounded up. So none stops
            another. Only with 1 do all handlers run in turn. Tasks, streams and activities have their own threads.
        handler_context: Returns a context manager, inside which each handler, step and activity runs on its thread. It
            can release that thread's database connection, for example. Tasks, jobs and observers run without it.
    """
    handlers = given(on_send=on_send, on_broadcast=on_broadcast, on_key=on_key)
    _check_blocking(**handlers, **given(on_gap=on_gap, on_ephemeral_lost=on_ephemeral_lost))
    _check_blocking(**given(handler_context=handler_context))
    stream_handlers = given(on_stream=on_stream, on_stream_broadcast=on_stream_broadcast)
    check_stream_handlers(is_async=False, **stream_handlers)
    steps = step_handlers_of(key_states, actors, is_async=False)
    check_count(1, max_handler_threads=max_handler_threads)
    check_type(bool, share_requests=share_requests, close_on_signal=close_on_signal)
    urls = urls_of(address, may_be_worker=bool(steps) and not (handlers or stream_handlers))
    connections = [Connection(url, token, ca_file, cert_file, key_file, share_requests) for url in urls]
    wait = attach_wait_of(attach_timeout, background)
    node = AttachedCluster(
        connections,
        timeout,
        wait,
        max_handler_threads,
        handlers,
        stream_handlers,
        steps,
        activity_grace,
        on_gap,
        on_ephemeral_lost,
        close_on_signal,
        handler_context,
    )
    node._attach()
    return node


def _check_blocking(**functions: Callable[..., object]) -> None:
    check_callable(**functions)
    for name, function in functions.items():
        if inspect.iscoroutinefunction(function):
            raise TypeError(f"{name} is an async function: pass a plain one, or use hedgerow.attach_async()")


def _call_in(context: HandlerContext, handler: Callable[[Any, Any], object], data: object, message: object) -> object:
    with context():
        return handler(data, message)
    raise RuntimeError("handler_context has suppressed the handler's error: let the error pass")


class AttachedCluster(Cluster):
    """A client that leads, owns keys and handles messages in its node's place. It outlasts restarts of the node.

    Handlers, tasks and observers run on threads, and another thread renews the leases.
    """

    _async: AsyncAttachedCluster

    def __init__(
        self,
        connections: Sequence[Connection],
        timeout: Seconds | None,
        attach_timeout: AttachWait,
        max_handler_threads: int,
        handlers: dict[str, Callable[[Any, Any], object]],
        stream_handlers: Mapping[str, Callable[[Stream[bytes], Any], StreamReplies]],
        step_handlers: Mapping[str, StepHandler],
        activity_grace: Seconds,
        on_gap: Callable[[], object] | None,
        on_ephemeral_lost: Callable[[], object] | None,
        close_on_signal: bool,
        handler_context: HandlerContext | None = None,
    ) -> None:
        def prepare(handler: Callable[[Any, Any], object]) -> Callable[[Any, Any], object]:
            return self._marking_worker()(partial(_call_in, handler_context, handler) if handler_context else handler)

        def prepare_steps(handler: StepHandler) -> StepHandler:
            activities = [replace(each, run=prepare(each.run)) for each in handler.activities]
            prepared = replace(handler, function=prepare(handler.function), activities=activities)
            return with_thread_limit(prepared, max_handler_threads)

        self._runner = ThreadRunner(max_handler_threads)
        self._pool = ThreadPool()
        """Threads of tasks and observers. It has no limit, since a task may run for as long as its grant."""
        handlers = handlers | {name: partial(self._serve_stream, each) for name, each in stream_handlers.items()}
        super().__init__(
            AsyncAttachedCluster(
                connections,
                timeout,
                attach_timeout,
                {name: prepare(handler) for name, handler in handlers.items()},
                {prefix: prepare_steps(each) for prefix, each in step_handlers.items()},
                activity_grace,
                on_gap and partial(self._call_in_thread, on_gap),
                on_ephemeral_lost and partial(self._call_in_thread, on_ephemeral_lost),
                self._runner,
                self,
            ),
            close_on_signal,
        )
        self._start_work = self._new_work_starter() if has_greenlets() else self._submit

    @property
    def name(self) -> str:
        """Name of the node. Empty until a process in the background has attached."""
        return self._async.name

    @property
    def address(self) -> str:
        """`host:port` of the node's peer listener, as in `members`. Empty before the first attachment."""
        return self._async.address

    @property
    def is_ready(self) -> bool:
        """Whether the node has once accepted all work of this process, such as each actor's prefix.

        It then stays true, also in an outage. With `background`, use it for the readiness probe.
        """
        return self._async.is_ready

    @property
    def is_leader(self) -> bool:
        """Whether this process leads now. Needs no I/O. Only a process with `on_send` or `while_leader` leads."""
        return self._async.is_leader

    @property
    def leader(self) -> str | None:
        """Address of the node that leads, or None if none is known. Needs no I/O."""
        return self._async.leader

    def members(self) -> builtins.list[Member]:
        """Returns the members that the node has reported last, sorted by address. Needs no I/O.

        Example:
            addresses = [member.address for member in node.members()]
        """
        return self._async.members()

    def owned(self, key: str) -> Owned[threading.Event] | None:
        """Returns this process's ownership of a key, or None if it does not own the key now. Needs no I/O.

        Only a process with `on_key`, `actors`, `key_states`, `while_owner` or `observe_owned` owns keys. A worker
        owns none, and raises `not_supported`. In a method of a pure actor it raises RuntimeError.

        Example:
            if owned := node.owned("document-1"):
                node.put("document-1", "text", fence=owned)
        """
        owned = self._async.owned(key)
        return None if owned is None else Owned(owned.name, owned.token, _for_threads(owned.lost), key)

    def while_leader(self, task: Callable[[Term[threading.Event]], object]) -> Background:
        """Runs `task` on a thread in each term of this process. The task must return when `term.lost` is set.

        The process goes on leading when the task returns. It calls the task again after an error, which sets that
        attempt's `term.lost`. After five errors in a row, the node lets another process lead.

        Example:
            node.while_leader(lambda term: node.put("leader", node.name, fence=term))
        """

        def call(term: Term[asyncio.Event]) -> object:
            return term.lost.is_set() or task(Term(term.name, term.token, _for_threads(term.lost)))

        _check_blocking(task=task)
        return self._loop.run(self._async.while_leader(partial(self._call_in_thread, call)))

    def while_owner(self, key: str, task: Callable[[Owned[threading.Event]], object]) -> Background:
        """Runs `task` on a thread each time this process gains the key. It must return when `owned.lost` is set.

        The process keeps the key when the task returns. It calls the task again after an error, which sets that
        attempt's `owned.lost`.

        Example:
            node.while_owner("tenant-1", follow_orders)
        """

        def call(owned: Owned[asyncio.Event]) -> object:
            return owned.lost.is_set() or task(Owned(owned.name, owned.token, _for_threads(owned.lost), key))

        _check_blocking(task=task)
        return self._loop.run(self._async.while_owner(key, partial(self._call_in_thread, call)))

    def observe_owned(self, observer: Callable[[OwnedChange], object], *, initial: bool = False) -> Background:
        """Calls `observer` on a thread when this process gains or loses keys, in order and one change at a time.

        Handlers and tasks of gained keys wait for the observer, for up to a second. A process with `on_key` may own
        keys already. With `initial`, a first call has those keys as gained. Raises `not_supported` at a node without
        shards.

        Example:
            node.observe_owned(lambda change: [cache.pop(key) for key in list(cache) if key in change.lost])
        """
        _check_blocking(observer=observer)
        return self._loop.run(self._async.observe_owned(partial(self._call_in_thread, observer), initial=initial))

    def observe(
        self,
        observer: Callable[[builtins.list[Member]], object],
        *,
        participants_only: bool = False,
        initial: bool = False,
    ) -> Background:
        """Calls `observer` with all members when one joins, leaves or changes its state. A busy one gets the latest.

        With `participants_only`, only a change of the set of participants counts. With `initial`, a first call has the
        present members, as soon as the process knows any.

        Example:
            node.observe(lambda members: print(len(members), "members"), initial=True)
        """
        _check_blocking(observer=observer)
        call = partial(self._call_in_thread, observer)
        return self._loop.run(self._async.observe(call, participants_only=participants_only, initial=initial))

    put = refusing_none_fence(Cluster.put)
    update = refusing_none_fence(Cluster.update)
    transaction = refusing_none_fence(Cluster.transaction)
    delete = refusing_none_fence(Cluster.delete)
    delete_prefix = refusing_none_fence(Cluster.delete_prefix)

    def owner_of(self, key: str, *, timeout: Seconds | None = None) -> Member | None:
        """Asks the node for the member that should own a key. Returns None if it knows none.

        Example:
            owner = node.owner_of("document-1")
        """
        check_type(str, key=key)
        return self._async._member_at(self._read(Service.owner, pb.OwnerRequest(key=key), timeout).owner)

    def lookup(
        self, key: str, count: int = 1, *, for_reading: bool = False, timeout: Seconds | None = None
    ) -> builtins.list[Member]:
        """Asks the node's sharder for `count` distinct members for a key, in order of preference.

        It needs no store, and gives no lock. `for_reading` includes terminating members. Raises `not_enough_nodes`.

        Example:
            primary, backup = node.lookup("tenant-1", 2)
        """
        return members_of(self._read(Service.look_up_sharder, lookup_request(key, count, for_reading), timeout).members)

    def wait_closed(self) -> None:
        """Waits until the client is closed, or for Ctrl-C. If the program has no handler for SIGTERM, that exits.

        The end of the `with` block, or of the program, then detaches the process.

        Example:
            node.wait_closed()
        """
        with handling_sigterm(sys.exit):
            super().wait_closed()

    def _attach(self) -> None:
        async def attach() -> asyncio.AbstractEventLoop:
            await self._async._process.attach(self._async._attach_timeout)
            return asyncio.get_running_loop()

        try:
            loop = self._loop.run(attach())
        except BaseException:
            self._close()
            raise
        loop.call_soon_threadsafe(Timer, _HANDLER_START_DELAY, self._async._process.start_handlers)

    def _serve_stream(
        self, handler: Callable[[Stream[bytes], Any], StreamReplies], stream: DeliveredStream, context: object
    ) -> None:
        serve_blocking(handler, self._loop, stream, context)

    def _submit(self, work: Callable[[], None]) -> None:
        """The work gets a context of its own, so an error tracker shows no tags of the thread's previous work."""
        self._pool.submit(partial(contextvars.Context().run, work))

    async def _call_in_thread(self, function: Callable[..., object], *arguments: object) -> None:
        await call_in_thread(self._start_work, self._marking_worker()(partial(function, *arguments)))

    def _close(self) -> None:
        super()._close()
        if not self._loop.is_inherited:
            self._runner.close()
            self._pool.close()
