"""Gives the program's code on the client's threads its connections to databases and caches as in a request."""

import threading
import weakref
from collections.abc import Generator
from contextlib import contextmanager
from typing import Any

from django.core.cache import caches, close_caches
from django.db import close_old_connections, connections, reset_queries
from django.db.backends.base.base import BaseDatabaseWrapper

_threads = threading.local()


@contextmanager
def as_request() -> Generator[None]:
    """Does what Django does at the start and the end of a request."""
    if not hasattr(_threads, "connections"):
        _threads.connections = _ThreadConnections()
    _threads.connections.lend_caches()
    reset_queries()
    close_old_connections()
    try:
        yield
    finally:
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
        self._caches: dict[str, Any] = {}
        self._cache_settings: object = None

    def lend_caches(self) -> None:
        """Gives the current context this thread's caches, which keep their connections as in a threaded web server.

        Django stores its caches in the context, and each handler has a new one.
        """
        if self._cache_settings is not caches.settings:  # a test may override the setting
            self._caches = {alias: caches.create_connection(alias) for alias in caches}
            self._cache_settings = caches.settings
        for alias, cache in self._caches.items():
            caches[alias] = cache

    @staticmethod
    def _close(used: set[BaseDatabaseWrapper], thread: int) -> None:
        if threading.get_ident() == thread:  # a forked child drops the other threads' objects, and shares their sockets
            for connection in used:
                connection.close()
