"""What only Python's feed needs: cancellation, garbage collection and event loops. test/client-rules has the rules."""

import asyncio
import gc
import threading
from collections.abc import AsyncIterator, Iterator
from contextlib import AsyncExitStack
from typing import Any

import pytest
from attached import eventually
from nodes import LONG, Node, connect, connect_async, free_port, until
from streaming_proxy import StreamingProxy, streaming_proxy

import hedgerow
from hedgerow._gen.hedgerow.v1 import hedgerow_pb as pb
from hedgerow._transport.service import Service

pytestmark = pytest.mark.usefixtures("long_stream_silence")


@pytest.fixture
def proxy(node: Node) -> Iterator[StreamingProxy]:
    with streaming_proxy(node) as proxy:
        yield proxy


def changes_of(proxy: StreamingProxy) -> list[pb.ChangeFeedRequest]:
    return [pb.ChangeFeedRequest.from_binary(body) for body in proxy.bodies_of("ChangeFeed")]


def added_by(proxy: StreamingProxy) -> list[int]:
    return [item.id for change in changes_of(proxy) for item in change.add]


def removed_by(proxy: StreamingProxy) -> list[int]:
    return [id for change in changes_of(proxy) for id in change.remove]


async def cancel(task: asyncio.Task[Any]) -> None:
    task.cancel()
    await asyncio.wait([task])


def test_many_watches_start_in_batches_and_share_one_feed(
    proxy: StreamingProxy, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def main() -> None:
        async def enter(key: str) -> hedgerow.AsyncWatch[hedgerow.Entry]:
            watch = await stack.enter_async_context(cluster.watch(key))
            in_progress.append(len(cluster._calls.in_progress))
            return watch

        async with connect_async(proxy.url) as cluster, AsyncExitStack() as stack:
            watches = await asyncio.gather(*map(enter, keys))
            reads = [asyncio.ensure_future(anext(watch)) for watch in watches]
            for start in range(0, len(keys), 100):
                await cluster.transaction(put={key: key for key in keys[start : start + 100]})
            assert [entry.value for entry in await asyncio.gather(*reads)] == keys
        assert asyncio.all_tasks() == {asyncio.current_task()}

    monkeypatch.setattr("hedgerow._transport.call_queue.LATE_AFTER", LONG)
    keys, in_progress = [f"many/{number}" for number in range(1100)], list[int]()
    asyncio.run(main())
    assert max(in_progress) <= 256
    assert (len(proxy.bodies_of("WatchFeed")), proxy.bodies_of("WatchLog")) == (1, [])
    assert len(proxy.bodies_of("Get")) + len(proxy.bodies_of("BatchReads")) < 100


def test_reads_that_no_batch_carries_take_four_connections(node: Node, monkeypatch: pytest.MonkeyPatch) -> None:
    async def counted_get(service: Service, request: pb.GetRequest, **options: Any) -> pb.GetResponse:
        in_flight.append(in_flight[-1] + 1)
        try:
            return await get(service, request, **options)
        finally:
            in_flight.append(in_flight[-1] - 1)

    async def main() -> None:
        async with connect_async(node.url) as cluster:
            await cluster.put("overwritten", "1", no_append=True)
            await asyncio.gather(*(cluster.watch("overwritten").__aenter__() for _ in range(30)))

    get, in_flight = Service.get, [0]
    monkeypatch.setattr(Service, "get", counted_get)
    asyncio.run(main())
    assert len(in_flight) > 60
    assert max(in_flight) <= 4


def test_without_a_node_the_watches_that_wait_for_their_first_read_fail_with_the_others() -> None:
    async def main() -> None:
        async with hedgerow.connect_async(f"http://127.0.0.1:{free_port()}", token=token, timeout=0.01) as cluster:
            starts = (cluster._streams.get().position_reads.read_newest(str(number)) for number in range(1000))
            errors = await asyncio.gather(*starts, return_exceptions=True)
        assert all(isinstance(error, hedgerow.HedgerowError) for error in errors)

    def token() -> None:
        attempts.append(None)

    attempts: list[None] = []
    asyncio.run(main())
    assert len(attempts) == 256


def test_a_canceled_task_leaves_no_item_although_its_exception_is_kept(proxy: StreamingProxy) -> None:
    async def main() -> None:
        async with connect_async(proxy.url) as cluster, cluster.subscribe("keeps-the-feed"):
            watch = cluster.watch("canceled-task", from_id="")
            task = asyncio.ensure_future(anext(watch))
            await eventually(lambda: added_by(proxy) == [2])
            await cancel(task)
            await eventually(lambda: removed_by(proxy) == [2])
            await cluster.put("canceled-task", "1")
            assert (await anext(watch)).value == "1"

    asyncio.run(main())


def test_an_abandoned_generator_and_a_left_loop_leave_no_item(proxy: StreamingProxy) -> None:
    async def relay(cluster: hedgerow.AsyncCluster) -> AsyncIterator[hedgerow.Batch]:
        async with cluster.watch_prefix("abandoned/") as batches:
            async for batch in batches:
                yield batch

    async def main() -> None:
        async with connect_async(proxy.url) as cluster, cluster.subscribe("keeps-the-feed"):
            await anext(relay(cluster))
            async for _ in cluster.watch_prefix("left/", until=asyncio.Event()):
                break
            await eventually(lambda: sorted(removed_by(proxy)) == [2, 3])

    gc.disable()  # a service may collect its cycles only after hours
    try:
        asyncio.run(main())
    finally:
        gc.enable()


def test_a_subscription_that_a_thread_has_dropped_leaves_no_item(proxy: StreamingProxy) -> None:
    with connect(proxy.url) as cluster, cluster.subscribe("keeps-the-feed"):
        cluster.subscribe("dropped")
        until(lambda: removed_by(proxy) == [2])


def test_a_prefix_watch_that_is_not_iterated_leaves_no_item(proxy: StreamingProxy) -> None:
    with connect(proxy.url) as cluster, cluster.subscribe("keeps-the-feed"), cluster.watch_prefix("idle/") as batches:
        until(lambda: removed_by(proxy) == [2])
        cluster.put("idle/a", "1")
        assert [[entry.value for entry in next(batches).entries] for _ in range(2)] == [[], ["1"]]


def test_a_plain_event_removes_an_item_that_nobody_reads(proxy: StreamingProxy) -> None:
    stop = threading.Event()
    with connect(proxy.url) as cluster, cluster.subscribe("keeps-the-feed"):
        messages = cluster.subscribe("unread", until=stop)
        stop.set()
        until(lambda: removed_by(proxy) == [2])
        stop.clear()
        assert list(messages) == []


@pytest.mark.parametrize(("share_requests", "method"), [(True, "WatchFeed"), (False, "Subscribe")])
def test_within_its_block_a_canceled_read_keeps_the_stream_and_causes_no_gap(
    proxy: StreamingProxy, share_requests: bool, method: str
) -> None:
    async def main() -> None:
        async with (
            hedgerow.connect_async(proxy.url, timeout=LONG, share_requests=share_requests) as cluster,
            cluster.subscribe(method) as messages,
        ):
            for data in b"1", b"2":
                with pytest.raises(TimeoutError):
                    await asyncio.wait_for(anext(messages), 0.01)
                await cluster.publish(method, data)
                assert await anext(messages) == hedgerow.TopicMessage(gap=False, data=data)
        assert asyncio.all_tasks() == {asyncio.current_task()}

    asyncio.run(main())
    assert [request.method for request in proxy.requests] == [method, "Publish", "Publish"]


def test_without_a_block_a_canceled_read_of_a_subscription_loses_nothing(node: Node) -> None:
    async def main() -> None:
        async with connect_async(node.url) as cluster:
            messages = await cluster.subscribe("no-block")
            read = asyncio.ensure_future(anext(messages))
            await asyncio.sleep(0)
            await cancel(read)
            await cluster.publish("no-block", "x")
            assert (await anext(messages)).data == b"x"

    asyncio.run(main())


def test_after_the_program_cancels_all_tasks_a_subscription_continues_after_a_gap(node: Node) -> None:
    async def main() -> None:
        async with connect_async(node.url) as cluster, cluster.subscribe("all-canceled") as messages:
            for task in asyncio.all_tasks() - {asyncio.current_task()}:
                task.cancel()
            assert (await anext(messages)).gap
            await cluster.publish("all-canceled", "1")
            assert (await anext(messages)).data == b"1"

    asyncio.run(main())


def test_a_watch_continues_on_another_loop_after_its_own_has_closed(node: Node, other: hedgerow.Cluster) -> None:
    async def read() -> str:
        return (await anext(versions)).value

    cluster = connect_async(node.url)
    versions = asyncio.run(cluster.watch("loops").__aenter__())
    for value in "12":
        other.put("loops", value)
        assert asyncio.run(read()) == value
    asyncio.run(cluster.close())
