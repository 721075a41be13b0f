"""The driver of `bench growth` in Python, with threads. bench/cases/growth/things.ts has its protocol."""

import json
import sys
import threading
import time
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from functools import partial
from typing import Any

import hedgerow

CALLERS = 64
ACTORS_WITH_IDS = 100
TIMEOUT = 60

Finish = Callable[[], object]
"""Ends an item when it is due."""

lost: list[str] = []
runs: dict[str, threading.Event] = {}


@dataclass
class Due:
    at_ms: int
    cron: str

    @property
    def seconds_left(self) -> float:
        return max(1, self.at_ms / 1000 - time.time())


def await_run(name: str) -> Finish:
    """Returns a function that waits for the job or alarm of this name."""
    return runs.setdefault(name, threading.Event()).wait


def note_run(name: str, attempt: int) -> None:
    if attempt > 1:
        lost.append(name)
    runs[name].set()


@hedgerow.actor("customers/")
@dataclass
class Customer:
    calls: int = 0

    @hedgerow.method
    def count(self, step: hedgerow.Step) -> None:
        self.calls += 1

    @hedgerow.method
    def plan(self, step: hedgerow.Step, due_ms: int) -> None:
        self.calls += 1
        step.set_alarm_at(datetime.fromtimestamp(due_ms / 1000, UTC), Customer.charge)
        step.set_alarm(timedelta(days=30), Customer.renew)

    @hedgerow.alarm
    def charge(self, step: hedgerow.Step) -> None:
        step.delete()
        note_run(step.key, step.attempt)

    @hedgerow.alarm
    def renew(self, step: hedgerow.Step) -> None:
        lost.append(step.key)


def create_schedule(cluster: hedgerow.Cluster, id: int, due: Due) -> Finish:
    finish = await_run(f"job-{id}")
    cluster.schedule(f"job-{id}", due.cron, lambda run: note_run(f"job-{id}", run.attempt))
    return finish


def create_actor(cluster: hedgerow.Cluster, id: int, due: Due) -> Finish:
    finish = await_run(f"customers/{id}")
    cluster.actor(Customer, str(id)).call(Customer.plan, due.at_ms)
    return finish


def create_id(cluster: hedgerow.Cluster, id: int, due: Due) -> None:
    cluster.actor(Customer, str(id % ACTORS_WITH_IDS)).with_id(f"call-{id}", due.seconds_left).call(Customer.count)


def create_ttl_key(cluster: hedgerow.Cluster, id: int, due: Due) -> None:
    cluster.put(f"ttl/{id}", "", ttl=due.seconds_left)


def create_ephemeral_key(cluster: hedgerow.Cluster, id: int, _: Due) -> None:
    cluster.put(f"here/{id}", "", ephemeral=True)


def hold(block: AbstractContextManager[Any]) -> Finish:
    claim = block.__enter__()

    def release() -> None:
        if claim.lost.is_set():
            lost.append(str(claim))
        try:
            block.__exit__(None, None, None)
        except hedgerow.ClaimLostError as error:  # counted above
            print(error, file=sys.stderr)

    return release


def create_watch(cluster: hedgerow.Cluster, id: int, _: Due) -> Finish:
    key = f"watched/{id}"
    cluster.put(key, "first")
    entries = cluster.watch(key, initial=True)
    next(entries)

    def change() -> None:
        cluster.put(key, "second")
        if next(entries).value != "second":
            lost.append(key)
        entries.close()

    return change


def create_topic(cluster: hedgerow.Cluster, id: int, _: Due) -> Finish:
    messages = cluster.subscribe(f"topic-{id}")

    def publish() -> None:
        next(messages)  # the gap of the failover
        cluster.publish(f"topic-{id}", "news")
        next(message for message in messages if not message.gap)
        messages.close()

    return publish


CREATE: dict[str, Callable[[hedgerow.Cluster, int, Due], Finish | None]] = {
    "schedules": create_schedule,
    "actors": create_actor,
    "ids": create_id,
    "ttl keys": create_ttl_key,
    "locks": lambda cluster, id, _: hold(cluster.lock(f"lock-{id}", timeout=TIMEOUT)),
    "semaphores": lambda cluster, id, _: hold(cluster.semaphore(f"permits-{id}", 3, timeout=TIMEOUT)),
    "ephemeral keys": create_ephemeral_key,
    "watches": create_watch,
    "topics": create_topic,
}


def run_all(tasks: Iterable[Callable[[], Any]]) -> list[Any]:
    """The threads end with the tasks, so only those of the client remain."""
    with ThreadPoolExecutor(CALLERS) as pool:
        return list(pool.map(lambda task: task(), tasks))


def main(job: dict[str, Any]) -> None:
    options: dict[str, Any] = {
        "timeout": TIMEOUT,
        "share_requests": job["shareRequests"],
        "on_ephemeral_lost": lambda: lost.append("ephemeral keys"),
    }
    cluster: hedgerow.Cluster = (
        hedgerow.attach(job["urls"][-1], actors=[Customer], **options)
        if job["attaches"]
        else hedgerow.connect(job["urls"], **options)
    )
    cluster.list_members()
    print(0, flush=True)
    finishes: list[Finish | None] = []
    for command in map(json.loads, sys.stdin):
        due = Due(command["atMs"], command["cron"])
        if command["step"] == "create":
            ids = range(job["count"])
            finishes = run_all(partial(CREATE[thing], cluster, id, due) for thing in job["things"] for id in ids)
        elif command["step"] == "due":
            run_all(filter(None, finishes))
        else:
            cluster.close()
        print(len(lost), flush=True)


if __name__ == "__main__":
    main(json.loads(sys.argv[1]))
