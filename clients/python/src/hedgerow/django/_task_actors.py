"""Finds out whether the project has tasks for the worker. It also loads with a Django that has no `django.tasks`."""

from collections.abc import Collection
from importlib import import_module
from importlib.util import find_spec

from django.conf import settings
from django.core.exceptions import ImproperlyConfigured


def register_task_checks() -> None:
    """Django checks the setting `TASKS` only in a process that has imported `django.tasks`."""
    if any(str(each.get("BACKEND")).startswith("hedgerow.") for each in getattr(settings, "TASKS", {}).values()):
        if find_spec("django.tasks") is None:
            raise ImproperlyConfigured("the setting TASKS needs Django 6.1 or later: upgrade Django, or remove it")
        import_module("django.tasks")


def discover_task_actors(queues: Collection[str] | None = None) -> dict[str, type]:
    """Returns the actor of the tasks by its prefix, or nothing. It runs the tasks of `queues`, by default of all."""
    if find_spec("django.tasks") is None:
        return {}
    from .tasks._queues import task_actors

    return task_actors(queues)


def queues_of(kind: type) -> list[str]:
    """Returns the names of the queues if this is the actor of the tasks. `*` stands for all further queues."""
    return sorted({"*" if queue.name is None else queue.name for queue in getattr(kind, "_queue_activities", ())})
