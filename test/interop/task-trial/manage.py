"""A Django project: `manage.py POSTGRES_PORT worker|enqueuer|reader`. It prints its events as lines of JSON."""

import json
import random
import sys
import time
from collections.abc import Callable
from datetime import timedelta
from itertools import count

import django
from django.conf import settings
from django.core.management import call_command
from django.db import InterfaceError, OperationalError, connection, transaction
from django.tasks import default_task_backend
from django.tasks.exceptions import TaskResultDoesNotExist
from django.utils import timezone

import hedgerow

port, command = sys.argv[1:]
database = {"ENGINE": "django.db.backends.postgresql", "HOST": "127.0.0.1", "PORT": port, "CONN_MAX_AGE": None}
settings.configure(
    INSTALLED_APPS=["hedgerow.django"],
    DATABASES={"default": {**database, "NAME": "postgres", "USER": "postgres"}},
    TASKS={"default": {"BACKEND": "hedgerow.django.tasks.Backend", "QUEUES": ["default", "slow"]}},
)
django.setup()

import work  # noqa: E402  # declaring a task needs the settings

ROLLED_BACK_SHARE = 0.1
orders = count()


def add_order(flaw: str) -> None:
    """Stores an order with its task. A flaw breaks one promise, for a negative control."""
    order = next(orders)
    kind = work.KINDS[order % len(work.KINDS)]
    delayed = kind.using(run_after=timezone.now() + timedelta(seconds=2)) if order % 11 == 0 else kind
    with transaction.atomic():
        id = delayed.enqueue(order).id
        transaction.set_rollback(flaw == "lost")
    if flaw == "twice":
        kind.enqueue(order)
    work.record("enqueued", order=order, id=id, ends="FAILED" if kind is work.fail else "SUCCESSFUL")
    connection.cursor().execute("INSERT INTO orders VALUES (%s)", [order])
    if flaw == "apart":
        connection.cursor().execute("DELETE FROM orders WHERE id = %s", [order])


def enqueue(wanted: int, flaw: str) -> object:
    """Commits at least `wanted` orders. Further ones roll back, with their transaction or with a savepoint."""
    while wanted > 0:
        size = random.randint(1, min(wanted, 10))
        rolls_back = random.random() < ROLLED_BACK_SHARE
        try:
            with transaction.atomic():
                for _ in range(size):
                    add_order(flaw)
                if random.random() < ROLLED_BACK_SHARE:
                    with transaction.atomic():
                        add_order("")
                        transaction.set_rollback(True)
                transaction.set_rollback(rolls_back)
        except OperationalError, InterfaceError:  # the table will tell whether the commit took effect
            connection.close()
            time.sleep(0.1)
        else:
            wanted -= 0 if rolls_back else size
    return None


def read(*ids: str) -> object:
    """Omits the results that it cannot read during an outage."""
    readings = []
    for id in ids:
        try:
            result = default_task_backend.get_result(id)
            value = result.return_value if result.status == "SUCCESSFUL" else None
            found = {"status": result.status, "value": value, "finishedAt": str(result.finished_at)}
        except TaskResultDoesNotExist:
            found = {"status": "MISSING"}
        except hedgerow.HedgerowError as error:
            print(error, file=sys.stderr)
            break
        readings.append({"id": id, "readAt": time.time(), **found})
    return readings


def serve(function: Callable[..., object]) -> None:
    """Each line has the arguments of a call."""
    for line in sys.stdin:
        work.record("reply", value=function(*json.loads(line)))


if command == "worker":
    call_command("hedgerow", "worker", stdout=sys.stderr)
else:
    serve(enqueue if command == "enqueuer" else read)
