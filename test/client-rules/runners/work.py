"""The Python runner's jobs and tasks that follow a script: see "Scripts of work" in ../README.md."""

import asyncio
from collections.abc import Callable
from contextlib import AsyncExitStack, suppress
from dataclasses import dataclass
from typing import Any

from modes import USES_THREADS, each_of, enter, notice, result_of, sleep
from program import WORDS, Program


@dataclass
class Work:
    cluster: Any
    lost: Any
    end: Callable[[], object] | None = None
    """Ends the schedule or task. A handler has none."""
    program: Program | None = None
    """A handler has none."""


async def run_work(script: str, work: Work) -> None:
    for word in script.split():
        await run_work_word(word, work)


async def run_work_word(word: str, work: Work) -> None:
    """With asyncio a word ignores its cancellation, as a thread does."""
    if word == "fail":
        raise OSError("failing on purpose")
    verb, _, argument = word.partition(":")
    if word == "close":
        await result_of(work.cluster.close())
    elif verb in ("flag", "endAll", "closeSecond") and work.program is not None:  # in the work's own task
        await work.program.run_word(verb, argument, work.cluster)
    elif word == "end" and work.end is not None:
        work.end()
    elif word == "hold":
        notice("working")
        with suppress(asyncio.CancelledError):
            await result_of(work.lost.wait())
        notice("signaled")
    elif USES_THREADS:
        await _call_client(word, work)
    else:
        running = asyncio.create_task(_call_client(word, work))
        while not running.done():
            with suppress(asyncio.CancelledError):
                await asyncio.wait([running])
        running.result()


async def _call_client(word: str, work: Work) -> None:
    cluster, (verb, _, argument) = work.cluster, word.partition(":")
    until = {"until": work.lost} if argument == "signal" else {}
    claims = {
        "lock": lambda: cluster.lock("orders", **until),
        "tryLock": lambda: cluster.lock("orders", timeout=0),
        "permit": lambda: cluster.semaphore("orders", 3, **until),
    }
    iterators = {
        "watch": lambda: cluster.watch("k", from_id=""),
        "watchPrefix": lambda: cluster.watch_prefix("k/"),
        "subscribe": lambda: cluster.subscribe("t"),
        "stream": lambda: cluster.stream_to_leader([], **until),
    }
    async with AsyncExitStack() as block:
        if verb in WORDS and work.program is not None:
            await work.program.run_word(verb, argument, cluster)
        elif verb == "sleep":
            await sleep(float(argument) / 1000)
        elif verb in iterators:
            async for _ in each_of(await enter(block, iterators[verb]())):
                pass
        else:
            if verb != "put":
                await enter(block, claims[verb]())
            await result_of(cluster.put("k", "v"))
