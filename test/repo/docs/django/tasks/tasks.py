"""The tasks of the tests, which run inside the shop's app."""

import asyncio
import os
import threading
from typing import Any

from django.db import connection
from django.tasks import TaskContext, task

import hedgerow

from .models import Show

runs: list[object] = []
gate = threading.Event()


@task
def echo(*args: Any, **kwargs: Any) -> object:
    runs.append(args)
    return args, kwargs


@task
def add_show(seats: int) -> int:
    return Show.objects.create(seats=seats).pk


@task
async def count_shows() -> int:
    return await Show.objects.acount()


@task
def enqueue_another() -> str:
    return echo.enqueue("second").id


@task
def fail(text: str = "no luck", times: int = 1) -> None:
    runs.append(text)
    raise ValueError(text * times)


@task
def exit_process() -> None:
    raise SystemExit(3)


@task(takes_context=True, retries=2, first_pause=0)
def succeed_at(context: TaskContext, attempt: int) -> object:
    if context.attempt < attempt:
        raise ConnectionError(f"attempt {context.attempt}")
    return context.task_result.id, context.task_result.status, len(context.task_result.errors)


@task(retries=40, first_pause=60, longest_pause=180)
def fail_often() -> None:
    raise ValueError('"é' * 50_000)


@task(retries=2, first_pause=0)
def decline() -> None:
    raise hedgerow.Rejected("declined")


@task(retries=2, first_pause=0)
def return_unfit(size: int | None) -> object:
    runs.append(size)
    return Show() if size is None else "x" * size


@task(timeout=0.05)
async def hang_async() -> None:
    try:
        await asyncio.Event().wait()
    except asyncio.CancelledError:
        runs.append("canceled")
        raise


@task(timeout=0.05, queue_name="mail")
def hang() -> str:
    gate.wait()
    return "too late"


@task(queue_name="mail")
def wait_at_gate() -> None:
    gate.wait()


@task
def database_process() -> int:
    connection.ensure_connection()
    return connection.connection.info.backend_pid


@task(takes_context=True)
def crash_once(context: TaskContext) -> int:
    if context.attempt == 1:
        os._exit(9)
    return context.attempt


@task
def crash() -> None:
    os._exit(9)
