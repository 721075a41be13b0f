# tasks.py: a Celery worker with a singleton task and a nightly job. Needs Redis.
from celery import Celery, signals

import hedgerow

app = Celery("tasks", broker="redis://127.0.0.1:6379")
cluster = hedgerow.connect("http://127.0.0.1:9090")


def send_mail(held: hedgerow.Held) -> None:
    while not held.lost.wait(1):
        print("sending mail")


@app.task
def report(day: str) -> None:
    with cluster.lock("reports", timeout=30) as held:  # an endless wait would block the worker's stop in an outage
        cluster.put("last-report", day, fence=held)


@signals.worker_process_init.connect
def start(**_: object) -> None:
    cluster.while_locked("mailer", send_mail)
    cluster.schedule("report", "30 2 * * *", lambda run: report.delay(f"{run.time:%Y-%m-%d}"), grace=5)


@signals.worker_process_shutdown.connect
def close(**_: object) -> None:
    cluster.close()
