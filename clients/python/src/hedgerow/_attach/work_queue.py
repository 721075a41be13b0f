"""Decides which waiting work gets the next thread."""

import itertools
import math
from collections import Counter, OrderedDict
from collections.abc import Callable

Work = Callable[[], None]

_RESERVED_SHARE = 0.25
"""Share of the limit that each kind can use at any time. A prefix's 192 alarms leave that share of the default, too."""


class WorkQueue:
    """Work may start while less than `limit` runs in all, or while its kind uses less than its reserve.

    So one kind can use the whole limit, and still stops no other. The caller has a lock.
    """

    def __init__(self, limit: float) -> None:
        self._limit = limit
        self._reserve = 0 if limit == 1 else limit * _RESERVED_SHARE
        """Programs use a limit of 1 in place of a lock."""
        self._waiting: dict[str, OrderedDict[Work, int]] = {}
        """The work of each kind, with numbers in the order of arrival."""
        self._numbers = itertools.count()
        self._running: Counter[str] = Counter()
        self._total = 0

    def add(self, work: Work, kind: str) -> None:
        if kind not in self._waiting:
            self._waiting[kind] = OrderedDict()
        self._waiting[kind][work] = next(self._numbers)

    def remove(self, work: Work, kind: str) -> bool:
        """Returns False if the work has started."""
        return self._waiting[kind].pop(work, None) is not None

    def next_kind(self) -> str | None:
        """The kind of the oldest work that may start; None if none may."""
        found, oldest = None, math.inf
        for kind, queue in self._waiting.items():
            if queue and (self._total < self._limit or self._running[kind] < self._reserve):
                number = next(iter(queue.values()))
                if number < oldest:
                    found, oldest = kind, number
        return found

    def start(self, kind: str) -> Work:
        """Takes the kind's oldest work, which counts as running until `end`."""
        self._running[kind] += 1
        self._total += 1
        return self._waiting[kind].popitem(last=False)[0]

    def end(self, kind: str) -> None:
        self._running[kind] -= 1
        self._total -= 1
