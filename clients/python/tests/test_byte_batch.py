"""Batches of values and offsets, without a node."""

import struct
from concurrent.futures import ThreadPoolExecutor

import pytest
from nodes import raises

from hedgerow._batches.byte_batch import MAX_BATCH_BYTES, BatchBuffer, items_of, offsets_of
from hedgerow._gen.hedgerow.v1 import hedgerow_pb as pb


def take_items(buffer: BatchBuffer) -> list[bytes]:
    batch, length = buffer.take()
    assert length == 1 or len(batch.values) + len(batch.offsets) <= MAX_BATCH_BYTES
    items = list(items_of(batch.values, offsets_of(batch)))
    assert len(items) == length
    return items


def test_a_buffer_is_full_at_exactly_one_mebibyte_with_offsets() -> None:
    buffer, large = BatchBuffer(MAX_BATCH_BYTES), bytes(MAX_BATCH_BYTES - 13)
    assert [buffer.add(each) for each in (large, b"ab", b"a", b"")] == [True, False, True, False]
    assert take_items(buffer) == [large, b"a"]
    assert take_items(buffer) == []


def test_an_item_above_a_batch_travels_alone() -> None:
    buffer, large = BatchBuffer(2 * MAX_BATCH_BYTES), bytes(2 * MAX_BATCH_BYTES)
    assert [buffer.add(each) for each in (large + b"!", large, b"")] == [False, True, False]
    assert take_items(buffer) == [large]


def test_a_buffer_whose_count_is_too_low_still_makes_valid_batches() -> None:
    buffer, items = BatchBuffer(MAX_BATCH_BYTES), [bytes([number]) * 400_000 for number in range(5)]
    for item in items:
        buffer._bytes = 0  # as after a race of two threads
        assert buffer.add(item)
    assert [take_items(buffer) for _ in range(3)] == [items[:2], items[2:4], items[4:]]


def test_items_that_threads_add_during_takes_arrive_once_and_in_order() -> None:
    buffer, taken = BatchBuffer(100), list[bytes]()

    def add_all(thread: int) -> None:
        for number in range(30_000):
            while not buffer.add(b"%d %d" % (thread, number)):
                pass

    with ThreadPoolExecutor() as pool:
        adding = [pool.submit(add_all, thread) for thread in range(3)]
        while not all(each.done() for each in adding) or len(buffer):
            taken += take_items(buffer)
    for thread in range(3):
        assert [int(each[2:]) for each in taken if each.startswith(b"%d" % thread)] == list(range(30_000))


@pytest.mark.parametrize(
    "offsets", [b"", b"\0", *(struct.pack(f"<{len(each)}i", *each) for each in [(1, 3), (0, 2), (0, 4, 3), (0, -1, 3)])]
)
def test_offsets_that_do_not_describe_the_values_are_refused(offsets: bytes) -> None:
    with raises("internal", "invalid offsets"):
        offsets_of(pb.ByteBatch(values=b"abc", offsets=offsets))
