"""Tells whether the running code belongs to a client's job, task or handler."""

import asyncio
import weakref
from collections.abc import Callable
from contextvars import Context, ContextVar, copy_context
from typing import Any

from .program_exit import is_in_signal_handler

running_job = ContextVar[object]("running_job", default=None)
"""The `Run` of the job to which the running code belongs. A call that a thread passes to the loop keeps the value."""


def callers_context() -> Context:
    """A copy of the running code's context. A signal handler belongs to no job, though it may interrupt one."""
    context = copy_context()
    if running_job.get() is not None and is_in_signal_handler():
        context.run(running_job.set, None)
    return context


class ProgramWork:
    """`close` waits for this work, so work that awaits `close` would wait for itself."""

    def __init__(self) -> None:
        self._tasks = weakref.WeakSet[asyncio.Task[Any]]()
        self.has_closed_client = False
        """Whether this work has closed its own client."""

    @property
    def is_caller(self) -> bool:
        return asyncio.current_task() in self._tasks

    def add_caller(self) -> None:
        """Marks the calling task, which must end with its work."""
        if (task := asyncio.current_task()) is not None:
            self._tasks.add(task)

    def marking[Argument](self, function: Callable[[Argument], object]) -> Callable[[Argument], object]:
        """Returns a function that marks its task, and then calls `function`."""

        def call(argument: Argument) -> object:
            self.add_caller()
            return function(argument)

        return call
