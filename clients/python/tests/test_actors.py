"""Typed actors, with real nodes."""

import asyncio
import json
import threading
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from pathlib import Path

import nodes
import pytest
from attached import attach, attach_node
from nodes import BINARY, LONG, connect, connect_async, raises
from shop import Hold, OldTill, Sale, Show, Till

import hedgerow
from hedgerow.testing import Node, start_node


@pytest.fixture
def server(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Iterator[Node]:
    if nodes.SCOPE:
        prefixes = ("--state-prefix=shows/", "--state-prefix=tills/")
        with attach_node(tmp_path, *prefixes, lease=LONG // 2) as scoped, connect(scoped.url) as client:
            yield Node(scoped.url, client)
        return
    monkeypatch.setenv("HEDGEROW_BINARY", str(BINARY))
    with start_node(state_prefixes=["shows/", "tills/"], flags=["--lease", f"{LONG // 2}s"]) as node:
        yield node


@hedgerow.actor("shows/")
@dataclass
class OtherShow:
    """A sender whose declaration differs from the owner's."""

    holds: int = 0

    @hedgerow.method
    def reserve(self, step: hedgerow.Step, seat: int | str) -> int:
        return 0

    @hedgerow.method
    def undeclared(self, step: hedgerow.Step) -> None:
        pass


@hedgerow.actor("shows/")
@dataclass
class FailingShow:
    @hedgerow.method(name="Cancel")
    def cancel(self, step: hedgerow.Step) -> None:
        raise ZeroDivisionError


def test_the_log_names_the_method_that_has_failed(server: Node, caplog: pytest.LogCaptureFixture) -> None:
    with attach(server.address, actors=[FailingShow]) as node, raises("handler_failed"):
        node.actor(FailingShow, "1").call(FailingShow.cancel)
    assert "FailingShow.cancel of 'shows/1' failed" in caplog.messages


def test_a_sender_gets_results_refusals_and_the_errors_of_another_declaration(server: Node) -> None:
    with attach(server.address, actors=[Show]), connect(server.address) as cluster:
        show, other = cluster.actor(Show, "7"), cluster.actor(OtherShow, "7")
        assert (show.key, show.state()) == ("shows/7", Show())
        hold = show.call(Show.reserve, "A4", guest="bob")
        assert timedelta(minutes=50) < hold.until - datetime.now(UTC) <= timedelta(hours=1)
        with raises("rejected", "taken: A4"):
            show.call(Show.reserve, "A4")
        with raises("no_handler", "no method 'undeclared': call one of reserve, Put, pay, cancel"):
            other.call(OtherShow.undeclared)
        with raises("invalid_argument", "the argument 'seat' of Show.reserve is int, not str"):
            other.call(OtherShow.reserve, 4)
        with raises("rejected", "hedgerow.invalid_call"):
            cluster.send_to_owner(show.key, "reserve")
        assert show.state() == Show({"A4": Hold("bob", hold.until)})

        with raises("outcome_unknown", "the step of 'shows/7' was stored, but the result .* is dict, not int"):
            other.call(OtherShow.reserve, "B1")
        reply = cluster.send_to_owner(show.key, '{"method":"reserve","args":["C1"]}')
        assert (json.loads(reply)["guest"], list(show.state().holds)) == ("ann", ["A4", "B1", "C1"])
        with raises("handler_failed", "'holds' is dict, not int"):
            other.state()
        with raises("handler_failed", "'holds' is dict, not int"):
            next(other.watch())


def test_a_watch_sees_the_initial_state_each_change_an_alarm_at_its_time_and_a_deletion(server: Node) -> None:
    with attach(server.address, actors=[Show]) as node:
        show, stop = node.actor(Show, "7"), threading.Event()
        with show.watch(until=stop) as states:
            assert next(states) == Show()
            hold = show.call(Show.reserve, "A4", 0.3004)
            assert next(states) == Show({"A4": hold})
            released = next(states)
            assert released.holds == {}
            assert released.released_at is not None
            assert released.released_at >= hold.until
            with show.watch() as later:
                assert next(later) == released
            show.call(Show.cancel)
            assert next(states) == show.state() == Show()
            stop.set()
            assert list(states) == []


def test_where_a_watch_of_the_key_expires_a_watch_of_the_actor_goes_on_at_the_current_state(
    own_node: nodes.Node, tmp_path: Path
) -> None:
    def replace_store() -> None:
        own_node.kill()
        for file in tmp_path.glob("store.db*"):
            file.unlink()
        own_node.start()

    async def main() -> None:
        async with connect_async(own_node.url) as cluster:
            await cluster.put("tills/1", '{"revenue":1}')
            states, entries = cluster.actor(Till, "1").watch(), cluster.watch("tills/1", initial=True)
            assert ((await anext(states)).takings, (await anext(entries)).value) == (1, '{"revenue":1}')
            for watch in states, entries:  # a canceled read pauses a watch
                with pytest.raises(TimeoutError):
                    await asyncio.wait_for(anext(watch), 0.05)
            await asyncio.to_thread(replace_store)
            await cluster.put("tills/1", '{"revenue":3}')
            with raises("expired"):
                await anext(entries)
            assert (await anext(states)).takings == 3
            await cluster.put("tills/1", '{"revenue":4}')
            assert (await anext(states)).takings == 4

    asyncio.run(main())


def test_async_methods_migrate_a_state_which_older_code_then_cannot_get(server: Node) -> None:
    async def main(cluster: hedgerow.Cluster) -> None:
        async with hedgerow.attach_async(server.address, actors=[Till], token=nodes.FULL_TOKEN, timeout=LONG) as node:
            till = node.actor(Till, "1")
            assert await till.state() == Till(takings=500)
            assert await till.call(Till.add, Sale(amount=1)) == 501
            assert await asyncio.to_thread(lambda: cluster.actor(Till, "1").call(Till.add, sale=Sale(amount=1))) == 502

    with connect(server.address) as cluster:
        old = cluster.actor(OldTill, "1")
        with attach(server.address, actors=[OldTill]):
            assert old.call(OldTill.add, 500) == 500
        asyncio.run(main(cluster))
        with attach(server.address, actors=[OldTill]):
            with raises("no_handler", "has version 2, but its owner's handler has version 1"):
                old.call(OldTill.add, 1)
            for read in old.state, lambda: next(old.watch()):
                with raises("no_handler", "has version 2, but this process's actor has version 1"):
                    read()
        stored = {"__hedgerow_version": 2, "takings": 502, "last": {"amount": 1}}
        assert json.loads(cluster.history("tills/1")[0].value) == stored


def test_an_async_sender_calls_a_plain_method_that_calls_another_actor(server: Node) -> None:
    async def main() -> int:
        async with connect_async(server.address) as cluster:
            return await cluster.actor(Show, "7").call(Show.pay, "A4")

    tills = hedgerow.KeyState(dict, on_message=lambda _, data, __: str(json.loads(data)["args"][0]["amount"]))
    with attach(server.address, actors=[Show], key_states={"tills/": tills}):
        assert asyncio.run(main()) == 5


def test_the_timeout_of_a_handle_ends_its_call(server: Node) -> None:
    def hang(_: object, __: bytes, step: hedgerow.Step) -> None:
        step.lost.wait(LONG)

    with (
        attach(server.address, key_states={"tills/": hedgerow.KeyState(dict, on_message=hang)}) as node,
        raises("timeout"),
    ):
        node.actor(OldTill, "1", timeout=2).call(OldTill.add, 1)
