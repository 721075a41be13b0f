"""Decides which grants a process holds, and for how long."""

import asyncio
from collections import Counter
from collections.abc import Callable, Iterable, Sequence

from protobuf.wkt import Duration

from .._gen.hedgerow.v1 import hedgerow_pb as pb
from .._log import logger
from .._runtime.timers import Timer
from .._transport.block_meter import BlockMeter
from .grant import LEADERSHIP, NOT_RENEWED, WORKER_LOSS, Grant, Lease

_MAX_TICK_INTERVAL = 1
"""Maximum seconds between two checks of the leases. Timers do not count a suspend of the machine."""


class Grants:
    """The grants of one attachment. Each lease counts from when its request was sent, and a lost token never returns.

    `on_change` gets the gained and the lost grants. `on_report_due` is called when the node needs a new `in_use`.
    """

    def __init__(
        self,
        node: pb.AttachResponse,
        on_change: Callable[[Sequence[Grant], Sequence[Grant]], None],
        on_report_due: Callable[[], None],
        blocks: BlockMeter,
    ) -> None:
        self.applied = 0
        """Sequence of the newest response that was applied."""
        self.unused = asyncio.Event()
        """Set while no grant is in use."""
        self.unused.set()
        self._node = node
        self._on_change = on_change
        self._on_report_due = on_report_due
        self._blocks = blocks
        self._held: dict[int, Grant] = {}
        self._in_use: dict[Grant, None] = {}
        self._listed: dict[int, str] = {}
        """The tokens of the response `applied`, by slot."""
        self._leader_lease = self._shards_lease = Lease(0, 0, blocks)
        self._timer: Timer | None = None
        self._is_closed = False

    def get(self, slot: int) -> Grant | None:
        """Compares the clock. Any thread may call it."""
        grant = self._held.get(slot)
        return None if grant is None or grant.lost.is_set() else grant

    def held(self) -> list[Grant]:
        """Compares the clock."""
        return [grant for grant in self._held.values() if not grant.lost.is_set()]

    def in_use(self) -> pb.Grants:
        tokens = {grant.slot: grant.token for grant in self._in_use}  # the newest grant of a slot wins
        return pb.Grants(leader_token=tokens.pop(LEADERSHIP, ""), shard_tokens=tokens)

    def apply(self, sequence: int, sent_at: float, response: pb.RenewAttachmentResponse) -> bool:
        """Returns False for a response that a newer one has overtaken."""
        if sequence <= self.applied:
            return False
        previous, listed = self._listed, _tokens_of(response.held)
        self.applied, self._listed = sequence, listed
        omitted = [grant for slot, grant in self._held.items() if listed.get(slot) != grant.token]
        self._lose(omitted, "the node has given it up")
        self._leader_lease = self._renewed(self._leader_lease, sent_at, response.leader_lease)
        self._shards_lease = self._renewed(self._shards_lease, sent_at, response.shards_lease)
        self._expire()
        if listed != previous:
            self._gain((slot, token) for slot, token in listed.items() if previous.get(slot) != token)
            self._on_report_due()
        return True

    def invalidate(self, name: str, token: str) -> None:
        """Called when the database rejected a write with this fence."""
        fenced = [grant for grant in self._held.values() if (grant.name, grant.token) == (name, token)]
        self._lose(fenced, "another node has taken it")

    def close(self, reason: str) -> None:
        """Loses all grants, and gains no more."""
        self._is_closed = True
        self._lose(list(self._held.values()), reason)
        self._expire()

    def _gain(self, tokens: Iterable[tuple[int, str]]) -> None:
        gained = []
        for slot, token in tokens:
            lease = self._leader_lease if slot == LEADERSHIP else self._shards_lease
            if lease.remaining() and not self._is_closed:
                name = self._node.leader_lock if slot == LEADERSHIP else f"{self._node.shard_lock_prefix}{slot}"
                self._held[slot] = grant = Grant(slot, name, token, lease, self._forget, self._node.is_worker)
                self._in_use[grant] = None
                gained.append(grant)
        if gained:
            self.unused.clear()
            self._on_change(gained, ())

    def _lose(self, lost: Sequence[Grant], reason: str) -> None:
        for (lease, leads), count in Counter((grant.lease, grant.slot == LEADERSHIP) for grant in lost).items():
            if lease.has_expired():
                subject = "the leadership is" if leads else "1 shard is" if count == 1 else f"{count} shards are"
                loss = WORKER_LOSS if self._node.is_worker else f"{subject} lost"
                logger.warning("%s", lease.expiry_error(loss).message)
        for grant in lost:
            del self._held[grant.slot]
            grant.lose(reason)
        if lost:
            self._on_change((), lost)
        for grant in lost:
            grant.release()

    def _expire(self) -> None:
        """Loses the grants whose time is over, and sets the timer for the next check."""
        if self._timer is not None:
            self._timer.cancel()
        running = {lease: left for lease in (self._leader_lease, self._shards_lease) if (left := lease.remaining())}
        self._lose([grant for grant in self._held.values() if grant.lease not in running], NOT_RENEWED)
        if running and not self._is_closed:
            self._timer = Timer(min(_MAX_TICK_INTERVAL, *running.values()), self._expire)

    def _forget(self, grant: Grant) -> None:
        if grant in self._in_use:
            del self._in_use[grant]
            self._on_report_due()
            if not self._in_use:
                self.unused.set()

    def _renewed(self, lease: Lease, sent_at: float, granted: Duration | None) -> Lease:
        """Returns a new lease in place of an expired one, whose grants stay lost."""
        deadline = sent_at + (granted.to_seconds() if granted else 0)
        self._blocks.watch(deadline)
        return lease if lease.renew(deadline, sent_at) else Lease(deadline, sent_at, self._blocks)


def _tokens_of(grants: pb.Grants | None) -> dict[int, str]:
    if grants is None:
        return {}
    return {**grants.shard_tokens, **({LEADERSHIP: grants.leader_token} if grants.leader_token else {})}
