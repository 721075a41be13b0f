"""One Django project with four task queues: `manage.py SYSTEM POSTGRES_PORT migrate|worker|enqueuer`.

The module `on_SYSTEM` has the system's task and its worker.
"""

import sys
import time
from importlib import import_module
from typing import Protocol, cast

import django
from django.conf import settings
from django.core.management import call_command
from django.db import connection, transaction
from work import CONCURRENCY

SETTINGS: dict[str, dict[str, object]] = {
    "hedgerow": {
        "INSTALLED_APPS": ["hedgerow.django"],
        "TASKS": {
            "default": {"BACKEND": "hedgerow.django.tasks.Backend", "OPTIONS": {"LIMITS": {"default": CONCURRENCY}}}
        },
    },
    "tasks_db": {
        "INSTALLED_APPS": ["django_tasks_db"],
        "TASKS": {"default": {"BACKEND": "django_tasks_db.DatabaseBackend"}},
    },
    "procrastinate": {"INSTALLED_APPS": ["procrastinate.contrib.django"]},
    "dbos": {},
}


class System(Protocol):
    def enqueue(self, number: int, seconds: float) -> None:
        """Enqueues a task in the current transaction."""

    def run_worker(self) -> None: ...


def serve_enqueues(system: System) -> None:
    """A line has the first task's number, the count and each task's seconds. Prints the number before COMMIT."""
    print("ready", flush=True)
    for line in sys.stdin:
        first, count, seconds = line.split()
        with transaction.atomic():
            for number in range(int(first), int(first) + int(count)):
                system.enqueue(number, float(seconds))
            if int(count) > 1:  # autovacuum would do so for a backlog that grows over minutes
                connection.cursor().execute("ANALYZE")
            print(first, time.time() * 1e3, flush=True)


def main(name: str, port: str, command: str) -> None:
    database = {"ENGINE": "django.db.backends.postgresql", "HOST": "127.0.0.1", "PORT": port, "CONN_MAX_AGE": None}
    databases = {"default": {**database, "NAME": "postgres", "USER": "postgres"}}
    settings.configure(DATABASES=databases, LOGGING_CONFIG=None, **SETTINGS[name])  # no system logs its tasks
    django.setup()
    system = cast(System, import_module(f"on_{name}"))
    if command == "migrate":
        call_command("migrate", verbosity=0)
    elif command == "worker":
        system.run_worker()
    else:
        serve_enqueues(system)


if __name__ == "__main__":
    main(*sys.argv[1:])
