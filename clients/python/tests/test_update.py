"""`update` with threads and with asyncio."""

import asyncio
import threading
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta
from typing import Any

import pytest
from nodes import Node, connect_async, raises

import hedgerow
from hedgerow import Cluster, Updated


def increment(count: str | None) -> str:
    return str(int(count or 0) + 1)


def newest(cluster: Cluster, key: str) -> hedgerow.Entry:
    entry = cluster.get(key)
    assert entry is not None
    return entry


def test_an_update_creates_or_changes_a_key_and_writes_nothing_for_none(cluster: Cluster) -> None:
    assert cluster.update("u/plain", lambda _: None) == Updated(None, "", changed=False)
    assert cluster.update("u/plain", increment).value == "1"
    updated = cluster.update("u/plain", increment)
    version = newest(cluster, "u/plain").version
    assert updated == Updated("2", version, changed=True)
    assert cluster.update("u/plain", lambda _: None) == Updated("2", version, changed=False)


def test_concurrent_updates_take_turns_and_each_change_runs_on_its_callers_thread(cluster: Cluster) -> None:
    def update(_: int) -> list[bool]:
        caller, calls = threading.get_ident(), []

        def change(count: str | None) -> str:
            calls.append(threading.get_ident() == caller)
            return increment(count)

        cluster.update("u/turns", change)
        return calls

    with ThreadPoolExecutor(8) as pool:
        assert list(pool.map(update, range(20))) == [[True]] * 20
    assert newest(cluster, "u/turns").value == "20"


def test_an_error_of_a_change_ends_its_update_and_frees_the_turn(cluster: Cluster) -> None:
    async def asynchronous(_: str | None) -> str:
        return "v"

    mistakes: list[tuple[Any, type[Exception], str]] = [
        (lambda _: str(1 / 0), ZeroDivisionError, "by zero"),
        (lambda _: cluster.put("u/x", "v", if_version="old"), hedgerow.HedgerowError, 'expected "old"'),
        (lambda _: 1, TypeError, "returned int"),
        (asynchronous, TypeError, "connect_async"),
        (lambda _: cluster.update("u/errors", increment), RuntimeError, "change of the same key"),
    ]
    for change, kind, text in mistakes:
        with pytest.raises(kind, match=text):
            cluster.update("u/errors", change)
    assert cluster.update("u/errors", lambda _: cluster.update("u/inner", increment).value).value == "1"


def test_an_update_keeps_a_ttl_and_an_ephemeral_key_needs_its_option(cluster: Cluster) -> None:
    def after(**options: Any) -> hedgerow.Entry:
        cluster.update("u/lifetime", increment, **options)
        return newest(cluster, "u/lifetime")

    assert [after(ttl=3600).ttl, after().ttl, after(ttl=7200).ttl] == [timedelta(hours=n) for n in (1, 1, 2)]
    assert after(ephemeral=True).ephemeral
    with raises("invalid_argument", "pass ephemeral=True"):
        after()
    with raises("fenced"):
        after(ephemeral=True, fence=hedgerow.Held("u/lock", "1", threading.Event()))
    assert newest(cluster, "u/lifetime").value == "4"


def test_with_asyncio_a_waiter_ends_at_its_deadline_or_cancellation(node: Node) -> None:
    async def main() -> None:
        async with connect_async(node.url) as cluster:
            has_begun, value = asyncio.Event(), asyncio.Future[str]()

            async def block(_: str | None) -> str:
                has_begun.set()
                return await value

            first = asyncio.create_task(cluster.update("u/waiters", block))
            await has_begun.wait()
            with raises("overloaded", "not started in time"):
                await cluster.update("u/waiters", increment, timeout=0.2)
            with pytest.raises(TimeoutError):
                await asyncio.wait_for(cluster.update("u/waiters", increment), 0.05)
            value.set_result("10")
            await first
            assert (await cluster.update("u/waiters", increment)).value == "11"

    asyncio.run(main())


def test_with_asyncio_a_nested_update_is_refused_and_a_hanging_change_is_canceled(node: Node) -> None:
    async def main() -> None:
        async with connect_async(node.url) as cluster:

            async def nested(_: str | None) -> str | None:
                return (await asyncio.create_task(cluster.update("u/nested", increment))).value

            with pytest.raises(RuntimeError, match="change of the same key"):
                await cluster.update("u/nested", nested)
            with raises("timeout"):
                await cluster.update("u/nested", lambda _: asyncio.Future[str](), timeout=0.3)
            assert (await cluster.update("u/nested", increment)).value == "1"

    asyncio.run(main())
