"""Programs that start while their node is away."""

import asyncio
import socket
import threading
from pathlib import Path
from unittest.mock import patch

import pytest
from attached import attach, attach_node, echo, eventually
from nodes import LONG, Node, connect, free_port, until
from streaming_proxy import streaming_proxy

import hedgerow

YEARLY = "0 0 1 1 *"


def test_a_program_that_starts_before_its_node_takes_up_all_its_work(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    server, ran, led, gap = attach_node(tmp_path), threading.Event(), threading.Event(), threading.Event()
    with attach(server.url, background=True, on_key=echo, on_gap=gap.set) as node:
        node.schedule("early", YEARLY, lambda _: ran.set())
        node.schedule("wrong", "61 * * * *", print)
        node.while_leader(lambda _: led.set())
        flags = node.mirror("flags/", background=True)
        assert (node.is_leader, node.leader, node.owned("k"), node.members(), node.name) == (False, None, None, [], "")
        assert (flags.synced, dict(flags)) == (False, {})
        until(lambda: "cannot connect" in str(flags.error))
        assert "schedule 'early' cannot run" in caplog.text
        with server:
            node.put("flags/a", "on")
            until(lambda: flags.synced and "flags/a" in flags and led.is_set() and gap.is_set() and node.owned("k"))
            assert (node.send_to_owner("k", "x"), node.address) == (b"x", server.address)
            until(lambda: node.schedules())
            node.run_schedule("early")
            until(ran.is_set)
            until(lambda: any("'wrong'" in each and "(invalid_argument)" in each for each in caplog.messages))
            node.close()


def test_at_a_silent_node_only_the_first_schedule_waits() -> None:
    async def main(url: str) -> None:
        async with hedgerow.connect_async(url, timeout=1) as cluster:
            await cluster.schedule("first", YEARLY, print)
            cluster._calls.timeout = 1000 * LONG  # a second wait would outlast the test
            await cluster.schedule("second", YEARLY, print)

    with socket.create_server(("127.0.0.1", 0)) as silent:
        asyncio.run(main(f"http://127.0.0.1:{silent.getsockname()[1]}"))


def test_a_schedule_is_declared_at_the_next_address_before_it_returns(node: Node) -> None:
    with connect([f"http://127.0.0.1:{free_port()}", node.url]) as cluster:
        cluster.schedule("second-address", YEARLY, print)
        assert "second-address" in [each.name for each in cluster.schedules()]


def test_in_the_background_a_refusal_is_logged_and_tried_again(node: Node, caplog: pytest.LogCaptureFixture) -> None:
    async def main() -> None:
        async with hedgerow.attach_async(proxy.url, background=True, timeout=LONG) as process:
            mirror = await process.mirror("refused/", background=True)
            await eventually(lambda: mirror.error is not None and mirror.error.code == "forbidden")
            await eventually(lambda: "has no copy yet" in caplog.text and "--attach" in caplog.text)
            proxy.refused.clear()
            await eventually(lambda: mirror.synced and len(proxy.bodies_of("Attach")) > 1)

    with streaming_proxy(node) as proxy:
        proxy.refused.update(WatchFeed=403, WatchPrefix=403)
        asyncio.run(main())


def test_watches_beyond_a_limit_share_one_warning_and_go_on_trying(
    node: Node, caplog: pytest.LogCaptureFixture
) -> None:
    with streaming_proxy(node) as proxy, connect(proxy.url) as cluster:
        with patch.dict(proxy.failures, WatchFeed=("overloaded", "too many streams: raise --max-streams")):
            mirror = cluster.mirror("limited/", background=True)
            cluster.mirror("also-limited/", background=True)
            until(lambda: len(proxy.bodies_of("WatchFeed")) > 6)
            assert mirror.error is not None
            assert mirror.error.code == "overloaded"
        until(lambda: mirror.synced)
    assert sum("--max-streams" in each for each in caplog.messages) == 1


def test_in_the_background_a_task_that_the_node_cannot_run_is_logged_once(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    with Node(tmp_path, "--attach") as server, hedgerow.attach(server.url, background=True, timeout=LONG) as process:
        until(lambda: process.address)
        process.while_owner("k", lambda _: None)
        assert process.owned("k") is None
    assert sum("--shards" in each for each in caplog.messages) == 1
