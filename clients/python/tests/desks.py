"""An actor whose activities follow a script, for threads and for asyncio."""

import asyncio
import sys
import threading
import uuid
from collections import defaultdict
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager, suppress
from dataclasses import dataclass, field
from typing import Any

import pytest
from nodes import FULL_TOKEN, LONG, until

import hedgerow

type Worker = Callable[..., AbstractContextManager[Callable[[], None]]]

FLAGS = ("--workers", "--state-prefix", "desks/")
AsyncStep = hedgerow.Step[asyncio.Event]

attempts: defaultdict[str, list[hedgerow.Activity[Any]]] = defaultdict(list)
"""The attempts that have begun in this process, by key."""
gates: defaultdict[str, threading.Event] = defaultdict(threading.Event)
"""Some scripts wait for their key's event."""


def result_of(activity: hedgerow.Activity[Any], script: str) -> str:
    match script:
        case "fail once" if activity.attempt == 1:
            raise OSError("the provider is down")
        case "exit once" if len(attempts[activity.key]) == 1:
            sys.exit(3)
        case "fail":
            raise OSError("the provider is down")
        case "reject":
            raise hedgerow.Rejected("declined", "the card has expired")
        case "wrong type":
            return 7  # type: ignore[return-value]
        case "too large":
            return "x" * 65_535
    return script.upper()


@dataclass
class Ledger:
    ends: list[str] = field(default_factory=list)

    def add_result(self, result: str, activity: hedgerow.EndedActivity[str]) -> None:
        if result == "REFUSED BY DONE" and not gates[activity.id].is_set():
            raise hedgerow.Rejected("not_yet")
        self.ends.append(f"{activity.id} {activity.name}({activity.input}) = {result}")

    def add_failure(self, failure: hedgerow.ActivityFailure) -> None:
        self.ends.append(f"{failure.reason} {failure.code!r} {failure.has_begun} {failure.attempts}: {failure.message}")


@hedgerow.actor("desks/")
@dataclass
class Desk(Ledger):
    @hedgerow.method
    def start(self, step: hedgerow.Step, name: str, script: str, count: int = 1) -> list[str]:
        return [step.start(getattr(Desk, name), script) for _ in range(count)]

    @hedgerow.method
    def cancel(self, step: hedgerow.Step, id: str) -> None:
        step.cancel(id)

    @hedgerow.method
    def ping(self, step: hedgerow.Step) -> str:
        return "pong"

    @hedgerow.activity(attempts=2, first_pause=0.01, max_concurrent=2_000)
    @staticmethod
    def work(activity: hedgerow.Activity, script: str) -> str:
        return follow(activity, script)

    @hedgerow.activity(attempts=1, timeout=0.5, max_concurrent=1)
    @staticmethod
    def hurry(activity: hedgerow.Activity, script: str) -> str:
        return follow(activity, script)

    @hedgerow.activity(attempts=1, max_concurrent=2)
    @staticmethod
    def alone(activity: hedgerow.Activity, script: str) -> str:
        return follow(activity, script)

    @work.done
    @hurry.done
    def succeeded(self, step: hedgerow.Step, result: str, activity: hedgerow.EndedActivity[str]) -> None:
        self.add_result(result, activity)

    @work.failed
    @hurry.failed
    def gave_up(self, step: hedgerow.Step, failure: hedgerow.ActivityFailure) -> None:
        self.add_failure(failure)


def follow(activity: hedgerow.Activity, script: str) -> str:
    attempts[activity.key].append(activity)
    if script in ("obey", "win"):
        activity.lost.wait()
    if script in ("gate", "call", "watchful call", "hang"):
        gates[activity.key].wait()
    if script in ("obey", "gate"):
        activity.raise_if_lost()
    if script in ("call", "watchful call"):
        activity.node.put(f"written/{activity.id}", "x", fence=activity.fence)
        return activity.node.actor(Desk, activity.key.removeprefix("desks/")).call(Desk.ping)
    return result_of(activity, script)


@hedgerow.actor("desks/")
@dataclass
class AsyncDesk(Ledger):
    @hedgerow.method
    async def start(self, step: AsyncStep, name: str, script: str, count: int = 1) -> list[str]:
        return [step.start(getattr(AsyncDesk, name), script) for _ in range(count)]

    @hedgerow.method
    async def cancel(self, step: AsyncStep, id: str) -> None:
        step.cancel(id)

    @hedgerow.method
    async def ping(self, step: AsyncStep) -> str:
        return "pong"

    @hedgerow.activity(attempts=2, first_pause=0.01, max_concurrent=2_000)
    @staticmethod
    async def work(activity: hedgerow.Activity[asyncio.Event], script: str) -> str:
        return await follow_async(activity, script)

    @hedgerow.activity(attempts=1, timeout=0.5, max_concurrent=1)
    @staticmethod
    async def hurry(activity: hedgerow.Activity[asyncio.Event], script: str) -> str:
        return await follow_async(activity, script)

    @hedgerow.activity(attempts=1, max_concurrent=2)
    @staticmethod
    async def alone(activity: hedgerow.Activity[asyncio.Event], script: str) -> str:
        return await follow_async(activity, script)

    @work.done
    @hurry.done
    async def succeeded(self, step: AsyncStep, result: str, activity: hedgerow.EndedActivity[str]) -> None:
        self.add_result(result, activity)

    @work.failed
    @hurry.failed
    async def gave_up(self, step: AsyncStep, failure: hedgerow.ActivityFailure) -> None:
        self.add_failure(failure)


async def follow_async(activity: hedgerow.Activity[asyncio.Event], script: str) -> str:
    attempts[activity.key].append(activity)
    if script == "obey":
        await asyncio.Event().wait()
    if script == "win":
        with suppress(asyncio.CancelledError):
            await asyncio.Event().wait()
    while script in ("gate", "call", "hang") and not gates[activity.key].is_set():
        with suppress(*[asyncio.CancelledError] if script == "hang" else []):
            await asyncio.sleep(0.2)
    while script == "watchful call" and not gates[activity.key].is_set():
        activity.raise_if_lost()  # in each turn of the loop
        await asyncio.sleep(0)
    if script in ("call", "watchful call"):
        await activity.node.put(f"written/{activity.id}", "x", fence=activity.fence)
        return await activity.node.actor(AsyncDesk, activity.key.removeprefix("desks/")).call(AsyncDesk.ping)
    return result_of(activity, script)


@contextmanager
def threads_worker(address: str | list[str], **options: Any) -> Iterator[Callable[[], None]]:
    """Yields the function that closes the worker."""
    options = {"token": FULL_TOKEN, "timeout": LONG, "max_handler_threads": 1, **options}
    with hedgerow.attach(address, actors=[Desk], **options) as node:
        yield node.close


@contextmanager
def asyncio_worker(address: str | list[str], **options: Any) -> Iterator[Callable[[], None]]:
    """The same for a worker whose loop runs on a thread of its own."""

    async def attach() -> hedgerow.AsyncAttachedCluster:
        return await hedgerow.attach_async(address, actors=[AsyncDesk], token=FULL_TOKEN, timeout=LONG, **options)

    def close() -> None:
        asyncio.run_coroutine_threadsafe(node.close(), loop).result()

    loop = asyncio.new_event_loop()
    (thread := threading.Thread(target=loop.run_forever)).start()
    try:
        node = asyncio.run_coroutine_threadsafe(attach(), loop).result()
        try:
            yield close
        finally:
            close()
    finally:
        loop.call_soon_threadsafe(loop.stop)
        thread.join()
        loop.close()


WORKERS = [pytest.param(threads_worker, id="threads"), pytest.param(asyncio_worker, id="asyncio")]


class Client:
    """Calls one new actor."""

    def __init__(self, cluster: hedgerow.Cluster) -> None:
        self.cluster = cluster
        self.actor = cluster.actor(Desk, str(uuid.uuid4()))
        self.key = self.actor.key
        self.attempts, self.gate = attempts[self.key], gates[self.key]

    def start(self, script: str, name: str = "work") -> str:
        return self.actor.call(Desk.start, name, script)[0]

    def begin(self, script: str, name: str = "work") -> str:
        """Also waits for the attempt."""
        count, id = len(self.attempts), self.start(script, name)
        until(lambda: len(self.attempts) > count)
        return id

    def ends(self, count: int = 1) -> list[str]:
        until(lambda: len(self.actor.state().ends) >= count)
        return self.actor.state().ends

    def activities(self) -> list[hedgerow.ActivityInfo]:
        return self.cluster.inspect_actor(self.key).activities
