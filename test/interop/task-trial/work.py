"""The tasks of manage.py. Each returns the name of its run, so two runs never have the same result."""

import asyncio
import json
import os
import time
from collections.abc import Generator
from contextlib import contextmanager
from uuid import uuid4

from django.db import connection
from django.tasks import TaskContext, task


def record(event: str, **fields: object) -> None:
    os.write(1, f"{json.dumps({'event': event, **fields})}\n".encode())


@contextmanager
def recorded_run(order: int) -> Generator[str]:
    run = uuid4().hex
    record("began", order=order, run=run, beganAt=time.time())
    try:
        yield run
    except Exception:
        record("raised", run=run)
        raise


@task
def finish_at_once(order: int) -> str:
    with recorded_run(order) as run:
        return run


@task(queue_name="slow")
def block(order: int) -> str:
    with recorded_run(order) as run:
        time.sleep(order % 7 / 10)
        return run


@task(queue_name="slow")
async def wait(order: int) -> str:
    with recorded_run(order) as run:
        await asyncio.sleep(order % 7 / 10)
        return run


@task(retries=100, longest_pause=2)
def read_order(order: int) -> str:
    """Raises while the database is down."""
    with recorded_run(order) as run, connection.cursor() as cursor:
        cursor.execute("SELECT FROM orders WHERE id = %s", [order])
        return run if cursor.rowcount == 1 else "the order's row is missing"


@task(retries=1, takes_context=True)
def fail_once(context: TaskContext[[int], str], order: int) -> str:
    with recorded_run(order) as run:
        if context.attempt == 1:
            raise ConnectionError("the first attempt fails")
        return run


@task
def fail(order: int) -> str:
    with recorded_run(order):
        raise ValueError("each attempt fails")


KINDS = [*[finish_at_once] * 10, *[read_order] * 6, block, wait, fail_once, fail]
