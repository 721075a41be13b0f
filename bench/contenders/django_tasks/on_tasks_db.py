"""django-tasks-db. Its worker runs one task at a time."""

from django.core.management import call_command
from on_hedgerow import enqueue as enqueue  # the same task, on another backend
from work import POLLING_SECONDS


def run_worker() -> None:
    print("ready", flush=True)
    call_command("db_worker", interval=POLLING_SECONDS, startup_delay=False, verbosity=0)
