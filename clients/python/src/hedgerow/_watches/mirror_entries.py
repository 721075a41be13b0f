"""The entries of a mirror, which the loop writes and any thread reads.

A reader takes no lock, since a signal handler may interrupt it and wait for the loop. Yet it never sees half a
transaction: the loop publishes each update before it writes it, and a reader lays that update over what it reads.
"""

from collections.abc import Mapping
from dataclasses import dataclass

from .._types import Entry


@dataclass(slots=True)
class _Update:
    entries: dict[str, Entry]
    """Has all earlier updates, and may have a part of this one."""
    versions: Mapping[str, Entry]
    count: int
    """Number of entries after this update."""
    next: _Update | None = None


class MirrorEntries:
    def __init__(self) -> None:
        self._newest = _Update({}, {}, 0)

    @property
    def for_loop(self) -> Mapping[str, Entry]:
        """On the loop, each update is whole."""
        return self._newest.entries

    def __getitem__(self, key: str) -> Entry:
        update = self._newest
        entry = update.versions.get(key) or update.entries[key]
        if entry.deleted:
            raise KeyError(key)
        return entry

    def __len__(self) -> int:
        return self._newest.count

    def copy(self) -> dict[str, Entry]:
        update = self._newest
        entries = update.entries.copy()
        _write(update.versions, entries)
        while update.next is not None:  # the copy may have parts of later updates
            update = update.next
            _write(update.versions, entries)
        return entries

    def replace(self, versions: Mapping[str, Entry]) -> None:
        entries = {key: entry for key, entry in versions.items() if not entry.deleted}
        self._newest = _Update(entries, {}, len(entries))

    def update(self, versions: Mapping[str, Entry]) -> None:
        """The caller must not change `versions` afterwards."""
        last = self._newest
        growth = sum((not entry.deleted) - (key in last.entries) for key, entry in versions.items())
        self._newest = last.next = _Update(last.entries, versions, last.count + growth)
        _write(versions, last.entries)


def _write(versions: Mapping[str, Entry], entries: dict[str, Entry]) -> None:
    for key, entry in versions.items():
        if entry.deleted:
            entries.pop(key, None)
        else:
            entries[key] = entry
