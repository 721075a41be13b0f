"""Runs one transaction for each of TRANSACTIONS through the driver in argv. drivers.test.ts describes them."""

import json
import os
import sys
from dataclasses import dataclass

import django
import psycopg
from django.conf import settings
from django.db import connection, transaction
from sqlalchemy import create_engine, func, make_url, select, text
from sqlalchemy.orm import Session

import hedgerow

URL = os.environ["DATABASE_URL"]


@hedgerow.actor("subscriptions/")
@dataclass
class Subscription:
    @hedgerow.method
    def note(self, step: hedgerow.Step, note: str) -> None:
        raise NotImplementedError


def with_psycopg(customer: str, call: hedgerow.QueuedCall, commits: bool) -> None:
    with psycopg.connect(URL) as db, db.transaction(force_rollback=not commits), db.cursor() as cursor:
        cursor.execute("INSERT INTO customers VALUES (%s)", [customer])
        cursor.execute("SELECT hedgerow.queue_subscriptions(%s, %s)", call)


def with_sqlalchemy(customer: str, call: hedgerow.QueuedCall, commits: bool) -> None:
    with Session(create_engine(make_url(URL).set(drivername="postgresql+psycopg"))) as session:
        session.execute(text("INSERT INTO customers VALUES (:id)"), {"id": customer})
        session.execute(select(func.hedgerow.queue_subscriptions(*call)))
        if commits:
            session.commit()
        else:
            session.rollback()


def with_django(customer: str, call: hedgerow.QueuedCall, commits: bool) -> None:
    if not settings.configured:
        url = make_url(URL)
        address = {"HOST": url.host, "PORT": url.port, "USER": url.username, "NAME": url.database}
        settings.configure(DATABASES={"default": {"ENGINE": "django.db.backends.postgresql", **address}})
        django.setup()
    with transaction.atomic(), connection.cursor() as cursor:
        cursor.execute("INSERT INTO customers VALUES (%s)", [customer])
        cursor.execute("SELECT hedgerow.queue_subscriptions(%s, %s)", call)
        transaction.set_rollback(not commits)


run = {"psycopg": with_psycopg, "SQLAlchemy": with_sqlalchemy, "Django": with_django}[sys.argv[1]]
for each in json.loads(os.environ["TRANSACTIONS"]):
    run(each["customer"], hedgerow.queued_call(Subscription, "ann", Subscription.note, each["note"]), each["commits"])
