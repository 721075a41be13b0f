"""The attached client for asyncio, with real nodes."""

import asyncio
from collections.abc import Iterator
from pathlib import Path

import pytest
from attached import attach_node, eventually
from nodes import LONG, Node, connect_async, raises

import hedgerow

KeyMessage = hedgerow.KeyMessage[asyncio.Event]


@pytest.fixture
def server(tmp_path: Path) -> Iterator[Node]:
    with attach_node(tmp_path) as node:
        yield node


def test_a_message_that_waits_for_the_process_finds_the_client_in_its_variable(server: Node) -> None:
    async def main() -> None:
        async def on_key(data: bytes, owned: KeyMessage) -> str:
            assert owned.node is node
            return (await node.put(owned.key, data.decode(), fence=owned)).id

        async with connect_async(server.url) as sender:
            reply = asyncio.create_task(sender.send_to_owner("k", "text"))
            node = await hedgerow.attach_async(server.url, on_key=on_key, timeout=LONG)
            async with node:
                assert (await reply).decode() == (await node.history("k"))[0].id
                assert await node.lookup("k") == [await node.owner_of("k")] == node.members()

    asyncio.run(main())


def test_close_lets_a_running_handler_finish_before_it_sets_lost(server: Node) -> None:
    async def main() -> None:
        began, closing = asyncio.Event(), asyncio.Event()

        async def on_key(_: bytes, owned: KeyMessage) -> str:
            began.set()
            await closing.wait()
            await asyncio.sleep(0.05)
            return f"lost {owned.lost.is_set()}"

        async with connect_async(server.url) as sender:
            async with hedgerow.attach_async(server.url, on_key=on_key, timeout=LONG):
                reply = asyncio.create_task(sender.send_to_owner("k", "x"))
                await began.wait()
                closing.set()
            assert await reply == b"lost False"

    asyncio.run(main())


def test_a_canceled_handler_keeps_its_turn_until_it_has_ended(server: Node) -> None:
    events: list[str] = []
    signals: list[asyncio.Event] = []

    async def on_key(data: bytes, owned: KeyMessage) -> None:
        events.append(data.decode())
        signals.append(owned.lost)
        if data == b"slow":
            try:
                await asyncio.sleep(LONG)
            finally:
                events.append(f"canceled, lost {owned.lost.is_set()}")
                await asyncio.sleep(1)
                events.append("ended")

    async def main() -> None:
        async with hedgerow.attach_async(server.url, on_key=on_key, timeout=LONG) as node:
            slow = asyncio.create_task(node.send_to_owner("k", "slow"))
            await eventually(lambda: events)
            slow.cancel()
            await node.send_to_owner("k", "next")
            assert [signal.is_set() for signal in signals] == [True, False]

    asyncio.run(main())
    assert events == ["slow", "canceled, lost True", "ended", "next"]


def test_an_error_that_is_false_fails_its_message_and_frees_the_key(server: Node) -> None:
    class EmptyListError(Exception):
        def __len__(self) -> int:
            return 0

    async def on_key(data: bytes, _: KeyMessage) -> bytes:
        if not data:
            raise EmptyListError
        return data

    async def main() -> None:
        async with hedgerow.attach_async(server.url, on_key=on_key, timeout=LONG) as node:
            with raises("handler_failed", "EmptyListError"):
                await node.send_to_owner("k", "")
            assert await node.send_to_owner("k", "next") == b"next"

    asyncio.run(main())


def test_a_loss_cancels_tasks_at_once_and_lets_a_quick_handler_reply(server: Node) -> None:
    events: list[str] = []

    async def task(held: hedgerow.Held[asyncio.Event]) -> None:
        events.append("task")
        try:
            await asyncio.sleep(LONG)
        finally:
            events.append(f"task lost {held.lost.is_set()}")

    async def on_key(data: bytes, owned: KeyMessage) -> bytes:
        events.append("handler")
        await owned.lost.wait()
        await asyncio.sleep(float(data))
        return data

    async def main() -> None:
        async with connect_async(server.url) as sender:
            async with hedgerow.attach_async(server.url, on_key=on_key, timeout=LONG) as node:
                await node.while_leader(task)
                await node.while_owner("k", task)
                quick = asyncio.create_task(sender.send_to_owner("a", "0"))
                slow = asyncio.create_task(sender.send_to_owner("b", str(LONG)))
                await eventually(lambda: len(events) == 4)
            assert events[4:] == ["task lost True"] * 2
            assert await quick == b"0"
            with raises("handler_failed", "on_key was canceled"):
                await slow

    asyncio.run(main())


def test_a_broadcast_reaches_each_process_and_outlasts_its_sender(server: Node) -> None:
    ended: list[bytes] = []

    async def on_broadcast(data: bytes, message: hedgerow.Message[asyncio.Event]) -> None:
        await message.lost.wait()
        await asyncio.sleep(0.1)
        ended.append(data)

    async def main() -> None:
        async with (
            hedgerow.attach_async(server.url, on_broadcast=on_broadcast, timeout=LONG) as node,
            hedgerow.attach_async(server.url, on_broadcast=on_broadcast, timeout=LONG),
        ):
            await asyncio.gather(node.broadcast("x", timeout=10), return_exceptions=True)
            await eventually(lambda: ended == [b"x", b"x"])

    asyncio.run(main())


def test_a_client_that_was_not_awaited_names_the_fix() -> None:
    with pytest.raises(RuntimeError, match="use `async with` or `await`"):
        hedgerow.attach_async("http://127.0.0.1:9").owned("k")


def test_a_write_with_none_as_its_fence_is_refused(server: Node) -> None:
    async def main() -> None:
        async with hedgerow.attach_async(server.url, timeout=LONG) as node:
            with pytest.raises(TypeError, match="fence is None"):
                await node.put("k", "1", fence=node.owned("k"))
            assert (await node.update("k", lambda value: f"{value}!")).value == "None!"

    asyncio.run(main())
