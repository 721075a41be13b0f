"""Calls that share a request. Two requests that a proxy blocks make the next calls queue."""

import asyncio
import base64
import contextvars
import json
import signal
import sys
import threading
import time
import uuid
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any

import pytest
from nodes import LONG, Node, connect, program, raises, until
from opentelemetry import trace
from recording_proxy import STREAM_TYPE, Forward, RecordingProxy, Request, Response, envelope, recording_proxy

import hedgerow
from hedgerow import Cluster
from hedgerow._gen.hedgerow.v1 import hedgerow_pb as pb


class Callers:
    """Starts concurrent calls of one client: as tasks, or on threads. Each call has its starter's context."""

    def __init__(self, style: str, proxy: RecordingProxy, stack: ExitStack, *more_urls: str, **options: Any) -> None:
        self.proxy = proxy
        self._pool = stack.enter_context(ThreadPoolExecutor(700))
        self._blocking: Cluster | None = None
        if style == "threads":
            self._blocking = hedgerow.connect([proxy.url, *more_urls], timeout=LONG, **options)
            self._async = self._blocking._async
        else:
            self._async = hedgerow.connect_async([proxy.url, *more_urls], timeout=LONG, **options)
            self._loop = asyncio.new_event_loop()
            stack.callback(self._loop.close)
            stack.callback(self._pool.submit(self._loop.run_forever).result)
            stack.callback(self._loop.call_soon_threadsafe, self._loop.stop)
        stack.callback(lambda: self.start("close").result())
        stack.callback(proxy.unblocked.set)
        self.start("get", "first").result()

    def start(self, method: str, *arguments: Any, **options: Any) -> Future[Any]:
        """A `lock` or `semaphore` is released at once."""
        is_claim = method in ("lock", "semaphore")

        def call() -> object:
            result = getattr(self._blocking, method)(*arguments, **options)
            if not is_claim:
                return result
            with result as held:
                return held

        async def call_async() -> object:
            result = getattr(self._async, method)(*arguments, **options)
            if not is_claim:
                return await result
            async with result as held:
                return held

        if self._blocking is not None:
            return self._pool.submit(contextvars.copy_context().run, call)
        return asyncio.run_coroutine_threadsafe(call_async(), self._loop)

    def until_queued(self, count: int) -> None:
        shared = self._async._calls.connections[0]._shared
        assert shared is not None
        until(lambda: sum(len(queue._queued) for queue in shared._queues.values()) == count)

    @contextmanager
    def blocked(self, method: str, queued: int) -> Iterator[None]:
        """Two calls of `method` are in flight during the block. They end when the given number of calls is queued."""
        if method == "put":
            self.start("put", "first", "").result()  # reads the log's time
        self.proxy.unblocked.clear()
        self.proxy.requests.clear()
        value = [""] if method == "put" else []
        timeout = 0 if method == "lock" else LONG
        blockers = [self.start(method, f"blocker/{uuid.uuid4()}", *value, timeout=timeout) for _ in range(2)]
        until(lambda: len(self.proxy.requests) == 2)
        yield
        self.until_queued(queued)
        self.proxy.unblocked.set()
        results_of(blockers)


Connect = Callable[..., Callers]


def results_of(calls: Sequence[Future[Any]]) -> list[Any]:
    return [call.result(LONG) for call in calls]


def node_error(code: str) -> bytes:
    detail = base64.b64encode(pb.ErrorDetail(code=code).to_binary()).decode().rstrip("=")
    error = {"code": "unknown", "message": code, "details": [{"type": "hedgerow.v1.ErrorDetail", "value": detail}]}
    return envelope(2, json.dumps({"error": error}).encode())


@pytest.fixture(autouse=True)
def no_late_requests(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("hedgerow._transport.call_queue.LATE_AFTER", LONG)
    monkeypatch.setattr("hedgerow._transport.calls._MAX_BLOCKING_ATTEMPT", LONG)


@pytest.fixture
def name() -> str:
    return str(uuid.uuid4())


@pytest.fixture(params=["asyncio", "threads"])
def new_callers(request: pytest.FixtureRequest) -> Iterator[Connect]:
    with ExitStack() as stack:
        yield lambda node, *more_urls, **options: Callers(
            request.param, stack.enter_context(recording_proxy(node)), stack, *more_urls, **options
        )


@pytest.fixture
def callers(new_callers: Connect, node: Node) -> Callers:
    return new_callers(node)


def test_queued_writes_share_a_request_and_a_bad_one_fails_no_other(
    callers: Callers, cluster: Cluster, name: str
) -> None:
    old = cluster.put(f"{name}/old", "old")
    with callers.blocked("put", 6):
        conflict = callers.start("put", f"{name}/old", "new", if_version="")
        invalid = callers.start("put", "", "v")
        good = [
            callers.start("put", f"{name}/a", "a"),
            callers.start("transaction", put={f"{name}/b": "b"}),
            callers.start("delete", f"{name}/c"),
            callers.start("delete", f"{name}/d", purge=True),
        ]
        with raises("invalid_argument", "cannot be encoded"):
            callers.start("put", name, "\ud800").result()
    with raises("conflict") as caught:
        conflict.result()
    with raises("invalid_argument"):
        invalid.result()
    assert caught.value.current == old.version
    versions = [written.version for written in results_of(good)[:2]]
    assert [entry.version for entry in cluster.list(name)] == [*versions, old.version]
    assert [(batch.method, len(batch.calls)) for batch in callers.proxy.batches] == [("BatchWrites", 6)]


def test_640_gets_go_in_requests_of_at_most_256_and_each_has_its_own_result(
    callers: Callers, cluster: Cluster, name: str
) -> None:
    cluster.transaction(put={f"{name}/{i}": str(i) for i in range(7)})
    with callers.blocked("get", 640):
        gets = [callers.start("get", f"{name}/{i % 8}") for i in range(640)]
    assert [entry and entry.value for entry in results_of(gets)] == [*"0123456", None] * 80
    assert sorted(len(batch.calls) for batch in callers.proxy.batches) == [128, 256, 256]


def test_free_claims_share_a_request_and_a_held_lock_is_awaited_alone(
    callers: Callers, cluster: Cluster, name: str
) -> None:
    with cluster.lock(f"{name}/held", lease=LONG):
        with callers.blocked("lock", 4):
            waiting, trying = callers.start("lock", f"{name}/held"), callers.start("lock", f"{name}/held", timeout=0)
            free = [callers.start("lock", f"{name}/free", timeout=0), callers.start("semaphore", name, 1, timeout=0)]
        results_of(free)
        with raises("taken"):
            trying.result()
        until(lambda: "AcquireLock" in callers.proxy.methods_with(f"{name}/held"))
        assert (len(callers.proxy.batches[0].calls), waiting.done()) == (4, False)
    waiting.result(LONG)
    with cluster.lock(f"{name}/free", timeout=0), cluster.semaphore(name, 1, timeout=0):
        pass


def test_waiting_acquisitions_delay_no_other_claim(callers: Callers, cluster: Cluster, name: str) -> None:
    names, waits = [f"{name}/{i}" for i in range(3)], list[Future[Any]]()
    with ExitStack() as stack:
        for each in names:
            stack.enter_context(cluster.lock(each, lease=LONG))
            waits.append(callers.start("lock", each))
            until(lambda: "AcquireLock" in callers.proxy.methods_with(names[len(waits) - 1]))
        callers.start("lock", name, timeout=0).result(LONG)
        first_methods = [callers.proxy.methods_with(each)[0] for each in names]
        assert first_methods == ["AcquireLock", "BatchClaims", "BatchClaims"]
    results_of(waits)


@pytest.mark.parametrize(
    "broken",
    [
        Response(200, STREAM_TYPE, b""),
        Response(200, STREAM_TYPE, envelope(2, b"{}")),
        Response(200, STREAM_TYPE, envelope(0, b"\xff")),
        Response(200, STREAM_TYPE, envelope(0, b"") + node_error("overloaded")),
        Response(200, STREAM_TYPE, envelope(0, b"") + node_error("forbidden")),
        Response(200, "text/html", b"welcome"),
        Response(502, "text/plain", b"bad gateway"),
    ],
)
def test_after_a_broken_response_a_put_is_written_once_and_one_without_id_is_not_repeated(
    callers: Callers, cluster: Cluster, name: str, broken: Response
) -> None:
    def lose_first(_: Request, forward: Forward) -> Response:
        response = forward()
        return broken if len(callers.proxy.batches) == 1 else response

    callers.proxy.on_batch = lose_first
    with callers.blocked("put", 4):
        puts = [callers.start("put", f"{name}/{i}", "v", if_version="") for i in range(3)]
        once = callers.start("put", f"{name}/once", "v", no_append=True)
    for i, written in enumerate(results_of(puts)):
        assert [entry.version for entry in cluster.history(f"{name}/{i}")] == [written.version]
    with raises("outcome_unknown"):
        once.result()
    assert callers.proxy.methods_with(f"{name}/once") == ["BatchWrites"]


def test_each_call_has_its_own_token(new_callers: Connect, tmp_path: Path) -> None:
    writer, reader, token = "w" * 32, "r" * 32, contextvars.ContextVar[str]("token")
    (tmp_path / "tokens").write_text(f"rw {writer}\nro {reader}\n")
    with Node(tmp_path, "--client-token-file", str(tmp_path / "tokens")) as node:
        token.set(writer)
        callers, puts = new_callers(node, token=token.get), list[Future[Any]]()
        with callers.blocked("put", 6):
            for each in reader, "x" * 32, writer:
                token.set(each)
                puts += [callers.start("put", f"{each[0]}/{i}", "v") for i in range(2)]
                callers.until_queued(len(puts))
        codes = [getattr(put.exception(), "code", None) for put in puts]
        assert codes == ["forbidden"] * 2 + ["unauthenticated"] * 2 + [None] * 2
        assert (len(callers.proxy.batches), callers.start("keys").result()[-2:]) == (3, ["w/0", "w/1"])


def test_a_lone_call_has_its_trace_context(callers: Callers, name: str) -> None:
    with trace.use_span(trace.NonRecordingSpan(trace.SpanContext(1, 1, False, trace.TraceFlags(1)))):
        callers.start("get", name).result(LONG)
    assert callers.proxy.requests[-1].headers["traceparent"] == f"00-{1:032}-{1:016}-01"


def test_each_call_has_its_own_trace_context(callers: Callers, name: str) -> None:
    with callers.blocked("get", 3):
        gets = [callers.start("get", name)]
        for id in 1, 2:
            with trace.use_span(trace.NonRecordingSpan(trace.SpanContext(id, id, False, trace.TraceFlags(1)))):
                gets.append(callers.start("get", name))
    results_of(gets)
    (batch,) = callers.proxy.batches
    assert sorted(call.traceparent for call in batch.calls) == ["", *(f"00-{id:032}-{id:016}-01" for id in (1, 2))]
    assert "traceparent" not in batch.headers


def test_a_call_that_times_out_in_the_queue_is_never_sent(callers: Callers, name: str) -> None:
    with callers.blocked("put", 0):
        put = callers.start("put", name, "v", timeout=0.1)
        time.sleep(1)
        callers.proxy.unblocked.set()
    with raises("overloaded", "not sent"):
        put.result()
    assert callers.proxy.methods_with(name) == []


def test_close_ends_queued_and_batched_calls(callers: Callers, name: str) -> None:
    with callers.blocked("put", 2):
        callers.proxy.on_batch = lambda _, forward: (closed.wait(LONG), forward())[1]
        closed, calls = threading.Event(), [callers.start("put", name, "v", no_append=True) for _ in range(2)]
    until(lambda: callers.proxy.batches)
    callers.proxy.unblocked.clear()
    calls.append(callers.start("put", "blocker", "v", no_append=True))
    until(lambda: callers.proxy.requests[-1].method == "Put")
    calls.append(callers.start("put", f"{name}/queued", "v"))
    callers.until_queued(1)
    callers.start("close").result()
    closed.set()
    for call in calls:
        with raises("stopped"):
            call.result(LONG)
    assert callers.proxy.methods_with(f"{name}/queued") == []


def test_ctrl_c_ends_a_queued_put_which_is_never_sent(node: Node, name: str) -> None:
    source = """
import sys, threading, hedgerow._cluster
url, name = sys.argv[1:]
hedgerow._transport.call_queue.LATE_AFTER = 600
hedgerow._transport.calls._MAX_BLOCKING_ATTEMPT = 600
cluster = hedgerow.connect(url, timeout=600)
cluster.put("first", "v")
blockers = [threading.Thread(target=cluster.put, args=("blocker", "v")) for _ in range(2)]
queue = cluster._async._calls.connections[0]._shared._queues["BatchWrites"]
def wait(condition):
    while not condition():
        threading.Event().wait(0.01)
for blocker in blockers:
    blocker.start()
wait(lambda: queue.must_queue(False))
threading.Thread(target=lambda: (wait(lambda: queue._timer), print("queued"))).start()
try:
    cluster.put(name, "v")
except KeyboardInterrupt:
    print("interrupted")
for blocker in blockers:
    blocker.join()
cluster.put("last", "v")
"""
    with recording_proxy(node) as proxy, program(sys.executable, source, proxy.url, name) as child:
        assert child.readline() == "queued\n"
        child.signal(signal.SIGINT)
        assert child.readline() == "interrupted\n"
        proxy.unblocked.set()
        assert (child.end(), proxy.methods_with(name)) == ((0, ""), [])


def test_a_client_shares_requests_on_each_of_its_successive_loops(node: Node) -> None:
    async def get_all() -> None:
        assert await asyncio.gather(*(own.get("absent") for _ in range(10))) == [None] * 10

    with recording_proxy(node) as proxy:
        own = hedgerow.connect_async(proxy.url, timeout=LONG)
        for _ in range(2):
            asyncio.run(get_all())
        asyncio.run(own.close())
        assert [len(batch.calls) for batch in proxy.batches] == [8, 8]


def test_calls_share_requests_under_a_task_factory_that_takes_no_context(node: Node) -> None:
    async def main() -> None:
        asyncio.get_running_loop().set_task_factory(lambda loop, call: asyncio.Task(call, loop=loop))
        async with hedgerow.connect_async(proxy.url, timeout=LONG) as own:
            assert await asyncio.gather(*(own.get("absent") for _ in range(10))) == [None] * 10

    with recording_proxy(node) as proxy:
        asyncio.run(main())
        assert len(proxy.batches) == 1


def test_64_threads_lose_no_update_and_no_call(node: Node, name: str) -> None:
    def count(caller: int) -> None:
        key = f"{name}/{caller}"
        for n in range(10):
            entry = own.get(key)
            assert (entry.value if entry else "0") == str(n)
            own.put(key, str(n + 1), if_version=entry.version if entry else "")

    with connect(node.url) as own, ThreadPoolExecutor(64) as pool:
        list(pool.map(count, range(64)))
        assert [entry.value for entry in own.list(name)] == ["10"] * 64
