"""No kind of handler stops another, and an alarm pays only for its own handler. With real nodes."""

import asyncio
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import pytest
from attached import attach, echo, eventually
from nodes import BINARY, LONG, until

import hedgerow
from hedgerow.testing import Node, start_node

State = dict[str, int]


@pytest.fixture
def server(monkeypatch: pytest.MonkeyPatch) -> Iterator[Node]:
    monkeypatch.setenv("HEDGEROW_BINARY", str(BINARY))
    with start_node(state_prefixes=["a/", "b/"], flags=["--lease", f"{LONG // 2}s"]) as node:
        yield node


def set_alarm(state: State, data: bytes, step: hedgerow.Step) -> None:
    if data:
        step.set_alarm(0)


@pytest.mark.parametrize("threads", [2, 8])
def test_handlers_of_keys_use_all_threads_and_each_gets_its_broadcast_handled(server: Node, threads: int) -> None:
    all_run = threading.Barrier(threads)

    def on_key(data: bytes, owned: hedgerow.KeyMessage) -> bytes | None:
        all_run.wait(LONG)
        return owned.node.broadcast(data, timeout=LONG / 4)[0].data

    with (
        attach(server.address, on_key=on_key, on_broadcast=echo, max_handler_threads=threads) as node,
        ThreadPoolExecutor(threads) as senders,
    ):
        assert list(senders.map(lambda key: node.send_to_owner(str(key), "x"), range(threads))) == [b"x"] * threads


def test_with_one_thread_handlers_of_different_kinds_never_overlap(server: Node) -> None:
    broadcasts: list[bytes] = []

    def on_key(data: bytes, owned: hedgerow.KeyMessage) -> str:
        owned.node.broadcast(data, timeout=0.5)
        return str(len(broadcasts))

    with attach(
        server.address, on_key=on_key, on_broadcast=lambda data, _: broadcasts.append(data), max_handler_threads=1
    ) as node:
        assert node.send_to_owner("a", "x") == b"0"


def test_blocked_alarms_stop_no_message_or_other_prefix_and_cost_a_waiting_alarm_no_attempt(
    server: Node, caplog: pytest.LogCaptureFixture
) -> None:
    gate, attempts = threading.Event(), dict[str, int]()

    def on_alarm(state: State, step: hedgerow.Step) -> None:
        attempts.setdefault(step.key, step.attempt)
        if step.key.startswith("a/blocked"):
            gate.wait(LONG)

    keys = hedgerow.KeyState(State, on_message=set_alarm, on_alarm=on_alarm, alarm_timeout=10)
    with attach(server.address, key_states={"a/": keys, "b/": keys}, max_handler_threads=2) as node:
        try:
            for key in "a/blocked-1", "a/blocked-2":
                node.send_to_owner(key, "set")
            until(lambda: len(attempts) == 2)
            for key in "a/waiting", "b/other":
                node.send_to_owner(key, "set", timeout=LONG / 4)
            until(lambda: "b/other" in attempts and "alarms are postponed, since all 2 threads" in caplog.text)
            assert "a/waiting" not in attempts
        finally:
            gate.set()
        until(lambda: "a/waiting" in attempts)
    assert attempts["a/waiting"] == 1


def test_a_burst_of_quick_alarms_shares_one_thread_without_a_postponement(
    server: Node, caplog: pytest.LogCaptureFixture
) -> None:
    rung: list[str] = []
    keys = hedgerow.KeyState(
        State, on_message=set_alarm, on_alarm=lambda _, step: rung.append(step.key), alarm_timeout=10 * LONG
    )
    with attach(server.address, key_states={"a/": keys}, max_handler_threads=1) as node, ThreadPoolExecutor(20) as pool:
        list(pool.map(lambda number: node.send_to_owner(f"a/{number}", "set"), range(100)))
        until(lambda: len(rung) == 100)
    assert "postponed" not in caplog.text


def test_with_asyncio_the_loop_runs_between_handlers_that_block_it(server: Node) -> None:
    events: list[str] = []

    async def on_key(data: bytes, _: object) -> None:
        events.append("handler")
        time.sleep(0.03)  # noqa: ASYNC251
        asyncio.get_running_loop().call_later(0.001, events.append, "timer")

    async def main() -> None:
        async with hedgerow.attach_async(server.address, on_key=on_key, timeout=LONG) as node:
            await asyncio.gather(*(node.send_to_owner(str(key), "") for key in range(20)))
            await eventually(lambda: len(events) == 40)

    asyncio.run(main())
    assert events == ["handler", "timer"] * 20
