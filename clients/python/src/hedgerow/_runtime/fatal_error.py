"""Ends a process whose client can no longer renew. It would look healthy, and never serve again."""

import asyncio
import os
import sys
import traceback
from contextlib import suppress
from typing import NoReturn

from .fork import InheritedError
from .log_queue import flush_log

_FLUSH_TIMEOUT = 2
"""Seconds for the waiting log records."""


def end_process(error: BaseException) -> NoReturn:
    """Prints to stderr, since a log handler may be the cause, or hang."""
    try:
        problem = "hedgerow: the client's loop has died, so the process ends: restart it, and report this error"
        with suppress(Exception):
            print(problem, *traceback.format_exception(error), sep="\n", file=sys.stderr, flush=True)
        flush_log(_FLUSH_TIMEOUT)
        sys.stdout.flush()
    finally:
        os._exit(1)


def end_process_if_failed(task: asyncio.Task[None]) -> None:
    """The done callback of a task without which the client cannot serve. `SystemExit` ends the loop by itself."""
    error = None if task.cancelled() else task.exception()
    if isinstance(error, Exception) and not isinstance(error, InheritedError):
        end_process(error)
