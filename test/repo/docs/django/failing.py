"""Handlers of each kind that fail at the same time. The test's module `tracker` marks their contexts."""

import threading
from dataclasses import dataclass

import hedgerow
from hedgerow.django import cluster, get_actor, schedule, while_locked

from .tracker import mark

marked = set[str]()


def fail_once(name: str) -> None:
    mark(name)
    if name not in marked:
        marked.add(name)
        raise KeyError(name)


@hedgerow.actor("failing/")
@dataclass
class Failing:
    @hedgerow.method
    def start(self, step: hedgerow.Step) -> None:
        mark("start")
        step.set_alarm(0, Failing.ring)
        step.start(Failing.work)
        step.start(Failing.hang)

    @hedgerow.method
    def fail(self, step: hedgerow.Step, name: str) -> None:
        fail_once(name)

    @hedgerow.method
    def reject(self, step: hedgerow.Step) -> None:
        mark("reject")
        raise hedgerow.Rejected("no")

    @hedgerow.alarm
    def ring(self, step: hedgerow.Step) -> None:
        fail_once("alarm")

    @hedgerow.activity
    @staticmethod
    def work(activity: hedgerow.Activity) -> None:
        fail_once("activity")

    @hedgerow.activity(timeout=1)
    @staticmethod
    def hang(activity: hedgerow.Activity) -> None:
        mark("timeout")
        if activity.attempt == 1:
            activity.lost.wait()
            activity.raise_if_lost()


@schedule("failing", "0 0 1 1 *")
def run_job(run: hedgerow.Run) -> None:
    fail_once("job")


@while_locked("failing")
def hold_lock(held: hedgerow.Held) -> None:
    fail_once("lock")


def cause_failures() -> None:
    """The calls of one actor are concurrent, so they may share a chain and a thread."""

    def call(method, *arguments):
        try:
            get_actor(Failing, 1, timeout=60).call(method, *arguments)
        except hedgerow.HedgerowError as error:
            print(error)

    calls = [(Failing.start,), (Failing.reject,), *((Failing.fail, f"method {number}") for number in range(3))]
    threads = [threading.Thread(target=call, args=each) for each in calls]
    for thread in threads:
        thread.start()
    cluster.run_schedule("failing")
    for thread in threads:
        thread.join()
