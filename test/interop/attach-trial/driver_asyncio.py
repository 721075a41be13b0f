"""The driver of DRIVER.md for Python with asyncio."""

import asyncio
import json
import os
import signal
import sys
import time
from dataclasses import dataclass
from functools import partial
from typing import Any

import hedgerow


@dataclass
class Counter:
    token: str
    count: int
    unsaved: str | None = None


counters: dict[str, Counter] = {}


def emit(event: str, **fields: object) -> None:
    os.write(1, f"{json.dumps({'event': event, **fields})}\n".encode())


def now() -> int:
    return time.time_ns() // 1_000_000


async def save(counter: Counter, owned: hedgerow.KeyMessage[asyncio.Event]) -> None:
    write_id = f"{owned.key}-{owned.token}-{counter.count}"
    await owned.node.put(owned.key, f"{counter.count} {counter.unsaved}", id=write_id, fence=owned)
    counter.unsaved = None


async def increment(data: bytes, owned: hedgerow.KeyMessage[asyncio.Event]) -> str:
    counter = counters.get(owned.key)
    if counter is None or counter.token != owned.token:
        entry = await owned.node.get(owned.key)
        counter = counters[owned.key] = Counter(owned.token, int(entry.value.split()[0]) if entry else 0)
    if counter.unsaved is not None:
        await save(counter, owned)
    await asyncio.sleep(0.01)
    counter.count += 1
    counter.unsaved = data.decode()
    await save(counter, owned)
    return str(counter.count)


async def on_key(data: bytes, owned: hedgerow.KeyMessage[asyncio.Event]) -> str:
    emit("began", key=owned.key)
    try:
        return await increment(data, owned)
    finally:
        emit("ended", key=owned.key)


async def on_message(data: bytes, _: object) -> None:
    emit("handled", id=data.decode())


async def work(name: str, held: hedgerow.Held[asyncio.Event]) -> None:
    while (at := now()) and not held.lost.is_set():
        emit("working", name=name, token=held.token, at=at)
        await asyncio.sleep(0.05)


async def call(node: hedgerow.AsyncAttachedCluster, command: dict[str, Any]) -> None:
    request = command["request"]
    result: dict[str, object] = {}
    try:
        match command["method"]:
            case "SendToOwner":
                result["reply"] = (await node.send_to_owner(request["key"], request["id"])).decode()
            case "Send":
                await node.send(request["id"])
            case "Broadcast":
                failed = [reply for reply in await node.broadcast(request["id"]) if reply.error]
                result["failed"] = [reply.node for reply in failed]
                result["errors"] = [str(reply.error) for reply in failed]
    except hedgerow.HedgerowError as error:
        result = {"code": error.code, "message": str(error)}
    emit("returned", call=command["call"], **result)


async def read_commands(node: hedgerow.AsyncAttachedCluster) -> None:
    lines = asyncio.StreamReader()
    await asyncio.get_running_loop().connect_read_pipe(lambda: asyncio.StreamReaderProtocol(lines), sys.stdin)
    async with asyncio.TaskGroup() as calls:
        async for line in lines:
            calls.create_task(call(node, json.loads(line)))


async def main() -> None:
    async with hedgerow.attach_async(
        sys.argv[2], on_key=on_key, on_send=on_message, on_broadcast=on_message, on_gap=lambda: emit("gap", at=now())
    ) as node:
        await node.while_leader(partial(work, "leader"))
        for i in range(6):
            await node.while_owner(f"counter-{i}", partial(work, f"counter-{i}"))
        reading = asyncio.create_task(read_commands(node))
        asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, reading.cancel)
        emit("attached", at=now())
        await asyncio.wait([reading])


asyncio.run(main())
