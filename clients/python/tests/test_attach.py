"""The attached client for threads, with real nodes."""

import logging
import random
import sys
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from attached import KEYS, SHARDS, attach, attach_node, echo, until_owned
from nodes import LONG, Node, connect, free_port, raises, until

import hedgerow
from hedgerow._attach import result_sender
from hedgerow._attach.shards import shard_of, xxh64
from hedgerow._gen.hedgerow.v1 import hedgerow_pb as pb
from hedgerow._transport.service import Service


@pytest.fixture
def server(tmp_path: Path) -> Iterator[Node]:
    with attach_node(tmp_path) as node:
        yield node


def work_threads() -> int:
    return sum(thread.name == "hedgerow-work" for thread in threading.enumerate())


def test_handlers_get_their_context_and_can_use_the_node(server: Node) -> None:
    def on_key(data: bytes, owned: hedgerow.KeyMessage) -> str:
        assert (owned.node, owned.attempt, owned.sender, owned.lost.is_set()) == (node, 1, server.address, False)
        assert 0 < owned.timeout <= LONG
        return owned.node.put(owned.key, data.decode(), fence=owned).id

    def on_send(data: bytes, message: hedgerow.LeaderMessage) -> str:
        assert isinstance(message, hedgerow.Message)
        assert isinstance(message, hedgerow.Term)
        message.node.put("by-leader", data.decode(), fence=message)
        with raises("fenced"):
            message.node.put("by-leader", "stale", fence=replace(message, token=str(int(message.token) - 1)))
        return f"{data.decode()} {message.node.is_leader}"

    with attach(server.url, on_key=on_key, on_send=on_send, on_broadcast=lambda *_: None) as node:
        written = node.send_to_owner("k", "text").decode()
        assert [(entry.id, entry.value) for entry in node.history("k")] == [(written, "text")]
        assert node.owned("k") == until_owned(node, "k")
        assert node.send("leads") == b"leads True"
        assert node.broadcast("x") == [hedgerow.Reply(server.address, b"", None)]
        assert node.leader == node.address == server.address
        assert node.members() == node.lookup("k") == [node.owner_of("k")] == node.list_members()
        with raises("not_enough_nodes"):
            node.lookup("k", 2)


def test_a_key_has_the_shard_that_the_node_computes(tmp_path: Path) -> None:
    assert [xxh64(b""), xxh64(b"abc")] == [0xEF46DB3751D8E999, 0x44BC2CF5AD770999]
    draw = random.Random(1)
    keys = ["".join(draw.choices(letters, k=size)) for letters in ("abcxyz019/-", "aä€𝄞") for size in range(1, 200)]
    with Node(tmp_path, "--shards", "251") as server, connect(server.url) as cluster:
        for key in [*keys, "x" * 4096]:
            owner = cluster._loop.run(cluster._async._calls.call(Service.owner, pb.OwnerRequest(key=key), "read"))
            assert shard_of(key, 251) == owner.shard, key


def test_a_standby_process_takes_over_with_new_tokens_and_the_former_is_fenced(server: Node) -> None:
    terms: list[hedgerow.Term] = []
    changes: list[hedgerow.OwnedChange] = []
    with attach(server.url) as first, attach(server.url, on_broadcast=echo) as second:
        first.while_leader(terms.append)
        first.observe_owned(changes.append)
        old = until_owned(first, "k")
        until(lambda: terms)
        second.while_leader(terms.append)
        second.while_owner("k", lambda owned: second.put("k", "second", fence=owned))
        first.put("k", "first", fence=old)
        first.put("leader", "first", fence=terms[0])
        assert (first.is_leader, second.is_leader, second.owned("k")) == (True, False, None)
        first.close()
        assert (old.lost.is_set(), terms[0].lost.is_set(), first.is_leader) == (True, True, False)
        assert [sum("k" in each.gained for each in changes), sum("k" in each.lost for each in changes)] == [1, 1]
        until(lambda: len(terms) == 2 and len(second.history("k")) == 2)
        assert int(terms[1].token) > int(terms[0].token)
        assert int(until_owned(second, "k").token) > int(old.token)
        for fence in (old, terms[0]):
            with raises("fenced"):
                second.put("k", "late", fence=fence)


def test_a_task_runs_again_after_an_error_and_its_stop_ends_the_role(server: Node) -> None:
    runs: list[hedgerow.Term] = []

    def task(term: hedgerow.Term) -> None:
        runs.append(term)
        if len(runs) == 1:
            raise OSError("disk full")

    with attach(server.url) as first, attach(server.url) as second:
        background = first.while_leader(task)
        until(lambda: len(runs) == 2)
        assert (runs[0].token, first.is_leader) == (runs[1].token, True)
        second.while_leader(lambda _: None)
        background.stop()
        until(lambda: second.is_leader)
        assert (runs[1].lost.is_set(), first.is_leader, len(runs)) == (True, False, 2)


def test_keys_move_to_a_second_node_only_after_their_work_has_ended(tmp_path: Path) -> None:
    running: set[str] = set()
    overlaps: list[str] = []
    sizes: list[int] = []

    def task(owned: hedgerow.Owned) -> None:
        if owned.key in running:
            overlaps.append(owned.key)
        running.add(owned.key)
        owned.lost.wait()
        time.sleep(0.2)
        running.discard(owned.key)

    maglev = ("--placement", "maglev")  # rendezvous may give all seven shards to one node
    with attach_node(tmp_path, *maglev) as server, attach(server.url) as first:
        first.observe(lambda members: sizes.append(len(members)), participants_only=True)
        for key in KEYS:
            first.while_owner(key, task)
        until(lambda: len(running) == len(KEYS))
        with attach_node(tmp_path, *maglev) as other, attach(other.url) as second:
            for key in KEYS:
                second.while_owner(key, task)
            until(lambda: any(map(second.owned, KEYS)) and len(running) == len(KEYS))
            assert not any(second.owned(key) and first.owned(key) for key in KEYS)
            until(lambda: sizes[-1:] == [2])  # a busy machine may make a member leave and return
        assert overlaps == []


def test_a_thousand_tasks_run_at_once_and_their_threads_end_with_the_client(server: Node) -> None:
    running: set[str] = set()

    def task(owned: hedgerow.Owned) -> None:
        running.add(owned.key)
        owned.lost.wait()
        running.remove(owned.key)

    with attach(server.url, on_key=echo) as node:
        for number in range(1000):
            node.while_owner(str(number), task)
        until(lambda: len(running) == 1000)
        assert node.send_to_owner("k", "still served") == b"still served"
    assert running == set()
    until(lambda: work_threads() == 0)


def test_a_slow_handler_delays_only_its_key_and_the_threads_are_limited(server: Node) -> None:
    gate = threading.Event()
    began: list[str] = []

    def on_key(data: bytes, owned: hedgerow.Owned) -> bytes:
        began.append(owned.key)
        if data == b"slow":
            gate.wait(LONG)
        return data

    with attach(server.url, on_key=on_key, max_handler_threads=3) as node, ThreadPoolExecutor(8) as senders:
        replies = [senders.submit(node.send_to_owner, "a", "slow") for _ in range(3)]
        until(lambda: began)
        assert node.send_to_owner("b", "quick") == b"quick"
        assert began == ["a", "b"]
        replies += [senders.submit(node.send_to_owner, key, "slow") for key in "cdef"]
        until(lambda: len(began) == 4)
        time.sleep(0.3)
        assert len(began) == 4
        gate.set()
        assert [reply.result() for reply in replies] == [b"slow"] * 7


def test_the_senders_timeout_sets_lost_and_a_message_that_waited_for_it_is_not_handled(server: Node) -> None:
    gate = threading.Event()
    seen: list[tuple[bytes, threading.Event]] = []

    def on_key(data: bytes, owned: hedgerow.Owned) -> None:
        seen.append((data, owned.lost))
        if data == b"slow":
            gate.wait(LONG)

    with attach(server.url, on_key=on_key) as node:
        node.send_to_owner("k", "first")
        for data, timeout in ("slow", 10), ("too late", 2):
            with pytest.raises(hedgerow.HedgerowError):
                node.send_to_owner("k", data, timeout=timeout)
        assert seen[1][1].wait(LONG)
        time.sleep(0.5)  # the timeout of a delivery counts from its arrival
        gate.set()
        node.send_to_owner("k", "last")
        assert [(data, lost.is_set()) for data, lost in seen] == [(b"first", False), (b"slow", True), (b"last", False)]


def test_a_handler_that_sends_to_its_own_key_learns_of_the_cycle(server: Node) -> None:
    def on_key(data: bytes, owned: hedgerow.KeyMessage) -> bytes:
        key, rest = data[:1].decode(), data[1:]
        return owned.node.send_to_owner(key, rest, timeout=5 if key == "a" else LONG) if key else b"end"

    with attach(server.url, on_key=on_key) as node:
        assert node.send_to_owner("a", "bc") == b"end"
        with raises("handler_failed", "wait in a cycle"):
            node.send_to_owner("a", "ba")


def test_handlers_of_a_gained_key_wait_for_the_observer(server: Node) -> None:
    events: list[str] = []

    def observer(change: hedgerow.OwnedChange) -> None:
        if "k" in change.gained:
            time.sleep(0.3)
            events.append("observer")

    with (
        attach(server.url, on_key=echo) as first,
        pytest.MonkeyPatch.context() as patches,
    ):
        patches.setattr("hedgerow._attach.owned_notifier.WORK_STOP_TIMEOUT", LONG)
        until_owned(first, "k")
        with attach(server.url, on_key=lambda *_: events.append("handler")) as second:
            second.observe_owned(observer)
            first.close()
            second.send_to_owner("k", "x")
    assert events == ["observer", "handler"]


def test_only_observers_with_initial_begin_with_the_present_state(server: Node) -> None:
    changes, members, later = list[hedgerow.OwnedChange](), list[list[hedgerow.Member]](), list[object]()
    with attach(server.url, on_key=echo) as node:
        until(lambda: all(map(node.owned, KEYS)) and node.members()[0].state == "participant")
        node.observe_owned(later.append)
        node.observe(later.append)
        node.observe_owned(changes.append, initial=True)
        node.observe(members.append, participants_only=True, initial=True)
        until(lambda: changes and members)
        assert all(key in changes[0].gained for key in KEYS)
        assert not changes[0].lost
        assert (members, later) == ([node.members()], [])


def test_errors_and_bad_replies_reach_the_sender_in_one_line(tmp_path: Path) -> None:
    async def coroutine() -> None: ...

    def on_send(data: bytes, _: object) -> Any:
        replies: Any = {b"dict": dict, b"large": lambda: b"x" * 70_000, b"coroutine": coroutine, b"exit": sys.exit}
        return replies[data]()

    with attach_node(tmp_path, "--max-message", "65536") as server, attach(server.url, on_send=on_send) as node:
        for data, message in [
            ("dict", "on_send has a bad reply: it is dict: return bytes, str or None"),
            ("large", "70000 bytes: return at most 65536"),
            ("coroutine", "attach_async"),
            ("exit", "SystemExit"),
            ("unknown", "KeyError: b'unknown'"),
        ]:
            with raises("handler_failed", message) as caught:
                node.send(data)
            assert "\n" not in caught.value.message


def test_a_failure_says_whether_its_handler_has_exited(server: Node, monkeypatch: pytest.MonkeyPatch) -> None:
    results: list[pb.DeliveryResult] = []
    result_of = result_sender._result_of

    def record(number: int, outcome: result_sender.Outcome) -> pb.DeliveryResult:
        results.append(result_of(number, outcome))
        return results[-1]

    monkeypatch.setattr(result_sender, "_result_of", record)
    with attach(server.url, on_key=lambda data, _: sys.exit() if data == b"exit" else str(int(data))) as node:
        for data, has_exited in [("exit", True), ("no number", False)]:
            with raises("handler_failed"):
                node.send_to_owner("k", data)
            assert (results[-1].has_field("has_exited"), results[-1].has_exited) == (True, has_exited)


def test_close_in_a_handler_lets_it_reply(server: Node) -> None:
    def on_key(_: bytes, owned: hedgerow.KeyMessage) -> str:
        owned.node.close()
        owned.lost.wait(LONG)
        return "bye"

    with attach(server.url, on_key=on_key) as node, connect(server.url) as sender:
        assert sender.send_to_owner("k", "x") == b"bye"
        node.wait_closed()
        with raises("stopped"):
            node.while_leader(print)


def test_reading_a_grant_without_its_role_warns_once(server: Node, caplog: pytest.LogCaptureFixture) -> None:
    with caplog.at_level(logging.WARNING, "hedgerow"), attach(server.url) as node:
        assert [node.is_leader, node.is_leader, node.owned("k"), node.owned("k")] == [False, False, None, None]
    assert [message.split()[0] for message in caplog.messages] == ["is_leader", "owned"]


def test_wrong_arguments_raise_before_anything_is_sent() -> None:
    async def async_handler(data: bytes, _: object) -> None: ...

    def generator(data: bytes, _: object) -> Iterator[bytes]:
        yield data

    url: Any = f"http://127.0.0.1:{free_port()}"
    calls: list[tuple[Any, Any, dict[str, Any], str]] = [
        (hedgerow.attach, [url, url], {}, "several addresses: pass only the URL of the node beside"),
        (hedgerow.attach, [url, url], {"on_key": echo}, "several addresses: pass only the URL"),
        (hedgerow.attach, [], {}, "address is empty"),
        (hedgerow.attach_async, f"{url},{url}", {}, "is not an? (HTTP )?URL"),
        (hedgerow.attach, url, {"on_key": async_handler}, "on_key is an async function.*attach_async"),
        (hedgerow.attach, url, {"on_send": generator}, "on_send is a generator"),
        (hedgerow.attach, url, {"on_gap": 3}, "on_gap is int"),
        (hedgerow.attach, url, {"max_handler_threads": 0}, "max_handler_threads is 0"),
        (hedgerow.attach_async, url, {"on_broadcast": echo}, "on_broadcast is a plain function.*async def"),
    ]
    for function, address, options, message in calls:
        with pytest.raises((TypeError, ValueError), match=message):
            function(address, **options)


def test_a_node_that_lacks_a_flag_is_refused_with_the_flags_name(node: Node, tmp_path: Path) -> None:
    with raises("not_supported", "--attach"):
        attach(node.url)
    with Node(tmp_path, "--attach") as server:
        with raises("not_supported", "on_key needs shards.*--shards"):
            attach(server.url, on_key=echo)
        with attach(server.url) as attached:
            for call in (attached.observe_owned, lambda task: attached.while_owner("k", task)):
                with raises("not_supported", "--shards"):
                    call(print)


def test_without_a_store_broadcasts_and_the_sharder_work_and_nothing_leads(tmp_path: Path) -> None:
    with (
        Node(tmp_path, "--attach", "--store", "none", "--tls", "none") as server,
        attach(server.url, on_broadcast=echo) as node,
    ):
        assert [reply.data for reply in node.broadcast("x")] == [b"x"]
        assert (node.lookup("k"), node.leader) == (node.members(), None)
        with raises("not_supported", "while_leader needs a leader.*--store"):
            node.while_leader(print)


def test_the_keys_of_the_tests_cover_all_shards() -> None:
    assert len({shard_of(key, SHARDS) for key in KEYS}) == SHARDS


def test_a_write_with_the_none_of_an_unowned_key_as_its_fence_is_refused(server: Node) -> None:
    with attach(server.url) as node:
        node.put("k", "1")
        writes: list[Any] = [
            lambda: node.put("k", "2", fence=node.owned("k")),
            lambda: node.update("k", lambda _: "2", fence=None),
            lambda: node.transaction(put={"k": "2"}, fence=None),
            lambda: node.delete("k", fence=None),
            lambda: node.delete_prefix("k/", fence=None),
        ]
        for write in writes:
            with pytest.raises(TypeError, match="fence is None"):
                write()
        assert node.update("k", lambda value: f"{value}!").value == "1!"
