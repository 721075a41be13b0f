"""Lets the idle streams of a client share their long polls."""

import asyncio
import math
from dataclasses import dataclass, field
from weakref import WeakKeyDictionary

from .._errors import HedgerowError
from .._gen.hedgerow.v1 import hedgerow_pb as pb
from .._runtime.clock import now
from .._runtime.per_loop import PerLoop
from .._transport.calls import MAX_DURATION, Calls
from .._transport.retry_rules import is_transient
from .._transport.service import Service

NODE_WAIT = 2
"""Seconds for which a node holds a call that it cannot serve yet."""
_MAX_GROUP_STREAMS = 100
"""Maximum streams of one AwaitStreams. Each message to an idle stream makes the others' ids travel again."""
_FALLBACK_TIME = 10
"""Seconds for which streams read by themselves after AwaitStreams was refused."""
_MIN_READ_TIMEOUT = 1
"""Minimum timeout of the read after a slow AwaitStreams, in seconds. The node's wait is added."""


def poll_timeout_of(calls: Calls, spent: float = 0) -> float:
    """Seconds for a call that the node may hold, less those that AwaitStreams has spent."""
    left = max(calls.timeout - spent, min(calls.timeout, _MIN_READ_TIMEOUT))
    return min(left + NODE_WAIT, MAX_DURATION)


@dataclass(eq=False, slots=True)
class _Member:
    left: asyncio.Future[HedgerowError | float]
    is_awaited: bool
    """Whether a call names the stream."""


@dataclass(eq=False, slots=True)
class _Group:
    """The idle streams of one node that share a call."""

    node: str
    members: dict[str, _Member] = field(default_factory=dict)
    polling: asyncio.Task[None] | None = None


class IdleStreams:
    """Belongs to one loop. The shared call has the timeout and the retries of a read."""

    def __init__(self) -> None:
        self._groups: list[_Group] = []
        self._group_of: dict[str, _Group] = {}
        self._fallback_until = -math.inf

    async def wait(self, calls: Calls, id: str) -> HedgerowError | float:
        """Returns when the stream should read again: at once until a shared call names it.

        The result is that call's duration in seconds, which counts against the read's timeout, or its lasting error.
        """
        if now() < self._fallback_until:
            return 0
        member = (self._group_of.get(id) or self._join(calls, id)).members[id]
        return await member.left if member.is_awaited else 0

    def leave(self, id: str, outcome: HedgerowError | float = 0) -> None:
        """Called when a stream has got messages, or is over."""
        if (group := self._group_of.pop(id, None)) is None:
            return
        if not (left := group.members.pop(id).left).done():
            left.set_result(outcome)
        if not group.members and group.polling is not None:
            self._groups.remove(group)
            group.polling.cancel()

    def _join(self, calls: Calls, id: str) -> _Group:
        node = id.partition("@")[2]
        fitting = (each for each in self._groups if each.node == node and len(each.members) < _MAX_GROUP_STREAMS)
        group = self._group_of[id] = next(fitting, None) or _Group(node)
        group.members[id] = _Member(asyncio.get_running_loop().create_future(), is_awaited=group.polling is None)
        if group.polling is None:
            self._groups.append(group)
            group.polling = calls.start_task(self._poll(calls, group))
        return group

    async def _poll(self, calls: Calls, group: _Group) -> None:
        timeout, failure, started_at = poll_timeout_of(calls), None, now()
        try:
            while group.members:
                for member in group.members.values():
                    member.is_awaited = True
                request, started_at = pb.AwaitStreamsRequest(streams=list(group.members)), now()
                for id in (await calls.call(Service.await_streams, request, "read", timeout, NODE_WAIT)).ready:
                    self.leave(id, now() - started_at)
        except HedgerowError as error:
            if is_transient(error):  # it has outlasted the retries
                failure = error
            else:  # each stream's own read finds out whether the refusal concerns it
                self._fallback_until = now() + _FALLBACK_TIME
        finally:
            for id in list(group.members):
                self.leave(id, failure or now() - started_at)


_by_client = WeakKeyDictionary[Calls, PerLoop[IdleStreams]]()


def idle_streams_of(calls: Calls) -> IdleStreams:
    """Returns those of the running loop."""
    return _by_client.setdefault(calls, PerLoop(IdleStreams)).get()
