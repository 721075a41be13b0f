"""The driver of DRIVER.md for Python with asyncio."""

import asyncio
import json
import os
import signal
import sys
import time
from contextlib import suppress
from typing import Any

from orders import ALARM_TIMEOUTS, Game, Order, begin, emit, end, fields_of, now, order_of_alarm

import hedgerow


async def obey(game: Game, order: Order, step: hedgerow.Step[asyncio.Event]) -> str:
    step_id = begin(game, order, step)
    if order["verb"] == "block":
        time.sleep(order["waitMs"] / 1000)  # noqa: ASYNC251
    elif order.get("awaitsSignal"):
        signaled = asyncio.create_task(step.lost.wait())
        signaled.add_done_callback(lambda task: task.cancelled() or emit("signaled", id=step_id, at=now()))
        await asyncio.wait([signaled], timeout=order["waitMs"] / 1000)  # the step's cancellation spares the task
        signaled.cancel()
    else:
        await asyncio.sleep(order["waitMs"] / 1000)
    while order["verb"] == "hang":
        with suppress(asyncio.CancelledError):
            await asyncio.Event().wait()
    return end(step_id, game, order, step)


async def on_message(game: Game, data: bytes, step: hedgerow.Step[asyncio.Event]) -> str:
    return await obey(game, json.loads(data), step)


async def on_alarm(game: Game, step: hedgerow.Step[asyncio.Event]) -> None:
    await obey(game, order_of_alarm(game, step), step)


async def call(node: hedgerow.AsyncAttachedCluster, command: dict[str, Any]) -> None:
    try:
        reply = await node.send_to_owner(command["request"]["key"], command["request"]["data"])
        emit("returned", call=command["call"], reply=reply.decode())
    except hedgerow.HedgerowError as error:
        emit("returned", call=command["call"], **fields_of(error))


async def read_commands(node: hedgerow.AsyncAttachedCluster) -> None:
    lines = asyncio.StreamReader()
    await asyncio.get_running_loop().connect_read_pipe(lambda: asyncio.StreamReaderProtocol(lines), sys.stdin)
    async with asyncio.TaskGroup() as calls:
        async for line in lines:
            calls.create_task(call(node, json.loads(line)))


async def main() -> None:
    key_states = {
        prefix: hedgerow.KeyState(Game, on_message=on_message, on_alarm=on_alarm, alarm_timeout=timeout)
        for prefix, timeout in ALARM_TIMEOUTS.items()
    }
    async with hedgerow.attach_async(sys.argv[2], token=os.getenv("DRIVER_TOKEN"), key_states=key_states) as node:
        reading = asyncio.create_task(read_commands(node))
        asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, reading.cancel)
        emit("attached", at=now())
        await asyncio.wait([reading])


asyncio.run(main())
