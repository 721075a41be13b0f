"""A backend for `django.tasks`: name `"hedgerow.django.tasks.Backend"` in `TASKS`."""

from importlib.util import find_spec

# Celery and Huey import the module `tasks` of each installed app, also with a Django that has no `django.tasks`.
if find_spec("django.tasks") is not None:
    from ._backend import Backend
    from ._task import Task

    __all__ = ["Backend", "Task"]
