"""Objects that threads share. Without the GIL they run in one at the same time."""

import threading
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from itertools import chain, islice
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from attached import attach, attach_node
from nodes import LONG, raises, until

import hedgerow
from hedgerow._runtime.free_threading import IS_FREE_THREADED
from hedgerow._transport.connection import Connection

THREADS = 4
ROUNDS = 4 if IS_FREE_THREADED else 1
ITEMS = [b"item %d;" % number for number in range(50_000)]


def read_in_threads[Item](iterators: list[Iterator[Item]]) -> Counter[Item]:
    def read(iterator: Iterator[Item]) -> list[Item]:
        start.wait()
        return list(iterator)

    start = threading.Barrier(len(iterators))
    with ThreadPoolExecutor(len(iterators)) as pool:
        return Counter(chain.from_iterable(pool.map(read, iterators)))


def has_arrived(replies: hedgerow.Stream[bytes]) -> bool:
    return replies._inbox.has_ended


def assert_each_once[Item](found: Counter[Item], expected: list[Item]) -> None:
    wanted = Counter(expected)
    assert (list(found - wanted)[:3], list(wanted - found)[:3]) == ([], [])


def test_threads_get_each_record_of_a_spill_store_once_and_whole(cluster: hedgerow.Cluster) -> None:
    with cluster.spill("shared-iterator") as store:
        with store.writer() as writer:
            writer.append_all(ITEMS)
        for _ in range(ROUNDS):
            assert_each_once(read_in_threads([iter(store.reader())] * THREADS), ITEMS)


def test_threads_get_each_reply_of_a_stream_once_and_whole(tmp_path: Path) -> None:
    with attach_node(tmp_path, lease=LONG // 2) as server, attach(server.url, on_stream=lambda each, _: each) as node:
        until(lambda: node.is_leader)
        for _ in range(ROUNDS):
            replies = node.stream_to_leader(ITEMS)
            until(partial(has_arrived, replies))  # threads that wait for each batch rarely meet
            assert_each_once(read_in_threads([replies] * THREADS), ITEMS)


def test_threads_get_each_message_of_a_subscription_once(cluster: hedgerow.Cluster) -> None:
    messages = ITEMS[: 50 * THREADS]
    with cluster.subscribe("shared-subscription") as subscription:
        for message in messages:
            cluster.publish("shared-subscription", message)
        found = read_in_threads([(each.data for each in islice(subscription, 50)) for _ in range(THREADS)])
    assert_each_once(found, messages)


def test_threads_get_each_version_of_a_watch_once(cluster: hedgerow.Cluster) -> None:
    values = [str(number) for number in range(10 * THREADS)]
    with cluster.watch("shared-watch") as watch:
        for value in values:
            cluster.put("shared-watch", value)
        found = read_in_threads([(each.value for each in islice(watch, 10)) for _ in range(THREADS)])
    assert_each_once(found, values)


def test_threads_that_share_a_writer_store_each_record_once(cluster: hedgerow.Cluster) -> None:
    records = [item * 4 for item in ITEMS]  # several batches
    with cluster.spill("shared-writer") as store:
        with store.writer() as writer, ThreadPoolExecutor(THREADS) as pool:
            list(pool.map(writer.append_all, [records[first::THREADS] for first in range(THREADS)]))
        assert_each_once(Counter(store.reader()), records)


def test_without_the_gil_a_writer_closes_during_an_append_and_the_append_raises(
    cluster: hedgerow.Cluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    class Overtaken(list[bytes]):
        def append(self, record: bytes) -> None:
            writer.close()
            super().append(record)

    monkeypatch.setattr("hedgerow._spill.store.IS_FREE_THREADED", True)
    with cluster.spill("closing-writer") as store:
        writer = store.writer()
        writer._appender.buffer._items = Overtaken()
        with raises("outcome_unknown", "the writer has closed during this append"):
            writer.append("late")


@pytest.mark.parametrize("part", ["Service", "SharedRequests"])
def test_threads_that_make_their_first_calls_together_share_one_part(
    part: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    def create(*_: object) -> object:
        both.wait()
        return SimpleNamespace(loop=loop)

    def get(_: int) -> object:
        return connection.service() if part == "Service" else connection._shared_requests(Mock(), loop)

    both, loop = threading.Barrier(2), Mock()
    monkeypatch.setattr(f"hedgerow._transport.connection.{part}", create)
    connection = Connection("http://127.0.0.1:1", None, None, None, None, share_requests=True)
    with ThreadPoolExecutor(2) as pool:
        first, second = pool.map(get, range(2))
    assert first is second
