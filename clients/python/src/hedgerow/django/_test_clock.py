"""The one clock of a test without a node: `timezone.now()` moves with the actors' time."""

from collections.abc import Callable, Generator
from contextlib import contextmanager
from datetime import UTC, datetime, timedelta
from functools import cache
from types import FunctionType
from typing import cast

from django.utils.timezone import now

from .._states.offline_key import OfflineClock


class _ProjectClock(OfflineClock):
    """`timezone.now()` is the system's time, which a library may fake, plus the time that the test has let pass.

    The actors' time catches up with it whenever the test calls them, and stands still while they run. Otherwise an
    alarm that is set within `pass_time(60)` for 60 seconds later would just miss its end.
    """

    def __init__(self) -> None:
        self.passed = timedelta()
        self._depth = 0
        """Number of calls in progress. A handler's own calls are within the test's."""

    @property
    def actors_time(self) -> datetime:
        return self.time or datetime.now(UTC) + self.passed

    def reset(self) -> None:
        self.time, self.passed = None, timedelta()

    def catch_up(self) -> None:
        if not self._depth:
            self.time = datetime.now(UTC) + self.passed

    @contextmanager
    def standing(self) -> Generator[None]:
        self.catch_up()
        self._depth += 1
        try:
            yield
        finally:
            self._depth -= 1

    def move_to(self, time: datetime) -> None:
        _let_now_follow_clock()
        self.passed += time - self.actors_time
        self.time = time


clock = _ProjectClock()


@cache
def _let_now_follow_clock() -> None:
    """Replaces the function's code, and not the function, since fields keep it as in `default=timezone.now`."""
    function = cast(FunctionType, now)
    real_now = FunctionType(function.__code__, function.__globals__)

    def moved_now() -> datetime:
        time: datetime = real_now()
        if time.tzinfo is not None or not clock.passed:
            return time + clock.passed
        return (time.astimezone(UTC) + clock.passed).astimezone().replace(tzinfo=None)  # without USE_TZ

    def call_moved_now(*, moved_now: Callable[[], datetime] = moved_now) -> datetime:
        return moved_now()

    function.__kwdefaults__, function.__code__ = call_moved_now.__kwdefaults__, call_moved_now.__code__
