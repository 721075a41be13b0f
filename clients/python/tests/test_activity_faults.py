"""A worker's calls for activities, through a proxy that loses, refuses and records them."""

import socket
import threading
from collections.abc import Iterator
from pathlib import Path

import pytest
from attached import attach_node
from desks import FLAGS, WORKERS, Client, Desk, Worker, threads_worker
from nodes import LEASE, LONG, Node, connect, until
from opentelemetry import trace
from streaming_proxy import StreamingProxy, streaming_proxy

from hedgerow._gen.hedgerow.v1 import hedgerow_pb as pb

ACQUIRE, FINISH = "AcquireActivities", "FinishActivities"


@pytest.fixture
def server(tmp_path: Path) -> Iterator[Node]:
    """An attempt's lease is four of the node's. A node passes traces on only if it has a collector."""
    with socket.create_server(("127.0.0.1", 0)) as collector:
        tracing = ("--otlp-endpoint", f"http://127.0.0.1:{collector.getsockname()[1]}")
        with attach_node(tmp_path, *FLAGS, *tracing, lease=LEASE // 4) as node:
            yield node


@pytest.fixture
def proxy(server: Node) -> Iterator[StreamingProxy]:
    with streaming_proxy(server) as proxy:
        yield proxy


@pytest.fixture
def desk(server: Node) -> Iterator[Client]:
    with connect(server.url) as cluster:
        yield (client := Client(cluster))
        client.gate.set()


def polls_of(proxy: StreamingProxy) -> list[pb.AcquireActivitiesRequest]:
    return [pb.AcquireActivitiesRequest.from_binary(body) for body in proxy.bodies_of(ACQUIRE)]


def test_the_attempt_of_a_lost_response_is_taken_back_at_no_cost(proxy: StreamingProxy, desk: Client) -> None:
    proxy.held.add(ACQUIRE)
    with threads_worker(proxy.url):
        id = desk.start("lost")
        until(lambda: desk.activities()[0].phase == "running")
        until(lambda: polls_of(proxy)[-1].failed_sequences)
        proxy.held.clear()
        assert desk.ends() == [f"{id} work(lost) = LOST"]
    assert [each.attempt for each in desk.attempts] == [1]


def test_a_close_returns_the_attempts_of_its_open_call(
    proxy: StreamingProxy, desk: Client, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("hedgerow._activities.worker._RESPONSE_TIMEOUT", LONG)
    monkeypatch.setattr("hedgerow._activities.worker._WITHDRAWAL_TIMEOUT", LONG)
    with threads_worker(proxy.url) as close:
        until(lambda: polls_of(proxy))
        proxy.held.add(ACQUIRE)
        desk.start("unseen")
        until(lambda: desk.activities()[0].phase == "running")
        (closing := threading.Thread(target=close)).start()
        until(lambda: polls_of(proxy)[-1].failed_sequences)
        proxy.held.clear()
        closing.join()
    assert {offer.capacity for offer in polls_of(proxy)[-1].offers} == {0}
    until(lambda: desk.activities()[0].phase != "running")
    assert (desk.activities()[0].attempts, desk.attempts) == (0, [])


def test_a_node_without_activities_is_passed_over_and_reported_only_if_that_lasts(
    server: Node, proxy: StreamingProxy, desk: Client, caplog: pytest.LogCaptureFixture, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("hedgerow._activities.call_failures._PATIENCE", LONG)
    monkeypatch.setattr("hedgerow._transport.service.announces_stop", lambda _: False)  # this proxy always does
    proxy.failures[ACQUIRE] = proxy.failures[FINISH] = ("not_supported", "no such method")
    # On a busy machine a slow attachment may move a worker to its second address before its first poll.
    for count in range(1, 6):
        with threads_worker([proxy.url, server.url]):
            desk.start("elsewhere")
            desk.ends(count)
        if polls_of(proxy):
            break
    assert polls_of(proxy)
    assert "lack activities" not in caplog.text
    monkeypatch.setattr("hedgerow._activities.call_failures._PATIENCE", 0.1)
    with threads_worker(proxy.url):
        until(lambda: "no activity can begin, and the process tries again: the nodes lack activities" in caplog.text)


def test_locks_share_their_renewals_until_the_outcomes_are_stored(proxy: StreamingProxy, desk: Client) -> None:
    def renewed() -> list[int]:
        batches = [request for request in proxy.requests if request.method == "BatchClaims"]
        return [len(pb.RenewClaimsRequest.from_binary(each.calls[0].request).locks) for each in batches]

    proxy.refused[FINISH] = 503
    with threads_worker(proxy.url, activity_grace=LONG) as close:
        desk.actor.call(Desk.start, "work", "quick", 20)
        until(lambda: renewed().count(20) >= 2)
        (closing := threading.Thread(target=close)).start()
        refusals = len(proxy.bodies_of(FINISH))
        until(lambda: len(proxy.bodies_of(FINISH)) > refusals + 1)
        # From now on a renewal may cross a stored outcome, and its lock then rightly makes a call of its own.
        own_calls = proxy.bodies_of("AcquireLock")
        proxy.refused.clear()
        closing.join()
    assert "running" not in {each.phase for each in desk.activities()}
    assert (len(desk.attempts), own_calls) == (20, [])


def test_results_are_split_for_a_proxy_and_one_that_is_too_large_alone_fails(
    proxy: StreamingProxy, desk: Client
) -> None:
    proxy.refused[FINISH] = 503
    with threads_worker(proxy.url):
        desk.actor.call(Desk.start, "alone", "x" * 3_000, 2)
        large = desk.start("x" * 9_000, "alone")
        until(lambda: len(desk.attempts) == 3)
        proxy.max_body = 5_000
        proxy.refused.clear()
        until(lambda: [(each.id, each.phase) for each in desk.activities()] == [(large, "failed")])
    assert "the result was not stored: HTTP status 413" in (desk.activities()[0].error or "")


@pytest.mark.parametrize("worker", WORKERS)
def test_the_calls_of_an_attempt_continue_the_trace_of_its_step(
    proxy: StreamingProxy, desk: Client, worker: Worker
) -> None:
    desk.gate.set()
    with worker(proxy.url):
        with trace.use_span(trace.NonRecordingSpan(trace.SpanContext(7, 1, False, trace.TraceFlags(1)))):
            desk.start("call")
        desk.ends()
    traces = {each.method: each.headers.get("traceparent", "")[:35] for each in proxy.requests}
    assert [traces[method] for method in ("Put", "SendToOwner", FINISH)] == [f"00-{7:032}", f"00-{7:032}", ""]


def test_only_a_step_with_activities_hides_its_change_from_the_last_release(
    proxy: StreamingProxy, desk: Client
) -> None:
    with threads_worker(proxy.url):
        desk.actor.call(Desk.ping)
        desk.start("obey")
        requests = map(pb.FinishDeliveriesRequest.from_binary, proxy.bodies_of("FinishDeliveries"))
        results = {each.number: each for request in requests for each in request.results}
        desk.actor.call(Desk.cancel, desk.activities()[0].id)
    assert [(each.change is None, each.change_with_activities is None) for each in results.values()] == [
        (False, True),
        (True, False),
    ]
