"""The attached client for asyncio. The attached client for threads runs it on a thread of its own."""

import asyncio
import builtins
from collections.abc import Awaitable, Callable, Generator, Iterable, Mapping, Sequence
from functools import partial
from typing import Any, Self

from .._activities.limits import DEFAULT_ACTIVITY_GRACE
from .._activities.worker import ActivityWorker
from .._arguments import Seconds, check_background, check_callable, check_count, check_type, seconds_of, texts_of
from .._async_cluster import AsyncCluster
from .._batches.iterators import AsyncStream
from .._from_wire import members_of
from .._gen.hedgerow.v1 import hedgerow_pb as pb
from .._handler_reply import HandlerReply
from .._messages.handler import AsyncStreamReplies, check_stream_handlers, serve
from .._runtime.callbacks import is_async, with_blocking_warning
from .._runtime.fork import ForkGuard
from .._runtime.signal import Signal
from .._states.key_state import KeyState
from .._tasks import Background
from .._transport.calls import Calls
from .._transport.connection import Connection, File
from .._transport.service import Service
from .._transport.token_source import Token
from .._types import Fence, Member
from .fences import refusing_none_fence
from .grant import Grant
from .handler_call import Handler, check_not_pure, current_callers
from .process import AttachedProcess, AttachWait
from .runners import HandlerRunner
from .sigterm import handling_sigterm
from .step_handlers import StepHandler, step_handlers_of
from .task_runner import TaskRunner
from .types import KeyMessage, LeaderMessage, LeaderStreamContext, Message, Owned, OwnedChange, StreamContext, Term


def attach_async(
    address: str | Sequence[str],
    *,
    on_send: Callable[[bytes, LeaderMessage[asyncio.Event]], Awaitable[HandlerReply]] | None = None,
    on_broadcast: Callable[[bytes, Message[asyncio.Event]], Awaitable[HandlerReply]] | None = None,
    on_key: Callable[[bytes, KeyMessage[asyncio.Event]], Awaitable[HandlerReply]] | None = None,
    on_stream: Callable[[AsyncStream[bytes], LeaderStreamContext[asyncio.Event]], AsyncStreamReplies] | None = None,
    on_stream_broadcast: Callable[[AsyncStream[bytes], StreamContext[asyncio.Event]], AsyncStreamReplies] | None = None,
    actors: Iterable[type] | None = None,
    key_states: Mapping[str, KeyState[Any, asyncio.Event]] | None = None,
    on_gap: Callable[[], object] | None = None,
    attach_timeout: Seconds | None = None,
    background: bool = False,
    activity_grace: Seconds = DEFAULT_ACTIVITY_GRACE,
    token: Token = None,
    timeout: Seconds | None = None,
    ca_file: File | None = None,
    cert_file: File | None = None,
    key_file: File | None = None,
    on_ephemeral_lost: Callable[[], object] | None = None,
    share_requests: bool = True,
    close_on_signal: bool = False,
) -> AsyncAttachedCluster:
    """Returns a client for one event loop, which attaches at `async with` or `await`. It has the options of `attach`.

    Each handler is a task. It is canceled when its sender stops waiting, and half a second after the loss of its key or
    of the leadership. It keeps its key's turn until it has ended. A handler of a broadcast runs to its end.
    A handler of streams is an async generator, or returns an iterable, an async iterable or None.
    An attempt of an activity is a task too, which is canceled when its `lost` is set.

    Example:
        async with hedgerow.attach_async("http://127.0.0.1:9090", on_key=on_key) as node:
            await node.wait_closed()
    """
    handlers = given(on_send=on_send, on_broadcast=on_broadcast, on_key=on_key)
    check_callable(**handlers, **given(on_gap=on_gap, on_ephemeral_lost=on_ephemeral_lost))
    for name, handler in handlers.items():
        if not is_async(handler):
            raise TypeError(f"{name} is a plain function, which blocks the loop: use async def, or hedgerow.attach()")
    stream_handlers = given(on_stream=on_stream, on_stream_broadcast=on_stream_broadcast)
    check_stream_handlers(is_async=True, **stream_handlers)
    handlers |= {name: partial(serve, handler) for name, handler in stream_handlers.items()}
    steps = step_handlers_of(key_states, actors, is_async=True)
    check_type(bool, share_requests=share_requests, close_on_signal=close_on_signal)
    urls = urls_of(address, may_be_worker=bool(steps) and not handlers)
    connections = [Connection(url, token, ca_file, cert_file, key_file, share_requests) for url in urls]
    wait = attach_wait_of(attach_timeout, background)
    node = AsyncAttachedCluster(
        connections, timeout, wait, handlers, steps, activity_grace, on_gap, on_ephemeral_lost, TaskRunner()
    )
    if close_on_signal:
        node._close_on_signal()
    return node


def attach_wait_of(attach_timeout: Seconds | None, background: bool) -> AttachWait:
    check_background(background, attach_timeout=attach_timeout)
    if background:
        return "background"
    return "default" if attach_timeout is None else seconds_of("attach_timeout", attach_timeout)


def given(**functions: Any) -> dict[str, Any]:
    return {name: function for name, function in functions.items() if function is not None}


def urls_of(address: str | Sequence[str], *, may_be_worker: bool) -> Sequence[str]:
    urls = [address] if isinstance(address, str) else texts_of("address", address)
    if not urls:
        raise ValueError('address is empty: pass a URL such as "http://127.0.0.1:9090"')
    if len(urls) > 1 and not may_be_worker:
        problem = "only a worker, which has actors or key_states and no other handler, takes several addresses"
        raise ValueError(f"{problem}: pass only the URL of the node beside this process")
    return urls


def lookup_request(key: str, count: int, for_reading: bool) -> pb.LookUpSharderRequest:
    check_type(str, key=key)
    check_count(1, count=count)
    check_type(bool, for_reading=for_reading)
    return pb.LookUpSharderRequest(key=key, count=count, for_reading=for_reading)


class AsyncAttachedCluster(AsyncCluster):
    """A client that leads, owns keys and handles messages in its node's place. It outlasts restarts of the node."""

    def __init__(
        self,
        connections: Sequence[Connection],
        timeout: Seconds | None,
        attach_timeout: AttachWait,
        handlers: Mapping[str, Callable[[Any, Any], object]],
        step_handlers: Mapping[str, StepHandler],
        activity_grace: Seconds,
        on_gap: Callable[[], object] | None,
        on_ephemeral_lost: Callable[[], object] | None,
        runner: HandlerRunner,
        facade: object = None,
    ) -> None:
        """`facade` is the client that the handlers get, if it is not this one."""
        work = runner.work if isinstance(runner, TaskRunner) else None
        super().__init__(Calls(connections, timeout), on_ephemeral_lost, work)
        self._attach_timeout = attach_timeout
        self._fork_guard = ForkGuard()
        self._facade = facade or self
        by_name = {name: Handler(name, function) for name, function in handlers.items()}
        activities = [activity for each in step_handlers.values() for activity in each.activities]
        grace = seconds_of("activity_grace", activity_grace, 0)
        self._activities = ActivityWorker(self._facade, self._claims.renewer, activities, runner, grace)
        self._process = AttachedProcess(
            self._facade, self._calls, by_name, step_handlers, on_gap, runner, self._task_failures, self._activities
        )

    put = refusing_none_fence(AsyncCluster.put)
    update = refusing_none_fence(AsyncCluster.update)
    transaction = refusing_none_fence(AsyncCluster.transaction)
    delete = refusing_none_fence(AsyncCluster.delete)
    delete_prefix = refusing_none_fence(AsyncCluster.delete_prefix)

    def __await__(self) -> Generator[Any, None, Self]:
        return self.__aenter__().__await__()

    async def __aenter__(self) -> Self:
        self._fork_guard.check()
        try:
            await self._process.attach(self._attach_timeout)
        except BaseException:
            await self.close()
            raise
        self._process.start_handlers()  # they run only after the caller has the client
        return self

    @property
    def name(self) -> str:
        """Name of the node. Empty until a process in the background has attached."""
        attachment = self._process.attachment
        return "" if attachment is None else attachment.node.name

    @property
    def address(self) -> str:
        """`host:port` of the node's peer listener, as in `members`. Empty before the first attachment."""
        attachment = self._process.attachment
        return "" if attachment is None else attachment.node.node

    @property
    def is_ready(self) -> bool:
        """Whether the node has once accepted all work of this process, such as each actor's prefix.

        It then stays true, also in an outage. With `background`, use it for the readiness probe.
        """
        return self._process.is_ready

    @property
    def is_leader(self) -> bool:
        """Whether this process leads now. Needs no I/O. Only a process with `on_send` or `while_leader` leads."""
        self._process.warn_without("leads")
        return self._process.grant_of(None) is not None

    @property
    def leader(self) -> str | None:
        """Address of the node that leads, or None if none is known. Needs no I/O."""
        attachment = self._process.attachment
        return None if attachment is None else attachment.leader

    def members(self) -> builtins.list[Member]:
        """Returns the members that the node has reported last, sorted by address. Needs no I/O.

        Example:
            addresses = [member.address for member in node.members()]
        """
        return list(self._process.members)

    def owned(self, key: str) -> Owned[asyncio.Event] | None:
        """Returns this process's ownership of a key, or None if it does not own the key now. Needs no I/O.

        Only a process with `on_key`, `actors`, `key_states`, `while_owner` or `observe_owned` owns keys. A worker
        owns none, and raises `not_supported`. In a method of a pure actor it raises RuntimeError.

        Example:
            if owned := node.owned("document-1"):
                await node.put("document-1", "text", fence=owned)
        """
        check_type(str, key=key)
        check_not_pure("owned")
        return self._process.owned(key)

    async def while_leader(self, task: Callable[[Term[asyncio.Event]], object]) -> Background:
        """Runs `task` in the background in each term of this process. The end of the term cancels it.

        The process goes on leading when the task returns. It calls the task again after an error, which sets that
        attempt's `term.lost`. After five errors in a row, the node lets another process lead.

        Example:
            await node.while_leader(housekeeping)
        """

        def call(grant: Grant, lost: Signal) -> object:
            return task(Term[asyncio.Event](grant.name, grant.token, lost))

        check_callable(task=task)
        task = self._work.marking(with_blocking_warning(what := "the task of while_leader", task))
        return self._process.start_task(what, None, call)

    async def while_owner(self, key: str, task: Callable[[Owned[asyncio.Event]], object]) -> Background:
        """Runs `task` in the background each time this process gains the key. The loss of the key cancels it.

        The process keeps the key when the task returns. It calls the task again after an error, which sets that
        attempt's `owned.lost`.

        Example:
            await node.while_owner("tenant-1", follow_orders)
        """

        def call(grant: Grant, lost: Signal) -> object:
            return task(Owned[asyncio.Event](grant.name, grant.token, lost, key))

        check_type(str, key=key)
        check_callable(task=task)
        key.encode()  # raises here for a key that has no shard
        task = self._work.marking(with_blocking_warning(what := f"the task of key {key!r}", task))
        return self._process.start_task(what, key, call)

    async def observe_owned(self, observer: Callable[[OwnedChange], object], *, initial: bool = False) -> Background:
        """Calls `observer` when this process gains or loses keys, in order and one change at a time.

        Handlers and tasks of gained keys wait for the observer, for up to a second. A process with `on_key` may own
        keys already. With `initial`, a first call has those keys as gained. Raises `not_supported` at a node without
        shards.

        Example:
            await node.observe_owned(forget_lost_documents)
        """
        check_callable(observer=observer)
        check_type(bool, initial=initial)
        observer = with_blocking_warning("the observer of observe_owned", observer)
        return self._process.observe_owned(observer, initial=initial)

    async def observe(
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
            await node.observe(lambda members: print(len(members), "members"), initial=True)
        """
        check_callable(observer=observer)
        check_type(bool, participants_only=participants_only, initial=initial)
        observer = with_blocking_warning("the observer of observe", observer)
        participants = None if initial else _participants_of(self._process.members)

        def call(members: Sequence[Member]) -> object:
            nonlocal participants
            previous, participants = participants, _participants_of(members)
            return None if participants_only and participants == previous else observer(list(members))

        return self._process.observe_members(call, initial=initial)

    async def owner_of(self, key: str, *, timeout: Seconds | None = None) -> Member | None:
        """Asks the node for the member that should own a key. Returns None if it knows none.

        Example:
            owner = await node.owner_of("document-1")
        """
        check_type(str, key=key)
        return self._member_at((await self._read(Service.owner, pb.OwnerRequest(key=key), timeout)).owner)

    async def lookup(
        self, key: str, count: int = 1, *, for_reading: bool = False, timeout: Seconds | None = None
    ) -> builtins.list[Member]:
        """Asks the node's sharder for `count` distinct members for a key, in order of preference.

        It needs no store, and gives no lock. `for_reading` includes terminating members. Raises `not_enough_nodes`.

        Example:
            primary, backup = await node.lookup("tenant-1", 2)
        """
        response = await self._read(Service.look_up_sharder, lookup_request(key, count, for_reading), timeout)
        return members_of(response.members)

    async def wait_closed(self) -> None:
        """Waits until the client is closed. If the program has no handler for SIGTERM, that closes it and exits.

        Example:
            await node.wait_closed()
        """
        loop, woken = asyncio.get_running_loop(), asyncio.Event()
        with self._calls.closed.listening(woken.set), handling_sigterm(lambda: loop.call_soon_threadsafe(woken.set)):
            await woken.wait()
        if not self._calls.closed.is_set():
            await self.close()
            raise SystemExit

    def _callers(self) -> str | None:
        return current_callers(self._facade) or None

    def _longest_grace(self) -> float:
        return max(super()._longest_grace(), self._activities.grace)

    def _member_at(self, address: str) -> Member | None:
        """Returns None for the empty address. The process may not know a new member yet. Any thread may call it."""
        known = (member for member in self._process.members if member.address == address)
        return next(known, Member(address, address, "participant")) if address else None

    def _invalidate(self, fence: Fence) -> None:
        super()._invalidate(fence)
        self._activities.invalidate(fence)
        if (attachment := self._process.attachment) is not None:
            attachment.grants.invalidate(fence.name, fence.token)

    async def _close(self) -> None:
        if not self._fork_guard.is_inherited:  # a child must not detach its parent
            self._activities.begin_close()
            # At once, or a job that returns early for the program's shutdown would count as `ok`.
            self._schedules.stop()
            await self._process.close()
            await super()._close()


def _participants_of(members: Sequence[Member]) -> set[str]:
    """A suspect member still owns its keys."""
    return {member.address for member in members if member.state in ("participant", "suspect")}
