"""What differs in the client for asyncio: cancellation, and a blocked loop."""

import asyncio
import time

import pytest
from nodes import LEASE, LONG, Node, connect_async, raises

import hedgerow


def test_a_blocked_loop_sees_the_loss_before_any_timer_runs(node: Node) -> None:
    async def main() -> None:
        async with connect_async(node.url) as cluster, cluster.lock("blocked", lease=1) as held:
            time.sleep(1.1)  # noqa: ASYNC251
            seen.append(held.lost.is_set())

    seen: list[bool] = []
    with raises("claim_lost", "not renewed in time"):
        asyncio.run(main())
    assert seen == [True]


def test_a_canceled_wait_raises_the_cancellation_and_leaves_the_queue(node: Node) -> None:
    async def main() -> None:
        async with connect_async(node.url) as cluster:
            async with cluster.lock("canceled", lease=LONG):
                with pytest.raises(TimeoutError):
                    async with asyncio.timeout(0.3), cluster.lock("canceled", lease=LONG):
                        pass
                await asyncio.sleep(0.3)
            async with cluster.lock("canceled", lease=LONG, timeout=LONG / 2):
                pass

    asyncio.run(main())


def test_a_watch_continues_after_a_canceled_read(node: Node) -> None:
    async def main() -> None:
        async with connect_async(node.url) as cluster, cluster.watch("async") as versions:
            with pytest.raises(TimeoutError):
                await asyncio.wait_for(anext(versions), 0.2)
            await cluster.put("async", "1")
            assert (await anext(versions)).value == "1"
            assert (await anext(cluster.watch_prefix("async"))).entries[0].value == "1"

    asyncio.run(main())


def test_aclose_ends_a_waiting_watch_and_subscription(node: Node) -> None:
    async def main() -> None:
        async with connect_async(node.url) as cluster:
            await cluster.put("aclose", "current")
            key, prefix = cluster.watch("aclose", initial=True), cluster.watch_prefix("aclose")
            assert (await anext(key)).value == (await anext(prefix)).entries[0].value == "current"
            for items in (prefix, key, await cluster.subscribe("aclose")):
                waiting = asyncio.ensure_future(items.__anext__())
                await asyncio.sleep(0.01)
                await items.aclose()
                with pytest.raises(StopAsyncIteration):
                    await waiting

    asyncio.run(main())


def test_a_plain_event_ends_a_blocked_watch(node: Node) -> None:
    async def main() -> None:
        stop = asyncio.Event()
        async with connect_async(node.url) as cluster, cluster.watch("async-until", until=stop) as versions:
            await cluster.put("async-until", "1")
            assert (await anext(versions)).value == "1"
            asyncio.get_running_loop().call_later(0.3, stop.set)
            assert [entry async for entry in versions] == []

    asyncio.run(main())


def test_owner_no_append_and_skip_self_reach_the_node(node: Node) -> None:
    async def main() -> None:
        async with connect_async(node.url) as cluster, cluster.semaphore("async-owned", 1, owner="orders") as permit:
            assert permit.owner == "orders"
            assert (await cluster.put("replaced-async", "1", no_append=True)).id == "-"
            assert await cluster.broadcast("ping", skip_self=True) == []

    asyncio.run(main())


def test_a_loss_cancels_the_task_and_runs_it_again(node: Node) -> None:
    async def main() -> None:
        events = asyncio.Queue[str]()

        async def task(held: hedgerow.Held[asyncio.Event]) -> None:
            events.put_nowait("began")
            try:
                await asyncio.Future()
            finally:
                events.put_nowait(f"lost {held.lost.is_set()}")

        async with connect_async(node.url) as cluster:
            await cluster.while_locked("async-task", task, lease=LEASE)
            assert await events.get() == "began"
            await asyncio.to_thread(node.run, "locks", "revoke", "async-task")
            assert [await events.get(), await events.get()] == ["lost True", "began"]
        assert asyncio.all_tasks() == {asyncio.current_task()}

    asyncio.run(main())
