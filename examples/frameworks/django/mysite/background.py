# mysite/background.py: the client and the background work of a site from `django-admin startproject mysite`.
from collections.abc import Generator
from contextlib import contextmanager

from django.db import connections

import hedgerow

cluster = hedgerow.connect("http://127.0.0.1:9090")


@contextmanager
def closing_connections() -> Generator[None]:
    try:
        yield
    finally:
        for connection in connections.all(initialized_only=True):  # those of this thread
            if not connection.in_atomic_block:  # a TestCase keeps its connection
                connection.close()


def send_mail(held: hedgerow.Held) -> None:
    while not held.lost.wait(1):
        with closing_connections():
            print("sending mail")


@closing_connections()
def report(run: hedgerow.Run) -> None:
    print("report of", run.time)


def start() -> None:
    cluster.while_locked("mailer", send_mail)
    cluster.schedule("report", "30 2 * * *", report)
