"""Waits in a test with a node until the worker has run what is due."""

import time
from collections.abc import Iterator
from datetime import UTC, datetime
from typing import Any, NamedTuple
from weakref import WeakKeyDictionary

from django.db import connections

from .._cluster import Cluster
from .._errors import HedgerowError, message_of
from .._from_wire import time_of
from .._gen.hedgerow.v1 import hedgerow_pb as pb
from .._transport.service import Service
from ._declarations import discover
from ._settings import read_settings
from ._test_failures import task_failures

_TIMEOUT = 60
_POLL_INTERVAL = 0.02
_QUIET_READS = 2
"""One read is not enough: between its parts, an alarm may queue a call, and end."""

_raised_failures = WeakKeyDictionary[Cluster, set[tuple[str, str]]]()
"""For each test's worker, the titles and errors that the test has seen. It can then wait for other work."""


class _Work(NamedTuple):
    """An alarm or an activity."""

    title: str
    is_due: bool
    error: str


def wait_for_due_work(client: Cluster, *, with_activities: bool) -> None:
    """Raises AssertionError for a queued call that has failed, and `handler_failed` for an alarm or activity."""
    deadline, quiet_reads = time.monotonic() + _TIMEOUT, 0
    while quiet_reads < _QUIET_READS:
        if (due := _first_due_title(client, with_activities)) is None:
            quiet_reads += 1
        elif time.monotonic() > deadline:
            raise AssertionError(f"{due} has not ended in {_TIMEOUT} s: was it committed, and does its handler return?")
        else:
            quiet_reads = 0
            time.sleep(_POLL_INTERVAL)
    if with_activities and (failures := task_failures.pop(client, None)):
        title, error = failures[0]
        raise HedgerowError("handler_failed", f"{title} has failed: {message_of(error)}") from error


def inbox_rows() -> list[tuple[str, str, str | None]]:
    """Returns the key, the message and the error of each queued call, as the test's transaction sees them."""
    found = read_settings()
    connection = connections[found.database]
    if connection.vendor != "postgresql" or not discover():
        return []
    with connection.cursor() as cursor:
        inbox = f"{connection.ops.quote_name(found.schema)}.logtable_inbox"
        cursor.execute(f"SELECT key, message, error FROM {inbox} ORDER BY seq")
        return list(cursor.fetchall())


def _first_due_title(client: Cluster, with_activities: bool) -> str | None:
    due: list[str] = []
    for key, message, error in inbox_rows():
        if error is not None:
            raise AssertionError(f"the call {message} of {key!r} has not run: {error}")
        due.append(f"the call {message} of {key!r}")
    raised = _raised_failures.setdefault(client, set())
    for work in (*_alarms(client), *(_activities(client) if with_activities else ())):
        if work.error and (work.title, work.error) not in raised:
            raised.add((work.title, work.error))
            raise HedgerowError("handler_failed", f"{work.title} has failed: {work.error}")
        if work.is_due:
            due.append(work.title)
    return next(iter(due), None)


def _alarms(client: Cluster) -> Iterator[_Work]:
    for page in _pages(client, Service.alarms, pb.AlarmsRequest()):
        for alarm in page.alarms:
            title = f"the alarm {alarm.name}".rstrip() + f" of {alarm.key!r}"
            has_begun = alarm.attempts > 0 and not alarm.error  # its time is then that of a retry
            yield _Work(title, has_begun or alarm.running is not None or _has_come(alarm.time), alarm.error)


def _activities(client: Cluster) -> Iterator[_Work]:
    for page in _pages(client, Service.list_activities, pb.ListActivitiesRequest()):
        for activity in page.activities:
            title = f"the activity {activity.name} of {activity.key!r} with the id {activity.id}"
            is_due = activity.phase == "running" or _has_come(activity.time)
            # An activity that is ending has no failure yet if its `failed` is about to take its rejection.
            yield _Work(title, is_due, "" if activity.phase == "ending" and is_due else activity.error)


def _has_come(moment: Any) -> bool:
    return moment is not None and time_of(moment) <= datetime.now(UTC)


def _pages(client: Cluster, method: Any, request: Any) -> Iterator[Any]:
    while True:
        yield (page := client._loop.run(client._calls.call(method, request, "read", None)))
        if not page.next:
            return
        request.after = page.next
