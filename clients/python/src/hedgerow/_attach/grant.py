"""The leadership or a shard under one token, and the work that uses it."""

import asyncio
from collections.abc import Callable

from .._errors import HedgerowError
from .._runtime.clock import now
from .._runtime.fork import ForkGuard
from .._runtime.signal import Signal
from .._runtime.timers import Timer
from .._transport.block_meter import BlockMeter

LEADERSHIP = -1
"""The slot of the leadership. The slot of a shard is its number."""
WORK_STOP_TIMEOUT = 1
"""Maximum seconds for which a lost grant stays in use. Work that ignores its signal delays the next holder little."""
NOT_RENEWED = "not renewed in time"
WORKER_LOSS = "the worker's lease is lost"


class Lease:
    """A deadline that any thread may read. A lease that one thread has seen expired stays expired.

    It has no lock, since a signal handler may interrupt a reader, and wait for the loop.
    `sent_at` is the time at which its last renewal was sent.
    """

    def __init__(self, deadline: float, sent_at: float, blocks: BlockMeter) -> None:
        self._deadline = deadline
        self._sent_at = sent_at
        self._blocks = blocks
        self._has_expired = False
        self._fork_guard = ForkGuard.of_this_process()

    def remaining(self) -> float:
        time = now()  # before the deadline, which a renewal may move meanwhile
        if (left := self._deadline - time) <= 0:
            self._has_expired = True
        return 0 if self._has_expired or self._fork_guard.is_inherited else left

    def has_expired(self) -> bool:
        return self.remaining() == 0

    def renew(self, deadline: float, sent_at: float) -> bool:
        """Returns False if the lease has expired."""
        if is_running := self.remaining() > 0:
            self._deadline, self._sent_at = deadline, sent_at
        return is_running

    def expiry_error(self, loss: str) -> HedgerowError:
        """`loss` says what is lost, as in "shard 3 is lost"."""
        problem = f"{loss}: {NOT_RENEWED}"
        return self._blocks.blocked_error(self._sent_at, "claim_lost", problem) or HedgerowError("claim_lost", problem)


class Grant:
    """A grant is in use while it is held, and after that until its work has ended or had its second."""

    def __init__(
        self,
        slot: int,
        name: str,
        token: str,
        lease: Lease,
        on_unused: Callable[[Grant], None],
        is_worker: bool = False,
    ) -> None:
        self.slot = slot
        self.name = name
        """Name of the lock, for a fence."""
        self.token = token
        self.lease = lease
        self.lost = Signal(self._expiry, [lease.has_expired])
        self.announced = asyncio.Event()
        """Set when the observers know the grant. They must drop the state of an earlier token before work starts."""
        self._on_unused = on_unused
        loss = "the leadership is lost" if slot == LEADERSHIP else f"shard {slot} is lost"
        self._loss = WORKER_LOSS if is_worker else loss
        self._users = 1
        self._timer: Timer | None = None

    def retain(self) -> None:
        self._users += 1

    def release(self) -> None:
        self._users -= 1
        if self._users == 0 and self._timer is not None:
            self._timer.cancel()
            self._on_unused(self)

    def lose(self, reason: str) -> None:
        """Sets `lost`. The holder must then call `release`."""
        self._timer = Timer(WORK_STOP_TIMEOUT, lambda: self._on_unused(self))
        self.lost.abort(HedgerowError("claim_lost", f"{self._loss}: {reason}"))

    def _expiry(self) -> HedgerowError | None:
        return self.lease.expiry_error(self._loss) if self.lease.has_expired() else None
