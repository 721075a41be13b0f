"""How an attached process counts the time of its grants, with a clock that the test sets."""

import asyncio
from collections.abc import Awaitable, Callable
from unittest.mock import patch

import pytest
from protobuf.wkt import Duration

from hedgerow._attach.grant import LEADERSHIP, Grant
from hedgerow._attach.grants import Grants
from hedgerow._gen.hedgerow.v1 import hedgerow_pb as pb
from hedgerow._transport.block_meter import BlockMeter


class Process:
    def __init__(self, is_worker: bool = False) -> None:
        self.time = 100.0
        self.changes: list[tuple[list[str], list[str]]] = []
        self.grants = Grants(
            pb.AttachResponse(leader_lock="leader", shards=7, shard_lock_prefix="shard/", is_worker=is_worker),
            lambda gained, lost: self.changes.append(([each.token for each in gained], [each.token for each in lost])),
            lambda: None,
            BlockMeter(),
        )

    def apply(self, sequence: int, sent_at: float, shards: dict[int, str], leader: str = "") -> bool:
        response = pb.RenewAttachmentResponse(
            held=pb.Grants(leader_token=leader, shard_tokens=shards),
            leader_lease=Duration.from_seconds(5),
            shards_lease=Duration.from_seconds(10),
        )
        return self.grants.apply(sequence, sent_at, response)

    def held(self, slot: int) -> Grant:
        grant = self.grants.get(slot)
        assert grant is not None
        return grant

    def in_use(self) -> dict[int, str]:
        return dict(self.grants.in_use().shard_tokens)


def with_process(test: Callable[[Process], Awaitable[None]]) -> Callable[[], None]:
    async def main() -> None:
        process = Process()
        with patch("hedgerow._attach.grant.now", lambda: process.time):
            await test(process)

    return lambda: asyncio.run(main())


@with_process
async def test_each_lease_counts_from_the_request_and_each_use_compares_the_clock(process: Process) -> None:
    process.apply(1, 98, {3: "a"}, leader="t")
    term, shard = process.held(LEADERSHIP), process.held(3)
    assert (term.name, shard.name) == ("leader", "shard/3")
    process.time = 103
    assert (term.lost.is_set(), term.lost.for_threads.is_set(), shard.lost.is_set()) == (True, True, False)
    assert process.grants.get(LEADERSHIP) is None
    process.time = 108
    assert process.grants.get(3) is None


@with_process
async def test_a_response_after_the_deadline_does_not_revive_a_token(process: Process) -> None:
    process.apply(1, 100, {1: "a"})
    old = process.held(1)
    process.time = 110
    process.apply(2, 109, {1: "a", 2: "b"})
    process.apply(3, 110, {1: "a", 2: "b"})
    assert old.lost.is_set()
    assert process.in_use() == {2: "b"}
    assert process.changes == [(["a"], []), ([], ["a"]), (["b"], [])]


@with_process
async def test_an_omitted_or_replaced_token_is_lost_before_the_new_one_is_gained(process: Process) -> None:
    process.apply(1, 100, {1: "a", 2: "b"})
    process.apply(2, 100, {2: "c"})
    assert process.changes[1:] == [([], ["a", "b"]), (["c"], [])]


@with_process
async def test_after_close_nothing_is_gained(process: Process) -> None:
    process.grants.close("the client is closed")
    process.apply(1, 100, {1: "a"}, leader="t")
    assert (process.changes, process.grants.applied) == ([], 1)


def test_the_log_of_a_worker_names_its_lease_and_no_shard(caplog: pytest.LogCaptureFixture) -> None:
    async def main() -> None:
        process = Process(is_worker=True)
        with patch("hedgerow._attach.grant.now", lambda: process.time):
            process.apply(1, 100, {7: "a"})
            process.time = 110
            process.apply(2, 110, {})

    asyncio.run(main())
    assert caplog.messages == ["the worker's lease is lost: not renewed in time"]
