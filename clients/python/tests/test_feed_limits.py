"""The feed keeps the event loop free, and the memory small."""

import asyncio
import itertools

import pytest
from nodes import Node, connect_async

from hedgerow._gen.hedgerow.v1 import hedgerow_pb as pb
from hedgerow._watches.pacer import Pacer
from hedgerow._watches.stream_attempt import Pause
from hedgerow._watches.stream_kinds import KEY

pytestmark = pytest.mark.usefixtures("long_stream_silence")


async def count_turns(turns: list[None]) -> None:
    while True:
        turns.append(None)
        await asyncio.sleep(0)


def test_a_message_for_many_subscribers_is_one_object_and_wakes_them_in_several_turns(
    node: Node, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def main() -> None:
        async def read(number: int) -> tuple[int, object]:
            message = await anext(subscriptions[number])
            return len(turns), message

        async with connect_async(node.url) as cluster:
            subscriptions = await asyncio.gather(*(cluster.subscribe("crowd").__aenter__() for _ in range(600)))
            reads = asyncio.gather(*map(read, range(600)))
            counting = asyncio.create_task(count_turns(turns))
            await cluster.publish("crowd", "hello")
            results = await reads
            counting.cancel()
        assert len({id(message) for _, message in results}) == 1
        assert max(len(list(same)) for _, same in itertools.groupby(sorted(turn for turn, _ in results))) <= 128

    turns: list[None] = []
    # Each consumer waits when the message arrives.
    monkeypatch.setattr("hedgerow._watches.async_watch._TIME_SLICE", 1e6)
    asyncio.run(main())


def test_a_consumer_with_unread_messages_gives_other_tasks_their_turns(
    node: Node, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def main() -> None:
        async with connect_async(node.url) as cluster, cluster.subscribe("backlog") as messages:
            await asyncio.gather(*(cluster.publish("backlog", "x") for _ in range(100)))
            await anext(messages)
            counting = asyncio.create_task(count_turns(turns))
            for _ in range(99):
                await anext(messages)
            counting.cancel()

    clock = itertools.count(step=0.001)
    monkeypatch.setattr("hedgerow._watches.async_watch.now", lambda: next(clock))  # the work for each message
    turns: list[None] = []
    asyncio.run(main())
    assert len(turns) >= 10


@pytest.mark.parametrize(("back_off", "waiters", "seconds"), [(1, 1000, 1), (1, 11_000, 2), (0, 11_000, 0.05)])
def test_a_back_off_grows_with_the_number_of_its_watches(
    back_off: float, waiters: int, seconds: float, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def main() -> None:
        pause, pacer = Pause(back_off), Pacer(asyncio.get_running_loop())
        for _ in range(waiters):
            pause.wait(pacer)
        clock[0] = seconds - 0.01
        assert not pause.is_over
        clock[0] = seconds + 0.01
        assert pause.is_over

    clock = [0.0]
    monkeypatch.setattr("hedgerow._watches.stream_attempt.now", lambda: clock[0])
    asyncio.run(main())


def test_a_value_with_one_emoji_counts_the_four_bytes_that_python_needs_for_each_character() -> None:
    def size_of(value: str) -> int:
        response = pb.WatchLogResponse(entry=pb.Entry(key="k", value=value))
        return KEY.size_of(KEY.convert(response), len(response.to_binary()))

    assert size_of("x" * 100_000) < 101_000
    assert size_of("x" * 100_000 + "🙂") > 400_000
