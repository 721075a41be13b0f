"""Actors' calls that share requests, with a real node. test/client-rules has the exact rules."""

import asyncio
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import pytest
from attached import attach, attach_node, eventually
from nodes import LONG, Node, connect, connect_async, until
from recording_proxy import recording_proxy

import hedgerow
from hedgerow._transport.actor_queue import ActorQueue

LARGE = 600_000
held: dict[str, threading.Event] = {}
"""The `lost` of each call that hangs, by its key."""


def handle(state: object, data: bytes, step: hedgerow.Step) -> bytes:
    if data == b"hang":
        held[step.key] = step.lost
        step.lost.wait(LONG)
    return bytes(LARGE) if data == b"large" else data


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    node = attach_node(tmp_path_factory.mktemp("requests"), "--state-prefix=echo/", lease=LONG // 2)
    with node, attach(node.url, key_states={"echo/": hedgerow.KeyState(dict, on_message=handle)}) as process:
        until(lambda: all(process.owned(f"echo/{number}") for number in range(40)))
        yield node


async def await_sharing(cluster: hedgerow.AsyncCluster) -> None:
    """The first concurrent calls go singly, and cause the empty batch."""
    await asyncio.gather(*(cluster.send_to_owner("echo/cold", "") for _ in range(3)))
    await eventually(lambda: actor_queue_of(cluster)._is_probed)


def actor_queue_of(cluster: hedgerow.AsyncCluster | hedgerow.Cluster) -> ActorQueue:
    shared = cluster._calls.connection._shared
    assert shared is not None
    queue = shared._queues["actors"]
    assert isinstance(queue, ActorQueue)
    return queue


def test_the_calls_of_one_gather_after_the_first_share_a_request(server: Node) -> None:
    async def main(url: str) -> list[bytes]:
        async with connect_async(url) as cluster:
            await await_sharing(cluster)
            proxy.requests.clear()
            return await asyncio.gather(*(cluster.send_to_owner(f"echo/{each}", each) for each in messages))

    messages = ["a", "b", "large", "c"]
    with recording_proxy(server) as proxy:
        assert asyncio.run(main(proxy.url)) == [b"a", b"b", bytes(LARGE), b"c"]
    assert sorted((each.method, len(each.calls)) for each in proxy.requests) == [("BatchWrites", 3), ("SendToOwner", 1)]


def test_the_calls_of_threads_share_requests(server: Node, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("hedgerow._transport.actor_queue._PACE", LONG)
    with recording_proxy(server) as proxy, connect(proxy.url) as cluster, ThreadPoolExecutor(9) as pool:
        pool.submit(cluster.send_to_owner, "echo/blocker", "")
        until(lambda: proxy.requests)
        queue = actor_queue_of(cluster)
        queue._is_probed = True
        calls = [pool.submit(cluster.send_to_owner, "echo/threads", str(each), id=f"id-{each}") for each in range(8)]
        until(lambda: len(queue._queued) == len(calls))
        proxy.unblocked.set()
        assert [int(each.result()) for each in calls] == list(range(8))
    assert [len(each.calls) for each in proxy.batches] == [8]


def test_a_hanging_call_delays_no_other_of_its_request_and_its_cancellation_reaches_its_handler(server: Node) -> None:
    async def main() -> None:
        async with connect_async(server.url) as cluster, asyncio.TaskGroup() as group:
            await await_sharing(cluster)
            messages = {"first": "", "x": "hang", "y": "hang", "quick": "hi"}
            _, x, y, quick = (group.create_task(cluster.send_to_owner(f"echo/{k}", v)) for k, v in messages.items())
            assert await quick == b"hi"
            await eventually(lambda: {"echo/x", "echo/y"} <= held.keys())
            x.cancel()
            await eventually(held["echo/x"].is_set)
            assert not held["echo/y"].is_set()
            y.cancel()
            await eventually(held["echo/y"].is_set)

    asyncio.run(main())


def test_600_calls_that_wait_for_one_key_hold_up_no_other_key(server: Node) -> None:
    async def main() -> None:
        async with connect_async(server.url) as cluster, asyncio.TaskGroup() as group:
            await await_sharing(cluster)
            hanging = group.create_task(cluster.send_to_owner("echo/busy", "hang"))
            await eventually(lambda: "echo/busy" in held)
            waiting = [group.create_task(cluster.send_to_owner("echo/busy", "")) for _ in range(600)]
            await asyncio.sleep(0)
            assert await cluster.send_to_owner("echo/idle", "hi") == b"hi"
            assert not any(each.done() for each in waiting)
            hanging.cancel()

    asyncio.run(main())
