"""Finds out whether the project has tasks for the worker. It also loads with a Django that has no `django.tasks`."""

from collections.abc import Collection
from importlib.util import find_spec


def discover_task_actors(queues: Collection[str] | None = None) -> dict[str, type]:
    """Returns the actor of the tasks by its prefix, or nothing. It runs the tasks of `queues`, by default of all."""
    if find_spec("django.tasks") is None:
        return {}
    from .tasks._queues import task_actors

    return task_actors(queues)
