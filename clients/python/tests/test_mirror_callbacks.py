"""A mirror's `on_change` and `on_error`."""

import asyncio
import threading
from queue import SimpleQueue

import pytest
from attached import eventually
from nodes import LONG, Node, connect_async, until

from hedgerow import Cluster, HandlerFailedError, HedgerowError, MirrorChange, StoppedError
from hedgerow._watches.mirror import _differences


@pytest.fixture(autouse=True)
def close_waits_for_callbacks(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("hedgerow._async_cluster._TASK_STOP_TIMEOUT", LONG)


def values_of(changes: list[MirrorChange]) -> dict[str, tuple[str | None, str | None]]:
    """The previous and the new value of each key, without its prefix."""
    return {
        each.key.partition("/")[2]: (
            each.previous.value if each.previous else None,
            each.entry.value if each.entry else None,
        )
        for each in changes
    }


def test_a_busy_on_change_gets_one_change_for_each_key_and_not_the_first_copy(cluster: Cluster) -> None:
    calls, resumed = SimpleQueue[list[MirrorChange]](), threading.Event()

    def on_change(changes: list[MirrorChange]) -> None:
        calls.put(changes)
        resumed.wait(LONG)

    cluster.transaction(put={"busy/a": "1", "busy/gone": "1"})
    mirror = cluster.mirror("busy/", on_change=on_change)
    cluster.put("busy/a", "2")
    assert values_of(calls.get(timeout=LONG)) == {"a": ("1", "2")}
    cluster.transaction(put={"busy/a": "3", "busy/brief": "1"})
    until(lambda: "busy/brief" in mirror)
    cluster.transaction(put={"busy/a": "4", "busy/new": "1"}, delete=["busy/brief", "busy/gone"])
    until(lambda: "busy/new" in mirror)
    assert calls.empty()
    resumed.set()
    assert values_of(calls.get(timeout=LONG)) == {"a": ("2", "4"), "gone": ("1", None), "new": (None, "1")}


def test_a_new_snapshot_changes_only_the_keys_that_differ(cluster: Cluster) -> None:
    cluster.transaction(put={"snapshot/same": "1", "snapshot/changed": "1", "snapshot/gone": "1"})
    before = {entry.key: entry for entry in cluster.list("snapshot/")}
    cluster.transaction(put={"snapshot/changed": "2"}, delete=["snapshot/gone"])
    after = {entry.key: entry for entry in cluster.list("snapshot/")}
    assert values_of(list(_differences(before, after, replace=True))) == {"changed": ("1", "2"), "gone": ("1", None)}


def test_an_exception_of_on_change_reaches_on_error_and_the_mirror_goes_on(
    cluster: Cluster, caplog: pytest.LogCaptureFixture
) -> None:
    errors = SimpleQueue[HedgerowError]()

    def on_error(error: HedgerowError) -> None:
        errors.put(error)
        raise OSError("no pager")

    cluster.mirror("failing/", on_change=lambda _: 1 / 0, on_error=on_error)
    for value in "12":
        cluster.put("failing/a", value)
        error = errors.get(timeout=LONG)
        assert (type(error), type(error.__cause__)) == (HandlerFailedError, ZeroDivisionError)
    assert "ZeroDivisionError" in caplog.text
    assert "no pager" in caplog.text


def test_after_on_change_has_raised_its_changes_come_again_with_the_newer_ones(cluster: Cluster) -> None:
    failed, handled = list[object](), SimpleQueue[list[MirrorChange]]()

    def on_change(changes: list[MirrorChange]) -> None:
        if "new" not in values_of(changes):
            failed.append(values_of(changes))
            raise OSError("no cache")
        handled.put(changes)

    cluster.put("again/a", "0")
    with cluster.mirror("again/", on_change=on_change):
        cluster.transaction(put={"again/a": "1", "again/brief": "1"})
        until(lambda: len(failed) >= 2)
        cluster.transaction(put={"again/a": "2", "again/new": "2"}, delete=["again/brief"])
        assert values_of(handled.get(timeout=LONG)) == {"a": ("0", "2"), "new": (None, "2"), "brief": ("1", None)}


def test_in_the_background_async_callbacks_get_the_first_copy_and_the_close(node: Node) -> None:
    events = list[object]()

    async def on_change(changes: list[MirrorChange]) -> None:
        events.append(values_of(changes))
        try:
            await asyncio.Future()
        finally:
            events.append("canceled")

    async def on_error(error: HedgerowError) -> None:
        if isinstance(error, StoppedError):
            events.append("stopped")

    async def main() -> None:
        async with connect_async(node.url) as cluster:
            await cluster.put("first-copy/a", "1")
            await cluster.mirror("first-copy/", on_change=on_change, on_error=on_error, background=True)
            await eventually(lambda: events)
        await eventually(lambda: len(events) == 3)
        assert events[0] == {"a": (None, "1")}
        assert set(events[1:]) == {"canceled", "stopped"}

    asyncio.run(main())
