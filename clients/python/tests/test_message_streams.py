"""Streams of messages with their handlers, and a broadcast's replies, at real nodes."""

import asyncio
import itertools
import subprocess
import sys
import threading
import time
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import contextmanager, suppress
from functools import partial
from pathlib import Path
from queue import SimpleQueue
from typing import Any

import pytest
from attached import attach, attach_node, echo, eventually
from nodes import LONG, Node, connect, program, raises, until
from recording_proxy import Forward, Request, Response, error_response, recording_proxy

import hedgerow
from hedgerow._gen.hedgerow.v1 import hedgerow_pb as pb

MEBIBYTE = bytes(2**20)


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    with attach_node(tmp_path_factory.mktemp("streams"), lease=LONG // 2) as server:
        yield server


@contextmanager
def leading(url: str, **options: Any) -> Iterator[hedgerow.AttachedCluster]:
    with attach(url, **options) as node:
        until(lambda: node.is_leader)
        yield node


def upper(messages: Iterator[bytes], _: object) -> Iterator[bytes]:
    for message in messages:
        yield message.upper()


def endless(closed: threading.Event) -> Iterator[bytes]:
    try:
        while True:
            yield b"more"
            time.sleep(0.01)
    finally:
        closed.set()


class Listener:
    """A handler that echoes, and reports how its messages have ended."""

    def __init__(self) -> None:
        self.ends: SimpleQueue[str] = SimpleQueue()

    def __call__(self, messages: Iterator[bytes], context: hedgerow.StreamContext) -> Iterator[bytes]:
        end = "failed"
        try:
            for message in messages:  # noqa: UP028
                yield message
            end = "complete"
        finally:
            self.ends.put(end)


def test_many_messages_return_in_order_with_few_calls(server: Node) -> None:
    messages = [b"", *(b"message %d" % number for number in range(100_000)), b"x" * 3 * 2**20]
    with leading(server.url, on_stream=upper), recording_proxy(server) as proxy, connect(proxy.url) as cluster:
        assert list(cluster.stream_to_leader(messages)) == [each.upper() for each in messages]
        assert list(cluster.stream_to_leader([])) == []
        until(lambda: proxy.methods_with("").count("CloseStream") == 2)
        assert len(proxy.requests) < 1000


def test_a_reply_can_decide_the_next_message(server: Node) -> None:
    queue: SimpleQueue[bytes] = SimpleQueue()
    with leading(server.url, on_stream=upper) as node, node.stream_to_leader(iter(queue.get, b"")) as replies:
        for word in b"one", b"two":
            queue.put(word)
            assert next(replies) == word.upper()
        queue.put(b"")
        assert list(replies) == []


def test_the_context_has_the_metadata_and_is_a_fence(server: Node) -> None:
    def on_stream(_: Iterator[bytes], context: hedgerow.LeaderStreamContext) -> list[str]:
        context.node.put("fenced", "yes", fence=context)
        return [context.id, context.metadata["file"], context.sender]

    with leading(server.url, on_stream=on_stream) as node:
        replies = node.stream_to_leader([], metadata={"id": "7", "file": "a.txt"})
        assert list(replies) == [b"7", b"a.txt", server.address.encode()]


def test_a_handlers_error_follows_its_replies(server: Node) -> None:
    def on_stream(messages: Iterator[bytes], _: object) -> Iterator[bytes]:
        yield from messages
        raise ValueError("no good")

    with leading(server.url, on_stream=on_stream) as node:
        replies = node.stream_to_leader(["a", "b"])
        assert (next(replies), next(replies)) == (b"a", b"b")
        for _ in range(2):
            with raises("handler_failed", "no good"):
                next(replies)


@pytest.mark.parametrize(
    ("result", "problem"), [(b"one", "result is bytes"), ([7], "is int"), ([MEBIBYTE * 5], "has 5")]
)
def test_a_bad_reply_fails_the_stream(server: Node, result: object, problem: str) -> None:
    with leading(server.url, on_stream=lambda *_: result) as node, raises("handler_failed", problem):
        list(node.stream_to_leader([]))


def test_a_handler_that_returns_early_ends_the_input(server: Node) -> None:
    with leading(server.url, on_stream=lambda messages, _: [next(messages)]) as node:
        assert list(node.stream_to_leader(endless(closed := threading.Event()))) == [b"more"]
        assert closed.wait(LONG)


def test_a_handler_that_closes_its_messages_can_still_reply(server: Node) -> None:
    def on_stream(messages: hedgerow.Stream[bytes], _: object) -> Iterator[bytes]:
        with messages:
            first = next(messages)
        yield first

    with leading(server.url, on_stream=on_stream) as node:
        assert list(node.stream_to_leader(["a", "b"])) == [b"a"]


def test_an_error_of_the_input_reaches_the_reader_and_fails_the_handler(server: Node) -> None:
    def messages() -> Iterator[str]:
        yield "first"
        has_reply.wait()
        raise KeyError("input")

    has_reply = threading.Event()
    with leading(server.url, on_stream=(listener := Listener())) as node:
        replies = node.stream_to_leader(messages())
        assert next(replies) == b"first"
        has_reply.set()
        with pytest.raises(KeyError, match="input"):
            next(replies)
        assert listener.ends.get(timeout=LONG) == "failed"
        with raises("too_large", "max-message"):
            list(node.stream_to_leader([MEBIBYTE * 5]))


@pytest.mark.parametrize("ending", ["close", "drop", "client"])
def test_a_sender_that_leaves_fails_the_handler(server: Node, ending: str, caplog: pytest.LogCaptureFixture) -> None:
    with leading(server.url, on_stream=(listener := Listener())), connect(server.url) as cluster:
        replies = cluster.stream_to_leader(endless(closed := threading.Event()))
        next(replies)
        if ending == "drop":
            del replies
        else:
            (replies if ending == "close" else cluster).close()
            with raises("canceled" if ending == "close" else "stopped"):
                list(replies)
        assert listener.ends.get(timeout=LONG) == "failed"
        assert closed.wait(LONG)
    assert [each for each in caplog.messages if "its source yielded it after the stream had ended" not in each] == []


def test_a_stream_that_is_dropped_unread_logs_a_warning(server: Node, caplog: pytest.LogCaptureFixture) -> None:
    with leading(server.url, on_stream=upper) as node:
        node.stream_to_leader(endless(threading.Event()))
        until(lambda: "stream_to_leader() was dropped unread" in caplog.text)


def test_an_item_that_a_queue_gives_to_an_ended_stream_logs_a_warning(
    server: Node, caplog: pytest.LogCaptureFixture
) -> None:
    queue = SimpleQueue[bytes]()
    queue.put(b"first")
    with leading(server.url, on_stream=lambda messages, _: [next(messages)]) as node:
        assert list(node.stream_to_leader(iter(queue.get, None))) == [b"first"]
        assert "was dropped" not in caplog.text
        queue.put(b"late")
        until(lambda: "a message was dropped, since its source yielded it after the stream had ended" in caplog.text)


def test_the_late_items_of_many_streams_log_one_warning(server: Node, caplog: pytest.LogCaptureFixture) -> None:
    def levels() -> list[str]:
        return sorted(each.levelname for each in caplog.records if "a message was dropped" in each.getMessage())

    caplog.set_level("DEBUG", "hedgerow")
    with leading(server.url, on_stream=lambda messages, _: [next(messages)]) as node:
        for count in 1, 2:
            queue = SimpleQueue[bytes]()
            queue.put(b"first")
            assert list(node.stream_to_leader(iter(queue.get, None))) == [b"first"]
            queue.put(b"late")
            until(lambda: len(levels()) == count)  # noqa: B023
    assert levels() == ["DEBUG", "WARNING"]


def test_a_timeout_ends_the_stream(server: Node) -> None:
    with leading(server.url, on_stream=upper) as node, raises("timeout"):
        list(node.stream_to_leader(endless(threading.Event()), timeout=0.2))


def test_a_handler_that_returns_at_its_loss_does_not_complete_the_stream(server: Node) -> None:
    def on_stream(_: Iterator[bytes], context: hedgerow.LeaderStreamContext) -> Iterator[str]:
        yield "begun"
        context.lost.wait()

    with leading(server.url, on_stream=on_stream) as node, connect(server.url) as cluster:
        replies = cluster.stream_to_leader([])
        next(replies)
        node.close()
        with pytest.raises(hedgerow.HedgerowError):
            next(replies)


def test_unread_replies_are_buffered_up_to_a_limit(server: Node) -> None:
    def messages(count: int) -> Iterator[bytes]:
        try:
            yield from itertools.repeat(MEBIBYTE, count)
        finally:
            has_ended.set()

    with leading(server.url, on_stream=upper) as node:
        has_ended = threading.Event()
        replies = node.stream_to_leader(messages(15))
        assert has_ended.wait(LONG)
        assert len(list(replies)) == 15
        has_ended.clear()
        replies = node.stream_to_leader(messages(1000))
        assert has_ended.wait(LONG)
        with raises("too_large", "read them while you send"):
            list(replies)


def test_lost_responses_repeat_no_message_and_a_lost_stream_is_an_error(server: Node) -> None:
    seen: set[tuple[str, bytes]] = set()

    def lose_first_response(request: Request, forward: Forward) -> Response:
        response, is_new = forward(), (request.method, request.body) not in seen
        seen.add((request.method, request.body))
        return Response(502, "text/plain", b"") if is_new else response

    def forget_stream(request: Request, forward: Forward) -> Response:
        return error_response(pb.ErrorDetail(code="not_found")) if request.method == "ReadStream" else forward()

    messages = [bytes([number]) * 400_000 for number in range(7)]
    with leading(server.url, on_stream=upper), recording_proxy(server) as proxy, connect(proxy.url) as cluster:
        proxy.on_call = lose_first_response
        assert list(cluster.stream_to_leader(messages)) == messages
        proxy.on_call = forget_stream
        with raises("outcome_unknown", "the stream was cut"):
            list(cluster.stream_to_leader(["a"]))


def test_handlers_of_streams_take_no_thread_from_messages(server: Node) -> None:
    with leading(server.url, on_stream=upper, on_send=echo, max_handler_threads=1) as node:
        streams = [node.stream_to_leader(endless(threading.Event())) for _ in range(3)]
        assert [next(each) for each in streams] == [b"MORE"] * 3
        assert node.send("hello") == b"hello"


def test_each_member_has_its_own_replies_or_error(tmp_path: Path) -> None:
    def fail(*_: object) -> None:
        may_fail.wait()
        raise ValueError("no good")

    may_fail = threading.Event()
    with (
        attach_node(tmp_path) as first,
        attach_node(tmp_path) as second,
        attach(first.url, on_stream_broadcast=upper, on_broadcast=echo) as node,
        attach(second.url, on_stream_broadcast=fail, on_broadcast=fail),
    ):
        until(lambda: len(node.members()) == 2)
        for start in partial(node.broadcast_stream, "A"), partial(node.stream_broadcast, ["a"]):
            replies = start()
            assert next(replies) == hedgerow.Reply(first.address, b"A", None)  # before the other member has ended
            may_fail.set()
            assert [(each.node, each.error_code) for each in replies] == [(second.address, "handler_failed")]
            may_fail.clear()
        may_fail.set()
        assert [each.error_code for each in node.broadcast("a", skip_self=True)] == ["handler_failed"]
        assert [each.data for each in node.stream_broadcast(["a"], only_send_to=[first.address])] == [b"A"]
        assert [each.node for each in node.stream_broadcast(["a"], skip_self=True)] == [second.address]
        assert [*node.stream_broadcast(["a"], only_send_to=[]), *node.broadcast_stream("a", only_send_to=[])] == []


def test_a_broadcast_that_is_cut_after_a_reply_has_an_unknown_outcome(server: Node) -> None:
    def cut(_: Request, forward: Forward) -> Response:
        response = forward()
        return Response(response.status, response.content_type, response.body[:-1])

    with attach(server.url, on_broadcast=echo), recording_proxy(server) as proxy, connect(proxy.url) as cluster:
        proxy.on_call = cut
        replies = cluster.broadcast_stream("a")
        assert next(replies).data == b"a"
        with raises("outcome_unknown"):
            next(replies)
        assert len(proxy.requests) == 1


def test_wrong_arguments_are_refused_at_once(cluster: Any) -> None:
    async def generate(*_: object) -> AsyncIterator[bytes]:
        yield b""

    untyped: Any = hedgerow
    mistakes: list[tuple[Callable[[], object], str]] = [
        (lambda: cluster.stream_to_leader("text"), "messages is str"),
        (lambda: cluster.stream_to_leader(generate()), "client for asyncio"),
        (lambda: cluster.stream_to_leader([], metadata={"size": 7}), "a value of metadata is int"),
        (lambda: cluster.stream_broadcast([], only_send_to="a"), "only_send_to is str"),
        (lambda: untyped.attach("http://127.0.0.1:1", on_stream=generate), "attach_async"),
        (lambda: untyped.attach_async("http://127.0.0.1:1", on_stream=upper), "use async def"),
    ]
    for call, problem in mistakes:
        with pytest.raises(TypeError, match=problem):
            call()


@pytest.mark.parametrize("prelude", ["", "from gevent import monkey; monkey.patch_all()"])
def test_a_program_with_an_open_stream_exits_quietly(server: Node, prelude: str) -> None:
    source = f"""{prelude}
import hedgerow, sys, time
def messages():
    yield "a"
    time.sleep(1000)
replies = hedgerow.connect(sys.argv[1], timeout=120).stream_to_leader(messages())
print(next(replies))
"""
    with leading(server.url, on_stream=(listener := Listener())), program(sys.executable, source, server.url) as child:
        assert child.end() == (0, "b'a'\n")
        assert listener.ends.get(timeout=LONG) == "failed"


def test_a_program_exits_normally_while_the_input_waits_for_stdin(server: Node) -> None:
    source = """
import hedgerow, sys
with hedgerow.connect(sys.argv[1], timeout=120) as cluster:
    print(list(cluster.stream_to_leader(sys.stdin.buffer)))
"""
    command, pipe = [sys.executable, "-Ic", source, server.url], subprocess.PIPE
    with (
        leading(server.url, on_stream=lambda messages, _: [next(messages)]),
        subprocess.Popen(command, stdin=pipe, stdout=pipe, stderr=subprocess.STDOUT, bufsize=0) as child,
    ):
        assert child.stdin
        assert child.stdout
        child.stdin.write(b"a\n")
        assert (child.wait(LONG), child.stdout.read()) == (0, b"[b'a\\n']\n")


def test_a_read_that_is_canceled_before_the_first_reply_logs_no_warning(
    server: Node, caplog: pytest.LogCaptureFixture
) -> None:
    async def main() -> None:
        started, left = asyncio.Event(), asyncio.Event()

        async def messages() -> AsyncIterator[bytes]:
            try:
                started.set()
                await asyncio.Event().wait()
                yield b"never"
            finally:
                left.set()

        async def read(cluster: hedgerow.AsyncCluster) -> None:
            with suppress(asyncio.CancelledError):
                async for _ in cluster.stream_to_leader(messages()):
                    pass

        async with hedgerow.connect_async(server.url, timeout=LONG) as cluster, asyncio.timeout(LONG):
            reading = asyncio.create_task(read(cluster))
            await started.wait()
            reading.cancel()
            await left.wait()

    with leading(server.url, on_stream=upper):
        asyncio.run(main())
    assert caplog.text == ""


def test_asyncio_streams_in_both_directions(server: Node) -> None:
    async def on_stream(messages: AsyncIterator[bytes], _: object) -> AsyncIterator[bytes]:
        async for message in messages:
            yield message.upper()

    async def count(messages: AsyncIterator[bytes], _: hedgerow.StreamContext[asyncio.Event]) -> list[str]:
        return [str(sum([1 async for _ in messages]))]

    async def main() -> None:
        queue: asyncio.Queue[str] = asyncio.Queue()

        async def messages() -> AsyncIterator[str]:
            while message := await queue.get():
                yield message

        async with hedgerow.attach_async(
            server.url, timeout=LONG, on_stream=on_stream, on_stream_broadcast=count
        ) as node:
            await eventually(lambda: node.is_leader)
            async with node.stream_to_leader(messages()) as replies:
                with pytest.raises(TimeoutError):
                    await asyncio.wait_for(anext(replies), 0.05)
                queue.put_nowait("one")
                assert await anext(replies) == b"ONE"
                queue.put_nowait("")
                assert [reply async for reply in replies] == []
            assert [each.data async for each in node.stream_broadcast(["x" * 100] * 50_000)] == [b"50000"]
            assert [each.node async for each in node.broadcast_stream("a")] == [server.address]

    asyncio.run(main())


def test_in_asyncio_leaving_the_block_cancels_the_input_and_the_handler(server: Node) -> None:
    ended: set[str] = set()

    async def yield_and_wait(name: str) -> AsyncIterator[str]:
        try:
            yield name
            await asyncio.Event().wait()
        finally:
            ended.add(name)

    async def main() -> None:
        async with hedgerow.attach_async(
            server.url, timeout=LONG, on_stream_broadcast=lambda *_: yield_and_wait("handler")
        ) as node:
            async with node.stream_broadcast(yield_and_wait("input")) as replies:
                await anext(replies)
            await eventually(lambda: ended == {"handler", "input"})

    asyncio.run(main())
