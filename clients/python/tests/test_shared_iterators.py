"""Threads that share one iterator. Without the GIL they run in it at the same time."""

import threading
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from itertools import chain
from pathlib import Path
from typing import TypeVar

from attached import attach, attach_node
from nodes import LONG, until

import hedgerow
from hedgerow._runtime.free_threading import IS_FREE_THREADED

Item = TypeVar("Item")

THREADS = 4
ROUNDS = 4 if IS_FREE_THREADED else 1
ITEMS = [b"item %d;" % number for number in range(50_000)]


def read_in_threads(iterators: list[Iterator[Item]]) -> Counter[Item]:
    def read(iterator: Iterator[Item]) -> list[Item]:
        start.wait()
        return list(iterator)

    start = threading.Barrier(len(iterators))
    with ThreadPoolExecutor(len(iterators)) as pool:
        return Counter(chain.from_iterable(pool.map(read, iterators)))


def has_arrived(replies: hedgerow.Stream[bytes]) -> bool:
    return replies._inbox.has_ended


def assert_each_once(found: Counter[Item], expected: list[Item]) -> None:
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
