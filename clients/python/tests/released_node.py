"""The client against nodes of older releases. test/process/releases/long/python.test.ts runs each test."""

import asyncio
import os
from pathlib import Path
from unittest.mock import patch

from nodes import LEASE, LONG, PERMIT_LEASE_FLAGS, Node, connect, raises
from recording_proxy import recording_proxy
from shop import Show, Till

import hedgerow


def test_what_the_node_has_works_and_the_rest_is_not_supported(tmp_path: Path) -> None:
    binary = Path(os.environ["TEST_RELEASED_BINARY"])
    with Node(tmp_path, "--shards", "7", *PERMIT_LEASE_FLAGS, binary=binary) as node, connect(node.url) as cluster:
        versions = cluster.watch("k")
        first = cluster.put("k", "1", if_version="")
        with cluster.lock("l", lease=LEASE) as held, cluster.semaphore("s", 1) as permit:
            assert not held.lost.wait(LEASE + 1)
            assert not permit.lost.is_set()
            cluster.put("k", "2", if_version=first.version, fence=held)
            with raises("taken"), cluster.semaphore("s", 1, timeout=0):
                pass
        with cluster.lock("l", lease=LEASE, timeout=0), cluster.semaphore("s", 1, timeout=0):
            pass
        with raises("conflict"):
            cluster.put("k", "3", if_version=first.version)
        assert [next(versions), next(versions)] == cluster.history("k")[::-1]
        assert cluster.keys() == ["k"]
        assert b"ping" in cluster.send("ping")
        assert b"ping" in cluster.send_to_owner("k", "ping")
        assert len(cluster.broadcast("ping")) == len(cluster.list_members()) == 1
        for call in (
            lambda: cluster.put("k", "4", ttl=60),
            lambda: cluster.put("k", "4", ephemeral=True),
            lambda: cluster.delete("k"),
            lambda: cluster.list(),
            lambda: cluster.mirror("k"),
            lambda: next(cluster.watch_prefix("k")),
            lambda: cluster.schedule("s", "@daily", print),
            lambda: cluster.publish("t", "m"),
            lambda: cluster.subscribe("t"),
        ):
            with raises("not_supported", "update"):
                call()
        with raises("not_supported", "0.5.0 or later there, with --attach"):
            hedgerow.attach(node.url)
        assert len(cluster.history("k")) == 2

        replaced = cluster.put("replaced", "1", no_append=True)
        with raises("not_supported", f"{node.url} is of an older release"):
            cluster.put("replaced", "2", no_append=True, if_version=replaced.version)
        assert [(each.value, each.version) for each in cluster.history("replaced")] == [("1", replaced.version)]
        assert replaced.version == f"-@{int(replaced.timestamp.timestamp())}{replaced.timestamp.microsecond:06}"


def test_concurrent_calls_go_singly_after_one_refused_batch_of_each_kind(tmp_path: Path) -> None:
    async def acquire(cluster: hedgerow.AsyncCluster, name: str) -> None:
        async with cluster.semaphore(name, 1):  # 0.1.0 (3ca1cb9) has no AcquireLock
            pass

    async def main(url: str) -> None:
        keys = [str(i) for i in range(10)]
        async with (
            hedgerow.connect_async(url, token=writer, timeout=LONG) as cluster,
            hedgerow.connect_async(url, token=reader, timeout=LONG) as reading,
        ):
            for _ in range(2):
                await asyncio.gather(*(cluster.put(key, key, no_append=True) for key in keys))
                await asyncio.gather(*(acquire(cluster, key) for key in keys))
                assert [entry and entry.value for entry in await asyncio.gather(*map(reading.get, keys))] == keys

    writer, reader, tokens = "w" * 32, "r" * 32, tmp_path / "tokens"
    tokens.write_text(f"rw {writer}\nro {reader}\n")
    binary = Path(os.environ["TEST_RELEASED_BINARY"])
    with (
        Node(tmp_path, "--client-token-file", str(tokens), *PERMIT_LEASE_FLAGS, binary=binary) as node,
        recording_proxy(node) as proxy,
        patch("hedgerow._transport.call_queue.LATE_AFTER", LONG),
        patch("hedgerow._transport.call_queue._MAX_IN_FLIGHT", 1),
    ):
        asyncio.run(main(proxy.url))
        assert [batch.method for batch in proxy.batches] == ["BatchWrites", "BatchClaims", "BatchReads"]


def test_a_node_without_versions_runs_actors_and_alarms_at_a_time_but_refuses_a_version(tmp_path: Path) -> None:
    flags = ("--attach", "--shards", "7", "--state-prefix", "shows/", "--state-prefix", "tills/", "--lease", "60s")
    with Node(tmp_path, *flags, binary=Path(os.environ["TEST_RELEASED_BINARY"])) as node:
        with hedgerow.attach(node.url, actors=[Show], timeout=LONG) as owner:
            hold = owner.actor(Show, "7").call(Show.reserve, "A4", 0.5)
            released = next(state for state in owner.actor(Show, "7").watch() if state.released_at)
            assert released.holds == {}
            assert released.released_at is not None
            assert released.released_at >= hold.until

        async def attach() -> None:
            await hedgerow.attach_async(node.url, actors=[Till], timeout=LONG)

        with raises("not_supported", "before 0.7.0, which checks no versions of states: update the node"):
            asyncio.run(attach())
