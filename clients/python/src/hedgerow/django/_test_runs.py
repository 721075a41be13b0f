"""Knows whether a test runner runs in this process. Only then does the app record calls, and spare the real cluster.

Django has no signal for the start of a test run or of a test, so the app wraps the runners' public methods.
"""

import multiprocessing
import os
import sys
import threading
import unittest
from collections.abc import Callable, Generator
from contextlib import contextmanager
from contextvars import ContextVar
from functools import cache, wraps
from typing import Any

from ._test_clock import clock

_TEST_PROCESS = "_HEDGEROW_TEST_PROCESS"
"""The variable with the id of the process that runs tests.

Its children of `multiprocessing` are part of the run: the workers of `--parallel`, and the server of
`ChannelsLiveServerTestCase`. Other programs that a test starts have their own settings, and their calls are stored.
"""

_runs: list[object] = []
"""The runners, suites and tests in progress."""
_is_in_side_test = ContextVar("hedgerow_is_in_side_test", default=False)
"""True within a test outside the main thread. A request may run one, and the other requests' calls must be stored."""


def is_testing() -> bool:
    if _runs or _is_in_side_test.get():
        return True
    parent = multiprocessing.parent_process()
    return parent is not None and os.environ.get(_TEST_PROCESS) == str(parent.pid)


@cache
def follow_test_runners() -> None:
    """Runs once, when the app loads. It changes nothing until a runner starts."""
    from django.test.runner import DiscoverRunner  # not earlier, since the settings may import this package

    # pytest-django loads the apps within pytest's run, for which pytest documents this variable. The client's own
    # plugin would not do, since a project may turn it off.
    if "PYTEST_VERSION" in os.environ and "pytest_django" in sys.modules:
        _begin_run("pytest")
    _wrap(DiscoverRunner, "setup_test_environment", _starting_runner)  # before the tests' imports and the migrations
    _wrap(DiscoverRunner, "teardown_test_environment", _stopping_runner)
    _wrap(unittest.TestSuite, "run", _running)  # also under other runners, and around `setUpTestData`
    _wrap(unittest.TestCase, "run", _running_test)


def reset_offline_cluster() -> None:
    """Each test begins without actors, and at the real time."""
    clock.reset()
    if offline := sys.modules.get(f"{__package__}._offline"):
        offline.offline_cluster.cache_clear()


def raise_unexpected_failure() -> None:
    """Fails a test at its end if none of its calls has raised the failure of an alarm or activity."""
    offline = sys.modules.get(f"{__package__}._offline")
    if offline and offline.offline_cluster.cache_info().currsize:
        offline.offline_cluster().failures.raise_unexpected()


def _wrap(kind: type, name: str, context: Callable[[Any], Any]) -> None:
    method = getattr(kind, name)

    @wraps(method)
    def wrapped(self: object, /, *args: object, **kwargs: object) -> object:
        with context(self):
            return method(self, *args, **kwargs)

    setattr(kind, name, wrapped)


def _begin_run(run: object) -> None:
    if not _runs:
        if is_testing():
            _runs.append("parent")  # a worker of `--parallel` imports tests between its suites
        os.environ[_TEST_PROCESS] = str(os.getpid())
    _runs.append(run)


def _end_run(run: object) -> None:
    _runs[:] = [each for each in _runs if each is not run]
    if not _runs and os.environ.get(_TEST_PROCESS) == str(os.getpid()):
        del os.environ[_TEST_PROCESS]


@contextmanager
def _starting_runner(runner: object) -> Generator[None]:
    yield
    _begin_run(runner)


@contextmanager
def _stopping_runner(runner: object) -> Generator[None]:
    _end_run(runner)
    yield


@contextmanager
def _running(suite: object) -> Generator[None]:
    if threading.current_thread() is not threading.main_thread():
        with _is_in_side_test.set(True):
            yield
        return
    _begin_run(suite)
    try:
        yield
    finally:
        _end_run(suite)


@contextmanager
def _running_test(test: unittest.TestCase) -> Generator[None]:
    reset_offline_cluster()
    test.addCleanup(raise_unexpected_failure)
    try:
        with _running(test):
            yield
    finally:
        reset_offline_cluster()
