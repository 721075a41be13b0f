"""The state of an attached process, across its attachments."""

import asyncio
from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import Literal

from .._activities.worker import ActivityWorker
from .._errors import CLIENT_CLOSED, HedgerowError, closed_error
from .._from_wire import members_of
from .._gen.hedgerow.v1 import hedgerow_pb as pb
from .._log import logger
from .._retried_task import FailureCounts
from .._runtime.callbacks import WORK_CLOSE_TIMEOUT, with_blocking_warning
from .._runtime.clock import backoff, now
from .._runtime.fatal_error import end_process_if_failed
from .._runtime.log_queue import protect_loop
from .._runtime.signal import Signal
from .._runtime.timers import sleep
from .._tasks import Background, BackgroundGroup
from .._transport.block_meter import is_caused_by_block
from .._transport.calls import FIRST_PAUSE, LONGEST_PAUSE, Calls
from .._transport.retry_rules import is_transient
from .._transport.service import Service
from .._types import Member
from .._worker_name import worker_name
from .attachment import ENDING_CODES, Attachment, wait_for_event
from .dispatcher import Dispatcher
from .grant import LEADERSHIP, WORK_STOP_TIMEOUT, Grant
from .grant_tasks import GrantTask, GrantTasks
from .handler_call import Handler
from .observers import Observers
from .outage_log import OutageLog
from .owned_notifier import OwnedNotifier
from .roles import Role, Roles, no_fence_error, sidecar_error
from .runners import HandlerRunner
from .shards import shard_of
from .step_handlers import StepHandler
from .types import Owned, OwnedChange
from .worker_retries import SLOW_OPENING, AttachmentCall, WorkerRetries, is_misrouted

AttachWait = float | Literal["default", "background"]
"""How long to wait for the first attachment. A number is in seconds."""

_DEFAULT_WAIT = 60
"""Seconds. The node starts beside the process."""
_ATTACH_TIMEOUT = 5
"""Seconds for one call of Attach. The node responds from its memory, so a silent one gets the next request soon."""
_FIRST_REFUSAL_PAUSE, _LONGEST_REFUSAL_PAUSE = 1, 10
"""Seconds after a refused attachment, which only a change of the program or the node can correct."""
_DRAIN_TIMEOUT = 0.5
"""Seconds that `close` gives running handlers before their `lost`. A planned stop then fails no quick message."""
_DETACH_TIMEOUT = 2
"""Seconds for the last results and Detach. After a failure the node only waits for the granted time."""


class AttachedProcess:
    """Attaches again after each loss, and passes an attachment's events to the handlers, tasks and observers."""

    def __init__(
        self,
        node: object,
        calls: Calls,
        handlers: Mapping[str, Handler],
        step_handlers: Mapping[str, StepHandler],
        on_gap: Callable[[], object] | None,
        runner: HandlerRunner,
        failures: FailureCounts,
        activities: ActivityWorker,
    ) -> None:
        self._activities = activities
        self.members: tuple[Member, ...] = ()
        self._calls = calls
        self._addresses = ", ".join(connection.address for connection in calls.connections)
        self._on_gap = None if on_gap is None else with_blocking_warning("on_gap", on_gap)
        self._roles = Roles(self._addresses, handlers, bool(step_handlers), self._renew_soon)
        self._dispatcher = Dispatcher(node, handlers, step_handlers, runner)
        declarations = [handler.declaration for handler in step_handlers.values()]
        self._state_handlers = pb.StateHandlers(handlers=declarations) if declarations else None
        self._tasks = GrantTasks(self.grant_of, failures)
        self._observing = BackgroundGroup()
        self._gap_observers = Observers[None]("on_gap", self._observing, latest_only=True)
        self._member_observers = Observers[Sequence[Member]](
            "the observer of observe", self._observing, latest_only=True
        )
        self._owned_notifier = OwnedNotifier(self._observing, self._on_announced)
        self._is_in_background = False
        self._is_asked_to_wait = False
        """Whether the node has named a retry delay, as while it waits for its database. Renews the default wait."""
        self._attachment: Attachment | None = None
        self._attaching: asyncio.Task[None] | None = None
        self._settled = asyncio.Event()
        """Set when the first attachment is complete or was refused, or when no caller waits for it."""
        self._refusal: HedgerowError | None = None
        """The error that has failed the first attachment."""
        self._may_handle = asyncio.Event()
        """Set when the program has the client, which its handlers may need."""
        self._has_streamed = False
        self._was_complete = False
        """Whether a renewal has shown that the node serves all work of the process."""
        self._unserved = ""
        self._outages = OutageLog(self._addresses)
        self._retries = WorkerRetries(calls)
        self._closed = Signal()
        self._drain_timeout: float = _DRAIN_TIMEOUT

    @property
    def attachment(self) -> Attachment | None:
        """The newest attachment, which may have ended. None until a process in the background has its first."""
        if self._attaching is None:
            raise RuntimeError("the client is not attached yet: use `async with` or `await` on attach_async()")
        return self._attachment

    @property
    def is_ready(self) -> bool:
        """Stays true, so an outage does not take all pods out of their Service. Any thread may read it."""
        return self._has_streamed and self._was_complete

    @property
    def _is_worker(self) -> bool:
        """Stays true once a node has made the process a worker."""
        return self._attachment is not None and self._attachment.node.is_worker

    @property
    def _needs_workers(self) -> bool:
        """Whether only a node with `--workers` may take the process."""
        return self._is_worker or len(self._calls.connections) > 1

    async def attach(self, wait: AttachWait) -> None:
        """Waits for the first attachment, or attaches in the background. Deliveries await `start_handlers`."""
        self._closed.raise_if_set()
        if self._attaching is None:
            protect_loop(asyncio.get_running_loop())
            self._attaching = asyncio.create_task(self._keep_attached())
            if (on_gap := self._on_gap) is not None:
                self._gap_observers.add(lambda _: on_gap())
        if wait == "background":
            self._is_in_background = True
            self._settled.set()
            return
        await wait_for_event(self._settled, _DEFAULT_WAIT if wait == "default" else wait)
        while wait == "default" and self._is_asked_to_wait and not self._settled.is_set():
            self._is_asked_to_wait = False
            await wait_for_event(self._settled, _DEFAULT_WAIT)
        if self._attaching.done() and not self._attaching.cancelled():
            self._attaching.result()
        self._closed.raise_if_set()
        if self._refusal is not None:
            raise self._refusal
        if not self._settled.is_set():
            if (tolerated := self._retries.last_error("attach")) is not None and is_misrouted(tolerated):
                raise tolerated
            problem = f"{self._addresses} did not respond in time"
            silence = f"{problem}: see `hedgerow doctor`, or raise attach_timeout"
            last = self._outages.last_error or self._retries.last_error("watch") or tolerated
            raise HedgerowError("unavailable", silence if last is None else last.message) from last

    def start_handlers(self) -> None:
        """Called when `attach` has returned, so no caller would get an unexpected error of the loop."""
        if self._attaching is not None and not self._may_handle.is_set():
            self._attaching.add_done_callback(end_process_if_failed)
        self._may_handle.set()

    def expect_unstoppable_steps(self) -> None:
        """For a worker whose handlers ignore `lost`. `close` lets them finish, and each discarded result is logged."""
        self._drain_timeout = WORK_CLOSE_TIMEOUT
        self._dispatcher.logs_discards = True

    def grant_of(self, key: str | None) -> Grant | None:
        """Returns the grant of a key, or for None the leadership. Any thread may call it."""
        if (attachment := self.attachment) is None:
            return None
        if key is None:
            return attachment.grants.get(LEADERSHIP)
        return attachment.grants.get(shard_of(key, attachment.node.shards)) if attachment.node.shards else None

    def owned(self, key: str) -> Owned[asyncio.Event] | None:
        """Any thread may call it."""
        if self._is_worker:  # also in the background: after None, a step would skip its write and succeed
            raise no_fence_error()
        self.check_supports("owns", "owned")
        self.warn_without("owns")
        grant = self.grant_of(key)
        return None if grant is None else Owned[asyncio.Event](grant.name, grant.token, grant.lost, key)

    def check_supports(self, role: Role, what: str) -> None:
        """Raises if the node lacks the role. In the background that would depend on timing, so the error is logged.

        Without an attachment it checks nothing. `_attach_once` then logs the error.
        """
        if (attachment := self.attachment) is None:
            return
        if error := self._roles.unsupported_error(attachment.node, role, what):
            if not self._is_in_background:
                raise error
            self._roles.log_unsupported(role, error)

    def warn_without(self, role: Role) -> None:
        """Warns once if the process has no work for the role. Any thread may call it."""
        if not self._closed.is_set():
            self._roles.warn_if_unused(role, self._is_worker)

    def start_task(self, what: str, key: str | None, task: GrantTask) -> Background:
        """Runs the task under each grant of a key, or for None under each term."""
        role: Role = "leads" if key is None else "owns"
        self.check_supports(role, "while_leader" if key is None else "while_owner")
        return self._roles.add_user(role, self._tasks.start(what, key, task))

    def observe_owned(self, observer: Callable[[OwnedChange], object], *, initial: bool) -> Background:
        self.check_supports("owns", "observe_owned")
        if initial and (attachment := self._attachment) is not None:
            background = self._owned_notifier.add(observer, attachment.grants.held(), attachment.node.shards)
        else:
            background = self._owned_notifier.add(observer, (), 0)
        return self._roles.add_user("owns", background)

    def observe_members(self, observer: Callable[[Sequence[Member]], object], *, initial: bool) -> Background:
        return self._member_observers.add(observer, self.members if initial and self.members else None)

    async def close(self) -> None:
        """Ends the activities, lets quick handlers finish, gives up the grants, waits for their work, and detaches.

        The renewals continue until the last step. They report the grants that are no longer in use.
        """
        await self._activities.close()  # first, since an activity may call an actor of this process
        self._dispatcher.close()
        if not self._dispatcher.idle.is_set():
            await wait_for_event(self._dispatcher.idle, self._drain_timeout)
        self._closed.abort(reason := closed_error())
        self._settled.set()
        if self._attaching is not None:
            self._attaching.cancel()
            await asyncio.wait([self._attaching])
        attachment = self._attachment
        if attachment is not None:
            attachment.grants.close(CLIENT_CLOSED)
            attachment.renew_soon()
        self._dispatcher.abort_all(reason)
        # A longer drain shortens this wait, since the process must detach before `close_on_signal` ends it.
        time_left = WORK_CLOSE_TIMEOUT - (self._drain_timeout - _DRAIN_TIMEOUT)
        with self._calls.waits.ending_if_stuck():
            _, has_ended = await asyncio.gather(
                self._tasks.close(WORK_CLOSE_TIMEOUT), wait_for_event(self._dispatcher.idle, time_left)
            )
        if not has_ended:
            logger.warning("the client closes while a handler runs: return when `lost` is set")
            self._dispatcher.cancel_all()
        if attachment is not None:
            await attachment.grants.unused.wait()
            await self._detach(attachment)
        await self._observing.close(WORK_STOP_TIMEOUT)

    def roles(self) -> pb.ProcessRoles:
        if self._closed.is_set() or self._attachment is None:
            return pb.ProcessRoles()
        return self._roles.report(self._attachment.node)

    def task_failures(self) -> pb.TaskFailures:
        return self._tasks.report()

    def earlier_handlers(self, attachment: Attachment) -> dict[str, int]:
        return self._dispatcher.count_earlier(attachment)

    def on_grants(self, gained: Sequence[Grant], lost: Sequence[Grant]) -> None:
        if self._attachment is not None:
            self._owned_notifier.notify(gained, lost, self._attachment.node.shards)

    def on_members(self, members: Sequence[pb.MemberStatus]) -> None:
        current = tuple(members_of(members))
        if current != self.members:
            self.members = current
            self._member_observers.notify(current)

    async def on_stream_open(self) -> None:
        if self._settled.is_set():
            self.on_gap()
        self._has_streamed = True
        self._settled.set()
        self._outages.end_outage()
        await self._may_handle.wait()
        self._activities.start()

    def on_deliveries(self, attachment: Attachment, response: pb.WatchAttachmentResponse) -> None:
        for delivery in response.deliveries:
            self._dispatcher.accept(attachment, delivery)
        self.on_canceled(attachment, response.canceled)

    def on_canceled(self, attachment: Attachment, numbers: Sequence[int]) -> None:
        for number in numbers:
            self._dispatcher.cancel(attachment, number)

    def on_gap(self) -> None:
        if self._refusal is None and not self._closed.is_set():
            self._gap_observers.notify(None)

    def on_error(self, call: AttachmentCall, error: HedgerowError) -> None:
        self._is_asked_to_wait |= error.code == "unavailable" and error.retry_delay > 0
        if is_caused_by_block(error) or not self._tolerates(call, error):
            self._report(error)
        elif error.code == "claim_lost":
            logger.info("the worker's attachment has ended, and it attaches again: %s", error)
        else:
            logger.debug("a call has failed, and is retried: %s", error)

    def _tolerates(self, call: AttachmentCall, error: HedgerowError) -> bool:
        """Whether another node may serve the call, so that its failure is not reported yet."""
        if self._needs_workers:
            return self._retries.tolerates(call, error)
        is_starting = (call == "attach" and error.code != "wrong_node") or not self._settled.is_set()
        may_be_misrouted = self._roles.suit_worker and is_starting and is_misrouted(error)
        return may_be_misrouted and self._retries.tolerates("attach", error)

    def _report(self, error: HedgerowError) -> None:
        """A refusal fails the first attachment, unless the node has only restarted."""
        if not self._settled.is_set() and not is_transient(error) and error.code != "claim_lost":
            self._refusal = error
            self._settled.set()
        elif self._refusal is None and not self._closed.is_set():
            self._outages.add(error)

    def on_renewed(self, unserved: str) -> None:
        """`unserved` is empty if the node serves all handlers of states."""
        if (attachment := self._attachment) is None:
            return
        if attachment.is_stream_open:
            self._outages.end_outage()
        self._was_complete = self._was_complete or not (
            unserved or any(self._roles.unsupported_errors(attachment.node))
        )
        if unserved == self._unserved:
            return
        self._unserved = unserved
        if unserved:
            logger.error("some actors or key_states are not served: %s", unserved)
        else:
            logger.info("all actors and key_states are served now")

    async def _keep_attached(self) -> None:
        """Attaches again when the work of the last attachment has ended. Only a refusal of the first one ends this."""
        failures = 0
        try:
            while self._refusal is None:
                is_refused = False
                try:
                    attachment, began = await self._attach_once(), now()
                    await attachment.ended.wait()
                    self._set_attachment(None)
                    if now() - began > min(attachment.lease, _ATTACH_TIMEOUT):
                        failures = 0
                    await attachment.grants.unused.wait()
                    attachment.ended.raise_if_set()
                except HedgerowError as error:
                    self.on_error("attach", error)
                    is_refused = not is_transient(error) and error.code not in ENDING_CODES
                    if is_refused and self._retries.is_searching("attach"):
                        is_refused, failures = False, 0
                if is_refused:
                    await sleep(backoff(failures, _FIRST_REFUSAL_PAUSE, _LONGEST_REFUSAL_PAUSE))
                else:
                    await sleep(backoff(failures, FIRST_PAUSE, LONGEST_PAUSE))
                failures += 1
        finally:
            self._settled.set()  # `attach` raises an unexpected error

    async def _attach_once(self) -> Attachment:
        request = pb.AttachRequest(process=worker_name(), state_handlers=self._state_handlers, knows_workers=True)
        if self._state_handlers is not None and self._settled.is_set():
            request.allows_unserved = True  # no caller would get a refusal of one handler, and it would stop the others
        if self._is_worker:
            request.was_worker = True
        send = partial(self._calls.attempt, Service.attach, request, _ATTACH_TIMEOUT)
        node = await (self._retries.race(SLOW_OPENING, send, self._detach_unused) if self._needs_workers else send())
        if not node.attachment or node.lease is None:
            raise HedgerowError(
                "not_supported", "the response has no attachment, so no node sent it: check the address"
            )
        if self._needs_workers and not node.is_worker:
            await self._detach_unused(node)
            raise sidecar_error(node.name, len(self._calls.connections) > 1)
        self._set_attachment(node.attachment)
        self._tasks.restart_counts()
        self._attachment = Attachment(self._calls, self._retries, node, self)
        for unsupported in self._roles.unsupported_errors(node):
            self._report(unsupported)
        return self._attachment

    async def _detach_unused(self, node: pb.AttachResponse) -> None:
        try:
            await self._calls.attempt(Service.detach, pb.DetachRequest(attachment=node.attachment), _DETACH_TIMEOUT)
        except HedgerowError as error:
            logger.debug("an unused attachment is left to expire: %s", error)

    async def _detach(self, attachment: Attachment) -> None:
        try:
            if not attachment.ended.is_set():
                await attachment.detach(_DETACH_TIMEOUT)
        except (HedgerowError, TimeoutError) as error:
            if self._may_handle.is_set():
                cause = str(error) or "no response"
                logger.warning("the process was not detached, so its node waits for the lease: %s", cause)
        finally:
            attachment.end(closed_error())
            self._set_attachment(None)
        await attachment.wait_stopped()

    def _set_attachment(self, id: str | None) -> None:
        for connection in self._calls.connections:
            connection.set_attachment(id)

    def _renew_soon(self) -> None:
        if self._attachment is not None:
            self._attachment.renew_soon()

    def _on_announced(self) -> None:
        self._dispatcher.start_announced()
        self._tasks.start_announced()
