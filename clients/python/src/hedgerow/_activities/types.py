"""The values that the functions of an activity get."""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Literal, overload

from .._errors import HedgerowError
from .._runtime.signal import Signal, ThreadSignal
from .._types import Held

if TYPE_CHECKING:
    from .._attach.async_cluster import AsyncAttachedCluster
    from .._attach.cluster import AttachedCluster


class _NodeProperty:
    """A property whose type depends on the type of the activity's event."""

    @overload
    def __get__(self, activity: Activity[threading.Event], owner: object) -> AttachedCluster: ...
    @overload
    def __get__(self, activity: Activity[asyncio.Event], owner: object) -> AsyncAttachedCluster: ...
    def __get__(self, activity: Any, owner: object) -> Any:
        return self if activity is None else activity._get_node()


@dataclass(frozen=True)
class Activity[Event: threading.Event | asyncio.Event = threading.Event]:
    """One attempt of an activity. In asyncio its type is `Activity[asyncio.Event]`."""

    id: str
    """All attempts have the same id, and no other activity has it. Use it as an idempotency key or a call's id."""
    key: str
    """The key of the actor that has started the activity."""
    name: str
    attempt: int
    """Number of the attempt, from 1. An attempt that a close or an outage has ended has the same number as the next."""
    lost: Event
    """Set at a cancellation, at the timeout, at the loss of `fence`, and when a closing client's grace is over.

    In asyncio the attempt's task is then canceled too.
    """
    fence: Held[Event]
    """The attempt's lock. A write with it fails once another attempt may have begun."""
    _get_node: Callable[[], object] = field(repr=False, compare=False)
    _end_early: Callable[[object], None] = field(default=lambda _: None, repr=False, compare=False)
    """Gives the attempt its result from any thread. The function keeps its capacity until it ends."""

    node = _NodeProperty()
    """The client that runs the attempt."""

    def raise_if_lost(self) -> None:
        """Raises `canceled`, `timeout`, `claim_lost` or `stopped` if `lost` is set. That error is not logged.

        Use it to stop unfinished work. A value that is returned after a cancellation counts as the result.

        Example:
            for page in pages:
                activity.raise_if_lost()
                upload(page)
        """
        source = self.lost.source if isinstance(self.lost, ThreadSignal) else self.lost
        if isinstance(source, Signal):
            source.raise_if_set()
        if self.lost.is_set():
            raise canceled_error()


@dataclass(frozen=True, slots=True)
class EndedActivity[Input = Any]:
    """The activity that a `done` or `failed` ends."""

    id: str
    """The result of `step.start`."""
    name: str
    input: Input


@dataclass(frozen=True, slots=True, kw_only=True)
class ActivityFailure:
    """Why an activity has ended without a result."""

    reason: Literal["canceled", "rejected", "exhausted"]
    """`rejected` after a `Rejected`, and `exhausted` after the last attempt."""
    message: str
    """The error of the last attempt, or the text of its `Rejected`. It may be empty after a cancellation."""
    code: str
    """The code of the `Rejected`. Empty for other reasons."""
    has_begun: bool
    """False if no attempt has begun, so the activity has had no effect."""
    attempts: int
    """Number of the attempts that have counted."""


def canceled_error() -> HedgerowError:
    return HedgerowError("canceled", "the activity was canceled")
