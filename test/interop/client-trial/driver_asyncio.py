"""The driver of DRIVER.md for the Python client, with asyncio."""

import asyncio
import itertools
import json
import os
import signal
import sys
import time
from functools import partial
from typing import Any

import hedgerow

name, *addresses = sys.argv[1:]
cluster = hedgerow.connect_async(addresses, token=os.environ.get("DRIVER_TOKEN"))
wakings: dict[str, asyncio.Event] = {}
"""By label: set when the consumer wakes."""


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


async def hold(request: dict[str, Any], lost: asyncio.Event) -> None:
    began = now()
    report("began", name=request["name"], at=began)
    if "workMs" in request:
        await asyncio.sleep(request["workMs"] / 1000)
        at = now()
        if not lost.is_set():
            report("worked", name=request["name"], at=at, **{"from": began})
    if "windDownMs" in request:
        await lost.wait()
        await asyncio.sleep(request["windDownMs"] / 1000)
    report("ended", name=request["name"], at=now())


async def take(request: dict[str, Any], value: str) -> None:
    report("element", label=request["label"], value=value.rstrip())
    if request["sleeps"]:
        await waking(request).wait()


def waking(request: dict[str, Any]) -> asyncio.Event:
    return wakings.setdefault(request["label"], asyncio.Event())


async def consume(method: str, request: dict[str, Any]) -> None:
    async def take_changes(changes: list[hedgerow.MirrorChange]) -> None:
        for change in changes:
            await take(request, change.entry.value if change.entry else "")

    if method == "WatchKey":
        async for entry in cluster.watch(request["key"], from_id=""):
            await take(request, entry.value)
    elif method == "WatchPrefix":
        async for batch in cluster.watch_prefix(request["key"]):
            for entry in batch.entries:
                await take(request, entry.value)
    elif method == "Mirror":
        await cluster.mirror(request["key"], background=True, on_change=take_changes)
    else:
        async with cluster.subscribe(request["key"]) as messages:
            await take(request, "subscribed")
            async for message in messages:
                await take(request, "gap" if message.gap else message.data.decode())


async def call(method: str, request: dict[str, Any], timeout: float) -> list[hedgerow.Entry]:
    key, condition = request.get("key", ""), request.get("ifVersion")
    options = {"id": request.get("id"), "direct_write": request.get("directWrite", False), "timeout": timeout}
    if method == "Put":
        no_append = request.get("noAppend", False)
        await cluster.put(key, request["value"], if_version=condition, no_append=no_append, **options)
    elif method in ("Delete", "Purge"):
        await cluster.delete(key, if_version=condition, purge=method == "Purge", **options)
    elif method == "Transact":
        versions = {each["key"]: each["version"] for each in request["conditions"]}
        values = {each["key"]: each["value"] for each in request["puts"]}
        await cluster.transaction(if_versions=versions, put=values, delete=request["deletes"], **options)
    elif method == "Lock":
        async with cluster.lock(request["name"], lease=request.get("leaseMs", 60_000) / 1000, timeout=timeout) as held:
            await hold(request, held.lost)
    elif method == "Permit":
        async with cluster.semaphore(request["name"], 1, timeout=timeout) as permit:
            await hold(request, permit.lost)
    elif method in ("WatchKey", "WatchPrefix", "Mirror", "Subscribe"):
        await consume(method, request)
    elif method == "Wake":
        waking(request).set()
    elif method == "Send":
        await cluster.send(request["value"], timeout=timeout)
    elif method == "Publish":
        await cluster.publish(key, request["value"], timeout=timeout)
    elif limit := int(request["limit"]):
        return await cluster.history(key, limit=None if limit < 0 else limit, timeout=timeout)
    elif entry := await cluster.get(key, timeout=timeout):
        return [entry]
    return []


async def outcome_of(command: dict[str, Any]) -> dict[str, object]:
    try:
        entries = await call(command["method"], command["request"], command["timeoutMs"] / 1000)
    except hedgerow.HedgerowError as error:
        return {"code": error.code, "message": error.message, "key": error.key, "current": error.current}
    return {"entries": [{"id": entry.id, "value": entry.value} for entry in entries]}


async def compete() -> None:
    await cluster.while_locked("trial", work, lease=4)
    await cluster.schedule("trial", "* * * * *", job)
    await asyncio.gather(watch_key(), watch_prefix(), write())


async def close() -> None:
    report("interrupted")
    await cluster.close()
    report("closed")


async def main() -> None:
    calls: dict[int, asyncio.Task[dict[str, object]]] = {}

    def report_end(number: int, task: asyncio.Task[dict[str, object]]) -> None:
        del calls[number]
        report("returned", call=number, **({"code": "canceled"} if task.cancelled() else task.result()))

    loop, commands = asyncio.get_running_loop(), asyncio.StreamReader()
    await loop.connect_read_pipe(lambda: asyncio.StreamReaderProtocol(commands), sys.stdin)
    async with asyncio.TaskGroup() as tasks:
        loop.add_signal_handler(signal.SIGTERM, lambda: tasks.create_task(close()))
        async for line in commands:
            command = json.loads(line)
            number = command.get("call")
            if command["method"] == "Compete":
                tasks.create_task(compete())
            elif command["method"] == "Cancel":
                if number in calls:
                    calls[number].cancel()
                report("interrupted")
            else:
                calls[number] = tasks.create_task(outcome_of(command))
                calls[number].add_done_callback(partial(report_end, number))


asyncio.run(main())
