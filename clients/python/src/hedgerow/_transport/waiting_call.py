"""One attempt that waits for a shared request."""

import asyncio
import threading
from collections.abc import Mapping

from .._errors import HedgerowError
from .._runtime.clock import now

type Outcome = bytes | HedgerowError | None
"""The encoded response, or the error. None: the call had no effect, and its caller sends it as its own method."""


class WaitingCall:
    """An encoded call with its waiter: a task that awaits `future`, or else a thread that blocks at `gate`."""

    __slots__ = (
        "content",
        "deadline",
        "future",
        "gate",
        "give_up_at",
        "headers",
        "may_wait",
        "method",
        "needs_batch",
        "outcome",
        "trace",
        "wait_id",
    )

    def __init__(
        self,
        method: str,
        content: bytes,
        headers: Mapping[str, str],
        trace: Mapping[str, str],
        timeout: float,
        may_wait: bool,
        future: asyncio.Future[None] | None,
    ) -> None:
        self.method = method
        self.content = content
        self.headers = headers
        self.trace = trace
        self.may_wait = may_wait
        """Whether the node may hold the call, if it goes as its own method."""
        self.needs_batch = False
        """Whether the call leaves in a batch even if no other call joins it."""
        self.wait_id = ""
        """The id by which CancelWait reaches an actor's call in its batch."""
        self.deadline = now() + timeout
        self.give_up_at = self.deadline + grace_of(timeout)
        self.outcome: Outcome = None
        self.future = future
        if future is None:
            self.gate = threading.Lock()
            self.gate.acquire()

    def finish(self, outcome: Outcome) -> None:
        """Wakes the waiter. Call it once, on the loop."""
        self.outcome = outcome
        if self.future is None:
            self.gate.release()
        elif not self.future.done():
            self.future.set_result(None)


def grace_of(timeout: float) -> float:
    """Seconds to wait beyond a timeout for the node's own error, which is more specific."""
    return 0.25 if timeout > 2 else timeout / 8
