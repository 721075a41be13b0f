"""A test's fake time reaches no lease and no deadline of the client."""

import asyncio
import re
import socket
import threading
from collections.abc import Callable
from contextlib import AbstractContextManager
from pathlib import Path

import freezegun
import pytest
import time_machine
from nodes import LONG, Node, connect, raises, until
from recording_proxy import recording_proxy

import hedgerow

FakeTime = Callable[[str], AbstractContextManager[object]]

each_tool = pytest.mark.parametrize(
    "fake_time",
    [freezegun.freeze_time, lambda date: time_machine.travel(date, tick=False)],
    ids=["freezegun", "time-machine"],
)


@each_tool
def test_a_lock_is_renewed_during_and_after_fake_time(node: Node, fake_time: FakeTime) -> None:
    def await_renewal() -> None:
        count = len(proxy.requests)
        for _ in range(LONG * 20):  # `until` would read the fake clock
            if len(proxy.requests) > count + 1:
                return
            threading.Event().wait(0.05)
        pytest.fail("the lock was not renewed")

    with recording_proxy(node) as proxy, connect(proxy.url) as cluster, cluster.lock("faked", lease=12) as held:
        with fake_time("2040-01-01"):
            cluster.put("faked", "1", fence=held)
            await_renewal()
        await_renewal()
        cluster.put("faked", "2", fence=held)


@each_tool
def test_with_asyncio_a_call_times_out_in_fake_time(fake_time: FakeTime) -> None:
    async def main(url: str) -> None:
        async with hedgerow.connect_async(url) as cluster:
            with fake_time("2020-01-01"), raises("timeout"):
                await cluster.get("k", timeout=0.1)

    with socket.create_server(("127.0.0.1", 0)) as silent:
        asyncio.run(main(f"http://127.0.0.1:{silent.getsockname()[1]}"))


def test_a_jump_of_fake_time_ends_no_wait(node: Node) -> None:
    async def main() -> None:
        async def wait() -> None:
            async with cluster.lock("jump", lease=LONG, timeout=LONG):
                pass

        async with hedgerow.connect_async(proxy.url, timeout=LONG) as cluster:
            with connect(node.url) as other, other.lock("jump", lease=LONG):
                waiting = asyncio.create_task(wait())
                await asyncio.to_thread(until, lambda: proxy.requests)
                with freezegun.freeze_time("2040-01-01"):
                    await cluster.get("jump")
            await waiting

    with recording_proxy(node) as proxy:
        asyncio.run(main())


def test_only_one_module_uses_the_timers_of_the_event_loop() -> None:
    timer = re.compile(r"call_later|call_at|asyncio\.(sleep\((?!0\))|timeout|wait_for|wait\(.*timeout)")
    sources = Path(hedgerow.__file__).parent.rglob("*.py")
    assert [path.name for path in sources if timer.search(path.read_text())] == ["timers.py"]
