"""Helpers for tests. In a plain `TestCase`, queued calls are only recorded, and actors run without a node."""

import os
import time
from collections.abc import Generator
from contextlib import ExitStack, contextmanager

from django.db import connections
from django.test import TransactionTestCase

from .._actors.queued_call import QueuedCall
from .._arguments import Seconds
from ..testing import Node, OfflineActor, start_node
from ._client import Id, _text_of, worker_clients
from ._declarations import discover
from ._node import store_flags
from ._offline import offline_cluster
from ._settings import read_settings
from ._worker import running_worker

__all__ = ["NodeTestCase", "offline_actor", "pass_time", "queued_calls", "run_queued_calls", "run_tasks"]

_QUEUE_TIMEOUT = 60
"""Seconds for which a test waits for its worker."""


def queued_calls() -> list[QueuedCall]:
    """Returns the calls that the test has queued and not run, in their order, as `hedgerow.queued_call` gives them."""
    if os.getpid() in worker_clients:
        return [QueuedCall(key, message) for key, message, _ in _inbox_rows()]
    return [each.call for each in offline_cluster().waiting()]


def run_queued_calls() -> None:
    """Runs the queued calls and the due alarms. Raises if a call fails or is rejected.

    With a node, it waits until the worker has run the calls. Alarms and activities then run by themselves.
    """
    if os.getpid() not in worker_clients:
        return offline_cluster().pass_time(0)
    deadline = time.monotonic() + _QUEUE_TIMEOUT
    while rows := _inbox_rows():
        for key, message, error in rows:
            if error is not None or time.monotonic() > deadline:
                raise AssertionError(f"the call {message} of {key!r} has not run: {error or 'was it committed?'}")
        time.sleep(0.02)
    return None


def pass_time(delay: Seconds, *, run_activities: bool = False) -> None:
    """Runs the queued calls, and moves the actors' clock without waiting. Each alarm fires at its own time.

    An alarm's failure is logged, and the alarm is retried. `timezone.now()` does not change. Activities wait,
    unless `run_activities` runs them in the same way.
    """
    if os.getpid() in worker_clients:
        raise RuntimeError("a real node follows the real time: fire the alarm with the node's ring_alarm")
    offline_cluster().pass_time(delay, run_activities=run_activities)


def run_tasks() -> None:
    """Runs the enqueued tasks that are due, and those that they enqueue. `pass_time` makes later ones due."""
    if os.getpid() in worker_clients:
        return run_queued_calls()
    return offline_cluster().pass_time(0, run_activities=True)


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


def _inbox_rows() -> list[tuple[str, str, str | None]]:
    found = read_settings()
    connection = connections[found.database]
    if connection.vendor != "postgresql" or not discover():
        return []
    with connection.cursor() as cursor:
        inbox = f"{connection.ops.quote_name(found.schema)}.logtable_inbox"
        cursor.execute(f"SELECT key, message, error FROM {inbox} ORDER BY seq")
        return list(cursor.fetchall())
