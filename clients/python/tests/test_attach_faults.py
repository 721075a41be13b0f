"""An attached process whose node restarts, or whose calls are delayed, refused or sent to another node."""

import logging
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from attached import KEYS, attach, attach_node, echo, until_owned
from nodes import LONG, Node, connect, free_port, raises, until
from streaming_proxy import StreamingProxy, streaming_proxy

import hedgerow
from hedgerow._gen.hedgerow.v1 import hedgerow_pb as pb


@pytest.fixture
def server(tmp_path: Path) -> Iterator[Node]:
    with attach_node(tmp_path) as node:
        yield node


@pytest.fixture
def proxy(server: Node) -> Iterator[StreamingProxy]:
    with streaming_proxy(server) as proxy:
        yield proxy


def test_attach_waits_for_a_starting_node_until_its_timeout(tmp_path: Path) -> None:
    with raises("unavailable", "cannot connect"):
        attach(f"http://127.0.0.1:{free_port()}", attach_timeout=5)
    server = attach_node(tmp_path)
    with ThreadPoolExecutor(1) as pool:
        attaching = pool.submit(attach, server.url, on_broadcast=echo)
        with server, attaching.result() as node:
            assert [reply.data for reply in node.broadcast("x")] == [b"x"]


def test_after_a_restart_of_the_node_a_key_keeps_its_turn(server: Node, caplog: pytest.LogCaptureFixture) -> None:
    gate, events, gaps = threading.Event(), list[bytes](), list[None]()

    def on_key(data: bytes, _: object) -> None:
        events.append(data)
        gate.wait(LONG)
        events.append(b"end")

    with (
        caplog.at_level(logging.WARNING, "hedgerow"),
        attach(server.url, on_key=on_key, on_gap=lambda: gaps.append(None)) as node,
        ThreadPoolExecutor(2) as senders,
    ):
        first = senders.submit(node.send_to_owner, "k", "first")
        until(lambda: events)
        old = until_owned(node, "k")
        assert gaps == []
        server.kill()
        assert isinstance(first.exception(), hedgerow.HedgerowError)
        until(lambda: gaps)
        server.start()
        assert old.lost.wait(LONG)
        assert int(until_owned(node, "k").token) > int(old.token)
        until(lambda: len(gaps) > 1)
        with pytest.raises(hedgerow.HedgerowError):
            node.send_to_owner("k", "abandoned in the queue", timeout=1)
        second = senders.submit(node.send_to_owner, "k", "second")
        time.sleep(1)
        gate.set()
        second.result()
    assert events == [b"first", b"end", b"second", b"end"]
    messages = [each for each in caplog.messages if "not renewed in time" not in each]  # after a slow restart
    assert [("waits for its node" in each, "claim_lost" in each) for each in messages][:2] == [
        (True, False),
        (False, True),
    ]


def test_without_renewals_a_process_loses_its_keys_before_another_gains_them(proxy: StreamingProxy) -> None:
    was_lost: list[bool] = []
    with attach(proxy.url, on_key=echo) as first, attach(proxy.node.url) as second:
        old = until_owned(first, "k")
        second.while_owner("k", lambda _: was_lost.append(old.lost.is_set()))
        proxy.refused["RenewAttachment"] = 503
        until(lambda: was_lost)
        assert was_lost[0]


def test_a_stalled_stream_is_replaced_and_costs_no_grant_and_no_message(proxy: StreamingProxy) -> None:
    handled, gap = list[bytes](), threading.Event()
    with (
        attach(proxy.url, on_key=lambda data, _: handled.append(data), on_gap=gap.set) as node,
        ThreadPoolExecutor(1) as senders,
    ):
        node.send_to_owner("k", "before")
        proxy.held.add("WatchAttachment")
        reply = senders.submit(node.send_to_owner, "k", "during")
        assert gap.wait(LONG)
        proxy.held.clear()
        reply.result()
        assert handled == [b"before", b"during"]
        streams = [pb.WatchAttachmentRequest.from_binary(body[5:]) for body in proxy.bodies_of("WatchAttachment")]
        assert [(stream.sequence, stream.received) for stream in streams[:2]] == [(1, 0), (2, 1)]
        assert len(proxy.bodies_of("Attach")) == 1


def test_results_share_at_most_two_requests_which_are_repeated(proxy: StreamingProxy) -> None:
    handled: list[bytes] = []
    with attach(proxy.url, on_key=lambda data, _: handled.append(data)) as node, ThreadPoolExecutor(20) as senders:
        proxy.refused["FinishDeliveries"] = 502
        replies = [senders.submit(node.send_to_owner, str(number), "x") for number in range(20)]
        until(lambda: len(handled) == 20 and len(proxy.bodies_of("FinishDeliveries")) > 4)
        assert len(set(proxy.bodies_of("FinishDeliveries"))) <= 2
        proxy.refused.clear()
        assert [reply.result() for reply in replies] == [b""] * len(handled)
        assert len(set(proxy.bodies_of("FinishDeliveries"))) <= 3


def test_a_reply_that_a_proxy_refuses_fails_only_its_message(proxy: StreamingProxy) -> None:
    proxy.max_body = 10_000
    with attach(proxy.url, on_send=lambda data, _: b"x" * int(data)) as node:
        with raises("handler_failed", "raise the proxy's limit"):
            node.send("20000")
        assert node.send("2") == b"xx"


def test_at_another_node_the_process_loses_all_and_attaches_there(
    proxy: StreamingProxy, tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    with attach_node(tmp_path) as other, attach(proxy.url, on_key=echo) as node:
        old = until_owned(node, "k")
        proxy.node = other
        until(lambda: node.address == other.address)
        assert old.lost.is_set()
        until(lambda: all(map(node.owned, KEYS)))
        assert node.send_to_owner("k", "x") == b"x"
    assert any("(wrong_node)" in message for message in caplog.messages)


def test_close_confirms_the_grants_sends_the_last_reply_and_detaches(proxy: StreamingProxy) -> None:
    began = threading.Event()

    def on_key(_: bytes, owned: hedgerow.KeyMessage) -> str:
        began.set()
        owned.lost.wait(LONG)
        until(
            lambda: pb.RenewAttachmentRequest.from_binary(proxy.bodies_of("RenewAttachment")[-1]).in_use == pb.Grants()
        )
        return owned.node.put("last", "word").id

    with attach(proxy.url, on_key=on_key) as node, connect(proxy.node.url) as sender, ThreadPoolExecutor(1) as senders:
        reply = senders.submit(sender.send_to_owner, "k", "x")
        assert began.wait(LONG)
        node.close()
        assert reply.result().decode() == sender.history("last")[0].id
    calls = [request for request in proxy.requests if request.method != "RenewAttachment"]
    assert [request.method for request in calls[-3:]] == ["Put", "FinishDeliveries", "Detach"]
    attachment = pb.DetachRequest.from_binary(calls[-1].body).attachment
    assert {request.headers.get("hedgerow-attachment") for request in calls[1:]} == {attachment}


def test_the_stream_and_the_results_carry_the_token(tmp_path: Path) -> None:
    token, tokens = "w" * 32, tmp_path / "tokens"
    tokens.write_text(f"rw {token}\n")
    with (
        attach_node(tmp_path, "--client-token-file", str(tokens)) as server,
        attach(server.url, on_send=echo, token=token) as node,
    ):
        assert [node.send("a"), node.send("b" * 1_000_000)] == [b"a", b"b" * 1_000_000]
