"""Forks. A child has none of its parent's threads, and must not use its parent's connections, claims or ids."""

import os
from collections.abc import Callable
from typing import Any
from weakref import WeakKeyDictionary

_first_caller: int | None = None
_restarts = WeakKeyDictionary[Any, Callable[[Any], None]]()
_parent_states: list[object] = []
"""Never freed, since their finalizers would run the cleanup of the parent's tasks."""


class InheritedError(RuntimeError):
    """A forked child has used an object that works only in its parent."""


class ForkGuard:
    """Ties an object to the process of its first `check`."""

    def __init__(self) -> None:
        self._pid: int | None = None

    @classmethod
    def of_this_process(cls) -> ForkGuard:
        (guard := cls()).check()
        return guard

    @property
    def is_inherited(self) -> bool:
        return self._pid is not None and self._pid != os.getpid()

    def check(self) -> None:
        """Raises in a forked child, which would hang or read a stale mirror. Call it before each use of the object."""
        global _first_caller
        if self._pid is None:
            self._pid = os.getpid()
            _first_caller = _first_caller or self._pid
        elif self._pid != os.getpid():
            problem = "this process was forked, and its parent owns this mirror, watch, claim, stream or connection"
            raise InheritedError(f"{problem}: create another, or connect or attach, after the fork")


def is_forked() -> bool:
    """Whether a parent of this process had called a cluster before the fork. Its threads are then missing here."""
    return _first_caller is not None and _first_caller != os.getpid()


def restart_after_fork[Client](client: Client, restart: Callable[[Client], None]) -> None:
    """Each forked child calls `restart` with the client, before it has other threads. It must only replace state."""
    _restarts[client] = restart


def _restart_clients() -> None:
    for client, restart in list(_restarts.items()):
        _parent_states.append(vars(client).copy())
        restart(client)


if hasattr(os, "register_at_fork"):  # Windows has no fork
    os.register_at_fork(after_in_child=_restart_clients)
