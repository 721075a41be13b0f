"""The client for threads, against one node."""

import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta

import pytest
from nodes import LEASE, LONG, Node, raises, until

import hedgerow
from hedgerow import Cluster, Held, Run, Value

YEARLY = "0 0 1 1 *"


def test_a_put_is_read_back_and_a_stale_version_conflicts(cluster: Cluster) -> None:
    assert cluster.get("a") is None
    first = cluster.put("a", "1", if_version="")
    second = cluster.put("a", "2 ü", if_version=first.version)
    assert abs(second.timestamp - datetime.now(UTC)) < timedelta(minutes=1)
    with raises("conflict") as caught:
        cluster.put("a", "3", if_version=first.version)
    assert caught.value.current == second.version
    cluster.delete("a")
    assert cluster.get("a") is None
    assert [(each.value, each.deleted) for each in cluster.history("a")] == [("", True), ("2 ü", False), ("1", False)]
    cluster.delete("a", purge=True)
    assert not any(entry.value for entry in cluster.history("a"))


def test_a_transaction_writes_all_or_nothing(cluster: Cluster) -> None:
    todo = cluster.put("t/todo", "x")
    with raises("conflict") as caught:
        cluster.transaction(if_versions={"t/todo": ""}, put={"t/done": "x"}, delete=["t/todo"])
    assert (caught.value.key, cluster.keys("t/")) == ("t/todo", ["t/todo"])
    cluster.transaction(if_versions={"t/todo": todo.version}, put={"t/done": Value("x", ttl=60)}, delete=["t/todo"])
    assert [(entry.key, entry.ttl) for entry in cluster.list("t/")] == [("t/done", timedelta(minutes=1))]
    for purge in False, True:
        with raises("invalid_argument", "partial"):
            cluster.delete_prefix("t", purge=purge)
        assert cluster.delete_prefix("t/none", purge=purge, partial=True) == 0
    assert cluster.delete_prefix("t/") == 1


def test_no_append_keeps_one_version_also_with_a_ttl(cluster: Cluster) -> None:
    first = cluster.put("replaced", "1", no_append=True)
    cluster.put("replaced", "2", no_append=True, ttl=600, if_version=first.version)
    assert [(each.id, each.value, each.ttl) for each in cluster.history("replaced")] == [
        ("-", "2", timedelta(minutes=10))
    ]
    with raises("conflict"):
        cluster.put("replaced", "3", no_append=True, if_version=first.version)


def test_results_over_one_page_come_whole(cluster: Cluster) -> None:
    for index in range(3):
        cluster.put("long", str(index) * 700_000)
    assert [entry.value[0] for entry in cluster.history("long")] == ["2", "1", "0"]
    cluster.transaction(put={f"big/{index}": "x" * 700_000 for index in range(3)})
    assert len(cluster.list("big/")) == len(cluster.mirror("big/")) == 3


def test_keys_end_with_their_ttl_or_client(cluster: Cluster, other: Cluster) -> None:
    other.put("e/ephemeral", "x", ephemeral=True)
    other.put("e/ttl", "x", ttl=timedelta(seconds=1))
    until(lambda: cluster.keys("e/") == ["e/ephemeral"])
    other.close()
    until(lambda: cluster.keys("e/") == [], timeout=LONG / 2)  # before the lease is over


def test_a_watch_begins_at_its_call_and_ends_with_close(cluster: Cluster) -> None:
    old = cluster.put("w", "old")
    with cluster.watch("w") as versions:
        cluster.put("w", "new")
        assert next(versions).value == "new"
        threading.Timer(0.1, versions.close).start()
        assert list(versions) == []
    assert next(cluster.watch("w", from_id="")).id == old.id
    assert next(cluster.watch("w", from_id=old.id)).value == "new"
    cluster.put("w", "old, and sent again by each stream", no_append=True)
    with cluster.watch("w") as versions:
        cluster.put("w", "newest")
        assert next(versions).value == "newest"


def test_a_plain_event_ends_a_blocked_watch_and_one_with_unread_versions(cluster: Cluster) -> None:
    stop = threading.Event()
    blocked, unread = cluster.watch("until", until=stop), cluster.watch_prefix("until", until=stop)
    cluster.put("until", "1")
    assert next(blocked).value == "1"
    threading.Timer(0.3, stop.set).start()
    assert list(blocked) == []
    assert list(unread) == []


def test_closing_the_client_stops_watches_waits_and_calls(cluster: Cluster, other: Cluster) -> None:
    with other.lock("closing", lease=LONG), ThreadPoolExecutor() as pool:
        watch = pool.submit(list, cluster.watch("quiet"))
        lock = pool.submit(cluster.lock("closing", lease=LONG).__enter__)
        time.sleep(0.2)
        cluster.close()
        for wait in (watch, lock, pool.submit(cluster.get, "a")):
            with raises("stopped"):
                wait.result(LONG / 2)


def test_a_mirror_follows_puts_and_deletions(cluster: Cluster) -> None:
    cluster.put("m/a", "1")
    with cluster.mirror("m/") as mirror:
        assert (mirror["m/a"].value, mirror.synced) == ("1", True)
        cluster.transaction(put={"m/b": "2"}, delete=["m/a"])
        until(lambda: list(mirror) == ["m/b"])
    until(lambda: not mirror.synced)


def test_a_lock_excludes_others_beyond_its_lease(cluster: Cluster, other: Cluster) -> None:
    with cluster.lock("l", lease=LEASE) as held:
        with raises("taken"), other.lock("l", lease=LEASE, timeout=0):
            pass
        with raises("timeout", "raise the timeout"), other.lock("l", lease=LEASE, timeout=LEASE + 2):
            pass
        cluster.put("fenced", "1", fence=held)
        assert not held.lost.is_set()
    with other.lock("l", lease=LEASE, timeout=0) as later:
        assert int(later.token) > int(held.token)
        with raises("fenced"):
            cluster.put("fenced", "2", fence=held)


def test_an_exit_in_the_block_releases_the_lock(cluster: Cluster) -> None:
    with pytest.raises(SystemExit), cluster.lock("exit", lease=LONG):
        raise SystemExit
    with cluster.lock("exit", lease=LONG, timeout=0):
        pass


def test_a_revoked_lock_sets_lost_ends_its_watch_and_raises(cluster: Cluster, node: Node) -> None:
    with (
        raises("claim_lost", "^lock 'revoked' is lost: (it was revoked|not renewed)"),
        cluster.lock("revoked", lease=LEASE) as held,
    ):
        versions = cluster.watch("quiet", until=held.lost)
        node.run("locks", "revoke", "revoked")
        assert list(versions) == []
        assert held.lost.wait(0)


def test_a_blocked_token_function_does_not_hide_the_loss(node: Node) -> None:
    may_return = threading.Event()
    may_return.set()
    with hedgerow.connect(node.url, token=lambda: "token" if may_return.wait() else None, timeout=LONG) as cluster:
        with raises("claim_lost"), cluster.lock("blocked-token", lease=2) as held:
            may_return.clear()
            is_lost = held.lost.wait()
            may_return.set()
        assert is_lost


def test_a_task_can_close_its_client(cluster: Cluster, other: Cluster) -> None:
    other.while_locked("closes", lambda _: other.close(), lease=LONG)
    other.wait_closed()
    with cluster.lock("closes", lease=LONG, timeout=0):
        pass


def test_threads_of_one_client_share_the_permits(cluster: Cluster) -> None:
    both, inside, counts = threading.Barrier(2), set[str](), list[int]()

    def work(_: int) -> None:
        with cluster.semaphore("s", 2) as permit:
            inside.add(permit.owner)
            both.wait(LONG)
            time.sleep(0.1)
            counts.append(len(inside))
            inside.remove(permit.owner)

    with ThreadPoolExecutor(6) as pool:
        list(pool.map(work, range(6)))
    assert max(counts) == 2


def test_an_owner_has_one_permit(cluster: Cluster, other: Cluster) -> None:
    with cluster.semaphore("owned", 2, owner="orders") as permit:
        assert permit.owner == "orders"
        with raises("already_held"), other.semaphore("owned", 2, owner="orders"):
            pass
    with other.semaphore("owned", 2, owner="orders", timeout=0):
        pass


def test_a_task_is_repeated_after_an_error_and_moves_after_its_end(cluster: Cluster, other: Cluster) -> None:
    events: list[str] = []

    def task(held: Held) -> None:
        events.append("call")
        if len(events) == 1:
            raise ValueError("first call")
        held.lost.wait()
        time.sleep(0.3)
        events.append("end")

    background = cluster.while_locked("task", task, lease=LONG)
    until(lambda: len(events) == 2)
    other.while_locked("task", lambda _: events.append("other"), lease=LONG)
    background.stop()
    until(lambda: "other" in events)
    assert events == ["call", "call", "end", "other"]


def test_a_job_runs_on_one_client_and_its_outcome_is_recorded(cluster: Cluster, other: Cluster) -> None:
    def job(run: Run) -> None:
        cluster.put("job", str(run.attempt), fence=run)

    cluster.schedule("ok", YEARLY, job, time_zone="Europe/Berlin")
    other.schedule("ok", YEARLY, job, time_zone="Europe/Berlin")
    cluster.schedule("failed", YEARLY, lambda _: 1 / 0)
    cluster.schedule("timed_out", YEARLY, lambda run: run.lost.wait(), timeout=1)
    other.schedule("interrupted", YEARLY, lambda run: run.lost.wait())
    names = ["ok", "failed", "timed_out", "interrupted"]
    for name in names:
        cluster.run_schedule(name)
    until(lambda: all(cluster.runs(name)[0].outcome for name in names[:3]))
    other.close()
    assert [cluster.runs(name)[0].outcome for name in names] == names
    assert cluster.runs("failed")[0].error == "ZeroDivisionError: division by zero"
    assert len(cluster.history("job")) == 1
    assert {each.name: each.time_zone for each in cluster.schedules()}["ok"] == "Europe/Berlin"


def test_a_job_that_exits_or_ignores_its_timeout_is_recorded_and_the_client_lives_on(cluster: Cluster) -> None:
    test_ended = threading.Event()
    cluster.schedule("exits", YEARLY, lambda _: sys.exit(1))
    cluster.schedule("blocks", YEARLY, lambda _: test_ended.wait(), timeout=1)
    cluster.run_schedule("exits")
    cluster.run_schedule("blocks")
    until(lambda: [cluster.runs(name)[0].outcome for name in ("exits", "blocks")] == ["failed", "timed_out"])
    test_ended.set()


def test_a_schedules_second_declaration_is_refused_unless_the_first_has_ended(cluster: Cluster) -> None:
    cluster.schedule("declared-again", "30 2 29 2 *", print).stop()
    running = cluster.schedule("declared-again", "30 2 29 2 *", print)
    for _ in range(2):
        with pytest.raises(hedgerow.HedgerowError, match="schedule 'declared-again' is declared twice"):
            cluster.schedule("declared-again", "30 2 29 2 *", print)
    running.stop()


def test_a_schedule_is_listed_as_paused_until_it_is_resumed(cluster: Cluster, other: Cluster) -> None:
    cluster.schedule("paused", YEARLY, print)
    paused = other.pause_schedule("paused")
    assert paused.paused_at is not None
    assert paused.next is None
    assert paused in cluster.schedules()
    resumed = other.resume_schedule("paused")
    assert resumed.paused_at is None
    assert resumed.next is not None


def test_a_wrong_cron_expression_raises_at_once(cluster: Cluster) -> None:
    with raises("invalid_argument", "cron"):
        cluster.schedule("wrong", "61 * * * *", print)


def test_each_kind_of_message_gets_its_reply(cluster: Cluster, node: Node) -> None:
    assert b"ping" in cluster.send("ping")
    assert b"ping" in cluster.send_to_owner("key", b"ping")
    assert [(reply.node, b"ping" in reply.data) for reply in cluster.broadcast("ping")] == [(node.address, True)]
    assert cluster.broadcast("ping", only_send_to=[]) == []
    assert cluster.broadcast("ping", skip_self=True) == []
    assert [member.address for member in cluster.list_members()] == [node.address]


def test_lost_ephemeral_keys_are_put_again_by_the_callback(node: Node, cluster: Cluster) -> None:
    def register() -> None:
        client.put("registered", "x", ephemeral=True)
        calls.append(1)

    calls: list[int] = []
    with hedgerow.connect(node.url, on_ephemeral_lost=register, timeout=LONG) as client:
        register()
        held = client._async._ephemeral_lock._held
        assert held is not None
        node.run("locks", "revoke", held.name)
        until(lambda: len(calls) == 2)
        assert cluster.get("registered") is not None
