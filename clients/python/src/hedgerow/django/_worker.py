"""A worker: runs the declared actors, cron jobs and tasks, with database connections as in a request."""

import os
import threading
import weakref
from collections.abc import Generator, Mapping
from contextlib import contextmanager
from typing import Any

from django.core.cache import close_caches
from django.db import close_old_connections, connections, reset_queries
from django.db.backends.base.base import BaseDatabaseWrapper

from .._attach.cluster import attach
from .._cluster import Cluster, connect
from ._client import worker_clients
from ._declarations import schedules, tasks
from ._settings import read_settings

_threads = threading.local()


@contextmanager
def running_worker(address: str, actors: Mapping[str, type], **options: Any) -> Generator[Cluster]:
    """`options` are those of `connect`. Without actors the worker does not attach, so any node serves it."""
    client: Cluster
    if actors:
        threads = read_settings().threads
        client = attach(
            address, actors=actors.values(), max_handler_threads=threads, handler_context=_as_request, **options
        )
        client._async._process.expect_unstoppable_steps()
    else:
        client = connect(address, **options)
    worker_clients[os.getpid()] = client
    try:
        with client:
            for name, (job, job_options) in schedules.items():
                client.schedule(name, job=_as_request()(job), **job_options)
            for name, (task, task_options) in tasks.items():
                client.while_locked(name, _as_request()(task), **task_options)
            yield client
    finally:
        del worker_clients[os.getpid()]


@contextmanager
def _as_request() -> Generator[None]:
    """Does what Django does at the start and the end of a request."""
    reset_queries()
    close_old_connections()
    try:
        yield
    finally:
        if not hasattr(_threads, "connections"):
            _threads.connections = _ThreadConnections()
        _threads.connections.used.update(connections.all(initialized_only=True))
        close_old_connections()
        close_caches()


class _ThreadConnections:
    """Closes a thread's connections when the thread ends, as idle threads do.

    With `CONN_MAX_AGE`, they would otherwise stay open until Python collects their reference cycles.
    """

    def __init__(self) -> None:
        self.used = used = set[BaseDatabaseWrapper]()
        weakref.finalize(self, self._close, used, threading.get_ident()).atexit = False

    @staticmethod
    def _close(used: set[BaseDatabaseWrapper], thread: int) -> None:
        if threading.get_ident() == thread:  # a forked child drops the other threads' objects, and shares their sockets
            for connection in used:
                connection.close()
