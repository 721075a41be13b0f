from io import StringIO

from django.core.management import call_command
from django.tasks import task
from work import work


@task
def run(number: int, seconds: float) -> int:
    return work(number, seconds)


enqueue = run.enqueue


def run_worker() -> None:
    print("ready", flush=True)
    call_command("hedgerow", "worker", stdout=StringIO())
