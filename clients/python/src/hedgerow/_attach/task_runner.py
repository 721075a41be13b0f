"""Runs handlers as tasks, and lets renewals and results pass between those that block the loop."""

import asyncio
import inspect
from collections import OrderedDict
from collections.abc import Callable
from functools import partial
from typing import Any

from .._runtime.clock import now
from .._runtime.program_work import ProgramWork
from .._runtime.signal import Signal
from .._runtime.timers import Timer
from .runners import HandlerKind, OnEnd

_SLICE = 0.01
"""Seconds of one turn of the loop in which handlers may begin."""
_PAUSE_SHARE = 0.1
"""The pause after a longer turn, as a share of the excess. A renewal needs many turns, and a round trip."""
_MIN_PAUSE, _MAX_PAUSE = 0.001, 0.05
_MAX_RESUMED = 128
"""Maximum tasks for waiting handlers in one turn. After a handler that blocks, the other tasks are wasted."""


class _Job:
    __slots__ = ("function", "on_end", "task")

    def __init__(self, function: Callable[[], object], on_end: OnEnd) -> None:
        self.function = function
        self.on_end = on_end
        self.task: asyncio.Task[Any] | None = None


class _Slot:
    """The link between a task and the job that it takes."""

    job: _Job | None = None


class TaskRunner:
    """A task takes the next waiting handler only at its first step, since only then it knows whether time is left."""

    def __init__(self) -> None:
        self.work = ProgramWork()
        self._queues: OrderedDict[str, OrderedDict[_Job, None]] = OrderedDict()
        """The waiting alarms of each prefix, and all messages under "". The first queue has the slice."""
        self._slice_began_at: float | None = None
        """None once the slice and its pause are over."""
        self._is_pausing = False
        self._unstarted: set[_Slot] = set()
        """The tasks before their first step."""

    def event_of(self, signal: Signal) -> Any:
        return signal

    def start(
        self, function: Callable[[], object], on_end: OnEnd, kind: HandlerKind, max_wait: float
    ) -> Callable[[], object]:
        def cancel() -> None:
            if job.task is not None:
                job.task.cancel()
            elif job in queue:
                del queue[job]
                asyncio.get_running_loop().call_soon(on_end, None, asyncio.CancelledError())

        job, name = _Job(function, on_end), kind.name if kind.is_attempt else ""
        if name not in self._queues:
            self._queues[name] = OrderedDict()
        queue = self._queues[name]
        queue[job] = None
        if not self._is_pausing:
            self._create_task()
        return cancel

    def _create_task(self) -> None:
        slot = _Slot()
        self._unstarted.add(slot)
        asyncio.create_task(self._run_next(slot)).add_done_callback(partial(self._end_task, slot))

    def _end_task(self, slot: _Slot, task: asyncio.Task[object]) -> None:
        if slot in self._unstarted:  # `asyncio.run` cancels all tasks at its end, but each handler needs a result
            self._unstarted.remove(slot)
            self._create_task()
        elif slot.job is not None:
            try:
                result = task.result()
            except BaseException as error:
                slot.job.on_end(None, error)
            else:
                slot.job.on_end(result, None)

    async def _run_next(self, slot: _Slot) -> object:
        self._unstarted.remove(slot)
        if (job := self._take()) is None:
            return None
        slot.job, job.task = job, asyncio.current_task()
        self.work.add_caller()
        result = job.function()
        return await result if inspect.isawaitable(result) else result

    def _take(self) -> _Job | None:
        """Returns None if no handler waits, or the slice is over."""
        began_at = self._slice_began_at
        if began_at is not None and now() - began_at >= _SLICE:
            return None
        for name, queue in self._queues.items():
            if queue:
                if began_at is None:
                    self._slice_began_at = began_at = now()
                    asyncio.get_running_loop().call_soon(self._end_slice, name, began_at)
                return queue.popitem(last=False)[0]
        return None

    def _end_slice(self, name: str, began_at: float) -> None:
        """Runs in the next turn of the loop. The queue that has begun the slice goes last."""
        pause = min(_MAX_PAUSE, _PAUSE_SHARE * (now() - began_at - _SLICE))
        self._queues.move_to_end(name)
        if pause < _MIN_PAUSE:
            self._resume()
        else:
            self._is_pausing = True
            Timer(pause, self._resume)

    def _resume(self) -> None:
        self._slice_began_at, self._is_pausing = None, False
        waiting = sum(map(len, self._queues.values()))
        for _ in range(min(_MAX_RESUMED, waiting) - len(self._unstarted)):
            self._create_task()
