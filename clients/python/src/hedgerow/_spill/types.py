"""The values that a spill store returns."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from datetime import timedelta
from typing import Literal

from .._batches.byte_batch import items_of

Tier = Literal["local_memory", "local_disk", "remote_memory", "remote_disk"]
"""The four tiers, in the order in which they are filled. Local is the node that has created the store."""


@dataclass(frozen=True, slots=True)
class SpillBatch:
    """Consecutive records of a spill store. It has a length, and yields or indexes its records like a tuple."""

    first: int
    """Index of the first record in the store."""
    values: bytes = field(repr=False)
    """The bytes of all records, one after another."""
    offsets: memoryview = field(repr=False)
    """One more 32-bit integer than there are records: record `i` is `values[offsets[i] : offsets[i + 1]]`."""

    def __len__(self) -> int:
        return len(self.offsets) - 1

    def __iter__(self) -> Iterator[bytes]:
        return items_of(self.values, self.offsets)

    def __getitem__(self, index: int) -> bytes:
        index = range(len(self))[index]
        return self.values[self.offsets[index] : self.offsets[index + 1]]


@dataclass(frozen=True, slots=True)
class SpillLimits:
    """The limits of a spill store, including defaults. Memory and disk count on each node."""

    memory_bytes: int
    disk_bytes: int
    expiry: timedelta


@dataclass(frozen=True, slots=True)
class TierStats:
    """The records in one tier of a spill store."""

    segments: int
    records: int
    bytes: int


@dataclass(frozen=True, slots=True)
class SpillStats:
    """The size, tiers, losses and limits of a spill store."""

    records: int
    bytes: int
    """Total bytes of the records."""
    tiers: Mapping[Tier, TierStats]
    lost: int
    """Number of records on nodes that are known to be gone. Reading may reveal more."""
    out_of_reach: int
    """Number of records on nodes that are known not to respond."""
    memory_used: int
    """Bytes of memory that the store uses on its own node."""
    disk_used: int
    """Bytes of disk that the store uses on its own node."""
    limits: SpillLimits
    references: int
    """Number of the writers and reads that are in progress at the store's node."""
