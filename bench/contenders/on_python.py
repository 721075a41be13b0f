"""The driver of `bench client` for Python: `python on_python.py threads|asyncio JOB`.

client-drivers.ts has the protocol, and client-work.ts explains the work. Both styles run the same coroutines: on
threads they call the blocking client, so they never suspend.
"""

import asyncio
import itertools
import json
import random
import sys
import time
from collections.abc import Awaitable, Callable, Coroutine
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import dataclass, replace
from typing import Any

import hedgerow
from hedgerow._gen.hedgerow.v1.hedgerow_connect import HedgerowServiceClient, HedgerowServiceClientSync
from hedgerow._gen.hedgerow.v1.hedgerow_pb import PutRequest

KEYS = 2_560
USED_NAMES = 256
NEW_NAMES = sys.maxsize
FILLERS = 64
HOLD_SECONDS = 0.15
TTL_SECONDS = 3_600
RANDOM_PAUSE_SECONDS = 0.04
BESIDE_SECONDS = 0.25
WAIT_SECONDS = 5
LARGE_VALUE_LENGTH = 2**21
FIRST_VALUE = "v" * 64
BACKGROUND_THREADS = 64

Step = Callable[[int, int], Awaitable[object]]
Release = Callable[[], Awaitable[object]]
Caller = Callable[[int], Coroutine[Any, Any, object]]


@dataclass(frozen=True)
class Job:
    client: str
    url: str
    work: str
    callers: int
    watchers: int
    prefix: str = "name/"

    @property
    def options(self) -> dict[str, Any]:
        """An older release's client lacks the option."""
        return {"share_requests": False} if self.client == "unshared" else {}

    def own_name(self, count: int, caller: int, n: int) -> str:
        """Returns one of `count` names, which no other caller uses."""
        return f"{self.prefix}{(n * self.callers + caller) % count}"


@dataclass(frozen=True)
class Work:
    call: Step
    verify: Step | None = None
    before: Step | None = None
    beside: Callable[[], Awaitable[object]] | None = None


class AsyncioClient:
    def __init__(self, job: Job) -> None:
        self.cluster = hedgerow.connect_async(job.url, **job.options)
        self.generated = HedgerowServiceClient(job.url, send_compression=None) if job.client == "generated" else None

    async def put(self, key: str, value: str) -> object:
        if self.generated:
            return await self.generated.put(PutRequest(key=key, value=value))
        return await self.cluster.put(key, value)

    async def get(self, key: str) -> hedgerow.Entry | None:
        return await self.cluster.get(key)

    async def create(self, key: str, value: str) -> None:
        await self.cluster.put(key, value, if_version="", ttl=TTL_SECONDS)

    async def transact(self, versions: dict[str, str], value: str) -> None:
        await self.cluster.transaction(if_versions=versions, put=dict.fromkeys(versions, value))

    async def lock(self, name: str, timeout: float | None = None) -> Release:
        block = self.cluster.lock(name, timeout=timeout)
        await block.__aenter__()
        return lambda: block.__aexit__(None, None, None)

    async def in_parallel(self, count: int, run: Caller) -> None:
        await asyncio.gather(*map(run, range(count)))

    def start(self, coroutine: Coroutine[Any, Any, None]) -> asyncio.Future[None]:
        return asyncio.create_task(coroutine)

    async def join(self, started: Any) -> None:
        await started

    async def sleep(self, seconds: float) -> None:
        await asyncio.sleep(seconds)


class ThreadsClient:
    def __init__(self, job: Job) -> None:
        self.cluster = hedgerow.connect(job.url, **job.options)
        is_generated = job.client == "generated"
        self.generated = HedgerowServiceClientSync(job.url, send_compression=None) if is_generated else None
        self.pool = ThreadPoolExecutor(max(job.callers, FILLERS))
        self.background = ThreadPoolExecutor(BACKGROUND_THREADS)

    async def put(self, key: str, value: str) -> object:
        if self.generated:
            return self.generated.put(PutRequest(key=key, value=value))
        return self.cluster.put(key, value)

    async def get(self, key: str) -> hedgerow.Entry | None:
        return self.cluster.get(key)

    async def create(self, key: str, value: str) -> None:
        self.cluster.put(key, value, if_version="", ttl=TTL_SECONDS)

    async def transact(self, versions: dict[str, str], value: str) -> None:
        self.cluster.transaction(if_versions=versions, put=dict.fromkeys(versions, value))

    async def lock(self, name: str, timeout: float | None = None) -> Release:
        block = self.cluster.lock(name, timeout=timeout)
        block.__enter__()

        async def release() -> None:
            block.__exit__(None, None, None)

        return release

    async def in_parallel(self, count: int, run: Caller) -> None:
        list(self.pool.map(run_without_loop, map(run, range(count))))

    def start(self, coroutine: Coroutine[Any, Any, None]) -> Future[None]:
        return self.background.submit(run_without_loop, coroutine)

    async def join(self, started: Any) -> None:
        started.result()

    async def sleep(self, seconds: float) -> None:
        time.sleep(seconds)  # noqa: ASYNC251 (these coroutines run in threads, without a loop)


Client = AsyncioClient | ThreadsClient


def run_without_loop(coroutine: Coroutine[Any, Any, object]) -> None:
    try:
        coroutine.send(None)
    except StopIteration:
        return
    raise RuntimeError("this work needs an event loop: use asyncio")


def value_at(n: int) -> str:
    return str(n).rjust(64, "v")


def check(is_so: bool, problem: str) -> None:
    if not is_so:
        sys.exit(f"the work was not done: {problem}")


async def fails_with(code: str, call: Awaitable[object]) -> bool:
    try:
        await call
    except hedgerow.HedgerowError as error:
        return error.code == code
    return False


async def read(client: Client, key: str, n: int) -> hedgerow.Entry:
    entry = await client.get(key)
    if entry is None or entry.value != value_at(n):
        sys.exit("the work was not done: a key lacks its value")
    return entry


async def fill(client: Client, count: int, write: Callable[[int], Awaitable[object]]) -> None:
    async def filler(first: int) -> None:
        for i in range(first, count, FILLERS):
            await write(i)

    await client.in_parallel(FILLERS, filler)


async def put_work(job: Job, client: Client, other: Client) -> Work:
    await fill(client, KEYS, lambda i: client.put(f"{job.prefix}{i}", FIRST_VALUE))
    return Work(
        lambda caller, n: client.put(job.own_name(KEYS, caller, n), value_at(n)),
        lambda caller, n: read(other, job.own_name(KEYS, caller, n), n),
    )


async def random_put_work(job: Job, client: Client, other: Client) -> Work:
    clients = [client if job.work == "random put" else type(client)(job) for _ in range(job.callers)]
    return Work(
        lambda caller, n: clients[caller].put(job.own_name(KEYS, caller, n), value_at(n)),
        lambda caller, n: read(other, job.own_name(KEYS, caller, n), n),
        lambda caller, n: client.sleep(random.expovariate(1 / RANDOM_PAUSE_SECONDS)),
    )


async def get_work(job: Job, client: Client, other: Client) -> Work:
    def call(caller: int, n: int) -> Awaitable[object]:
        i = (n * job.callers + caller) % KEYS
        return read(client, f"{job.prefix}{i}", i)

    await fill(client, KEYS, lambda i: client.put(f"{job.prefix}{i}", value_at(i)))
    return Work(call)


async def new_key_work(job: Job, client: Client, other: Client) -> Work:
    async def verify(caller: int, n: int) -> None:
        key = job.own_name(NEW_NAMES, caller, n)
        check(bool((await read(other, key, n)).ttl), "a key has no ttl")
        check(await fails_with("conflict", client.create(key, "")), "a key was created twice")

    return Work(lambda caller, n: client.create(job.own_name(NEW_NAMES, caller, n), value_at(n)), verify)


async def transaction_work(job: Job, client: Client, other: Client) -> Work:
    async def read_both(by: Client, caller: int, n: int) -> dict[str, str]:
        keys = (f"{job.prefix}{2 * caller}", f"{job.prefix}{2 * caller + 1}")
        return {key: (await read(by, key, n)).version for key in keys}

    async def call(caller: int, n: int) -> None:
        await client.transact(await read_both(client, caller, n), value_at(n + 1))

    await fill(client, 2 * job.callers, lambda i: client.put(f"{job.prefix}{i}", value_at(0)))
    return Work(call, lambda caller, n: read_both(other, caller, n + 1))


async def lock_work(job: Job, client: Client, other: Client) -> Work:
    names = USED_NAMES if job.work == "used lock" else NEW_NAMES

    async def lock_and_release(name: str) -> None:
        await (await client.lock(name))()

    async def verify(caller: int, n: int) -> None:
        name = job.own_name(names, caller, n)
        release = await other.lock(name, timeout=0)  # raises if the lock was not released
        check(await fails_with("taken", client.lock(name, timeout=0)), "a lock has two holders")
        await release()

    if names == USED_NAMES:
        await fill(client, names, lambda i: lock_and_release(f"{job.prefix}{i}"))
    return Work(lambda caller, n: lock_and_release(job.own_name(names, caller, n)), verify)


async def watch_work(job: Job, client: Client, other: Client) -> Work:
    assert isinstance(client, AsyncioClient)
    missing, delivered = job.watchers, asyncio.Event()

    def count_delivery() -> None:
        nonlocal missing
        missing -= 1
        if missing == 0:
            delivered.set()

    async def watch() -> None:
        n, has_begun = 0, False
        async for batch in client.cluster.watch_prefix(job.prefix):
            if not has_begun:
                has_begun = True
                count_delivery()
            for entry in batch.entries:
                check(entry.value == value_at(n), "a watcher got a wrong value")
                n += 1
                count_delivery()

    async def call(caller: int, n: int) -> None:
        nonlocal missing
        missing = len(watchers)
        delivered.clear()
        await client.put(job.own_name(KEYS, caller, n), value_at(n))
        await delivered.wait()

    watchers = [asyncio.create_task(watch()) for _ in range(job.watchers)]
    await delivered.wait()
    return Work(call)


async def hand_over_work(job: Job, client: Client, other: Client) -> Work:
    waiting = asyncio.create_task(client.lock("name"))
    release = await waiting
    releasing: Awaitable[object] = waiting

    async def before(caller: int, n: int) -> None:
        nonlocal waiting
        await releasing
        waiting = asyncio.create_task((other, client)[n % 2].lock("name"))
        await asyncio.sleep(HOLD_SECONDS)
        check(not waiting.done(), "a lock has two holders")

    async def call(caller: int, n: int) -> None:
        nonlocal release, releasing
        releasing = asyncio.ensure_future(release())
        release = await waiting

    return Work(call, before=before)


async def wait_for_holder(waiter: Client, holder: Client, name: str) -> None:
    """Waits for a lock, which `holder` keeps for WAIT_SECONDS."""

    async def wait() -> None:
        await (await waiter.lock(name))()

    release = await holder.lock(name)
    waiting = waiter.start(wait())
    await holder.sleep(WAIT_SECONDS)
    check(not waiting.done(), "a lock has two holders")
    await release()
    await waiter.join(waiting)


async def beside_waits_work(job: Job, client: Client, other: Client) -> Work:
    waits = list[asyncio.Future[None] | Future[None]]()

    async def beside() -> None:
        for wait in waits:
            if wait.done():
                wait.result()  # raises if the wait has failed
        waits.append(client.start(wait_for_holder(client, other, f"held/{job.prefix}{len(waits)}")))

    return replace(await lock_work(job, client, other), beside=beside)


async def beside_large_values_work(job: Job, client: Client, other: Client) -> Work:
    numbers = itertools.count()

    async def beside() -> None:
        value = str(next(numbers)).rjust(LARGE_VALUE_LENGTH, "v")
        await client.put("large", value)
        entry = await client.get("large")
        check(entry is not None and entry.value == value, "a key lacks its large value")

    return replace(await transaction_work(job, client, other), beside=beside)


WORKS: dict[str, Callable[[Job, Client, Client], Awaitable[Work]]] = {
    "put": put_work,
    "get": get_work,
    "new key": new_key_work,
    "transaction": transaction_work,
    "new lock": lock_work,
    "used lock": lock_work,
    "watch": watch_work,
    "random put": random_put_work,
    "random put by clients": random_put_work,
    "hand-over": hand_over_work,
    "beside waits": beside_waits_work,
    "beside 2 MiB": beside_large_values_work,
}


async def measure(client: Client, work: Work, counts: list[int], seconds: float) -> dict[str, float]:
    """Runs one round in a closed loop, and verifies it. `counts` has each caller's number of calls so far."""
    latencies = list[float]()

    async def run(caller: int) -> None:
        after = began
        while after < began + seconds:
            if work.before:
                await work.before(caller, counts[caller])
            before = time.perf_counter()
            await work.call(caller, counts[caller])
            after = time.perf_counter()
            latencies.append(after - before)
            counts[caller] += 1

    async def verify(caller: int) -> None:
        if work.verify:
            await work.verify(caller, counts[caller] - 1)

    async def run_beside() -> None:
        due = began
        while work.beside and max(due, time.perf_counter()) < began + seconds:
            await client.sleep(max(0, due - time.perf_counter()))
            await work.beside()
            due += BESIDE_SECONDS

    began, cpu_before = time.perf_counter(), time.process_time()
    beside = client.start(run_beside())
    await client.in_parallel(len(counts), run)
    elapsed, cpu, calls = time.perf_counter() - began, time.process_time() - cpu_before, len(latencies)
    await client.join(beside)
    await client.in_parallel(len(counts), verify)
    latencies.sort()
    p50, p99 = (latencies[int(calls * share)] * 1e3 for share in (0.5, 0.99))
    mean = sum(latencies) / calls * 1e3
    return {"perSecond": calls / elapsed, "meanMs": mean, "p50Ms": p50, "p99Ms": p99, "cpuUs": cpu / calls * 1e6}


async def drive(connect: Callable[[Job], Client], job: Job, read_line: Callable[[], Awaitable[str]]) -> None:
    client, counts = connect(job), [0] * job.callers
    work = await WORKS[job.work](job, client, connect(job))
    print("{}", flush=True)
    while seconds := await read_line():
        print(json.dumps(await measure(client, work, counts, float(seconds))), flush=True)


async def read_line_blocking() -> str:
    return sys.stdin.readline()


def main(style: str, job: Job) -> None:
    if style == "threads":
        run_without_loop(drive(ThreadsClient, job, read_line_blocking))
    else:  # the loop must renew leases between rounds
        asyncio.run(drive(AsyncioClient, job, lambda: asyncio.to_thread(sys.stdin.readline)))


main(sys.argv[1], Job(**json.loads(sys.argv[2])))
