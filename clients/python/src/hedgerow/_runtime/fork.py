"""The transport's threads start at a process's first call, and do not survive a fork."""

import os

_first_caller: int | None = None


def is_forked() -> bool:
    """Whether a parent of this process had called a cluster before the fork."""
    return _first_caller is not None and _first_caller != os.getpid()


def check_process() -> None:
    """Raises in a forked child, which would hang or read a stale mirror. Call it before each use of a client."""
    global _first_caller
    if _first_caller is None:
        _first_caller = os.getpid()
    elif _first_caller != os.getpid():
        fix = 'make the first call after the fork, or use the start method "spawn" of multiprocessing'
        raise RuntimeError(f"this process was forked after its parent had called a cluster: {fix}")
