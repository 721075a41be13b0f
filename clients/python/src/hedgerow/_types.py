"""The values that callers pass and get."""

from __future__ import annotations

import threading
from dataclasses import KW_ONLY, dataclass, field
from datetime import datetime, timedelta
from typing import TYPE_CHECKING, Protocol

from ._arguments import Seconds
from ._errors import ErrorCode, HedgerowError

if TYPE_CHECKING:
    import asyncio  # takes 50 ms, and pytest imports this module in every run


class Fence(Protocol):
    """A lock with its holder's token, such as `Held` or `Run`. A write with a fence fails unless the lock is held."""

    @property
    def name(self) -> str: ...
    @property
    def token(self) -> str: ...


@dataclass(frozen=True)
class Held[Event: threading.Event | asyncio.Event = threading.Event]:
    """A held lock. In asyncio its type is `Held[asyncio.Event]`."""

    name: str
    token: str
    """Fencing token: a decimal number that grows with each holder."""
    lost: Event
    """Set when the work must stop, before another process can have the lock."""


@dataclass(frozen=True)
class Run[Event: threading.Event | asyncio.Event = threading.Event](Held[Event]):
    """An attempt of a scheduled job. `lost` is also set after the job's timeout, and when the client closes."""

    time: datetime
    """The scheduled time."""
    attempt: int
    """Number of the attempt, from 1."""


@dataclass(frozen=True)
class Permit[Event: threading.Event | asyncio.Event = threading.Event]:
    """A held permit of a semaphore."""

    semaphore: str
    owner: str
    """The permit's name in `hedgerow locks`."""
    lost: Event
    """Set when the work must stop, before another process can have the permit."""


@dataclass(frozen=True)
class Value:
    """A value for a transaction, with `ttl` or `ephemeral` as in `put`."""

    value: str
    _: KW_ONLY
    ttl: Seconds | None = None
    ephemeral: bool = False


@dataclass(frozen=True, slots=True)
class Written:
    """A committed write."""

    id: str
    version: str
    """For `if_version` and a transaction's conditions."""
    timestamp: datetime


@dataclass(frozen=True, slots=True)
class Updated:
    """A key after an update."""

    value: str | None
    """None if the key is still absent."""
    version: str
    """Empty if the key is still absent."""
    changed: bool
    """False if the change returned None."""


@dataclass(frozen=True, slots=True)
class Entry:
    """One version of a key."""

    key: str
    value: str
    id: str
    version: str
    """For `if_version` and a transaction's conditions."""
    timestamp: datetime
    deleted: bool
    """Whether this version marks a deletion or an expiry."""
    ttl: timedelta | None
    ephemeral: bool


@dataclass(frozen=True, slots=True)
class Batch:
    """Versions under a prefix. A batch has all versions of a transaction, or none."""

    entries: list[Entry]
    cursor: str
    """Position after the batch, for another `watch_prefix`."""
    synced: bool
    """Whether the entries so far form a consistent snapshot."""
    error: HedgerowError | None
    """Set while the watch reaches no node, or its node no database. The watch continues by itself."""


@dataclass(frozen=True, slots=True)
class MirrorChange:
    """One key's change in a mirror, for its `on_change`."""

    key: str
    entry: Entry | None
    """The new entry, or None if the key was deleted."""
    previous: Entry | None
    """The previous entry, or None if the key is new."""


@dataclass(frozen=True, slots=True)
class TopicMessage:
    """An element of a subscription: a message, or a gap."""

    gap: bool
    """Whether messages may be missing here. Load the state again, or drop the cache."""
    data: bytes
    """Empty for a gap."""


@dataclass(frozen=True, slots=True)
class Reply:
    """One member's response to a broadcast, or one of its replies to a stream."""

    node: str
    data: bytes
    """Empty with an `error`."""
    error: str | None
    error_code: ErrorCode | None = field(default=None, compare=False)
    """The code of `error`, such as `handler_failed`."""


@dataclass(frozen=True, slots=True)
class Member:
    name: str
    address: str
    state: str
    """`viewer`, `participant`, `terminating` or `suspect`."""


@dataclass(frozen=True, slots=True)
class RunInfo:
    """An entry of a schedule's history."""

    time: datetime
    attempt: int
    node: str
    began: datetime | None
    ended: datetime | None
    outcome: str | None
    """`ok`, `failed`, `timed_out`, `interrupted`, `given_up` or `skipped`. None while the attempt runs."""
    error: str | None
    manual: bool
    superseded: bool = False
    """Whether the run repeats a time after which the schedule had reached a later one. It then changes no alert."""


@dataclass(frozen=True, slots=True)
class ErasedActor:
    """The rows that `erase_actor` has found and purged in its last attempt."""

    had_state: bool
    """Whether the key had a state. The history of a deleted state is erased too."""
    alarms: int
    """Number of erased alarms."""
    ids: int
    """Number of erased results of calls with an id."""
    queued_calls: int = 0
    """Number of deleted queued calls."""
    found: bool = True
    """False: nothing is stored for the key, so check its spelling. An erased key is still found for an hour."""
    activities: int = 0
    """Number of erased activities that were unfinished."""


@dataclass(frozen=True, slots=True)
class ScheduleInfo:
    name: str
    cron: str
    time_zone: str
    next: datetime | None
    last_success: datetime | None
    runs: list[RunInfo]
    """The last 10 runs, newest first."""
    paused_at: datetime | None = None
    """When the schedule was paused. `next` is None during a pause."""
