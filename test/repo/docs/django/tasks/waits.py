"""Waits for tasks, in tests and in shells."""

import time


def until(condition):
    deadline = time.monotonic() + 100
    while not (found := condition()):
        assert time.monotonic() < deadline, "the condition was not met in time"
        time.sleep(0.02)
    return found


def status_of(result):
    result.refresh()
    return result.status
