"""The service and the callers of `bench actors` in Python: `counters_python.py threads|asyncio [hedgerow] URL`.

With `hedgerow` it calls, as counter-round.ts describes. Without, it serves until its stdin ends.
"""

import asyncio
import itertools
import json
import statistics
import sys
import time
import uuid
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

import hedgerow


@hedgerow.actor("counters/", pure=True)
@dataclass
class Counter:
    count: int = 0

    @hedgerow.method
    def add(self, step: hedgerow.Step) -> int:
        self.count += 1
        return self.count


@hedgerow.actor("counters/", pure=True)
@dataclass
class AsyncCounter:
    count: int = 0

    @hedgerow.method
    async def add(self, step: hedgerow.Step[asyncio.Event]) -> int:
        self.count += 1
        return self.count


class Round:
    def __init__(self, line: str) -> None:
        fields = json.loads(line)
        self.callers: int = fields["callers"]
        self.has_ids: bool = fields.get("hasIds", False)
        self._names = itertools.cycle([f"{fields['name']}{key}" for key in range(fields["keys"])])
        self._replies: defaultdict[str, list[int]] = defaultdict(list)
        self._latencies: list[float] = []
        self._started = time.perf_counter()
        self._end: float = self._started + fields["seconds"]

    def next_name(self) -> str | None:
        return next(self._names) if time.perf_counter() < self._end else None

    def record(self, name: str, called_at: float, reply: int) -> None:
        self._latencies.append(time.perf_counter() - called_at)
        self._replies[name].append(reply)

    def report(self) -> None:
        calls, elapsed = len(self._latencies), time.perf_counter() - self._started
        for counts in self._replies.values():
            if sorted(counts) != list(range(min(counts), min(counts) + len(counts))):
                sys.exit("a counter has lost a call, or has counted one twice")
        p50_ms = statistics.median(self._latencies) * 1e3
        print(json.dumps({"calls": calls, "perSecond": calls / elapsed, "p50Ms": p50_ms}), flush=True)


def serve(url: str) -> None:
    with hedgerow.attach(url, actors=[Counter]):
        print("{}", flush=True)
        sys.stdin.read()


async def serve_async(url: str) -> None:
    async with hedgerow.attach_async(url, actors=[AsyncCounter]):
        print("{}", flush=True)
        await asyncio.to_thread(sys.stdin.read)


def call(url: str) -> None:
    def run_caller(each: Round) -> None:
        while name := each.next_name():
            counter, called_at = cluster.actor(Counter, name), time.perf_counter()
            callee = counter.with_id(str(uuid.uuid4())) if each.has_ids else counter
            each.record(name, called_at, callee.call(Counter.add))

    with hedgerow.connect(url) as cluster:
        print("{}", flush=True)
        for each in map(Round, sys.stdin):
            with ThreadPoolExecutor(each.callers) as pool:
                list(pool.map(run_caller, [each] * each.callers))
            each.report()


async def call_async(url: str) -> None:
    async def run_caller(each: Round) -> None:
        while name := each.next_name():
            counter, called_at = cluster.actor(AsyncCounter, name), time.perf_counter()
            callee = counter.with_id(str(uuid.uuid4())) if each.has_ids else counter
            each.record(name, called_at, await callee.call(AsyncCounter.add))

    async with hedgerow.connect_async(url) as cluster:
        print("{}", flush=True)
        while line := await asyncio.to_thread(sys.stdin.readline):
            each = Round(line)
            await asyncio.gather(*(run_caller(each) for _ in range(each.callers)))
            each.report()


if __name__ == "__main__":
    _, style, *system, node_url = sys.argv
    if style == "threads":
        (call if system else serve)(node_url)
    else:
        asyncio.run((call_async if system else serve_async)(node_url))
