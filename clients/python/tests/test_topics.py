"""Topics at a real node."""

import asyncio
import contextvars
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from asgiref.sync import async_to_sync
from attached import attach, attach_node, eventually
from nodes import LONG, Node, connect_async, program, raises, until
from streaming_proxy import StreamingProxy, streaming_proxy

import hedgerow
from hedgerow import Cluster, TopicMessage
from hedgerow._gen.hedgerow.v1 import hedgerow_pb as pb

pytestmark = pytest.mark.usefixtures("long_stream_silence")


def test_a_subscriber_gets_the_messages_of_each_thread_in_their_order(cluster: Cluster, other: Cluster) -> None:
    def publish(thread: int) -> None:
        for number in range(20):
            other.publish("threads", bytes([thread, number]))

    with cluster.subscribe("threads") as messages, ThreadPoolExecutor(8) as pool:
        list(pool.map(publish, range(8)))
        received = [next(messages).data for _ in range(160)]
    assert sorted(received, key=lambda data: data[0]) == [bytes([t, n]) for t in range(8) for n in range(20)]


def test_an_attached_process_publishes_and_subscribes_until_it_closes(tmp_path: Path) -> None:
    with attach_node(tmp_path) as server, attach(server.url) as node:
        messages = node.subscribe("attached")
        node.publish("attached", "é")
        assert next(messages) == TopicMessage(gap=False, data="é".encode())
        node.close()
        for call in (lambda: next(messages), lambda: node.publish("attached", "x"), lambda: node.subscribe("attached")):
            with raises("stopped"):
                call()


def test_an_until_that_is_set_before_the_confirmation_fails_the_call(cluster: Cluster) -> None:
    (stop := threading.Event()).set()
    with raises("canceled", "before a node confirmed"):
        cluster.subscribe("until", until=stop)


def test_an_async_subscription_refuses_a_read_before_its_confirmation_and_a_loop_after_its_close(node: Node) -> None:
    async def main() -> None:
        async with connect_async(node.url) as cluster:
            messages = cluster.subscribe("awaited")
            with pytest.raises(RuntimeError, match="`async with` or `await`"):
                await anext(messages)
            assert await messages is messages
            await cluster.publish("awaited", "hi")
            async for message in messages:
                assert message.data == b"hi"
                await messages.close()
            with pytest.raises(RuntimeError, match="subscribe again"):
                aiter(messages)
            with pytest.raises(RuntimeError, match="subscribe again"):
                await messages.__aenter__()

    asyncio.run(main())


def test_a_closed_subscription_refuses_a_loop_or_block_unless_its_until_is_set(cluster: Cluster) -> None:
    stop = threading.Event()
    with cluster.subscribe("closed", until=stop) as messages:
        pass
    for begin in (messages.__iter__, messages.__enter__):
        with pytest.raises(RuntimeError, match="subscribe again"):
            begin()
    stop.set()
    assert list(messages) == []


def test_a_canceled_publish_is_not_sent_from_the_queue_and_aborts_no_request(node: Node) -> None:
    async def main() -> None:
        async with connect_async(proxy.url) as cluster:
            proxy.held.add("Publish")
            in_flight = asyncio.create_task(cluster.publish("canceled", "in flight"))
            await eventually(lambda: proxy.requests)
            queued = [asyncio.create_task(cluster.publish("canceled", data)) for data in ("canceled", "kept")]
            await asyncio.sleep(0)
            in_flight.cancel()
            queued[0].cancel()
            proxy.held.clear()
            await queued[1]
        assert asyncio.all_tasks() == {asyncio.current_task()}

    with streaming_proxy(node) as proxy:
        asyncio.run(main())
    requests = [pb.PublishRequest.from_binary(body) for body in proxy.bodies_of("Publish")]
    assert [(each.sequence, [m.data for m in each.messages]) for each in requests] == [
        (1, [b"in flight"]),
        (2, [b"kept"]),
    ]


def test_each_message_travels_with_the_token_of_its_callers_context(node: Node) -> None:
    async def main() -> None:
        async def publish(name: str) -> None:
            token.set(name)
            await cluster.publish("tokens", name)

        async with hedgerow.connect_async(proxy.url, token=token.get, timeout=LONG) as cluster:
            await asyncio.gather(*map(publish, "aab"))

    token = contextvars.ContextVar[str]("token")
    with streaming_proxy(node) as proxy:
        asyncio.run(main())
    assert [
        (each.headers["authorization"], [message.data for message in pb.PublishRequest.from_binary(each.body).messages])
        for each in proxy.requests
    ] == [("Bearer a", [b"a", b"a"]), ("Bearer b", [b"b"])]


def published(proxy: StreamingProxy) -> list[tuple[int, bytes]]:
    """The number and the messages of each request. All must be of one publisher."""
    requests = [pb.PublishRequest.from_binary(body) for body in proxy.bodies_of("Publish")]
    assert len({each.publisher for each in requests}) == 1
    return [(each.sequence, b"".join(message.data for message in each.messages)) for each in requests]


def test_calls_on_many_event_loops_and_threads_are_one_publisher(node: Node) -> None:
    def view(thread: int) -> None:
        for number in range(6):
            async_to_sync(cluster.publish)("loops", bytes([thread, number]))

    with streaming_proxy(node) as proxy, ThreadPoolExecutor(4) as pool:
        cluster = connect_async(proxy.url)
        list(pool.map(view, range(4)))
        asyncio.run(cluster.close())
    numbers, messages = zip(*published(proxy), strict=True)
    assert numbers == tuple(range(1, 25))
    assert sorted(messages, key=lambda data: data[0]) == [bytes([t, n]) for t in range(4) for n in range(6)]


def test_a_loop_that_stops_during_its_request_holds_up_no_other_loop(node: Node) -> None:
    with streaming_proxy(node) as proxy, asyncio.Runner() as stopped:
        cluster = connect_async(proxy.url)
        proxy.held.add("Publish")
        first = stopped.get_loop().create_task(cluster.publish("stopped-loop", "a"))
        stopped.run(asyncio.to_thread(until, lambda: proxy.bodies_of("Publish")))
        proxy.held.clear()
        asyncio.run(cluster.publish("stopped-loop", "b", timeout=LONG / 4))
        stopped.get_loop().run_until_complete(first)
        stopped.run(cluster.publish("stopped-loop", "c"))
        stopped.run(cluster.close())
    assert published(proxy) == [(1, b"a"), (2, b"b"), (3, b"c")]


def test_each_forked_child_is_a_publisher_of_its_own(node: Node) -> None:
    source = """
import os, sys, warnings, hedgerow
warnings.filterwarnings("ignore", ".*multi-threaded")
cluster = hedgerow.connect(sys.argv[1], timeout=600)
for _ in range(2):
    if os.fork() == 0:
        cluster.publish("fork", "child")
        sys.exit()
    assert os.wait()[1] == 0
messages = cluster.subscribe("late-fork")
cluster.publish("fork", "parent")
if os.fork() == 0:
    warnings.simplefilter("ignore", ResourceWarning)  # for the parent's loop
    cluster.publish("fork", "late")
    try:
        next(messages)
    except RuntimeError as error:
        print("after the fork" in str(error))
    del messages
    sys.exit()
assert os.wait()[1] == 0
cluster.publish("late-fork", "parent")
print(next(messages).data)
"""
    with streaming_proxy(node) as proxy, program(sys.executable, source, proxy.url) as child:
        assert child.end() == (0, "True\nb'parent'\n")
    requests = [pb.PublishRequest.from_binary(body) for body in proxy.bodies_of("Publish")]
    assert (len({each.publisher for each in requests}), len(requests)) == (4, 5)
