"""Spill stores at real nodes. A proxy delays or replaces single responses."""

import asyncio
import gc
import signal
import sys
import threading
import uuid
from collections.abc import AsyncIterator, Iterator
from datetime import timedelta
from pathlib import Path
from typing import Any

import pyarrow
import pytest
from nodes import LONG, Node, connect, connect_async, program, raises, until
from recording_proxy import Forward, RecordingProxy, Request, Response, error_response, recording_proxy

import hedgerow
from hedgerow._gen.hedgerow.v1 import hedgerow_pb as pb

LARGE = [bytes([number]) * 400_000 for number in range(7)]
"""Two of them fill a batch."""


def new_name() -> str:
    return uuid.uuid4().hex


@pytest.fixture
def proxy(node: Node) -> Iterator[RecordingProxy]:
    with recording_proxy(node) as proxy:
        yield proxy


@pytest.fixture
def store(proxy: RecordingProxy) -> Iterator[hedgerow.SpillStore]:
    """A store behind the proxy."""
    with connect(proxy.url) as cluster, cluster.spill(new_name(), expiry=LONG) as store:
        yield store


def has_records(request: Request) -> bool:
    return request.method == "SpillAppend" and len(request.body) > 100_000


def refuse_records(request: Request, forward: Forward) -> Response:
    return error_response(pb.ErrorDetail(code="no_space")) if has_records(request) else forward()


def hold_records(proxy: RecordingProxy) -> threading.Event:
    """Batches wait for `proxy.unblocked`. The result is set at the first."""
    is_held = threading.Event()

    def hold(request: Request, forward: Forward) -> Response:
        if has_records(request):
            is_held.set()
            proxy.unblocked.wait()
        return forward()

    proxy.on_call = hold
    return is_held


def test_records_return_in_order_singly_and_in_batches(store: hedgerow.SpillStore, proxy: RecordingProxy) -> None:
    records = [b"", *(b"record %d" % number for number in range(100_000)), bytes(store.max_record_bytes), b"\xc3\xa4"]
    with store.writer() as writer:
        writer.append_all(records[:-1])
        writer.append("ä")
    assert len([each for each in proxy.requests if each.method == "SpillAppend"]) == 5
    assert list(store.reader()) == records
    batches = list(store.reader(start=7).batches())
    assert [record for batch in batches for record in batch] == records[7:]
    assert [(batch[0], batch[-1]) for batch in batches] == [
        (records[batch.first], records[batch.first + len(batch) - 1]) for batch in batches
    ]
    assert list(store.reader(start=len(records))) == []


def test_a_changed_buffer_does_not_change_its_record(store: hedgerow.SpillStore) -> None:
    writer = store.writer()
    writer.append(buffer := bytearray(b"old"))  # type: ignore[arg-type]
    buffer[:] = b"new"
    assert list(store.reader()) == [b"old"]


def test_stats_flush_open_writers_and_have_the_limits(cluster: hedgerow.Cluster) -> None:
    with cluster.spill(name := new_name(), memory_bytes=2**24, disk_bytes=0, expiry=LONG) as store:
        writer = store.writer()
        writer.append_all(["a", "bc"])
        stats = store.stats()
        assert (store.name, stats.records, stats.bytes) == (name, 2, 3)
        assert stats.tiers["local_memory"] == hedgerow.TierStats(segments=1, records=2, bytes=3)
        assert stats.limits == hedgerow.SpillLimits(2**24, 0, timedelta(seconds=LONG))
        with raises("other_limit"):
            cluster.spill(name, memory_bytes=2**25)


def test_a_handle_works_at_another_node_and_a_name_does_not(tmp_path: Path) -> None:
    with (
        Node(tmp_path, "--lease", "60s") as first,
        Node(tmp_path, "--lease", "60s") as second,
        connect(first.url) as here,
        connect(second.url) as there,
    ):
        until(lambda: len(there.list_members()) == 2)
        store = here.spill("orders", expiry=LONG)
        with there.find_spill(store.handle).writer() as writer:
            writer.append("from there")
        assert list(here.find_spill("orders").reader()) == [b"from there"]
        with raises("not_found"):
            there.find_spill("orders")
        with raises("invalid_argument", "find_spill"):
            there.spill(store.handle)


def test_arrow_batches_share_the_received_memory(store: hedgerow.SpillStore) -> None:
    with store.writer() as writer:
        writer.append_all(LARGE)
    allocated = pyarrow.total_allocated_bytes()
    table = pyarrow.Table.from_batches(store.reader().arrow_batches())
    assert pyarrow.total_allocated_bytes() == allocated
    table.validate(full=True)
    assert (table.schema.types, table.to_pydict()) == ([pyarrow.binary()], {"record": LARGE})


def test_without_pyarrow_the_error_names_the_extra(store: hedgerow.SpillStore, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "pyarrow", None)
    monkeypatch.delitem(sys.modules, "hedgerow._spill.arrow", raising=False)
    with pytest.raises(ImportError, match=r'^arrow_batches needs pyarrow: pip install "hedgerow\[arrow\]"$'):
        store.reader().arrow_batches()


def test_wrong_arguments_are_refused_and_the_writer_continues(store: Any, cluster: Any) -> None:
    with store.writer() as writer:
        with raises("too_large"):
            writer.append(bytes(store.max_record_bytes + 1))
        with pytest.raises(TypeError, match="the record is int"):
            writer.append(7)
        with pytest.raises(TypeError, match="records is str"):
            writer.append_all("abc")
        writer.append("ok")
    assert list(store.reader()) == [b"ok"]
    with pytest.raises(ValueError, match="start is -1"):
        store.reader(start=-1)
    with pytest.raises(TypeError, match="memory_bytes is float"):
        cluster.spill("a", memory_bytes=1e9)
    with pytest.raises(ValueError, match="expiry is 0 seconds"):
        cluster.spill("a", expiry=0)


def test_closed_writers_and_stores_refuse_calls(store: hedgerow.SpillStore, cluster: hedgerow.Cluster) -> None:
    closed, still_open = store.writer(), store.writer()
    closed.append_all(LARGE)
    closed.close()
    closed.close()
    with raises("not_found", "writer is closed"):
        closed.append("late")
    records = iter(store.reader())
    next(records)
    still_open.append("dropped")
    store.close()
    for call in lambda: still_open.append("late"), still_open.flush, store.writer, store.stats, lambda: next(records):
        with raises("not_found", "is closed"):
            call()
    still_open.close()
    with raises("not_found"):
        cluster.find_spill(store.handle)


def test_a_failed_close_counts_the_missing_records(store: hedgerow.SpillStore, proxy: RecordingProxy) -> None:
    proxy.on_call = refuse_records
    writer = store.writer()
    writer.append_all(LARGE[:3])
    with raises("no_space", "^3 records may be missing"):
        writer.close()
    writer.close()
    assert store.stats().records == 0


def test_a_loss_follows_the_records_before_it(store: hedgerow.SpillStore, proxy: RecordingProxy) -> None:
    def lose_later_records(request: Request, forward: Forward) -> Response:
        if request.method == "SpillFetch" and (start := pb.SpillFetchRequest.from_binary(request.body).from_):
            return error_response(pb.ErrorDetail(code="data_lost", lost=pb.LostRecords(from_=start, to=5)))
        return forward()

    with store.writer() as writer:
        writer.append_all(LARGE)
    proxy.on_call = lose_later_records
    records, read = iter(store.reader()), list[bytes]()
    with raises("data_lost") as caught:
        read.extend(records)
    assert read
    assert (read, caught.value.lost) == (LARGE[: len(read)], range(len(read), 5))
    with raises("data_lost"):
        next(records)


def test_a_reader_keeps_calling_until_the_program_reaches_its_error(
    proxy: RecordingProxy, monkeypatch: pytest.MonkeyPatch
) -> None:
    def lose_later_records(request: Request, forward: Forward) -> Response:
        if request.method == "SpillFetch" and pb.SpillFetchRequest.from_binary(request.body).from_:
            proxy.requests.clear()
            has_failed.set()
            return error_response(pb.ErrorDetail(code="data_lost"))
        return forward()

    has_failed = threading.Event()
    monkeypatch.setattr("hedgerow._spill.remote_store._MAX_KEEP_ALIVE_INTERVAL", 0.05)
    with connect(proxy.url) as cluster, cluster.spill(new_name(), expiry=LONG) as store:
        with store.writer() as writer:
            writer.append_all(LARGE)
        proxy.on_call = lose_later_records
        records = iter(store.reader())
        assert has_failed.wait(LONG)
        until(lambda: "SpillFind" in proxy.methods_with(store.handle))
        with raises("data_lost"):
            list(records)


def test_a_dropped_writer_flushes_and_a_dropped_iterator_stops(node: Node, other: hedgerow.Cluster) -> None:
    with connect(node.url) as cluster, cluster.spill(new_name(), expiry=LONG) as store:
        store.writer().append_all(LARGE)
        until(lambda: other.find_spill(store.handle).stats().records == len(LARGE))
        assert next(iter(store.reader())) == LARGE[0]
        until(lambda: not cluster._calls._tasks)


def test_a_closing_client_warns_of_missing_records(proxy: RecordingProxy, caplog: pytest.LogCaptureFixture) -> None:
    hold_records(proxy)
    with connect(proxy.url) as cluster:
        writer = cluster.spill(new_name()).writer()
        writer.append_all(LARGE[:3])
    assert "3 records may be missing" in caplog.text
    with raises("stopped"):
        writer.append("late")
    with raises("stopped", "3 records may be missing"):
        writer.close()


OPEN_WRITER = """
import hedgerow, os, sys
hedgerow.connect  # loads the transport
sys.modules["hedgerow._transport.calls"]._DRAIN_TIMEOUT = 120
store = hedgerow.connect(sys.argv[1], timeout=120).find_spill(sys.argv[2])
writer = store.writer()
"""


def test_the_exit_flushes_and_a_forked_child_changes_nothing(node: Node, store: hedgerow.SpillStore) -> None:
    source = """
import warnings
warnings.simplefilter("ignore", DeprecationWarning)  # of a fork beside threads
writer.append("once")
if os.fork() == 0:
    with store, writer:
        sys.exit()
assert os.wait()[1] == 0
"""
    with program(sys.executable, OPEN_WRITER + source, node.url, store.handle) as child:
        assert child.end() == (0, "")
    assert list(store.reader()) == [b"once"]


def test_ctrl_c_in_append_loses_and_repeats_nothing(store: hedgerow.SpillStore, proxy: RecordingProxy) -> None:
    source = """
records = [bytes([number]) * 400_000 for number in range(7)]
writer.append_all(records[:4])
try:
    print("full")
    writer.append(records[4])
except KeyboardInterrupt:
    print("interrupted")
writer.append_all(records[4:])
"""
    is_held = hold_records(proxy)
    with program(sys.executable, OPEN_WRITER + source, proxy.url, store.handle) as child:
        assert child.readline() == "full\n"
        is_held.wait()
        child.signal(signal.SIGINT)
        assert child.readline() == "interrupted\n"
        proxy.unblocked.set()
        assert child.end() == (0, "")
    assert list(store.reader()) == LARGE


def test_asyncio_writes_and_reads(node: Node) -> None:
    async def generate() -> AsyncIterator[bytes]:
        for record in LARGE:
            yield record

    async def main() -> None:
        async with connect_async(node.url) as cluster, await cluster.spill(new_name(), expiry=LONG) as store:
            async with store.writer() as writer:
                await writer.append_all(generate())
                await writer.append_all(["text"])
            reader = (await cluster.find_spill(store.handle)).reader()
            assert [record async for record in reader] == [*LARGE, b"text"]
            assert sum([len(batch) async for batch in reader.batches()]) == 8
            assert sum([batch.num_rows async for batch in reader.arrow_batches()]) == 8
            assert (await store.stats()).records == 8

    asyncio.run(main())


def test_canceled_calls_lose_and_repeat_nothing(proxy: RecordingProxy) -> None:
    async def main() -> None:
        async with connect_async(proxy.url) as cluster, await cluster.spill(new_name(), expiry=LONG) as store:
            writer = store.writer()
            await writer.append_all(LARGE[:4])
            records = aiter(store.reader())
            for call in writer.append(LARGE[4]), writer.flush(), anext(records), writer.close():
                with pytest.raises(TimeoutError):
                    await asyncio.wait_for(call, 0.05)
            proxy.unblocked.set()
            await writer.close()
            assert [record async for record in records] == LARGE[:4]

    hold_records(proxy)
    asyncio.run(main())


@pytest.mark.parametrize("is_dropped", [False, True])
def test_a_loop_that_ends_before_its_writer_logs_a_warning(
    store: hedgerow.SpillStore, node: Node, is_dropped: bool, caplog: pytest.LogCaptureFixture
) -> None:
    cluster, kept = connect_async(node.url), list[hedgerow.AsyncSpillWriter]()

    async def main() -> None:
        writer = (await cluster.find_spill(store.handle)).writer()
        await writer.append("buffered")
        kept.extend([] if is_dropped else [writer])

    asyncio.run(main())
    assert store.name in caplog.text
    asyncio.run(cluster.close())


def test_an_iteration_that_ends_before_its_start_logs_nothing(node: Node, caplog: pytest.LogCaptureFixture) -> None:
    async def main() -> None:
        async with connect_async(node.url) as cluster:
            store = await cluster.spill("ended early")
            await store.reader().batches().close()
            await store.close()
            with raises("not_found"):
                await anext(store.reader().batches())

    asyncio.run(main())
    gc.collect()
    assert caplog.text == ""
