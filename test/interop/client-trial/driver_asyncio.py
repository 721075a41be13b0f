"""The driver of DRIVER.md for the Python client, with asyncio."""

import asyncio
import itertools
import json
import sys
import time

import hedgerow

name, *addresses = sys.argv[1:]
cluster = hedgerow.connect_async(addresses)


def report(event: str, **fields: object) -> None:
    print(json.dumps({"event": event, **fields}), flush=True)


def now() -> int:
    return int(time.time() * 1000)


async def work(held: hedgerow.Held[asyncio.Event]) -> None:
    report("held", token=held.token, at=now())
    try:
        while True:
            at = now()
            if held.lost.is_set():
                break
            report("working", token=held.token, at=at)
            await asyncio.sleep(0.02)
    finally:  # a loss cancels the task
        report("lost", token=held.token, at=now())


async def job(run: hedgerow.Run[asyncio.Event]) -> None:
    report("ran", time=round(run.time.timestamp() * 1000), attempt=run.attempt)
    await asyncio.sleep(0.3)


async def watch_key() -> None:
    async for entry in cluster.watch("trial/a", from_id=""):
        report("version", value=entry.value)
    sys.exit("the watch of the key has ended")


async def watch_prefix() -> None:
    async for batch in cluster.watch_prefix("trial/"):
        for entry in batch.entries:
            report("change", key=entry.key, value=entry.value)
    sys.exit("the watch of the prefix has ended")


async def write() -> None:
    for value in map(str, itertools.count(1)):
        try:
            await cluster.put(f"trial/{name}", value)
            report("put", value=value)
        except hedgerow.HedgerowError as error:
            report("put", value=value, error=error.code)
        await asyncio.sleep(0.05)


async def main() -> None:
    await cluster.while_locked("trial", work, lease=4)
    await cluster.schedule("trial", "* * * * *", job)
    await asyncio.gather(watch_key(), watch_prefix(), write())


asyncio.run(main())
