"""Activities at real nodes, with threads and with asyncio."""

import logging
import signal
import sys
import threading
import time
import uuid
from collections.abc import Iterator
from pathlib import Path
from typing import Any, cast

import pytest
from attached import attach_node
from desks import FLAGS, WORKERS, Client, Desk, Worker, gates, threads_worker
from nodes import FULL_TOKEN, LONG, Node, connect, program, raises, until

import hedgerow


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    with attach_node(tmp_path_factory.mktemp("server"), *FLAGS) as node:
        yield node


@pytest.fixture
def desk(server: Node) -> Iterator[Client]:
    with connect(server.url) as cluster:
        yield (client := Client(cluster))
        client.gate.set()


@pytest.fixture(params=WORKERS)
def worker(request: pytest.FixtureRequest) -> Any:
    return request.param


def errors_in(caplog: pytest.LogCaptureFixture) -> list[logging.LogRecord]:
    return [record for record in caplog.records if record.levelno >= logging.ERROR]


def test_a_failed_attempt_is_logged_and_retried_and_its_result_reaches_done(
    server: Node, desk: Client, worker: Worker, caplog: pytest.LogCaptureFixture
) -> None:
    with worker(server.url):
        id = desk.start("fail once")
        assert desk.ends() == [f"{id} work(fail once) = FAIL ONCE"]
        assert (desk.activities(), uuid.UUID(id).version) == ([], 4)
    first, second = desk.attempts
    assert [(each.id, each.key, each.name, each.attempt) for each in desk.attempts] == [
        (id, desk.key, "work", 1),
        (id, desk.key, "work", 2),
    ]
    assert int(first.fence.token) < int(second.fence.token)
    assert second.lost.is_set()
    (record,) = errors_in(caplog)
    assert "attempt 1 of the activity" in record.message
    assert record.exc_info
    assert (type(record.exc_info[1]), "in result_of" in caplog.text) == (OSError, True)


def test_each_kind_of_failure_reaches_failed(server: Node, desk: Client, worker: Worker) -> None:
    expected = {
        ("reject", "work"): "rejected 'declined' True 1: the card has expired",
        ("fail", "work"): "exhausted '' True 2: OSError: the provider is down",
        ("wrong type", "work"): "work is int, not str",
        ("too large", "work"): "rejected 'hedgerow.result_too_large' True 1: the result of",
        ("win", "hurry"): "exhausted '' True 1: the attempt was not done within 0.5 s",
    }
    with worker(server.url):
        for count, (arguments, end) in enumerate(expected.items(), 1):
            desk.start(*arguments)
            assert end in desk.ends(count)[-1]


def test_a_cancellation_signals_the_attempt_and_a_result_still_counts(
    server: Node, desk: Client, worker: Worker, caplog: pytest.LogCaptureFixture
) -> None:
    with worker(server.url):
        desk.actor.call(Desk.cancel, desk.begin("obey"))
        assert desk.ends() == ["canceled '' True 1: the activity was canceled"]
        id = desk.begin("win")
        assert desk.cluster.cancel_activity(desk.key, id)
        assert desk.ends(2)[1] == f"{id} work(win) = WIN"
        for ignored in ("", "unknown", id):
            desk.actor.call(Desk.cancel, ignored)
    assert (len(desk.attempts), errors_in(caplog)) == (2, [])


def test_a_rejection_of_done_is_a_failure_after_which_only_done_runs_again(
    server: Node, desk: Client, caplog: pytest.LogCaptureFixture
) -> None:
    with threads_worker(server.url):
        id = desk.start("refused by done")
        until(lambda: "not_yet" in (desk.activities()[0].error or ""))
        gates[id].set()
        assert (len(desk.ends()), len(desk.attempts)) == (1, 1)
    assert errors_in(caplog)[0].message == f"the method with @work.done of {desk.key!r} failed"


def test_without_failed_an_activity_waits_for_an_operator(server: Node, desk: Client) -> None:
    with threads_worker(server.url):
        id = desk.start("fail", "alone")
        until(lambda: desk.activities()[0].phase == "failed")
        (listed,) = desk.activities()
        assert (listed.id, listed.name, listed.attempts, listed.time, listed.worker) == (id, "alone", 1, None, None)
        assert listed.error == "OSError: the provider is down"
        assert desk.cluster.retry_activity(desk.key, id)
        until(lambda: len(desk.attempts) == 2 and desk.activities()[0].phase == "failed")
        assert desk.cluster.cancel_activity(desk.key, id)
        until(lambda: not desk.activities())
        with raises("not_found"):
            desk.cluster.retry_activity(desk.key, id)


def test_a_full_name_stops_neither_other_names_nor_methods(server: Node, desk: Client, worker: Worker) -> None:
    with worker(server.url):  # with one thread for handlers
        desk.actor.call(Desk.start, "alone", "gate", 3)
        until(lambda: len(desk.attempts) == 2)
        desk.actor.call(Desk.start, "work", "gate", 30)
        until(lambda: len(desk.attempts) >= 32)
        assert desk.actor.call(Desk.ping) == "pong"
        assert sorted(each.phase for each in desk.activities() if each.name == "alone") == ["running"] * 2 + ["waiting"]
        desk.gate.set()
        until(lambda: not desk.activities())
    assert (len(desk.ends()), len(desk.attempts)) == (30, 33)


def test_a_handler_that_ignores_its_timeout_fails_and_keeps_its_capacity(
    server: Node, desk: Client, worker: Worker, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("hedgerow._activities.attempt._STOP_TIMEOUT", 0.1)
    with worker(server.url):
        desk.start("hang", "hurry")
        assert "not done within 0.5 s" in desk.ends()[0]
        id = desk.start("next", "hurry")
        desk.start("other")
        assert desk.ends(2)[1].endswith("OTHER")
        assert [(each.id, each.attempts) for each in desk.activities()] == [(id, 0)]
        desk.gate.set()
        assert desk.ends(3)[2].endswith("NEXT")


def test_a_closing_worker_begins_nothing_and_serves_the_calls_of_its_activities(
    server: Node, desk: Client, worker: Worker
) -> None:
    with worker(server.url, activity_grace=LONG) as close:
        id = desk.begin("watchful call")
        (closing := threading.Thread(target=close)).start()
        node = desk.attempts[0].node
        until(getattr(node, "_async", node)._activities._has_withdrawn.is_set)
        later = desk.start("later")
        desk.gate.set()
        closing.join()
    assert len(desk.attempts) == 1
    with worker(server.url):
        assert sorted(desk.ends(2)) == sorted([f"{id} work(watchful call) = pong", f"{later} work(later) = LATER"])
    assert len(desk.attempts) == 2


def test_an_attempt_that_outlasts_the_grace_does_not_count_even_if_it_returns(
    server: Node, desk: Client, worker: Worker, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("hedgerow._activities.worker._LAST_OUTCOMES_TIMEOUT", LONG)
    monkeypatch.setattr("hedgerow._activities.worker._WITHDRAWAL_TIMEOUT", LONG)
    with worker(server.url, activity_grace=0.1):
        id = desk.begin("win")
    assert [(each.phase != "running", each.attempts) for each in desk.activities()] == [(True, 0)]
    with worker(server.url):
        until(lambda: len(desk.attempts) == 2)
        desk.actor.call(Desk.cancel, id)
        assert desk.ends() == [f"{id} work(win) = WIN"]
    assert [each.attempt for each in desk.attempts] == [1, 1]


def test_a_revoked_lock_refuses_the_attempts_write_and_signals_it(
    server: Node, desk: Client, worker: Worker, caplog: pytest.LogCaptureFixture
) -> None:
    with worker(server.url):
        id = desk.begin("call")
        first = desk.attempts[0]
        server.run("locks", "revoke", first.fence.name)
        desk.gate.set()
        until(first.lost.is_set)
        with raises("claim_lost"):
            first.raise_if_lost()
        desk.actor.call(Desk.cancel, id)
        assert desk.ends()[0] in ("canceled '' True 0: ", f"{id} work(call) = pong")
    assert errors_in(caplog) == []


def test_a_node_that_responds_at_once_causes_no_busy_loop(server: Node, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("hedgerow._activities.worker.MAX_ACTIVITY_WAIT", 0)
    monkeypatch.setattr("hedgerow._activities.worker._MIN_IDLE_TIME", LONG, raising=False)
    with hedgerow.attach(server.url, actors=[Desk], token=FULL_TOKEN, timeout=LONG) as node:
        worker = cast(Any, node)._async._activities
        until(lambda: worker._sequence >= 2)
        time.sleep(0.5)
        assert worker._sequence == 2


def test_a_result_reaches_another_node_if_the_workers_first_is_paused(tmp_path: Path, worker: Worker) -> None:
    with attach_node(tmp_path, *FLAGS, lease=4) as first, attach_node(tmp_path, *FLAGS, lease=4) as second:
        with worker([second.url, first.url]), connect(first.url) as cluster:
            desk = Client(cluster)
            id = desk.begin("gate")
            second.pause()
            desk.gate.set()
            assert desk.ends() == [f"{id} work(gate) = GATE"]
        assert len(desk.attempts) == 1


def test_a_sidecar_runs_activities(tmp_path: Path, worker: Worker) -> None:
    with attach_node(tmp_path, "--state-prefix", "desks/") as node, worker(node.url), connect(node.url) as cluster:
        id = (desk := Client(cluster)).start("beside")
        assert desk.ends() == [f"{id} work(beside) = BESIDE"]


PROGRAM = f"""
import asyncio, logging, sys
sys.path.insert(0, {str(Path(__file__).parent)!r})
import desks, hedgerow, hedgerow._activities.worker as worker, hedgerow._close_on_signal as signals
worker._LAST_OUTCOMES_TIMEOUT = worker._WITHDRAWAL_TIMEOUT = signals._EXIT_TIMEOUT = signals._OWN_EXIT_TIMEOUT = 600
options = dict(token=desks.FULL_TOKEN, timeout=600, activity_grace=0.1, close_on_signal=True)
def threads():
    with hedgerow.attach(sys.argv[1], actors=[desks.Desk], **options) as node:
        print("attached")
        node.wait_closed()
async def main():
    async with hedgerow.attach_async(sys.argv[1], actors=[desks.AsyncDesk], **options) as node:
        print("attached")
        await node.wait_closed()
threads() if sys.argv[2] == "threads" else asyncio.run(main())
"""


def test_a_hung_thread_does_not_keep_the_process_from_exiting(server: Node, desk: Client) -> None:
    with program(sys.executable, PROGRAM, server.url, "threads") as child:
        assert child.readline() == "attached\n"
        id = desk.start("hang")
        until(lambda: desk.activities()[0].phase == "running")
        desk.start("quick")
        desk.ends()
        child.signal(signal.SIGTERM)
        code, output = child.end()
    assert (code, "still runs after its `lost`" in output, "Traceback" in output) == (0, True, False)
    assert [(each.phase != "running", each.attempts) for each in desk.activities()] == [(True, 0)]
    desk.cluster.cancel_activity(desk.key, id)


def test_under_gevent_an_attempt_is_a_greenlet_that_gets_its_signal(server: Node, desk: Client) -> None:
    with program(sys.executable, f"from gevent import monkey; monkey.patch_all(){PROGRAM}", server.url, "threads"):
        id = desk.start("win")
        until(lambda: desk.activities()[0].phase == "running")
        desk.start("quick")
        desk.ends()
        desk.actor.call(Desk.cancel, id)
        assert desk.ends(2)[1] == f"{id} work(win) = WIN"


def test_sys_exit_on_a_thread_is_a_crash_of_the_attempt(server: Node, desk: Client) -> None:
    with threads_worker(server.url):
        id = desk.start("exit once")
        assert desk.ends() == [f"{id} work(exit once) = EXIT ONCE"]
    assert len(desk.attempts) == 2


def test_sys_exit_with_asyncio_ends_the_program_and_costs_the_other_attempts_nothing(
    server: Node, desk: Client
) -> None:
    exiting = Client(desk.cluster)
    with program(sys.executable, PROGRAM, server.url, "asyncio") as child:
        assert child.readline() == "attached\n"
        id = desk.start("win")
        until(lambda: desk.activities()[0].phase == "running")
        desk.start("quick")
        desk.ends()
        exited = exiting.start("exit once")
        assert child.end()[0] == 3
    assert [(each.phase != "running", each.attempts) for each in desk.activities()] == [(True, 0)]
    assert [(each.phase != "running", each.attempts) for each in exiting.activities()] == [(True, 1)]
    desk.cluster.cancel_activity(desk.key, id)
    desk.cluster.cancel_activity(exiting.key, exited)
