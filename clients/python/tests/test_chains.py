"""Chains with real nodes. `test_chain_rules.py` has the exact rules."""

import asyncio
import contextvars
import sys
from collections.abc import Generator, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from types import SimpleNamespace
from typing import Any

import pytest
from attached import attach, attach_node
from nodes import FULL_TOKEN, LONG, Node, connect_async, raises

import hedgerow
from hedgerow.testing import OfflineActor

CALLS = 60
tenant = contextvars.ContextVar("tenant", default="")
runs: list[tuple[object, int]] = []
"""Each call of `add`, with its `step.lost`, which the calls of a chain share."""
clients: list[hedgerow.AttachedCluster] = []


@dataclass
class Tally:
    count: int = 0

    def tally(self, step: hedgerow.Step[Any], number: int) -> int:
        assert tenant.get() == "", "the previous call's context has leaked"
        tenant.set("set")
        runs.append((step.lost, number))
        self.count += 1
        if number % 5 == 3:
            raise hedgerow.Rejected("odd", str(number))
        if number % 5 == 4:
            raise ValueError(f"broken {number}")
        return self.count


@hedgerow.actor("pure/", pure=True)
@dataclass
class Pure(Tally):
    @hedgerow.method
    def add(self, step: hedgerow.Step, number: int) -> int:
        return self.tally(step, number)

    @hedgerow.method
    def use_node(self, step: hedgerow.Step) -> str:
        return step.node.name

    @hedgerow.method
    def use_owned(self, step: hedgerow.Step) -> None:
        clients[0].owned(step.key)

    @hedgerow.method
    def ring(self, step: hedgerow.Step) -> None:
        step.set_alarm(0)

    def on_alarm(self, step: hedgerow.Step) -> None:
        self.count = len(step.node.name)


@hedgerow.actor("pure/", pure=True)
@dataclass
class AsyncPure(Tally):
    @hedgerow.method
    async def add(self, step: hedgerow.Step[asyncio.Event], number: int) -> int:
        await asyncio.sleep(0)
        return self.tally(step, number)


@hedgerow.actor("plain/")
@dataclass
class Plain(Tally):
    @hedgerow.method
    def add(self, step: hedgerow.Step, number: int) -> int:
        return self.tally(step, number)


@pytest.fixture(scope="module", params=["sidecar", "worker"])
def server(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    folder, prefixes = tmp_path_factory.mktemp("chains"), ("--state-prefix=pure/", "--state-prefix=plain/")
    if request.param == "sidecar":
        node = attach_node(folder, *prefixes, lease=LONG // 2)
    else:
        node = Node(folder, "--workers", "--shards", "7", "--lease", f"{LONG // 2}s", *prefixes)
    with node:
        yield node


@pytest.fixture(autouse=True)
def long_chains(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("hedgerow._attach.chain._MAX_CHAIN_TIME", LONG)
    runs.clear()


async def call_together(url: str, kind: Any, id: str) -> None:
    """Checks that each call has its own outcome, and that only the successful ones are stored."""
    async with connect_async(url) as cluster:
        actor = cluster.actor(kind, id)
        outcomes = await asyncio.gather(*(actor.call(kind.add, each) for each in range(CALLS)), return_exceptions=True)
        stored = await actor.state()
    successes = [number for _, number in runs if number % 5 < 3]
    assert [outcomes[number] for number in successes] == list(range(1, stored.count + 1))
    assert stored.count == CALLS * 3 // 5
    for number in range(3, CALLS, 5):
        rejected, failed = outcomes[number : number + 2]
        assert isinstance(rejected, hedgerow.RejectedError)
        assert rejected.rejection.text == str(number)
        assert isinstance(failed, hedgerow.HandlerFailedError)
        assert f"broken {number + 1}" in failed.message


def changes_by_chain() -> list[int]:
    chains = {id(lost): 0 for lost, _ in runs}
    for lost, number in runs:
        chains[id(lost)] += number % 5 < 3
    return list(chains.values())


def test_a_pure_actors_calls_share_a_thread_and_fail_alone(server: Node, caplog: pytest.LogCaptureFixture) -> None:
    errors: list[object] = []

    @contextmanager
    def as_request() -> Generator[None]:
        try:
            yield
        finally:
            errors.append(sys.exception())

    with attach(server.url, actors=[Pure], handler_context=as_request, max_handler_threads=1):
        asyncio.run(call_together(server.url, Pure, "threads"))
    assert max(changes_by_chain()) > 1
    assert (len(errors), errors.count(None)) == (CALLS, CALLS * 3 // 5)
    assert caplog.messages.count("Pure.add of 'pure/threads' failed") == CALLS // 5


def test_an_async_pure_actors_calls_share_a_delivery_and_fail_alone(server: Node) -> None:
    async def main() -> None:
        async with hedgerow.attach_async(server.url, actors=[AsyncPure], token=FULL_TOKEN, timeout=LONG):
            await call_together(server.url, AsyncPure, "tasks")

    asyncio.run(main())
    assert max(changes_by_chain()) > 1


def test_another_actors_chain_ends_with_its_first_change(server: Node) -> None:
    with attach(server.url, actors=[Plain]):
        asyncio.run(call_together(server.url, Plain, "1"))
    assert max(changes_by_chain()) == 1
    assert len(changes_by_chain()) < CALLS


def test_a_pure_method_has_no_node_and_no_fence(server: Node) -> None:
    with attach(server.url, actors=[Pure]) as node:
        clients[:] = [node]
        with raises("handler_failed", "step.node: a pure actor's .* or remove pure"):
            node.actor(Pure, "1").call(Pure.use_node)
        with raises("handler_failed", "owned: a pure actor's .* or remove pure"):
            node.actor(Pure, "1").call(Pure.use_owned)


def test_an_offline_pure_actor_has_its_node_only_in_alarms() -> None:
    actor = OfflineActor(Pure, node=SimpleNamespace(name="four"))
    with raises("handler_failed", "step.node: a pure actor's .* or remove pure"):
        actor.call(Pure.use_node)
    actor.call(Pure.ring)
    actor.ring_alarm()
    assert actor.state() == Pure(4)
