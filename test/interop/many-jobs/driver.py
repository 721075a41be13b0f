"""The driver of DRIVER.md for Python. Its first argument is `threads` or `asyncio`."""

import asyncio
import os
import sys
from functools import partial

import hedgerow

style, url, seconds, *groups = sys.argv[1:]
schedules = [
    (f"{prefix}{index}", cron)
    for prefix, count, cron in (group.split(",") for group in groups)
    for index in range(int(count))
]


def say(line: str) -> None:
    os.write(1, f"{line}\n".encode())


def job(name: str, run: hedgerow.Run) -> None:
    say(f"began {name} {run.attempt}")
    if run.lost.wait(float(seconds)):
        say(f"signaled {name} {run.attempt}")


async def async_job(name: str, run: hedgerow.Run[asyncio.Event]) -> None:
    say(f"began {name} {run.attempt}")
    try:
        await asyncio.sleep(float(seconds))
    except asyncio.CancelledError:
        say(f"signaled {name} {run.attempt}")
        raise


async def main() -> None:
    async with hedgerow.connect_async(url) as cluster:
        say("ready")
        for name, cron in schedules:
            await cluster.schedule(name, cron, partial(async_job, name))
        await cluster.wait_closed()


if style == "asyncio":
    asyncio.run(main())
else:
    with hedgerow.connect(url) as cluster:
        say("ready")
        for name, cron in schedules:
            cluster.schedule(name, cron, partial(job, name))
        cluster.wait_closed()
