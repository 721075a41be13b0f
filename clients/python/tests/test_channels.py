"""The layer for Django Channels. test/repo/docs/live-updates.test.ts runs it with real consumers and views."""

import asyncio
import os
import signal
import subprocess
import sys
import threading
from collections.abc import AsyncIterator, Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import nullcontext
from datetime import timedelta
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
from asgiref.sync import async_to_sync
from channels.exceptions import ChannelFull, MessageTooLarge
from nodes import FULL_TOKEN, LONG, Node, raises, until

import hedgerow
from hedgerow._channel_layer.message_json import encode_message
from hedgerow._channel_layer.parts import PART_BODY_BYTES, Assembler, Command, Part, split_message
from hedgerow.channels import GAP_GROUP, HedgerowChannelLayer

pytestmark = pytest.mark.usefixtures("long_stream_silence")

NewLayer = Callable[..., HedgerowChannelLayer]
GAP = {"type": "hedgerow.gap"}


@pytest.fixture
def new_layer(node: Node, tmp_path: Path) -> Iterator[NewLayer]:
    """Each layer stands for a process."""
    layers: list[HedgerowChannelLayer] = []

    def create(**options: Any) -> HedgerowChannelLayer:
        options = {"addresses": node.url, "prefix": tmp_path.name, "token": FULL_TOKEN, "timeout": LONG, **options}
        layers.append(HedgerowChannelLayer(**options))
        return layers[-1]

    yield create
    for layer in layers:
        asyncio.run(layer.close())


@pytest.fixture(autouse=True)
def long_start(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("hedgerow._channel_layer.layer_topic._START_SECONDS", LONG)


def join(layer: HedgerowChannelLayer, *groups: str) -> str:
    channel = asyncio.run(layer.new_channel())
    for group in groups:
        asyncio.run(layer.group_add(group, channel))
    return channel


def receive(layer: HedgerowChannelLayer, channel: str, count: int = 1) -> list[dict[str, Any]]:
    async def read() -> list[dict[str, Any]]:
        return [await layer.receive(channel) for _ in range(count)]

    return asyncio.run(asyncio.wait_for(read(), LONG))


def test_each_synchronous_caller_keeps_its_order_across_groups_and_channels(new_layer: NewLayer) -> None:
    sender, receiver = new_layer(), new_layer()
    channel = join(receiver, "a", "b")

    def send(thread: int) -> None:
        for n in range(30):
            method, name = [(sender.group_send, "a"), (sender.send, channel), (sender.group_send, "b")][n % 3]
            async_to_sync(method)(name, {"thread": thread, "n": n})

    with ThreadPoolExecutor(4) as pool:
        list(pool.map(send, range(4)))
    messages = receive(receiver, channel, 120)
    for thread in range(4):
        assert [each["n"] for each in messages if each["thread"] == thread] == list(range(30))


def test_concurrent_messages_of_1_mb_and_small_ones_arrive_whole_once_and_in_order(new_layer: NewLayer) -> None:
    layers = [new_layer(), new_layer()]
    channels = [join(layer, "room", GAP_GROUP) for layer in layers]
    sent = [{"n": n, "text": "é\n{\ud800", "files": [os.urandom(3 if n % 100 else 10**6)]} for n in range(300)]

    async def send() -> None:
        await asyncio.gather(*(layers[0].group_send("room", message) for message in sent))
        await layers[1].send(channels[0], {"type": "last"})

    asyncio.run(send())
    assert receive(layers[0], channels[0], 301) == [*sent, {"type": "last"}]
    assert receive(layers[1], channels[1], 300) == sent


def test_thousands_of_consumers_each_get_their_own_copy(new_layer: NewLayer) -> None:
    sender, receiver = new_layer(), new_layer()

    async def main() -> list[dict[str, Any]]:
        channels = await asyncio.gather(*(receiver.new_channel() for _ in range(3000)))
        for channel in channels:
            await receiver.group_add("all", channel)
        reads = asyncio.gather(*map(receiver.receive, channels))
        await sender.group_send("all", {"n": 1})
        return await reads

    assert [message.pop("n") for message in asyncio.run(main())] == [1] * 3000


def test_another_process_adds_and_discards_a_channel_whose_read_was_canceled(new_layer: NewLayer) -> None:
    sender, receiver = new_layer(), new_layer()
    channel = join(receiver)

    async def main() -> None:
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(receiver.receive(channel), 0.01)
        for n, change in enumerate([sender.group_discard, sender.group_add] * 2):
            await change("room", channel)
            await sender.group_send("room", {"n": n})

    asyncio.run(main())
    assert receive(receiver, channel, 2) == [{"n": 1}, {"n": 3}]


def test_a_canceled_send_still_reaches_other_processes(new_layer: NewLayer) -> None:
    channel, message = join(receiver := new_layer(), "room"), {"file": bytes(10**6)}

    async def main() -> None:
        send = asyncio.create_task(new_layer().group_send("room", message))
        await asyncio.sleep(0)
        assert send.cancel()

    asyncio.run(main())
    assert receive(receiver, channel) == [message]


def test_a_close_fails_reads_and_local_sends(new_layer: NewLayer) -> None:
    channel = join(layer := new_layer())

    async def main() -> None:
        waiting = asyncio.create_task(layer.receive(channel))
        await layer.close()
        for call in (waiting, layer.receive(channel), layer.send(channel, {})):
            with raises("stopped"):
                await call

    asyncio.run(main())


def test_a_layer_starts_without_a_node_and_reports_each_gap(
    new_layer: NewLayer, own_node: Node, caplog: pytest.LogCaptureFixture
) -> None:
    own_node.kill()
    layer = new_layer(addresses=own_node.url, timeout=2)
    notified, plain = join(layer, GAP_GROUP), join(layer, "room")
    for _ in range(2):
        own_node.kill()
        own_node.start()
        assert receive(layer, notified) == [GAP]
    asyncio.run(new_layer(addresses=own_node.url).group_send("room", {"n": 2}))
    assert receive(layer, plain) == [{"n": 2}]
    assert all(words in caplog.text for words in ("cannot subscribe", "a gap"))


def test_a_failed_send_reaches_its_own_process_and_is_a_gap_for_others(
    new_layer: NewLayer, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    sender, receiver = new_layer(), new_layer()
    near, far = join(sender, "room"), join(receiver, "room", GAP_GROUP)

    async def fail(*_: object, **__: object) -> None:
        raise hedgerow.HedgerowError("outcome_unknown", "connection reset")

    with monkeypatch.context() as outage:
        outage.setattr(hedgerow.AsyncCluster, "publish", fail)
        with raises("outcome_unknown"):
            asyncio.run(sender.group_send("room", {"n": 1}))
        until(lambda: "cannot notify" in caplog.text)
    assert receive(sender, near) + receive(receiver, far) == [{"n": 1}, GAP]
    assert "a publish has failed" in caplog.text


def test_the_loss_notices_of_many_processes_share_a_gap(
    new_layer: NewLayer, node: Node, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("hedgerow._channel_layer.layer_topic._FOREIGN_GAP_SECONDS", LONG)
    channel = join(layer := new_layer(), "room", GAP_GROUP)
    with hedgerow.connect(node.url, token=FULL_TOKEN, timeout=LONG) as cluster:
        cluster.publish(layer._topic._topic, b"lost")
        assert receive(layer, channel) == [GAP]
        for _ in range(20):
            cluster.publish(layer._topic._topic, b"lost")
    asyncio.run(new_layer().group_send("room", {"n": 1}))
    assert receive(layer, channel) == [{"n": 1}]


def test_a_loss_notice_soon_after_another_still_causes_a_gap(
    new_layer: NewLayer, node: Node, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("hedgerow._channel_layer.layer_topic._FOREIGN_GAP_SECONDS", 0.5)
    channel = join(layer := new_layer(), GAP_GROUP)
    with hedgerow.connect(node.url, token=FULL_TOKEN, timeout=LONG) as cluster:
        for _ in range(2):
            cluster.publish(layer._topic._topic, b"lost")
            assert receive(layer, channel) == [GAP]


def test_a_send_waits_for_the_subscription_that_began_earlier(
    new_layer: NewLayer, monkeypatch: pytest.MonkeyPatch
) -> None:
    enter, events = hedgerow.AsyncSubscription.__aenter__, []

    async def enter_late(subscription: hedgerow.AsyncSubscription) -> hedgerow.AsyncSubscription:
        await asyncio.sleep(0.5)
        await enter(subscription)
        events.append("confirmed")
        return subscription

    monkeypatch.setattr(hedgerow.AsyncSubscription, "__aenter__", enter_late)
    monkeypatch.setattr("hedgerow._channel_layer.layer_topic._START_SECONDS", 0)
    join(layer := new_layer())
    asyncio.run(layer.group_send("room", {}))
    assert events == ["confirmed"]


def test_a_scope_works_for_its_prefixes_which_stay_apart(
    new_layer: NewLayer, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    token = "a-token-with-a-scope-0123456789"
    tokens = f"rw full-{token},scope web {token} rw:shop/* rw:blog/*"
    monkeypatch.setattr("nodes._TOKEN_VARIABLES", {"HEDGEROW_CLIENT_TOKENS": tokens})
    with Node(tmp_path) as node, hedgerow.connect(node.url, token=token, timeout=LONG) as cluster:
        prefixes = ("shop", "shop", "blog", "other")
        receiver, shop, blog, other = (new_layer(addresses=node.url, token=token, prefix=each) for each in prefixes)
        channel = join(receiver, "room")
        for foreign in (b"", b"\xff", b"[1]", b"[" * 100_000):
            cluster.publish("shop/messages", foreign)
        asyncio.run(blog.group_send("room", {"from": "blog"}))
        asyncio.run(shop.group_send("room", {"from": "shop"}))
        assert receive(receiver, channel) == [{"from": "shop"}]
        assert "unknown format" in caplog.text
        with raises("forbidden"):
            asyncio.run(other.group_send("room", {}))


def test_a_slow_consumer_gets_a_gap(new_layer: NewLayer, caplog: pytest.LogCaptureFixture) -> None:
    channel = join(layer := new_layer(), GAP_GROUP)

    async def flood() -> None:
        for n in range(10_001):
            await layer.send(channel, {"n": n})

    asyncio.run(flood())
    assert receive(layer, channel, 2) == [GAP, {"n": 10_000}]
    assert "has missed 10000 messages" in caplog.text


def test_only_the_channel_of_an_ended_consumer_is_removed(new_layer: NewLayer, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("hedgerow._channel_layer.layer_topic._SWEEP_SECONDS", 0.01)
    ended = join(layer := new_layer(), "room")

    async def busy_consumer() -> None:
        channel = await layer.new_channel()
        await layer.send(channel, {"n": 1})
        monkeypatch.setattr("hedgerow._channel_layer.mailboxes._ABANDONED_SECONDS", 0)
        until(lambda: not layer._mailboxes._groups)
        assert await layer.receive(channel) == {"n": 1}

    asyncio.run(busy_consumer())
    with pytest.raises(ValueError, match="its consumer has ended"):
        receive(layer, ended)


def test_incomplete_messages_are_bounded_in_size_and_age(monkeypatch: pytest.MonkeyPatch) -> None:
    dropped: list[Command] = []
    assembler = Assembler(dropped.append)

    def add(sender: int, position: int) -> bytes | None:
        return assembler.add(Part(f"{sender}", position, 2, Command("group_send", f"{sender}"), b"x"))

    for sender in range(129):
        add(sender, 0)
    assert [add(128, 1), add(0, 0), add(0, 1)] == [None, None, b"xx"]
    assert [command.group for command in dropped] == ["128", "0"]
    monkeypatch.setattr("hedgerow._channel_layer.parts._MAX_INCOMPLETE_SECONDS", 0)
    assembler.drop_stale()
    assert len(dropped) == 129


def test_mistakes_fail_at_once_and_name_the_fix(new_layer: NewLayer) -> None:
    layer = new_layer()
    for call in (layer.send("thumbnails", {}), layer.receive("thumbnails")):
        with pytest.raises(NotImplementedError, match="worker queue"):
            asyncio.run(call)
    for value in ({7: "seven"}, Path()):
        with pytest.raises(TypeError, match="convert it"):
            asyncio.run(layer.group_send("room", {"values": [value]}))
    with raises("too_large"):
        asyncio.run(layer.group_send("room", {"text": "x" * 9_000_000}))
    with pytest.raises(TypeError, match="no option 'hosts': use addresses"):
        new_layer(hosts=[])
    asyncio.run(layer.close())
    with raises("stopped"):
        asyncio.run(layer.group_send("room", {}))


def test_a_layer_without_a_prefix_is_refused_and_names_the_former_default() -> None:
    with pytest.raises(TypeError, match='a project that has run without one needs "channels"'):
        HedgerowChannelLayer("http://127.0.0.1:9090")


def test_the_layer_has_the_errors_and_the_expiry_of_the_specification(new_layer: NewLayer) -> None:
    layer = new_layer()
    channel = join(layer, "room")
    for send, name in ((layer.send, channel), (layer.group_send, "room")):
        with pytest.raises(MessageTooLarge, match="the limit is 8388608") as caught:
            asyncio.run(send(name, {"text": "x" * 9_000_000}))
        assert isinstance(caught.value, layer.MessageTooLarge)
        assert isinstance(caught.value, hedgerow.TooLargeError)
    assert layer.ChannelFull is ChannelFull
    assert timedelta(seconds=layer.group_expiry) > timedelta(days=10 * 365)


def test_the_layer_works_where_channels_is_not_installed() -> None:
    program = "import sys; sys.modules['channels'] = None; import hedgerow.channels"
    subprocess.run([sys.executable, "-c", program], check=True)


@pytest.mark.parametrize("is_broken", [False, True], ids=["a gap", "a failed subscription"])
def test_the_start_of_one_message_and_the_end_of_another_are_not_joined_across(
    new_layer: NewLayer, monkeypatch: pytest.MonkeyPatch, is_broken: bool
) -> None:
    def parts_of(text: str) -> list[bytes]:
        return split_message("other", Command("group_send", "room"), encode_message({"text": text}))

    unread = [parts_of("a" * PART_BODY_BYTES)[0], None, parts_of("b" * PART_BODY_BYTES)[1], *parts_of("next")]
    has_joined = threading.Event()

    async def read() -> AsyncIterator[SimpleNamespace]:
        await asyncio.to_thread(has_joined.wait, LONG)
        while unread:
            if (data := unread.pop(0)) is None and is_broken:
                raise hedgerow.HedgerowError("internal", "broken")
            yield SimpleNamespace(gap=data is None, data=data)
        await asyncio.Event().wait()

    layer = new_layer()
    monkeypatch.setattr(layer._topic._cluster, "subscribe", lambda _: nullcontext(read()))
    channel = join(layer, "room", GAP_GROUP)
    has_joined.set()
    assert receive(layer, channel, 2) == [GAP, {"text": "next"}]


CELERY_WORKER = """
import ast, os, sys
from asgiref.sync import async_to_sync
from celery import Celery
from channels.layers import get_channel_layer
from django.conf import settings

backend = {"BACKEND": "hedgerow.channels.HedgerowChannelLayer", "CONFIG": ast.literal_eval(sys.argv[1])}
settings.configure(CHANNEL_LAYERS={"default": backend})
layer = get_channel_layer()  # before the fork, as at the top of a tasks.py
app = Celery(broker="memory://")

@app.task
def report():
    for n in range(10):
        async_to_sync(layer.group_send)("jobs", {"pid": os.getpid(), "n": n, "file": bytes(10**6 * (n == 5))})

for _ in range(3):
    report.delay()
app.worker_main(["worker", "--pool=prefork", "--concurrency=2", "--max-tasks-per-child=1"])
"""


def test_forked_workers_of_celery_each_keep_their_order(new_layer: NewLayer, node: Node) -> None:
    config = {"addresses": node.url, "prefix": "celery", "token": FULL_TOKEN, "timeout": LONG}
    channel = join(layer := new_layer(**config), "jobs")
    with subprocess.Popen([sys.executable, "-c", CELERY_WORKER, repr(config)], start_new_session=True) as worker:
        try:
            messages = receive(layer, channel, 30)
        finally:
            os.killpg(worker.pid, signal.SIGKILL)
    pids = {message["pid"] for message in messages}
    assert [[each["n"] for each in messages if each["pid"] == pid] for pid in pids] == [list(range(10))] * 3
    assert sum(len(message["file"]) for message in messages) == 3 * 10**6
