"""DBOS. A task is a queued workflow without steps, which saves a commit."""

import os
import threading

from dbos import DBOS  # type: ignore[import-not-found]
from django.db import connection
from work import CONCURRENCY, POLLING_SECONDS, work


def enqueue(number: int, seconds: float) -> None:
    """Only DBOS's SQL function can join Django's transaction."""
    with connection.cursor() as cursor:
        call = "SELECT dbos.enqueue_workflow('work', 'work', ARRAY[to_json(%s), to_json(%s)])"
        cursor.execute(call, [number, seconds])


def run_worker() -> None:
    DBOS.workflow(name="work")(work)
    DBOS(
        config={
            "name": "bench",
            "executor_id": str(os.getpid()),
            "system_database_url": f"postgresql://postgres@127.0.0.1:{connection.settings_dict['PORT']}/postgres",
            "sys_db_idle_transaction_timeout_sec": 0,
            "log_level": "ERROR",
        }
    )
    DBOS.launch()
    DBOS.register_queue("work", worker_concurrency=CONCURRENCY, polling_interval_sec=POLLING_SECONDS)
    print("ready", flush=True)
    threading.Event().wait()
