"""Blocking work beside an event loop, and processes that are blocked."""

import asyncio
import json
import socket
import sys
import threading
import time
import urllib.request
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from attached import KEYS, attach, attach_node, eventually
from nodes import LONG, Node, connect, connect_async, raises, until

import hedgerow

BLOCKED = "since this process was blocked for at least"


@pytest.fixture
def suspend(monkeypatch: pytest.MonkeyPatch) -> Callable[[float], None]:
    """A function that advances the client's clock, as a blocked or suspended process finds it."""
    read, skipped = time.clock_gettime, list[float]()
    monkeypatch.setattr(time, "clock_gettime", lambda clock: read(clock) + sum(skipped))
    return skipped.append


async def ignore(*_: object) -> None: ...


@pytest.mark.parametrize("end", ["close", "stop", "exit"])
def test_a_thread_of_to_thread_keeps_the_lock_of_its_canceled_task(
    node: Node, other: hedgerow.Cluster, monkeypatch: pytest.MonkeyPatch, end: str
) -> None:
    name, began, events = f"to-thread-{end}", threading.Event(), list[str]()
    for module in "_claims.claims", "_runtime.callbacks":
        monkeypatch.setattr(f"hedgerow.{module}.WORK_CLOSE_TIMEOUT", LONG)

    def work(held: hedgerow.Held[asyncio.Event]) -> None:
        began.set()
        until(held.lost.is_set)
        time.sleep(0.3)
        with raises("taken"), other.lock(name, lease=LONG, timeout=0):
            pass
        events.append("ended")

    async def main() -> None:
        async with connect_async(node.url) as cluster:
            task = await cluster.while_locked(name, lambda held: hedgerow.to_thread(work, held), lease=LONG)
            await eventually(began.is_set)
            if end == "stop":
                task.stop()
            elif end == "exit":  # as a signal handler; the loop then cancels all tasks at once
                asyncio.get_running_loop().call_soon(sys.exit)
                await asyncio.Future()

    if end == "exit":
        with pytest.raises(SystemExit):
            asyncio.run(main())
    else:
        asyncio.run(main())
    with other.lock(name, lease=LONG, timeout=0):
        assert events == ["ended"]


@pytest.mark.parametrize("scope", ["block", "call"])
def test_a_cancellation_ends_the_thread_of_a_block_and_loses_no_lock(node: Node, scope: str) -> None:
    began, ends = threading.Event(), list[bool]()

    def work(held: hedgerow.Held[asyncio.Event]) -> None:
        began.set()
        until(held.lost.is_set)
        ends.append(True)

    async def cancel_when_begun(task: asyncio.Task[None]) -> None:
        await eventually(began.is_set)
        task.cancel()
        with pytest.raises(asyncio.CancelledError):
            await task

    async def block(cluster: hedgerow.AsyncCluster) -> None:
        async with cluster.lock(f"canceled-{scope}", lease=LONG) as held:
            if scope == "block":
                await hedgerow.to_thread(work, held)
            await cancel_when_begun(asyncio.create_task(hedgerow.to_thread(work, held)))
            assert not await hedgerow.to_thread(held.lost.is_set)

    async def main() -> None:
        async with connect_async(node.url) as cluster:
            await (cancel_when_begun(asyncio.create_task(block(cluster))) if scope == "block" else block(cluster))

    asyncio.run(main())
    assert ends == [True]


def test_a_thread_that_outlasts_close_leaves_its_lock_to_expire(
    node: Node, other: hedgerow.Cluster, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    began, closed = threading.Event(), threading.Event()
    monkeypatch.setattr("hedgerow._claims.claims.WORK_CLOSE_TIMEOUT", 0.1)

    def work() -> None:
        began.set()
        closed.wait(LONG)

    async def main() -> None:
        async with connect_async(node.url) as cluster:
            await cluster.while_locked("stuck-thread", lambda _: hedgerow.to_thread(work), lease=LONG)
            await eventually(began.is_set)
        closed.set()

    asyncio.run(main())
    assert "is left to expire" in caplog.text
    with raises("taken"), other.lock("stuck-thread", lease=LONG, timeout=0):
        pass


def test_to_thread_passes_on_results_and_errors_and_skips_work_that_was_canceled_in_the_queue() -> None:
    async def main() -> None:
        asyncio.get_running_loop().set_default_executor(ThreadPoolExecutor(1))
        assert await hedgerow.to_thread(int, "f", base=16) == 15
        with pytest.raises(RuntimeError, match="StopIteration"):
            await hedgerow.to_thread(next, iter(()))
        gate, skipped = threading.Event(), threading.Event()
        running, queued = (asyncio.create_task(hedgerow.to_thread(each)) for each in (gate.wait, skipped.set))
        await asyncio.sleep(0)
        queued.cancel()
        await asyncio.wait([queued])
        gate.set()
        await running
        await hedgerow.to_thread(int)
        assert not skipped.is_set()

    asyncio.run(main())


@pytest.mark.parametrize("kind", ["task", "job"])
def test_a_plain_function_that_blocks_the_loop_gets_a_warning_while_it_runs(
    node: Node, caplog: pytest.LogCaptureFixture, kind: str
) -> None:
    warned = threading.Event()

    def block(_: object) -> None:
        until(lambda: any(f"the {kind} of" in each and "hedgerow.to_thread" in each for each in caplog.messages))
        warned.set()

    async def main() -> None:
        async with connect_async(node.url) as cluster:
            if kind == "task":
                await cluster.while_locked("plain", block, lease=LONG)
            else:
                await cluster.schedule("plain", "0 0 1 1 *", block)
                await cluster.run_schedule("plain")
            await eventually(warned.is_set)

    asyncio.run(main())


def test_a_blocked_holder_names_the_block_as_the_cause_of_its_loss(
    node: Node, suspend: Callable[[float], None], caplog: pytest.LogCaptureFixture
) -> None:
    async def main() -> None:
        async with connect_async(node.url) as cluster, cluster.lock("suspended", lease=LONG):
            suspend(2 * LONG)

    with pytest.raises(hedgerow.ClaimLostError, match=BLOCKED):
        asyncio.run(main())
    assert f"lock 'suspended' is lost: not renewed in time, {BLOCKED}" in caplog.text


def test_a_call_that_times_out_in_a_blocked_process_does_not_blame_the_node(suspend: Callable[[float], None]) -> None:
    async def main(url: str) -> None:
        async with connect_async(url) as cluster:
            get = asyncio.create_task(cluster.get("k", timeout=1))
            await asyncio.sleep(0)
            suspend(LONG)
            with raises("timeout", BLOCKED):
                await get

    with socket.create_server(("127.0.0.1", 0)) as silent:
        asyncio.run(main(f"http://127.0.0.1:{silent.getsockname()[1]}"))


def test_a_blocked_owner_logs_its_lost_grants_and_attachment_and_blames_no_node(
    tmp_path: Path, suspend: Callable[[float], None], caplog: pytest.LogCaptureFixture
) -> None:
    async def main() -> None:
        async with hedgerow.attach_async(server.url, on_key=ignore, on_send=ignore, timeout=LONG) as node:
            await eventually(lambda: node.is_leader and all(map(node.owned, KEYS)))
            attachment = node._process.attachment
            assert attachment is not None
            end_attachment(server, attachment.node.attachment)
            suspend(100 * LONG)
            await eventually(lambda: node.is_leader and all(map(node.owned, KEYS)))

    with attach_node(tmp_path) as server:
        asyncio.run(main())
    assert {each.partition(f", {BLOCKED}")[0] for each in caplog.messages} == {
        "the leadership is lost: not renewed in time",
        "7 shards are lost: not renewed in time",
        "the process attaches again: the attachment has ended",
    }


def end_attachment(server: Node, attachment: str) -> None:
    """Does what the node does after a lease without a renewal."""
    body, headers = json.dumps({"attachment": attachment}).encode(), {"content-type": "application/json"}
    request = urllib.request.Request(f"{server.url}/hedgerow.v1.HedgerowService/Detach", body, headers)
    urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request).close()


def test_a_message_that_gets_no_thread_fails_and_names_the_limit(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    def on_key(data: bytes, owned: hedgerow.KeyMessage) -> bytes:
        return owned.node.send_to_owner("stock", data) if owned.key == "order" else data

    monkeypatch.setattr("hedgerow._attach.handler_call._MAX_WAIT_SHARE", 0.001)
    with (
        attach_node(tmp_path) as server,
        attach(server.url, on_key=on_key, max_handler_threads=1) as node,
        connect(server.url) as sender,
    ):
        until(lambda: all(map(node.owned, KEYS)))
        with raises("handler_failed", "on_key was not called.*raise max_handler_threads"):
            sender.send_to_owner("order", "x")
        assert sender.send_to_owner("stock", "x") == b"x"
    assert "messages fail, since all 1 threads" in caplog.text


def test_a_full_default_executor_delays_no_message(tmp_path: Path) -> None:
    async def main() -> None:
        loop = asyncio.get_running_loop()
        loop.set_default_executor(ThreadPoolExecutor(1))
        loop.run_in_executor(None, gate.wait)
        try:
            async with hedgerow.attach_async(f"http://localhost:{server.port}", on_send=ignore, timeout=LONG) as node:
                assert await node.send("x") == b""
        finally:
            gate.set()

    gate = threading.Event()
    with attach_node(tmp_path) as server:
        asyncio.run(main())
