"""The client of views and handlers, and queued calls."""

import os
import shlex
from collections.abc import Callable
from functools import cache, partial
from importlib import import_module
from typing import Any, cast
from uuid import UUID

from django.core.exceptions import ImproperlyConfigured
from django.db import ProgrammingError, connections
from django.utils.asyncio import async_unsafe

from .._actors.declaration import declaration_of
from .._actors.decorators import CalledMethod
from .._actors.handles import ActorHandle
from .._actors.queued_call import QueuedCall, queue_function_name, queued_call
from .._arguments import Seconds
from .._cluster import Cluster, connect
from .._django_values import plain_value, resolve_lazy_text
from ._settings import read_settings
from ._test_runs import is_testing

Id = str | int | UUID

_UNCALLABLE_FUNCTION = ("3F000", "42883", "42501")
"""The SQLSTATEs of a missing schema, function and right."""
_MAX_QUEUED_KEY_BYTES, _MAX_QUEUED_MESSAGE_BYTES = 900, 64 * 1024

_refusing_event_loop = async_unsafe(
    "this call of Hedgerow would block the event loop: await aget_actor(…).call(…) or aqueue_call(…), "
    "or wrap the call in sync_to_async"
)

worker_clients: dict[int, Cluster] = {}
"""The client of the worker that runs in this process, by the process's id. A forked child must not use it."""


@cache
def _shared_client() -> Cluster:
    found = read_settings()
    return connect(found.addresses, **found.client_options)


def _offline() -> Any:
    """In a test without a node, returns the module `_offline`. Other processes do not load it."""
    return import_module("._offline", __package__) if is_testing() and os.getpid() not in worker_clients else None


def _real_client() -> Cluster:
    return worker_clients.get(os.getpid()) or _shared_client()


def _guarded_attribute(owner: object, name: str) -> object:
    """Returns an attribute of a client or of an actor's handle. Its methods refuse to block an event loop."""
    if not callable(attribute := getattr(owner, name)):
        return attribute
    if name in ("actor", "with_id"):  # they send nothing
        return lambda *args, **kwargs: _GuardedHandle(attribute(*args, **kwargs))
    return partial(_call_blocking, attribute)


@_refusing_event_loop
def _call_blocking(method: Callable[..., object], /, *args: object, **kwargs: object) -> object:
    return method(*map(resolve_lazy_text, args), **{name: resolve_lazy_text(each) for name, each in kwargs.items()})


class _GuardedHandle:
    def __init__(self, handle: object) -> None:
        self._handle = handle

    def __getattr__(self, name: str) -> object:
        if name.startswith("_"):
            raise AttributeError(f"the handle has no attribute {name!r}")
        return _guarded_attribute(self._handle, name)


class _CurrentCluster:
    def __getattr__(self, name: str) -> object:
        if name.startswith("_") or not hasattr(Cluster, name):  # as when pytest or mock inspects the object
            raise AttributeError(f"the client has no attribute {name!r}")
        return _guarded_attribute(offline.offline_cluster() if (offline := _offline()) else _real_client(), name)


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


@_refusing_event_loop
def queue_call_using[Actor, **P, Result](
    alias: str, kind: type[Actor], id: Id, method: CalledMethod[Actor, P, Result], /, *args: P.args, **kwargs: P.kwargs
) -> None:
    """Like `queue_call`, in the transaction of another alias of `DATABASES`. It must lead to the nodes' database."""
    call, connection = queued_call(kind, _text_of(id), method, *args, **kwargs), connections[alias]
    _check_limits(call)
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


def _check_limits(call: QueuedCall) -> None:
    """Refuses what the database would refuse, so a test fails too, and the caller's transaction stays usable."""
    if "\0" in call.key:
        raise ValueError("the key of a queued call has a NUL character, which PostgreSQL refuses: give another id")
    if (size := len(call.key.encode())) > _MAX_QUEUED_KEY_BYTES:
        problem = f"the key of a queued call has {size} bytes, and the limit is {_MAX_QUEUED_KEY_BYTES}"
        raise ValueError(f"{problem}: give the actor a shorter id")
    if (size := len(call.message.encode())) > _MAX_QUEUED_MESSAGE_BYTES:
        problem = f"the message of a queued call has {size} bytes, and the limit is {_MAX_QUEUED_MESSAGE_BYTES}"
        raise ValueError(f"{problem}: keep the data in your own table, and pass its id")


def _text_of(id: object) -> str:
    id = plain_value(id)
    if isinstance(id, bool) or not isinstance(id, Id):
        raise TypeError(f"the actor's id is {type(id).__name__}: pass a str, int or UUID, such as a saved object's pk")
    return str(id)
