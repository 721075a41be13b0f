"""Calls a program's task again after each failure, and notices when it keeps failing."""

from collections import Counter
from collections.abc import Callable
from functools import partial
from typing import Literal

from ._errors import HedgerowError
from ._runtime.callbacks import Callback, is_interruption
from ._runtime.clock import backoff, now
from ._runtime.signal import Signal
from ._tasks import pause

TaskKind = Literal["leader", "owner", "lock"]
FailureCounts = Counter[TaskKind]

_FIRST_PAUSE, _LONGEST_PAUSE = 1, 60
"""Seconds before a failed task runs again. A task that always fails then logs about once a minute."""
_KEEPS_FAILING_FROM = 5
"""Failures in a row, under one claim. Their pauses last up to 15 seconds, so a short fault causes no hand-over."""
_STABLE_AFTER = 60
"""Seconds after which an attempt resets the count of failures, and the back-off. A later fault is a new one."""


class RetriedTask:
    """A task under one claim, which `held` ends. Each attempt gets its own signal, which its failure sets.

    `on_failure` is called for each failure before `held` is set. `pauses` continues the back-off of an earlier claim.
    `pause_range` has the seconds of the first and the longest pause.
    """

    def __init__(
        self,
        what: str,
        task: Callable[[Signal], object],
        held: Signal,
        on_failure: Callable[[], object] = lambda: None,
        pauses: int = 0,
        pause_range: tuple[float, float] = (_FIRST_PAUSE, _LONGEST_PAUSE),
    ) -> None:
        self.pauses = pauses
        self._pause_range = pause_range
        self._what = what
        self._task = task
        self._held = held
        self._on_failure = on_failure
        self._failures = 0
        self._callback: Callback | None = None
        self._began_at = 0.0

    @property
    def is_running(self) -> bool:
        return self._callback is not None and self._callback.is_running

    @property
    def keeps_failing(self) -> bool:
        """Whether the task has failed five times in a row, and has neither returned nor run for a minute since."""
        is_stable = self.is_running and now() - self._began_at >= _STABLE_AFTER
        return self._failures >= _KEEPS_FAILING_FROM and not is_stable and not self._held.is_set()

    async def run(self, may_give_up: Callable[[], bool] = lambda: False) -> None:
        """Returns when the task has returned, when `held` is set, or when the task keeps failing and may give up."""
        while await self._attempt():
            self._on_failure()
            if self.keeps_failing and may_give_up():
                return
            await self.back_off(self._held)
        self._failures = 0

    async def back_off(self, stop: Signal) -> None:
        self.pauses += 1
        await pause(backoff(self.pauses - 1, *self._pause_range), stop)

    async def _attempt(self) -> bool:
        """Returns whether the task has failed while its claim was held."""

        def follow() -> None:
            if reason := held.reason:
                stop.abort(reason)

        if (held := self._held).is_set():
            return False
        stop = Signal(lambda: held.reason, held.expiry_checks)
        held.add_listener(follow)  # it stays after a return, since the task may have started further work
        self._began_at, self._callback = now(), Callback(partial(self._task, stop), stop)
        failure = await self._callback.failure()
        was_held = not held.is_set()
        if failure is None or (not was_held and is_interruption(failure.error)):
            return False
        held.remove_listener(follow)
        stop.abort(HedgerowError("canceled", "the task has failed"))
        failure.log(f"{self._what} failed{', and is called again' if was_held else ''}")
        if now() - self._began_at >= _STABLE_AFTER:
            self._failures = self.pauses = 0
        self._failures += 1
        return was_held
