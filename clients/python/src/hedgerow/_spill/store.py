"""Spill stores for threads. Only whole batches pass through the client's loop."""

from collections.abc import Iterable
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING, Self

from .._arguments import Seconds, bytes_of, check_items
from .._batches.iterators import Stream, owning_stream
from .._errors import HedgerowError
from .._runtime.free_threading import IS_FREE_THREADED
from .._runtime.loop_thread import LoopThread
from .appender import Appender
from .block_exit import keeping_interruption
from .fetcher import Convert, start_fetching, whole_batch
from .remote_store import RemoteStore, check_index
from .types import SpillBatch, SpillStats

if TYPE_CHECKING:
    import pyarrow


class SpillStore:
    """Records in the memory and on the disks of the cluster, in the order of their appends.

    The store lives while a writer is open or an iteration runs, and for its `expiry` afterwards. `close`, or the end of
    its `with` block, frees it at once. It also ends with the node that has created it. Calls then raise `not_found`.
    """

    def __init__(self, loop: LoopThread, store: RemoteStore) -> None:
        self._loop = loop
        self._store = store

    def __enter__(self) -> Self:
        return self

    def __exit__(self, _kind: object, failure: BaseException | None, _stack: object) -> None:
        with keeping_interruption(failure):
            self.close()

    @property
    def name(self) -> str:
        return self._store.name

    @property
    def handle(self) -> str:
        """Names this store at any node. Another process passes it to `find_spill`."""
        return self._store.handle

    @property
    def max_record_bytes(self) -> int:
        """Maximum bytes of a record: 4 KiB to 8 MiB, depending on the store's limits."""
        return self._store.max_record_bytes

    def writer(self) -> SpillWriter:
        """Returns a new writer. The records of several writers interleave in batches.

        Example:
            with store.writer() as writer:
                writer.append("order 1")
        """
        return self._loop.run_function(lambda: SpillWriter(self._loop, Appender(self._store)))

    def reader(self, *, start: int = 0) -> SpillReader:
        """Returns a reader, which begins at the record with the index `start`. It sends nothing.

        Example:
            for record in store.reader(start=100):
                print(record.decode())
        """
        check_index("start", start)
        return SpillReader(self._loop, self._store, start)

    def stats(self, *, timeout: Seconds | None = None) -> SpillStats:
        """Tries to flush this object's open writers, and returns the store's size, tiers, losses and limits.

        Example:
            print(store.stats().tiers["local_disk"].records)
        """
        return self._loop.run(self._store.stats(timeout))

    def close(self) -> None:
        """Frees all records, even while other processes use them, and drops those of open writers. Idempotent.

        Example:
            cluster.find_spill(handle).close()
        """
        if not self._store.is_freed:
            self._loop.run(self._store.close())


class SpillWriter:
    """Collects records, and sends them in batches of 1 MB. Threads can share it.

    After an error it keeps its records, and the next call that has to send tries again. No record is stored twice.
    `append`, `flush` and `close` raise the errors of a batch: `no_space`, `data_lost`, `out_of_reach`, `not_found`, and
    those of any call. A writer that is dropped, or whose client closes, flushes in the background, and logs a failure.
    """

    def __init__(self, loop: LoopThread, appender: Appender) -> None:
        self._loop = loop
        self._appender = appender
        self._add = appender.add_without_gil if IS_FREE_THREADED else appender.buffer.add
        appender.close_with(self)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, _kind: object, failure: BaseException | None, _stack: object) -> None:
        with keeping_interruption(failure):
            self.close()

    def append(self, record: bytes | str) -> None:
        """Adds a record, and text as UTF-8. It waits only while one batch is in flight and the next is full.

        A call that raises, or that Ctrl-C interrupts while it waits, has not taken its record, unless another thread
        closes the writer meanwhile. A record above the store's `max_record_bytes` raises `too_large`.

        Example:
            writer.append(json.dumps(order))
        """
        if type(record) is not bytes:
            record = bytes_of(record, "the record")
        while not self._add(record):
            self._loop.run(self._appender.make_space(len(record)))

    def append_all(self, records: Iterable[bytes | str]) -> None:
        """Appends each record. After an error, the writer has those before the last one that the iterable gave.

        Example:
            writer.append_all(json.dumps(order) for order in orders)
        """
        check_items("records", records, allows_async=False)
        for record in records:
            self.append(record)

    def flush(self) -> None:
        """Returns when the store has all records that were appended.

        Example:
            writer.flush()
            cluster.send(store.handle)
        """
        self._loop.run(self._appender.flush_open())

    def close(self) -> None:
        """Flushes, and ends the writer even if that fails. The error then says how many records may be missing.

        Example:
            writer.close()
        """
        with suppress(HedgerowError):  # a closed client has closed its writers
            self._loop.run(self._appender.close())
        self._appender.raise_close_error()


class SpillReader:
    """An iterable of a store's records, which stay valid.

    Each iteration flushes the store object's open writers, and yields the records that then exist.
    `data_lost` and `out_of_reach` follow the records before them. Their `lost` has the affected indices, so
    `store.reader(start=error.lost.stop)` continues after them.
    """

    def __init__(self, loop: LoopThread, store: RemoteStore, start: int) -> None:
        self._loop = loop
        self._store = store
        self._start = start

    def __iter__(self) -> Stream[bytes]:
        return self._iterate(iter)

    def batches(self) -> Stream[SpillBatch]:
        """Yields up to 1 MiB of records at a time, without an object for each.

        Example:
            total = sum(len(batch.values) for batch in store.reader().batches())
        """
        return self._iterate(whole_batch)

    def arrow_batches(self) -> Stream[pyarrow.RecordBatch]:
        """Yields each batch with one Binary column, `record`, without a copy. Needs the extra `hedgerow[arrow]`.

        Example:
            schema = pyarrow.schema([pyarrow.field("record", pyarrow.binary(), nullable=False)])
            table = pyarrow.Table.from_batches(store.reader().arrow_batches(), schema)
        """
        from .arrow import arrow_batch

        return self._iterate(arrow_batch)

    def _iterate[Item](self, convert: Convert[Item]) -> Stream[Item]:
        start = partial(start_fetching, self._store, self._start, convert)
        return self._loop.run_function(lambda: owning_stream(self._loop, start()))
