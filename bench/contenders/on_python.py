"""A client in Python: `python on_python.py STYLE KIND URL`. Prints a sample for each line of LoadOptions on stdin."""

import asyncio
import itertools
import json
import sys
import time
from collections.abc import Awaitable, Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial

import hedgerow
from hedgerow._gen.hedgerow.v1.hedgerow_connect import HedgerowServiceClient, HedgerowServiceClientSync
from hedgerow._gen.hedgerow.v1.hedgerow_pb import PutRequest

VALUE = "v" * 64
Load = Callable[[int, Callable[[], Iterator[str]]], None]
"""Runs a number of callers. Each puts the keys of an iterator of its own."""


def on_threads(put: Callable[[str], object]) -> Load:
    def caller(keys: Iterator[str]) -> None:
        for key in keys:
            put(key)

    def load(callers: int, keys: Callable[[], Iterator[str]]) -> None:
        with ThreadPoolExecutor(callers) as pool:
            list(pool.map(caller, [keys() for _ in range(callers)]))

    return load


def on_asyncio(put: Callable[[str], Awaitable[object]]) -> Load:
    runner = asyncio.Runner()

    async def caller(keys: Iterator[str]) -> None:
        for key in keys:
            await put(key)

    async def load(callers: int, keys: Callable[[], Iterator[str]]) -> None:
        await asyncio.gather(*(caller(keys()) for _ in range(callers)))

    return lambda callers, keys: runner.run(load(callers, keys))


def load_of(style: str, kind: str, url: str) -> Load:
    match style, kind:
        case "threads", "connect":
            return on_threads(partial(hedgerow.connect(url).put, value=VALUE))
        case "asyncio", "connect":
            return on_asyncio(partial(hedgerow.connect_async(url).put, value=VALUE))
        case "threads", "generated":
            blocking = HedgerowServiceClientSync(url, send_compression=None)
            return on_threads(lambda key: blocking.put(PutRequest(key=key, value=VALUE)))
        case "asyncio", "generated":
            client = HedgerowServiceClient(url, send_compression=None)
            return on_asyncio(lambda key: client.put(PutRequest(key=key, value=VALUE)))
    raise ValueError(f"unknown client {style} {kind}: use threads or asyncio, then connect or generated")


def measure(load: Load, callers: int, seconds: float) -> dict[str, float]:
    latencies, numbers = list[float](), itertools.count()
    began, cpu_before = time.perf_counter(), time.process_time()

    def keys() -> Iterator[str]:
        while (before := time.perf_counter()) < began + seconds:
            yield f"key-{next(numbers) % 10_000}"
            latencies.append(time.perf_counter() - before)

    load(callers, keys)
    elapsed, cpu, calls = time.perf_counter() - began, time.process_time() - cpu_before, len(latencies)
    latencies.sort()
    p50, p99 = (latencies[int(calls * share)] * 1e3 for share in (0.5, 0.99))
    return {"perSecond": calls / elapsed, "p50Ms": p50, "p99Ms": p99, "cpuUs": cpu / calls * 1e6}


load = load_of(*sys.argv[1:])
for line in sys.stdin:
    sample = measure(load, **json.loads(line))
    print(f"{json.dumps(sample)}\n", end="", flush=True)  # one write, also without a buffer
