"""Procrastinate. `NOTIFY` wakes its worker."""

import asyncio
from concurrent.futures import ThreadPoolExecutor

from procrastinate.contrib.django import app  # type: ignore[import-not-found]
from work import CONCURRENCY, work

run = app.task(name="work")(work)


def enqueue(number: int, seconds: float) -> None:
    run.defer(number=number, seconds=seconds)


async def serve() -> None:
    """Does what `manage.py procrastinate worker` does, which has only asyncio's six threads on two cores."""
    asyncio.get_running_loop().set_default_executor(ThreadPoolExecutor(CONCURRENCY))
    with app.replace_connector(app.connector.get_worker_connector()):
        async with app.open_async():
            print("ready", flush=True)
            await app.run_worker_async(concurrency=CONCURRENCY)


def run_worker() -> None:
    asyncio.run(serve())
