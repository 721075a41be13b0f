"""The driver of counter-service.ts for Python. Its first argument is `threads` or `asyncio`."""

import asyncio
import json
import os
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Any

import hedgerow

_, STYLE, PREFIX, WAIT_SECONDS, *URLS = sys.argv
ADDRESSES = URLS[0] if len(URLS) == 1 else URLS


@hedgerow.actor(PREFIX)
@dataclass
class Counter:
    count: int = 0

    @hedgerow.method
    def add(self, step: hedgerow.Step) -> int:
        self.count += 1
        return self.count


@hedgerow.actor(PREFIX)
@dataclass
class AsyncCounter:
    count: int = 0

    @hedgerow.method
    async def add(self, step: hedgerow.Step[asyncio.Event]) -> int:
        self.count += 1
        return self.count


def start_call(caller: Any, kind: Any, command: dict[str, str]) -> Any:
    """Returns the count, or with asyncio its coroutine."""
    handle = caller.actor(kind, command["key"])
    return (handle.with_id(command["id"]) if command["id"] else handle).call(kind.add)


@contextmanager
def printed_outcome(key: str) -> Iterator[dict[str, object]]:
    outcome: dict[str, object] = {"key": key}
    began = time.perf_counter()
    try:
        yield outcome
        outcome["ms"] = (time.perf_counter() - began) * 1000
    except hedgerow.HedgerowError as error:
        outcome["error"] = str(error)
    os.write(1, f"{json.dumps(outcome)}\n".encode())


def serve_with_threads() -> None:
    def add(command: dict[str, str]) -> None:
        with printed_outcome(command["key"]) as outcome:
            outcome["count"] = start_call(caller, Counter, command)

    with (
        hedgerow.connect(ADDRESSES) as caller,
        hedgerow.attach(ADDRESSES, actors=[Counter], attach_timeout=float(WAIT_SECONDS)),
        ThreadPoolExecutor(16) as threads,
    ):
        os.write(1, b"attached\n")
        for line in sys.stdin:
            threads.submit(add, json.loads(line))


async def serve_with_asyncio() -> None:
    async def add(command: dict[str, str]) -> None:
        with printed_outcome(command["key"]) as outcome:
            outcome["count"] = await start_call(caller, AsyncCounter, command)

    lines = asyncio.StreamReader()
    await asyncio.get_running_loop().connect_read_pipe(lambda: asyncio.StreamReaderProtocol(lines), sys.stdin)
    async with (
        hedgerow.connect_async(ADDRESSES) as caller,
        hedgerow.attach_async(ADDRESSES, actors=[AsyncCounter], attach_timeout=float(WAIT_SECONDS)),
        asyncio.TaskGroup() as calls,
    ):
        os.write(1, b"attached\n")
        async for line in lines:
            calls.create_task(add(json.loads(line)))


def open_streams() -> None:
    with hedgerow.connect(ADDRESSES) as caller:
        try:
            caller.subscribe("topic")
        except hedgerow.HedgerowError as error:
            print(f"subscribe: {error}", file=sys.stderr)
        next(iter(caller.watch("key")))


if WAIT_SECONDS == "streams":
    open_streams()
elif STYLE == "asyncio":
    asyncio.run(serve_with_asyncio())
else:
    serve_with_threads()
