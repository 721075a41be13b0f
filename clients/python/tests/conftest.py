from collections.abc import Iterator
from pathlib import Path

import pytest
from nodes import LONG, Node, connect, until

import hedgerow
from hedgerow._runtime import log_queue


@pytest.fixture
def caplog(caplog: pytest.LogCaptureFixture, monkeypatch: pytest.MonkeyPatch) -> pytest.LogCaptureFixture:
    """Each reading first waits for the records that a client's loop has passed to the log's thread."""

    def drained_handler(_: object) -> object:
        until(lambda: not log_queue._records)
        return handler.fget(caplog)

    handler = vars(pytest.LogCaptureFixture)["handler"]
    monkeypatch.setattr(pytest.LogCaptureFixture, "handler", property(drained_handler))
    return caplog


@pytest.fixture(autouse=True)
def long_ephemeral_lease(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("hedgerow._ephemeral_lock.DEFAULT_LEASE", LONG)


@pytest.fixture
def long_stream_silence(monkeypatch: pytest.MonkeyPatch) -> None:
    """No stall of the machine breaks a stream, which would cause a gap and further requests."""
    monkeypatch.setattr("hedgerow._watches.feed.STREAM_IDLE_TIMEOUT", LONG)
    monkeypatch.setattr("hedgerow._transport.connection.Connection.stream.__defaults__", (LONG,))


@pytest.fixture(scope="session")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    with Node(tmp_path_factory.mktemp("node"), "--shards", "7", "--lease", f"{LONG // 2}s") as node:
        yield node


@pytest.fixture
def own_node(tmp_path: Path) -> Iterator[Node]:
    """A node that the test may stop."""
    with Node(tmp_path, "--lease", "6s") as node:
        yield node


@pytest.fixture
def cluster(node: Node) -> Iterator[hedgerow.Cluster]:
    with connect(node.url) as cluster:
        yield cluster


@pytest.fixture
def other(node: Node) -> Iterator[hedgerow.Cluster]:
    with connect(node.url) as cluster:
        yield cluster
