"""Lets one coroutine serve both forms of the Python client. With threads, it blocks instead of awaiting."""

import asyncio
import inspect
import sys
from collections.abc import AsyncIterator, Awaitable, Coroutine
from contextlib import AsyncExitStack
from typing import Any

import simulation

USES_THREADS = {"threads": True, "asyncio": False}[sys.argv[1]]


async def enter(block: AsyncExitStack, manager: Any) -> Any:
    return block.enter_context(manager) if USES_THREADS else await block.enter_async_context(manager)


async def sleep(seconds: float) -> None:
    if USES_THREADS:
        simulation.sleep(seconds)
    else:
        await asyncio.sleep(seconds)


async def each_of(elements: Any) -> AsyncIterator[Any]:
    if hasattr(elements, "__aiter__"):
        async for element in elements:
            yield element
    else:
        for element in elements:
            yield element


def run_blocking(work: Coroutine[Any, Any, object]) -> object:
    try:
        work.send(None)
    except StopIteration as end:
        return end.value
    raise RuntimeError("a thread's coroutine has waited for an event loop")


async def result_of(returned: Awaitable[Any] | Any) -> Any:
    return await returned if inspect.isawaitable(returned) else returned


def notice(text: str) -> None:
    simulation.events.append({"event": "notice", "text": text})
