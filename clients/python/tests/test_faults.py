"""Nodes that die or hang, and proxies that lose responses."""

import asyncio
import contextlib
import http.server
import itertools
import socket
import socketserver
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from unittest.mock import patch

import pytest
from nodes import LEASE, LONG, PERMIT_LEASE_FLAGS, Node, connect, raises, until

import hedgerow
from hedgerow._transport.calls import Calls


@contextlib.contextmanager
def proxy(node: Node, passes: Callable[[], bool]) -> Iterator[str]:
    """Forwards each request. Breaks the connection at a response for which `passes` returns false."""

    def copy(source: socket.socket, target: socket.socket, passes: Callable[[], bool]) -> None:
        with contextlib.suppress(OSError):
            while (data := source.recv(65536)) and passes():
                target.sendall(data)
        with contextlib.suppress(OSError):
            target.shutdown(socket.SHUT_RDWR)

    class Handler(socketserver.BaseRequestHandler):
        def handle(self) -> None:
            with socket.create_connection(("127.0.0.1", node.port)) as upstream:
                threading.Thread(target=copy, args=(self.request, upstream, lambda: True), daemon=True).start()
                copy(upstream, self.request, passes)

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever).start()
        try:
            yield f"http://127.0.0.1:{server.server_address[1]}"
        finally:
            server.shutdown()


@contextlib.contextmanager
def other_server(status: int, content_type: str, body: bytes) -> Iterator[tuple[str, list[str]]]:
    """Gives each request the same response. Yields its URL, and the paths of the requests."""
    paths: list[str] = []

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            self.rfile.read(int(self.headers.get("content-length", 0)))
            paths.append(self.path)
            self.send_response(status)
            self.send_header("content-type", content_type)
            self.send_header("content-length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

    with http.server.HTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}", paths
        finally:
            server.shutdown()


def test_an_empty_response_is_no_commit() -> None:
    with (
        other_server(200, "application/proto", b"") as (url, _),
        connect(url) as cluster,
        raises("outcome_unknown", "no node sent it"),
    ):
        cluster.put("k", "v")


def test_after_a_lost_response_a_put_is_written_once_and_a_message_is_not_repeated(node: Node) -> None:
    losses: list[bool] = []
    with proxy(node, lambda: losses.pop() if losses else True) as url, connect(url) as cluster:
        cluster.delete("once/other")  # reads the log's time
        losses += [False, False]  # on the caller's thread, then on the client's
        cluster.put("once", "1", if_version="")
        assert (losses, len(cluster.history("once"))) == ([], 1)
        losses.append(False)
        with raises("outcome_unknown"):
            cluster.send("once")
        losses.append(False)
        with raises("outcome_unknown"):
            cluster.put("once", "2", no_append=True)


def test_each_write_passes_on_direct_write(node: Node) -> None:
    spy = patch.object(Calls, "call_blocking", autospec=True, side_effect=Calls.call_blocking)
    with connect(node.url) as cluster, spy as call:
        cluster.put("direct", "1", direct_write=True)
        cluster.put("direct", "2", ttl=600, direct_write=True)
        cluster.transaction(put={"direct": "3"}, direct_write=True)
        for purge in False, True:
            cluster.delete("direct", purge=purge, direct_write=True)
            cluster.delete_prefix("direct/", purge=purge, direct_write=True)
        assert [each.args[2].direct_write for each in call.call_args_list] == [True] * 7


def test_each_async_write_passes_on_direct_write(node: Node) -> None:
    async def main() -> None:
        async with hedgerow.connect_async(node.url, timeout=LONG) as cluster:
            await cluster.put("direct-async", "1", direct_write=True)
            await cluster.transaction(put={"direct-async": "2"}, direct_write=True)
            await cluster.delete("direct-async", direct_write=True)
            await cluster.delete_prefix("direct-async", partial=True, direct_write=True)

    with patch.object(Calls, "call", autospec=True, side_effect=Calls.call) as call:
        asyncio.run(main())
    assert [each.args[2].direct_write for each in call.call_args_list] == [True] * 4


def test_after_a_lost_grant_the_retry_of_a_try_gets_that_grant(node: Node) -> None:
    losses: list[bool] = []
    with proxy(node, lambda: losses.pop() if losses else True) as url, connect(url) as cluster:
        losses.append(False)
        with cluster.lock("lost-grant", lease=LONG, timeout=0):
            assert losses == []
        losses.append(False)
        with cluster.semaphore("lost-grant", 1, timeout=0):
            assert losses == []
        losses.append(False)
        cluster.put("lost-grant", "x", ephemeral=True)
        assert losses == []


@pytest.mark.parametrize("fault", [Node.kill, Node.pause])
def test_claims_and_watches_outlast_the_called_node(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, fault: Callable[[Node], None]
) -> None:
    def read(versions: Iterator[hedgerow.Entry], values: list[str]) -> None:
        for entry in itertools.islice(versions, 3):
            values.append(entry.value)

    monkeypatch.setattr("hedgerow._ephemeral_lock.DEFAULT_LEASE", LEASE)
    with (
        Node(tmp_path, *PERMIT_LEASE_FLAGS) as leader,
        Node(tmp_path, *PERMIT_LEASE_FLAGS) as called,
        connect([called.url, leader.url]) as cluster,
    ):
        mirror, values = cluster.mirror("k"), list[str]()
        threading.Thread(target=read, args=(cluster.watch("k"), values)).start()
        cluster.put("ephemeral", "x", ephemeral=True)
        with cluster.lock("l", lease=LEASE) as held, cluster.semaphore("s", 1) as permit:
            cluster.put("k", "1")
            until(lambda: values)
            fault(called)
            cluster.put("k", "2")
            assert not held.lost.wait(LEASE)
            assert not permit.lost.is_set()
            cluster.put("k", "3", fence=held)
        until(lambda: mirror["k"].value == values[-1] == "3")
        assert values == ["1", "2", "3"]
        assert cluster.get("ephemeral") is not None


@pytest.mark.parametrize(
    "call",
    [
        lambda cluster: cluster.put("hanging", "1"),
        lambda cluster: cluster.mirror("hanging"),
        lambda cluster: cluster.put("hanging", "2", ephemeral=True),
    ],
)
def test_a_hanging_first_address_is_left_within_the_deadline(
    node: Node, call: Callable[[hedgerow.Cluster], object]
) -> None:
    with socket.create_server(("127.0.0.1", 0)) as hanging:
        addresses = [f"http://127.0.0.1:{hanging.getsockname()[1]}", node.url]
        with hedgerow.connect(addresses, timeout=20) as cluster:
            call(cluster)


def test_at_a_hanging_address_the_timeout_of_a_wait_says_that_no_node_has_responded() -> None:
    with (
        socket.create_server(("127.0.0.1", 0)) as hanging,
        connect(f"http://127.0.0.1:{hanging.getsockname()[1]}") as cluster,
        raises("timeout", "no node has responded|this process was blocked"),
        cluster.lock("hanging", timeout=0.2),
    ):
        pass


def test_at_a_paused_node_a_put_times_out_a_lock_is_lost_and_close_ends_the_calls(own_node: Node) -> None:
    with connect(own_node.url) as cluster, ThreadPoolExecutor() as pool:
        with raises("claim_lost", "did not respond"), cluster.lock("l", lease=LEASE) as held:
            own_node.pause()
            put = pool.submit(cluster.put, "k", "v", timeout=600)
            with raises("timeout", "see `hedgerow doctor`|this process was blocked"):
                cluster.put("k", "v", timeout=0.5)
            assert held.lost.wait(LONG)
        cluster.close()
        with raises("stopped"):
            put.result(LONG)


def test_an_outage_is_reported_and_outlasted(own_node: Node) -> None:
    node, tokens = own_node, list[str]()
    with hedgerow.connect(node.url, timeout=2) as cluster:
        cluster.put("k", "1", timeout=LONG)
        mirror = cluster.mirror("k", timeout=LONG)
        cluster.while_locked("task", lambda held: tokens.append(held.token), lease=2)
        until(lambda: tokens)
        node.kill()
        until(lambda: mirror.error is not None)
        assert (mirror.synced, mirror["k"].value) == (False, "1")
        time.sleep(3)  # longer than the lease and the timeout
        node.start()
        cluster.put("k", "2", timeout=LONG)
        until(lambda: mirror.synced and mirror["k"].value == "2" and len(set(tokens)) > 1)
