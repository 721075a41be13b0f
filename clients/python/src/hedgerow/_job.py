"""Calls a scheduled job, tells it when to stop, and decides its outcome.

The event `run.lost` tells the job to stop. When its schedule ends or its client closes, the job may go on for a time,
its grace, before that event is set.
"""

import asyncio
from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import dataclass
from functools import partial

from ._errors import HedgerowError
from ._log import logger
from ._runtime.callbacks import Callback, is_interruption
from ._runtime.program_failure import report_failure
from ._runtime.program_waits import ProgramWaits
from ._runtime.program_work import ProgramWork, running_job
from ._runtime.signal import Signal
from ._runtime.timers import Timer
from ._types import Run

_JOB_STOP_TIMEOUT = 5
"""Seconds that a job gets to return once `run.lost` is set. A closing client gives its tasks and handlers as long."""
_MIN_GRACE = 0.25
"""Minimum grace in seconds of a job that ends its own schedule or closes its client.

If that is its last action, it would otherwise count as interrupted, and run again. No other job gets this time: one
that sees the program's shutdown and returns with its work half done would count as `ok`.
"""


@dataclass(frozen=True)
class Job:
    """The function of a schedule, with its times in seconds. `closing` is set when the client closes."""

    name: str
    function: Callable[[Run[asyncio.Event]], object]
    timeout: float | None
    grace: float
    closing: Signal
    waits: ProgramWaits
    work: ProgramWork

    async def run(self, run: Run[asyncio.Event], stop: Signal, lost: Signal, stopping: Signal) -> tuple[str, str]:
        """Calls the job, and returns its outcome, such as "ok" or "failed", with the error's text.

        Raises `claim_lost` if the schedule's lock is lost, and `stopped` if the job still runs when a closing client
        stops waiting for it. `stop` is the signal that the job sees as `run.lost`. `lost` is set when the lock is lost,
        and `stopping` when the schedule ends.
        """
        if stopping.is_set():
            return "interrupted", "the schedule ended before the job began"
        what = f"the job of schedule {self.name!r} (due {run.time:%Y-%m-%dT%H:%M:%SZ}, attempt {run.attempt})"
        given_up, own_end = Signal(), asyncio.Event()

        def call_job() -> object:
            running_job.set(run)
            return self.function(run)

        job = Callback(call_job, stop)
        with ExitStack() as timers:
            timers.enter_context(self.waits.sparing_job(stop))
            self._start_timers(timers, run, stop, lost, stopping, given_up, own_end)
            failure = await job.failure(given_up)
        # A job that has caused its own signal would do so in each attempt, and interrupted attempts have no limit.
        is_own_signal = own_end.is_set() and stop.reason is not None and stop.reason.code == "stopped"
        if failure is not None and is_own_signal and not self._is_closed_by_program:
            failure.log(f"{what} failed")
            return "failed", failure.message
        has_failed = failure is not None and not (stop.is_set() and is_interruption(failure.error))
        if failure is not None and has_failed:
            failure.log(f"{what} failed")
        if reason := given_up.reason or stop.reason:
            if reason.code == "claim_lost":
                raise reason
            # Report no outcome. That would release the lock, and the next attempt could start while this job still
            # runs.
            if job.is_running and reason.code == "stopped":
                raise HedgerowError("stopped", "the job still runs, so its lock is left to expire: end it at `lost`")
            log = logger.error if reason.code == "timeout" else logger.warning
            log("%s was stopped: %s", what, reason)
            if reason.code == "timeout" and not has_failed:
                report_failure(f"{what} failed", reason, failure)
            return "timed_out" if reason.code == "timeout" else "interrupted", reason.message
        return ("ok", "") if failure is None else ("failed", failure.message)

    @property
    def _is_closed_by_program(self) -> bool:
        """Whether other code than the client's own jobs, tasks and handlers has begun to close it."""
        return self.closing.is_set() and not self.work.has_closed_client

    def _start_timers(
        self,
        timers: ExitStack,
        run: object,
        stop: Signal,
        lost: Signal,
        stopping: Signal,
        given_up: Signal,
        own_end: asyncio.Event,
    ) -> None:
        """Sets `stop` after the job's timeout, a loss of its lock, or its grace.

        After another `_JOB_STOP_TIMEOUT` it sets `given_up`, so the client stops waiting for a job that ignores `stop`.
        In a closing client that time begins when the last job's grace is over. If only the schedule has ended, the job
        may take any time, since the open client goes on renewing its lock. Sets `own_end` if the job itself ends its
        schedule or closes its client.
        """

        def after(seconds: float, callback: Callable[[], object]) -> None:
            timers.callback(Timer(seconds, callback).cancel)

        def end_job(reason: HedgerowError) -> None:
            stop.abort(reason)
            after(_JOB_STOP_TIMEOUT, partial(given_up.abort, reason))

        def on_close() -> None:
            timers.enter_context(self.waits.after_graces(_JOB_STOP_TIMEOUT, partial(given_up.abort, stopped)))
            timers.enter_context(self.waits.ending_if_stuck())

        def end_grace() -> None:
            ended = HedgerowError("stopped", "the program has ended the schedule")
            stop.abort(stopped if self.closing.is_set() else ended)
            timers.enter_context(self.closing.listening(on_close))

        def begin_grace() -> None:
            """Runs in the context of the code that has ended the schedule."""
            if running_job.get() is run and not self._is_closed_by_program:
                own_end.set()
            if grace := max(self.grace, _MIN_GRACE if own_end.is_set() else 0):
                after(grace, end_grace)
            else:
                end_grace()

        stopped = HedgerowError("stopped", "its process stopped")
        timers.enter_context(stopping.listening(begin_grace))
        timers.enter_context(lost.listening(lambda: end_job(lost.reason or stopped)))
        if (seconds := self.timeout) is not None:
            after(seconds, lambda: end_job(HedgerowError("timeout", f"not done within {seconds} s")))
