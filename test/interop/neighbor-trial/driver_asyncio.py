"""The driver of DRIVER.md for Python with asyncio."""

import asyncio
import itertools
import json
import sys
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack
from typing import Any

from common import PATIENCE, ROLES, URL, Document, Load, Messages, emit, report_run, reported, text_of

import hedgerow

Node = hedgerow.AsyncAttachedCluster


async def echo(
    messages: AsyncIterator[bytes], context: hedgerow.LeaderStreamContext[asyncio.Event]
) -> AsyncIterator[bytes]:
    async for message in messages:
        if delay_ms := int(context.metadata["delayMs"]):
            await asyncio.sleep(delay_ms / 1000)
        yield message


async def reply(data: bytes, _: object) -> bytes:
    return data


async def edit(document: Document, data: bytes, _: object) -> None:
    document.edit(data)


async def report_loss(name: str, lost: asyncio.Event) -> None:
    try:
        await lost.wait()
    finally:  # a loss cancels the leader's task
        emit("lost", name=name)


async def lead(term: hedgerow.Term[asyncio.Event]) -> None:
    await report_loss("leadership", term.lost)


async def be_neighbor(node: Node, tasks: asyncio.TaskGroup) -> None:
    await node.while_leader(lead)
    await node.schedule("job", "@every 1s", report_run)
    await node.put("beat", "")
    async with (
        node.lock("held", lease=PATIENCE) as held,
        node.watch("beat", initial=True) as entries,
        node.subscribe("beat") as messages,
    ):
        tasks.create_task(report_loss("lock", held.lost))
        await anext(entries)
        for beat in map(str, itertools.count()):
            with reported("called", name="lock"):
                async with node.lock("free", timeout=PATIENCE, lease=PATIENCE):
                    pass
            with reported("called", name="watch"):
                await node.put("beat", beat, fence=held)
                while (await anext(entries)).value != beat:
                    pass
            with reported("called", name="topic"):
                await node.publish("beat", beat)
                while (message := await anext(messages)).data.decode() != beat:
                    assert not message.gap, "a gap"
            with reported("called", name="send"):
                await node.send(beat)
            with reported("called", name="new watch"):
                async with node.watch("beat", initial=True) as watch:
                    await anext(watch)
            with reported("called", name="new subscription"):
                async with node.subscribe("other"):
                    pass
            await asyncio.sleep(0.02)


async def await_lock(node: Node) -> None:
    with reported("granted"):
        async with node.lock("awaited", lease=PATIENCE):
            pass


async def run_round(node: Node, load: Load, name: str) -> None:
    match load.kind:
        case "streams":
            sending = Messages(load)
            async with node.stream_to_leader(sending, metadata={"delayMs": str(load.delay_ms)}) as echoes:
                assert sum([each == load.data async for each in echoes]) == sending.sent
        case "spill":
            async with await node.spill(name) as store:
                async with store.writer() as writer:
                    await writer.append_all([load.data] * load.count)
                assert sum([record == load.data async for record in store.reader()]) == load.count
        case "values":
            await node.put(name, load.data.decode())
            entry = await node.get(name)
            assert entry is not None
            assert len(entry.value) == len(load.data)
        case "watches":
            await node.put(name, "")
            async with AsyncExitStack() as stack:
                watches = [await stack.enter_async_context(node.watch(name, initial=True)) for _ in range(load.count)]
                assert all([(await anext(watch)).value == "" for watch in watches])
                await node.put(name, load.data.decode())
                assert all([len((await anext(watch)).value) == len(load.data) for watch in watches])
        case "topics":
            async with node.subscribe(name) as messages:
                for _ in range(load.count):
                    await node.publish(name, load.data)
                for _ in range(load.count):
                    if (await anext(messages)).gap:
                        break
        case "states":
            await node.send_to_owner(f"load/{name}", load.data)


async def run_load(node: Node, load: Load) -> None:
    async def work(name: str) -> int:
        rounds = 0
        while not load.is_over:
            try:
                await run_round(node, load, name)
                rounds += 1
            except Exception as error:
                load.errors.append(text_of(error))
                await asyncio.sleep(0.1)
        return rounds

    emit("loaded", rounds=sum(await asyncio.gather(*map(work, load.names))), errors=load.errors)


async def main() -> None:
    handlers: dict[str, Any] = {}
    if "neighbor" in ROLES:
        handlers |= {"on_stream": echo, "on_send": reply}
    if "loader" in ROLES:
        handlers["key_states"] = {"load/": hedgerow.KeyState(Document, on_message=edit)}
    async with hedgerow.attach_async(URL, timeout=PATIENCE, **handlers) as node, asyncio.TaskGroup() as tasks:
        if "neighbor" in ROLES:
            tasks.create_task(be_neighbor(node, tasks))
        emit("attached")
        while line := await asyncio.to_thread(sys.stdin.readline):
            command = json.loads(line)
            match command["method"]:
                case "AwaitLock":
                    tasks.create_task(await_lock(node))
                case "BeginLoad":
                    tasks.create_task(run_load(node, current := Load.of(command)))
                case "EndLoad":
                    current.is_over = True


asyncio.run(main())
