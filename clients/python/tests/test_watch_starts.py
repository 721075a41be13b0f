"""A watch starts when it is created."""

import asyncio
from collections.abc import AsyncIterator, Iterable
from itertools import takewhile

from nodes import Node, connect_async

from hedgerow import Cluster, Entry

EXPECTED = [["1", "2", ""], ["0", "1", "2", ""], ["0", "1", "2", ""]]


def values_of(entries: Iterable[Entry]) -> list[str]:
    return list(takewhile(lambda value: value != "end", (entry.value for entry in entries)))


def test_a_watch_that_is_iterated_after_its_clients_writes_yields_each_of_them(cluster: Cluster) -> None:
    key = "late-threads/k"
    cluster.put(key, "0")
    with (
        cluster.watch(key) as plain,
        cluster.watch(key, initial=True) as initial,
        cluster.watch_prefix("late-threads/") as batches,
    ):
        cluster.put(key, "1")
        cluster.transaction(put={key: "2"})
        cluster.delete(key)
        cluster.put(key, "end")
        entries = (entry for batch in batches for entry in batch.entries)
        assert [values_of(each) for each in (plain, initial, entries)] == EXPECTED


def test_an_async_watch_without_a_block_yields_the_writes_before_its_first_read(node: Node) -> None:
    key = "late-asyncio/k"

    async def read_values(entries: AsyncIterator[Entry]) -> list[str]:
        values = []
        while (value := (await anext(entries)).value) != "end":
            values.append(value)
        return values

    async def main() -> None:
        async with connect_async(node.url) as cluster:
            await cluster.put(key, "0")
            plain, initial = cluster.watch(key), cluster.watch(key, initial=True)
            batches = cluster.watch_prefix("late-asyncio/")
            await cluster.put(key, "1")
            await cluster.transaction(put={key: "2"})
            await cluster.delete(key)
            entries = (entry async for batch in batches for entry in batch.entries)
            values = asyncio.gather(read_values(plain), read_values(initial), read_values(entries))
            await cluster.put(key, "end")
            assert list(await values) == EXPECTED

    asyncio.run(main())
