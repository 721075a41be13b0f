"""Lets the idle streams of a client share their long polls."""

import asyncio
import math
from dataclasses import dataclass, field
from weakref import WeakKeyDictionary

from .._errors import HedgerowError
from .._gen.hedgerow.v1 import hedgerow_pb as pb
from .._runtime.clock import now
from .._runtime.per_loop import PerLoop
from .._transport.calls import Calls
from .._transport.service import Service

NODE_WAIT = 2
"""Seconds for which a node holds a call that it cannot serve yet."""
_MAX_GROUP_STREAMS = 100
"""Maximum streams of one AwaitStreams. Each message to an idle stream makes the others' ids travel again."""
_AWAIT_TIMEOUT = 5
"""Maximum seconds of AwaitStreams. The streams' own reads get the rest of their time."""
_FALLBACK_TIME = 10
"""Seconds for which streams read by themselves after AwaitStreams has failed, as it does at an older node."""


@dataclass(eq=False, slots=True)
class _Member:
    left: asyncio.Future[float]
    is_awaited: bool
    """Whether a call names the stream."""


@dataclass(eq=False, slots=True)
class _Group:
    """The idle streams of one node that share a call."""

    node: str
    members: dict[str, _Member] = field(default_factory=dict)
    polling: asyncio.Task[None] | None = None


class IdleStreams:
    """Belongs to one loop. The shared call carries no message, so a failure loses nothing."""

    def __init__(self) -> None:
        self._groups: list[_Group] = []
        self._group_of: dict[str, _Group] = {}
        self._fallback_until = -math.inf

    async def wait(self, calls: Calls, id: str) -> float:
        """Returns when the stream should read again: at once until a shared call names it.

        The result is the seconds that a failed call has taken, which count towards the read's timeout.
        """
        if now() < self._fallback_until:
            return 0
        member = (self._group_of.get(id) or self._join(calls, id)).members[id]
        return await member.left if member.is_awaited else 0

    def leave(self, id: str, spent: float = 0) -> None:
        """Called when a stream has got messages, or is over."""
        if (group := self._group_of.pop(id, None)) is None:
            return
        if not (left := group.members.pop(id).left).done():
            left.set_result(spent)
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
        timeout, since = min(calls.timeout + NODE_WAIT, _AWAIT_TIMEOUT), now()
        try:
            while group.members:
                since = now()
                for member in group.members.values():
                    member.is_awaited = True
                request = pb.AwaitStreamsRequest(streams=list(group.members))
                for id in (await calls.call(Service.await_streams, request, "read", timeout, NODE_WAIT)).ready:
                    self.leave(id)
        except HedgerowError:  # each stream's own read finds out whether the failure concerns it
            self._fallback_until = now() + _FALLBACK_TIME
        finally:
            for id in list(group.members):
                self.leave(id, now() - since)


_by_client = WeakKeyDictionary[Calls, PerLoop[IdleStreams]]()


def idle_streams_of(calls: Calls) -> IdleStreams:
    """Returns those of the running loop."""
    return _by_client.setdefault(calls, PerLoop(IdleStreams)).get()
