"""The error of a program's function."""

import contextvars

from .._errors import message_of
from .._log import logger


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
