"""Helpers for tests. In a plain `TestCase`, queued calls are only recorded, and actors run without a node."""

import os
from collections.abc import Generator
from contextlib import AbstractContextManager, ExitStack, contextmanager

from django.db import connections
from django.test import TransactionTestCase
from django.utils.asyncio import async_unsafe

from .._actors.queued_call import QueuedCall
from .._arguments import Seconds
from ..testing import Node, OfflineActor, start_node
from ._client import Id, _text_of, worker_clients
from ._declarations import discover
from ._due_work import inbox_rows, wait_for_due_work
from ._node import store_flags
from ._offline import offline_cluster
from ._settings import read_settings
from ._task_actors import queues_of
from ._worker import running_worker

__all__ = [
    "NodeTestCase",
    "expect_failures",
    "offline_actor",
    "pass_time",
    "queued_calls",
    "run_queued_calls",
    "run_tasks",
]

_refusing_event_loop = async_unsafe("this helper cannot run in an event loop: wrap it in sync_to_async")


@_refusing_event_loop
def queued_calls() -> list[QueuedCall]:
    """Returns the calls that the test has queued and not run, in their order, as `hedgerow.queued_call` gives them."""
    if os.getpid() in worker_clients:
        return [QueuedCall(key, message) for key, message, _ in inbox_rows()]
    return [each.call for each in offline_cluster().waiting()]


@_refusing_event_loop
def run_queued_calls(*, run_activities: bool = False) -> None:
    """Runs the queued calls and the due alarms, and with `run_activities` the due activities. Raises if one fails.

    With a node, it waits until the worker has run them, and raises each alarm's or activity's failure once.
    """
    if client := worker_clients.get(os.getpid()):
        wait_for_due_work(client, with_activities=run_activities)
    else:
        offline_cluster().pass_time(0, run_activities=run_activities)


@_refusing_event_loop
def pass_time(delay: Seconds, *, run_activities: bool = False) -> None:
    """Runs the queued calls, and moves `step.time` and `timezone.now()` without waiting, until the test ends.

    Each task and alarm runs at its own time. Activities wait, unless `run_activities` runs them in the same way. The
    first failure raises `HandlerFailedError`, unless `expect_failures` expects it.
    """
    if os.getpid() in worker_clients:
        raise RuntimeError("a real node follows the real time: fire the alarm with the node's ring_alarm")
    cluster = offline_cluster()
    task_prefixes = tuple(prefix for prefix, kind in cluster._kinds.items() if queues_of(kind))
    cluster._pass_time(delay, lambda key: run_activities or key.startswith(task_prefixes))


def run_tasks() -> None:
    """Runs the enqueued tasks that are due, and those that they enqueue. `pass_time` runs later ones.

    A task's error raises `HandlerFailedError`, unless it is a `Rejected`, or `expect_failures` expects it.
    """
    run_queued_calls(run_activities=True)


def expect_failures(*kinds: type[Exception]) -> AbstractContextManager[list[BaseException]]:
    """In its block, tasks, queued calls, alarms and activities may fail with these errors, as in production.

    It yields the list of those errors, and raises AssertionError if there was none. Without `kinds` any error counts.

    Example:
        with expect_failures(ConnectionError) as failures:
            pass_time(timedelta(minutes=10), run_activities=True)
    """
    if os.getpid() in worker_clients:
        raise RuntimeError("a real node retries by itself: expect the error of run_queued_calls, as with assertRaises")
    return offline_cluster().failures.expecting(kinds or (Exception,))


def offline_actor[Actor](actor_type: type[Actor], id: Id) -> OfflineActor[Actor]:
    """Returns the actor that `get_actor` calls without a node, so the test can list and end its activities."""
    if os.getpid() in worker_clients:
        raise RuntimeError("with a real node the worker runs the activities: list them with cluster.inspect_actor")
    return offline_cluster().actor(actor_type, _text_of(id))


class NodeTestCase(TransactionTestCase):
    """Gives each test a new node on the test database, and runs the project's worker in this process."""

    node: Node

    def _callSetUp(self) -> None:  # noqa: N802
        """Starts the node before `setUp`, which then need not call `super()`."""
        self.node = self.enterContext(_node_with_worker())
        super()._callSetUp()  # type: ignore[misc]


@contextmanager
def _node_with_worker() -> Generator[Node]:
    found, actors = read_settings(), discover()
    connection = connections[found.database]
    with ExitStack() as stack:
        flags = []
        if connection.vendor == "postgresql":
            _drop_schema()  # a killed run with --keepdb has left it
            stack.callback(_drop_schema)
            flags += stack.enter_context(store_flags(connection, found.schema))
        node = stack.enter_context(start_node(workers=True, state_prefixes=list(actors), flags=flags))
        stack.enter_context(running_worker(node.address, actors))
        yield node


def _drop_schema() -> None:
    found = read_settings()
    connection = connections[found.database]
    with connection.cursor() as cursor:
        cursor.execute("SELECT %s = ANY(current_schemas(false))", [found.schema])
        if cursor.fetchone()[0]:
            fix = 'set HEDGEROW["SCHEMA"] to another one in tests'
            raise RuntimeError(f"a test node erases its schema, and {found.schema!r} may have your tables: {fix}")
        cursor.execute(f"DROP SCHEMA IF EXISTS {connection.ops.quote_name(found.schema)} CASCADE")
