"""Registers a client's schedules with the cluster, and runs them until they are stopped or the client closes."""

import asyncio
from collections.abc import Callable
from weakref import WeakValueDictionary
from zoneinfo import ZoneInfo

from protobuf.wkt import Duration

from ._arguments import Seconds, check_callable, check_count, check_text, check_type, seconds_of
from ._claims.renewer import Renewer
from ._errors import HedgerowError, closed_error
from ._gen.hedgerow.v1 import hedgerow_pb as pb
from ._job import Job
from ._runtime.callbacks import with_blocking_warning
from ._runtime.program_work import ProgramWork
from ._runtime.signal import Signal
from ._schedule import Schedule
from ._shared_runs.shared_runs import SharedRuns
from ._tasks import Background, BackgroundGroup
from ._transport.calls import Calls
from ._types import Run
from ._worker_name import worker_name
from ._zone import process_zone

_DECLARATION_SHARE = 0.2
"""The client's `schedule` waits this fraction of the client's timeout for a node to accept a new schedule.

It then returns, and the schedule keeps trying in the background. So an outage does not delay the program's start for
long.
"""


class Schedules:
    def __init__(self, calls: Calls, renewer: Renewer, work: ProgramWork) -> None:
        self.longest_grace = 0.0
        """The longest `grace` of any schedule so far: the seconds for which a job may go on when the client closes."""
        self._calls = calls
        self._work = work
        self._closing = Signal()
        self._group = BackgroundGroup()
        self._shared = SharedRuns(calls, renewer)
        self._by_name: WeakValueDictionary[str, Background] = WeakValueDictionary()
        """The newest schedule of each name. `_group` keeps it alive while it runs."""
        self._last: Schedule | None = None
        """The schedule of the last successful `start`."""

    async def start(
        self, request: pb.AcquireRunRequest, job: Callable[[Run[asyncio.Event]], object], grace: Seconds
    ) -> Background:
        """Runs the schedule in the background. Raises the error if a node refuses it before this call returns."""
        check_callable(job=job)
        grace = seconds_of("grace", grace, 0)
        earlier = self._by_name.get(request.name)
        if earlier is not None and not earlier._is_stopped and not self._closing.is_set():
            fix = "give each job its own name, or end the first schedule"
            raise HedgerowError("invalid_argument", f"schedule {request.name!r} is declared twice: {fix}")
        self.longest_grace = max(self.longest_grace, grace)
        function = self._work.marking(with_blocking_warning(f"the job of schedule {request.name!r}", job))
        timeout = None if request.timeout is None else request.timeout.to_seconds()
        declared = Job(request.name, function, timeout, grace, self._closing, self._calls.waits, self._work)
        schedule = Schedule(self._calls, self._shared, request, declared)
        background = self._group.start(schedule.run)
        self._by_name[request.name] = background
        # If no node has responded to the previous schedule yet, do not wait for this one. In an outage, a program
        # with many schedules would otherwise wait once for each.
        is_outage = self._last is not None and self._last.awaits_node
        try:
            await schedule.declaration(0 if is_outage else self._calls.timeout * _DECLARATION_SHARE)
        except BaseException:
            background.stop()
            raise
        self._last = schedule
        return background

    def stop(self) -> None:
        """Ends all schedules, since the client closes."""
        self._closing.abort(closed_error())
        self._group.stop()

    async def close(self) -> None:
        """Calls `stop`, and waits for the running jobs.

        It needs no timeout, since each `Job` stops waiting for its function a few seconds after the last grace.
        """
        self.stop()
        await self._group.close(None)


def build_run_request(
    name: str,
    cron: str,
    time_zone: str | ZoneInfo | None,
    timeout: Seconds | None,
    retries: int,
    attempts: int,
    catch_up: bool,
) -> pb.AcquireRunRequest:
    check_text(name=name, cron=cron)
    check_count(0, retries=retries)
    check_count(1, attempts=attempts)
    check_type(bool, catch_up=catch_up)
    return pb.AcquireRunRequest(
        name=name,
        cron=cron,
        time_zone=_zone_name_of(time_zone),
        is_process_zone=time_zone is None,
        attempts=attempts,
        retries=retries,
        timeout=None if timeout is None else Duration.from_seconds(seconds_of("timeout", timeout)),
        catch_up=catch_up,
        worker=worker_name(),
    )


def _zone_name_of(time_zone: str | ZoneInfo | None) -> str:
    """The IANA name of a schedule's zone. The default is the zone of the process, or "" if that has no name."""
    if time_zone is None:
        return process_zone() or ""
    name = time_zone.key if isinstance(time_zone, ZoneInfo) else time_zone
    if not isinstance(name, str):  # as a fixed offset, or a ZoneInfo from a file
        fix = 'pass a name such as "Europe/Berlin" or "UTC", or its ZoneInfo'
        raise TypeError(f"time_zone is {type(time_zone).__name__}, without an IANA name: {fix}")
    check_text(time_zone=name)
    return name
