"""A wrong address, token, option or type is an error that names the fix."""

import asyncio
import http.server
import pickle
import subprocess
import sys
import threading
from collections.abc import AsyncIterator, Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC
from pathlib import Path
from typing import Any

import pytest
from nodes import LONG, Node, connect, connect_async, free_port, program, raises

import hedgerow

URL = "http://127.0.0.1:9090"
TOKEN = "0123456789abcdef0123456789abcdef"


async def coroutine(_: object) -> None: ...


def generator(_: object) -> Iterator[None]:
    yield


async def async_generator(_: object) -> AsyncIterator[None]:
    yield


@pytest.mark.parametrize(
    ("addresses", "options", "error", "fix"),
    [
        ("127.0.0.1:9090", {}, ValueError, 'such as "http://'),
        ("http://127.0.0.1:port", {}, ValueError, 'such as "http://'),
        (f"{URL},{URL}", {}, ValueError, 'such as "http://'),
        ("http://me:secret@127.0.0.1", {}, ValueError, "^an address has credentials: remove them, and pass token$"),
        ([], {}, ValueError, "pass a URL"),
        (9090, {}, TypeError, "pass a list of str"),
        (URL, {"token": f"rw {TOKEN}"}, ValueError, "after rw or ro"),
        (URL, {"token": b"x"}, TypeError, "pass a str"),
        (URL, {"timeout": "5s"}, TypeError, "seconds as a number"),
        (URL, {"timeout": 0}, ValueError, "pass 0.001 to"),
        (URL, {"ca_file": "ca.pem"}, ValueError, "use https"),
        ("https://127.0.0.1:9090", {"ca_file": __file__}, ValueError, "path of a PEM file"),
        (URL, {"timeout_ms": 5}, TypeError, "timeout_ms"),
    ],
)
def test_a_wrong_option_raises_at_connect(addresses: Any, options: Any, error: type[Exception], fix: str) -> None:
    with pytest.raises(error, match=fix):
        hedgerow.connect(addresses, **options)


@pytest.mark.parametrize(
    ("call", "error", "fix"),
    [
        (lambda c: c.put("never", {"a": 1}), TypeError, "json.dumps"),
        (lambda c: c.put("never", "x", if_verison=""), TypeError, "if_verison"),
        (lambda c: c.put("never", "x", if_version=3), TypeError, "pass a str"),
        (lambda c: c.put("never", "x", ttl=0), ValueError, "pass 1 to"),
        (lambda c: c.put("never", "x", fence=c.lock("l")), TypeError, "as held"),
        (lambda c: c.put("never", "\ud800"), hedgerow.HedgerowError, "invalid_argument"),
        (lambda c: c.put("never", "x" * 3_000_000), hedgerow.HedgerowError, "too_large"),
        (lambda c: c.put("never", "x", no_append=True, id="1"), ValueError, "remove one"),
        (lambda c: c.semaphore("s", 1, owner="").__enter__(), ValueError, "owner is empty"),
        (lambda c: c.transaction(delete="never"), TypeError, "list of str"),
        (lambda c: c.delete_prefix(""), ValueError, "at least one character"),
        (lambda c: c.send({}), TypeError, "bytes or str"),
        (lambda c: c.semaphore("s", 0).__enter__(), ValueError, "pass 1 to"),
        (lambda c: c.publish("t", {}), TypeError, "bytes or str"),
        (lambda c: c.publish("\ud800", "x"), hedgerow.HedgerowError, "invalid_argument"),
        (lambda c: c.subscribe(7), TypeError, "pass a str"),
        (lambda c: next(c.watch("\ud800", from_id="")), hedgerow.HedgerowError, "invalid_argument"),
        (lambda c: c.watch("k", initial=True, from_id=""), ValueError, "remove one"),
        (lambda c: c.watch("k", until=5), TypeError, "`lost` of a lock"),
        (lambda c: c.mirror("k", background=True, timeout=5), ValueError, "remove one"),
        (lambda _: hedgerow.attach(URL, background=True, attach_timeout=5), ValueError, "remove one"),
        (lambda c: c.mirror("k", on_change=coroutine), TypeError, "connect_async"),
        (lambda c: c.mirror("k", on_error="log"), TypeError, "the function itself"),
        (lambda c: c.schedule("s", "@daily", print, time_zone=UTC), TypeError, "or its ZoneInfo"),
        (lambda c: c.while_locked("l", None), TypeError, "without calling it"),
        (lambda c: c.while_locked("l", coroutine), TypeError, "connect_async"),
        (lambda c: c.schedule("s", "@daily", generator), TypeError, "without yield"),
        (lambda c: c.while_locked("l", async_generator), TypeError, "without yield"),
    ],
)
def test_a_wrong_argument_raises_and_writes_nothing(
    cluster: hedgerow.Cluster, call: Callable[[Any], object], error: type[Exception], fix: str
) -> None:
    with pytest.raises(error, match=fix):
        call(cluster)
    assert cluster.get("never") is None


@pytest.mark.parametrize("purge", [False, True])
def test_a_prefix_without_a_separator_is_refused_before_any_node_gets_it(purge: bool) -> None:
    nowhere = hedgerow.connect(f"http://127.0.0.1:{free_port()}", timeout=1)
    with nowhere, raises("invalid_argument", "partial=True"):
        nowhere.delete_prefix("customers/7", purge=purge)


def test_a_lock_or_semaphore_that_is_entered_twice_names_the_fix(cluster: hedgerow.Cluster) -> None:
    lock, semaphore = cluster.lock("twice", lease=LONG), cluster.semaphore("twice", 2)
    with lock, semaphore as permit:
        with pytest.raises(RuntimeError, match=r"call cluster\.semaphore\(...\) in each"), semaphore:
            pass
        assert not permit.lost.is_set()
    with pytest.raises(RuntimeError, match=r"call cluster\.lock\(...\) in each"), lock:
        pass


def test_an_async_lock_or_semaphore_that_is_entered_twice_names_the_fix(node: Node) -> None:
    async def main() -> None:
        async with connect_async(node.url) as cluster:
            for block in cluster.lock("twice-async", lease=LONG), cluster.semaphore("twice-async", 2):
                with pytest.raises(RuntimeError, match="in each `with` statement"):
                    async with block, block:
                        pass

    asyncio.run(main())


FIRST_CALLS: list[Callable[[hedgerow.Cluster], object]] = [
    lambda cluster: cluster.put("k", "v"),
    lambda cluster: cluster.get("k"),  # on the caller's thread, unlike a client's first call
    lambda cluster: cluster.lock("l").__enter__(),
    lambda cluster: cluster.mirror("k"),
    lambda cluster: cluster.watch("k"),
    lambda cluster: cluster.broadcast("m"),
    lambda cluster: cluster.publish("t", "m"),
    lambda cluster: cluster.subscribe("t"),
]
REFUSED_CALLS: list[Callable[[hedgerow.Cluster], object]] = [
    *FIRST_CALLS,
    lambda cluster: cluster.schedule("s", "@daily", print),
]


def test_an_address_without_a_node_is_unavailable(monkeypatch: pytest.MonkeyPatch) -> None:
    # After a stall, a shorter last attempt would time out.
    monkeypatch.setattr("hedgerow._transport.calls._MIN_RETRY", 10)
    with hedgerow.connect(f"http://127.0.0.1:{free_port()}", timeout=12) as cluster, ThreadPoolExecutor(8) as pool:
        for call in [pool.submit(call, cluster) for call in FIRST_CALLS]:
            with raises("unavailable", "hedgerow dev"):
                call.result()


@pytest.mark.parametrize(
    ("status", "body", "code", "fix"),
    [
        (404, b"<html>", "not_found", "not from a node: correct the address"),
        (401, b'{"message": "who?", "details": [7]}', "unauthenticated", "not from a node: send the credentials"),
        (403, b"[]", "forbidden", "not from a node: allow this client"),
    ],
)
def test_another_server_is_named_as_no_node(status: int, body: bytes, code: str, fix: str) -> None:
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            self.rfile.read(int(self.headers["content-length"]))
            self.send_response(status)
            self.send_header("content-type", "application/json")
            self.end_headers()
            self.wfile.write(body)

    with http.server.HTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever).start()
        try:
            with connect(f"http://127.0.0.1:{server.server_port}") as cluster:
                for call in REFUSED_CALLS:
                    with raises(code, fix):
                        call(cluster)
        finally:
            server.shutdown()


def test_a_node_with_tls_and_tokens_needs_both(tmp_path: Path) -> None:
    cert, key, tokens = tmp_path / "cert", tmp_path / "key", tmp_path / "tokens"
    tokens.write_text(f"rw {TOKEN}\n")
    command = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=node"
    command += " -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=CA:FALSE"
    subprocess.run([*command.split(), "-out", cert, "-keyout", key], check=True, capture_output=True)
    flags = ["--client-tls-cert", str(cert), "--client-tls-key", str(key), "--client-token-file", str(tokens)]
    with Node(tmp_path, *flags) as node:
        url = node.url.replace("http:", "https:")
        with hedgerow.connect(url, ca_file=cert, token=lambda: TOKEN, timeout=LONG) as cluster:
            cluster.put("k", "v")
        with hedgerow.connect(url, ca_file=cert, token="wrong", timeout=LONG) as cluster:
            for call in REFUSED_CALLS:
                with raises("unauthenticated", "token"):
                    call(cluster)
        with hedgerow.connect(url) as cluster, raises("unavailable", "ca_file"):
            cluster.get("k", timeout=4)
        with hedgerow.connect(node.url) as cluster, raises("outcome_unknown", "with https"):
            cluster.get("k", timeout=4)


def test_a_loopback_address_ignores_the_proxy(node: Node, monkeypatch: pytest.MonkeyPatch) -> None:
    for name, value in {"http_proxy": f"http://127.0.0.1:{free_port()}", "no_proxy": "", "NO_PROXY": ""}.items():
        monkeypatch.setenv(name, value)
    with program(
        sys.executable, "import sys, hedgerow; hedgerow.connect(sys.argv[1]).get('k', timeout=600)", node.url
    ) as child:
        assert child.end() == (0, "")


def test_a_token_function_that_calls_the_client_fails_the_call(node: Node) -> None:
    def token() -> str:
        return str(cluster.get("token"))

    with hedgerow.connect(node.url, token=token) as cluster, raises("unauthenticated", "another thread"):
        cluster.get("k")


def test_an_error_passes_between_processes() -> None:
    error = pickle.loads(pickle.dumps(hedgerow.HedgerowError("conflict", "no", current="7")))
    assert (error.code, error.current) == ("conflict", "7")
