"""The error of a program's function."""

import contextvars
from collections.abc import Callable
from functools import partial

from .._errors import message_of
from .._log import logger
from .log_queue import call_in_log_thread

failure_observer: Callable[[str, BaseException], None] | None = None
"""Gets each failure with the log's text for it, whatever the log's configuration. Django's app sends its signal."""


class ProgramFailure(Exception):  # noqa: N818
    """Create it where the function ran. The error's `__str__` is the program's code, and must not run on the loop.

    A thread's failure is raised in place of its error, which may be one that a coroutine cannot raise.
    """

    def __init__(self, error: BaseException) -> None:
        self.error = error
        self.message = message_of(error)
        self._context = contextvars.copy_context()

    def log(self, problem: str) -> None:
        """Logs the stack, in the function's context, where an error tracker has its tags.

        `exc_info=error` would omit the stack of an error that is false, such as an empty list.
        """
        error = self.error
        self._context.run(logger.error, "%s", problem, exc_info=(type(error), error, error.__traceback__))
        report_failure(problem, error, self)


def report_failure(problem: str, error: BaseException, origin: ProgramFailure | None = None) -> None:
    """Passes a failure to the observer, on the log's thread. It gets the context of `origin`, or else an empty one."""
    if failure_observer is not None:
        context = contextvars.Context() if origin is None else origin._context.copy()
        call_in_log_thread(partial(_call_handling, failure_observer, problem, error), context)


def _call_handling(observer: Callable[[str, BaseException], None], problem: str, error: BaseException) -> None:
    """Calls the observer in an `except` block, since error trackers read `sys.exception()`."""
    stack = error.__traceback__
    try:
        raise error
    except BaseException:
        observer(problem, error.with_traceback(stack))
