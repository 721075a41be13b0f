"""The client of views and handlers, and queued calls."""

import os
import shlex
from functools import cache
from importlib import import_module
from typing import Any, cast
from uuid import UUID

from django.core.exceptions import ImproperlyConfigured
from django.db import ProgrammingError, connections

from .._actors.declaration import declaration_of
from .._actors.decorators import CalledMethod
from .._actors.handles import ActorHandle
from .._actors.queued_call import queue_function_name, queued_call
from .._arguments import Seconds
from .._cluster import Cluster, connect
from ._settings import is_testing, read_settings

Id = str | int | UUID

_UNCALLABLE_FUNCTION = ("3F000", "42883", "42501")
"""The SQLSTATEs of a missing schema, function and right."""

worker_clients: dict[int, Cluster] = {}
"""The client of the worker that runs in this process, by the process's id. A forked child must not use it."""


@cache
def _shared_client() -> Cluster:
    found = read_settings()
    return connect(found.addresses, **found.client_options)


def _offline() -> Any:
    """In a test without a node, returns the module `_offline`. Other processes do not load it, or `django.test`."""
    return import_module("._offline", __package__) if is_testing() and os.getpid() not in worker_clients else None


class _CurrentCluster:
    def __getattr__(self, name: str) -> object:
        if name.startswith("_") or not hasattr(Cluster, name):  # as when pytest or mock inspects the object
            raise AttributeError(f"the client has no attribute {name!r}")
        if offline := _offline():
            return getattr(offline.offline_cluster(), name)
        return getattr(worker_clients.get(os.getpid()) or _shared_client(), name)


cluster = cast(Cluster, _CurrentCluster())
"""The process's client, which any thread may use. It connects at its first call. Tests reach no real cluster."""


def get_actor[Actor](kind: type[Actor], id: Id, *, timeout: Seconds | None = None) -> ActorHandle[Actor]:
    """Returns the handle of one actor, as `cluster.actor` does. The id may be a primary key."""
    return cluster.actor(kind, _text_of(id), timeout=timeout)


def queue_call[Actor, **P, Result](
    kind: type[Actor], id: Id, method: CalledMethod[Actor, P, Result], /, *args: P.args, **kwargs: P.kwargs
) -> None:
    """Queues a call in the current transaction. A worker runs it after the commit, and never after a rollback.

    Raises `ImproperlyConfigured` unless the database is the nodes' PostgreSQL, and has the function for this actor.
    """
    queue_call_using(read_settings().database, kind, id, method, *args, **kwargs)


def queue_call_using[Actor, **P, Result](
    alias: str, kind: type[Actor], id: Id, method: CalledMethod[Actor, P, Result], /, *args: P.args, **kwargs: P.kwargs
) -> None:
    """Like `queue_call`, in the transaction of another alias of `DATABASES`. It must lead to the nodes' database."""
    call, connection = queued_call(kind, _text_of(id), method, *args, **kwargs), connections[alias]
    prefix = declaration_of(kind).prefix
    function = f"{connection.ops.quote_name(read_settings().schema)}.{queue_function_name(prefix)}"
    if offline := _offline():
        connection.on_commit(offline.Recorded(call))
        return
    if connection.vendor != "postgresql":
        fix = "use PostgreSQL, or make the call with get_actor(…).call(…) in transaction.on_commit"
        raise ImproperlyConfigured(f"the database {alias!r} is {connection.display_name}, and queues no calls: {fix}")
    try:
        with connection.cursor() as cursor:
            cursor.execute(f"SELECT {function}(%s, %s)", call)
    except ProgrammingError as error:
        if getattr(getattr(error.__cause__, "diag", None), "sqlstate", None) not in _UNCALLABLE_FUNCTION:
            raise
        role = connection.settings_dict["OPTIONS"].get("assume_role") or connection.connection.info.user
        flag = shlex.join(["--inbox", f"{prefix}={role}"])
        fix = f"run `manage.py hedgerow dev`, or in production give the nodes this database and {flag}"
        raise ImproperlyConfigured(f"the database {alias!r} cannot call {function}: {fix}") from error


def _text_of(id: object) -> str:
    if isinstance(id, bool) or not isinstance(id, Id):
        raise TypeError(f"the actor's id is {type(id).__name__}: pass a str, int or UUID, such as a saved object's pk")
    return str(id)
