"""Spill stores for asyncio."""

from collections.abc import AsyncIterable, Iterable
from typing import TYPE_CHECKING, Self

from .._arguments import Seconds, bytes_of, check_items
from .._batches.iterators import AsyncStream, owning_async_stream
from .._runtime.clock import now
from .._runtime.time_slice import TimeSlice
from .appender import Appender
from .block_exit import keeping_interruption
from .fetcher import start_fetching, whole_batch
from .remote_store import RemoteStore, check_index
from .types import SpillBatch, SpillStats

if TYPE_CHECKING:
    import pyarrow


class AsyncSpillStore:
    """The `SpillStore` of asyncio. The end of its `async with` block frees it."""

    def __init__(self, store: RemoteStore) -> None:
        self._store = store

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, _kind: object, failure: BaseException | None, _stack: object) -> None:
        with keeping_interruption(failure):
            await self.close()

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

    def writer(self) -> AsyncSpillWriter:
        """Returns a new writer. The records of several writers interleave in batches.

        Example:
            async with store.writer() as writer:
                await writer.append("order 1")
        """
        return AsyncSpillWriter(Appender(self._store))

    def reader(self, *, start: int = 0) -> AsyncSpillReader:
        """Returns a reader, which begins at the record with the index `start`. It sends nothing.

        Example:
            async for record in store.reader(start=100):
                print(record.decode())
        """
        check_index("start", start)
        return AsyncSpillReader(self._store, start)

    async def stats(self, *, timeout: Seconds | None = None) -> SpillStats:
        """Tries to flush this object's open writers, and returns the store's size, tiers, losses and limits.

        Example:
            print((await store.stats()).records)
        """
        return await self._store.stats(timeout)

    async def close(self) -> None:
        """Frees all records, even while other processes use them, and drops those of open writers. Idempotent.

        Example:
            await store.close()
        """
        await self._store.close()


class AsyncSpillWriter:
    """The `SpillWriter` of asyncio, with its errors. Tasks can share it.

    A canceled `append` has not taken its record. A canceled `flush` loses nothing, and a canceled `close` continues.
    """

    def __init__(self, appender: Appender) -> None:
        self._appender = appender
        self._add = appender.buffer.add
        self._slice = TimeSlice()
        appender.close_with(self)

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, _kind: object, failure: BaseException | None, _stack: object) -> None:
        with keeping_interruption(failure):
            await self.close()

    async def append(self, record: bytes | str) -> None:
        """Adds a record, and text as UTF-8. It waits only while one batch is in flight and the next is full.

        Example:
            await writer.append(json.dumps(order))
        """
        if type(record) is not bytes:
            record = bytes_of(record, "the record")
        if now() > self._slice.ends_at:
            await self._slice.yield_turn()
        while not self._add(record):
            await self._appender.make_space(len(record))

    async def append_all(self, records: Iterable[bytes | str] | AsyncIterable[bytes | str]) -> None:
        """Appends each record. After an error, the writer has those before the last one that the iterable gave.

        Example:
            await writer.append_all(json.dumps(order) for order in orders)
        """
        check_items("records", records, allows_async=True)
        if isinstance(records, AsyncIterable):
            async for record in records:
                await self.append(record)
        else:
            for record in records:
                await self.append(record)

    async def flush(self) -> None:
        """Returns when the store has all records that were appended.

        Example:
            await writer.flush()
        """
        await self._appender.flush_open()

    async def close(self) -> None:
        """Flushes, and ends the writer even if that fails. The error then says how many records may be missing.

        Example:
            await writer.close()
        """
        await self._appender.close()
        self._appender.raise_close_error()


class AsyncSpillReader:
    """The `SpillReader` of asyncio, for `async for`."""

    def __init__(self, store: RemoteStore, start: int) -> None:
        self._store = store
        self._start = start

    def __aiter__(self) -> AsyncStream[bytes]:
        return owning_async_stream(start_fetching(self._store, self._start, iter))

    def batches(self) -> AsyncStream[SpillBatch]:
        """Yields up to 1 MiB of records at a time, without an object for each.

        Example:
            async for batch in store.reader().batches():
                print(batch.first, len(batch))
        """
        return owning_async_stream(start_fetching(self._store, self._start, whole_batch))

    def arrow_batches(self) -> AsyncStream[pyarrow.RecordBatch]:
        """Yields each batch with one Binary column, `record`, without a copy. Needs the extra `hedgerow[arrow]`.

        Example:
            schema = pyarrow.schema([pyarrow.field("record", pyarrow.binary(), nullable=False)])
            table = pyarrow.Table.from_batches([batch async for batch in store.reader().arrow_batches()], schema)
        """
        from .arrow import arrow_batch

        return owning_async_stream(start_fetching(self._store, self._start, arrow_batch))
