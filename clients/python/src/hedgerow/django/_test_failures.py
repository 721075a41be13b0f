"""The failed attempts of one test."""

from collections.abc import Generator
from contextlib import contextmanager
from typing import NamedTuple
from weakref import WeakKeyDictionary

from .._errors import HedgerowError, message_of

task_failures = WeakKeyDictionary[object, list[tuple[str, BaseException]]]()
"""By the client of a test with a node, the titles and errors of the tasks' failed attempts, which no node lists."""


class _Expectation(NamedTuple):
    kinds: tuple[type[Exception], ...]
    errors: list[BaseException]


class Failures:
    """In production only an operator sees such a failure. In a test it is raised, unless the test expects it."""

    def __init__(self) -> None:
        self._expectations: list[_Expectation] = []
        self._unexpected: list[tuple[str, BaseException]] = []

    def is_expected(self, error: BaseException) -> bool:
        return any(isinstance(error, each.kinds) for each in self._expectations)

    def note(self, title: str, error: BaseException) -> None:
        """It raises nothing, since the code between the attempt and the test might catch that."""
        if not self.is_expected(error):
            self._unexpected.append((title, error))
        for each in self._expectations:
            if isinstance(error, each.kinds):
                each.errors.append(error)

    def raise_unexpected(self) -> None:
        """Raises the first failure that the test has neither expected nor seen."""
        if self._unexpected:
            title, error = self._unexpected.pop(0)
            fix = "correct it, or let the test expect it with hedgerow.django.testing.expect_failures"
            raise HedgerowError("handler_failed", f"{title} has failed ({message_of(error)}): {fix}") from error

    @contextmanager
    def expecting(self, kinds: tuple[type[Exception], ...]) -> Generator[list[BaseException]]:
        if not all(isinstance(kind, type) and issubclass(kind, Exception) for kind in kinds):
            raise TypeError("expect_failures takes classes of exceptions: pass one such as ConnectionError, or none")
        self._expectations.append(expectation := _Expectation(kinds, []))
        try:
            yield expectation.errors
        finally:
            self._expectations.pop()
        self.raise_unexpected()
        if not expectation.errors:
            names = " or ".join(kind.__name__ for kind in kinds)
            raise AssertionError(f"nothing has failed with {names}: run the work in the block, as with pass_time")
