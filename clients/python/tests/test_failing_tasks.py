"""Tasks, jobs and handlers that raise any kind of error."""

import asyncio
import logging
import threading

import pytest
from attached import eventually
from nodes import LONG, Node, connect, connect_async, until

import hedgerow

YEARLY = "0 0 1 1 *"


class UnprintableError(Exception):
    def __str__(self) -> str:
        raise ValueError

    __repr__ = __str__


class FalseError(Exception):
    def __len__(self) -> int:
        return 0


class AbortError(BaseException):
    pass


ERRORS = [UnprintableError, FalseError, AbortError, TimeoutError, asyncio.CancelledError]


@pytest.fixture(autouse=True)
def no_backoff(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("hedgerow._retried_task.backoff", lambda *_: 0.001)


@pytest.mark.parametrize("error", ERRORS)
@pytest.mark.parametrize("client", ["threads", "asyncio"])
def test_any_error_of_a_task_or_job_is_logged_with_its_stack_and_the_work_goes_on(
    node: Node, other: hedgerow.Cluster, caplog: pytest.LogCaptureFixture, client: str, error: type[BaseException]
) -> None:
    name, calls = f"any-{client}-{error.__name__}", list[str]()

    def fail_at_first(held: hedgerow.Held[threading.Event] | hedgerow.Held[asyncio.Event]) -> None:
        calls.append(held.name)
        if calls.count(held.name) == 1:
            raise error

    def run_twice() -> None:
        for outcome in "failed", "ok":
            other.run_schedule(name)
            until(lambda: other.runs(name)[0].outcome)
            assert other.runs(name)[0].outcome == outcome
        until(lambda: calls.count(name) == 2)

    async def main() -> None:
        async with connect_async(node.url) as cluster:
            await cluster.while_locked(name, fail_at_first, lease=LONG)
            await cluster.schedule(name, YEARLY, fail_at_first)
            await asyncio.to_thread(run_twice)

    if client == "asyncio":
        asyncio.run(main())
    else:
        with connect(node.url) as cluster:
            cluster.while_locked(name, fail_at_first, lease=LONG)
            cluster.schedule(name, YEARLY, fail_at_first)
            run_twice()
    failures = [logging.Formatter().format(each) for each in caplog.records if each.levelno == logging.ERROR]
    assert ["in fail_at_first" in each for each in failures] == [True, True]


def test_the_end_of_a_job_wakes_the_work_that_it_has_left_behind(node: Node) -> None:
    left_behind: list[asyncio.Task[bool]] = []

    async def job(run: hedgerow.Run[asyncio.Event]) -> None:
        left_behind.append(asyncio.create_task(run.lost.wait()))
        raise OSError("disk full")

    async def main() -> None:
        async with connect_async(node.url) as cluster:
            await cluster.schedule("left-behind", YEARLY, job)
            await cluster.run_schedule("left-behind")
            await eventually(lambda: left_behind and left_behind[0].done())

    asyncio.run(main())


def test_a_task_that_keeps_failing_warns_and_releases_its_lock_once(
    cluster: hedgerow.Cluster, caplog: pytest.LogCaptureFixture
) -> None:
    tokens: list[str] = []

    def task(held: hedgerow.Held) -> None:
        tokens.append(held.token)
        if len(tokens) < 13:
            raise OSError("disk full")

    cluster.while_locked("keeps-failing", task, lease=LONG)
    until(lambda: len(tokens) == 13)
    assert [tokens.count(tokens[0]), tokens.count(tokens[-1])] == [5, 8]
    assert sum("keeps failing" in each for each in caplog.messages) == 1
