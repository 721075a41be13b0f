"""What the log and the history say of a job that does not succeed."""

import asyncio
import signal
import threading

import pytest
from nodes import Node, connect, connect_async, until

import hedgerow


def test_the_log_names_the_due_time_and_attempt_of_a_failed_job(
    cluster: hedgerow.Cluster, caplog: pytest.LogCaptureFixture
) -> None:
    cluster.schedule("logged-job", "@yearly", lambda _: 1 / 0)
    run = cluster.run_schedule("logged-job")
    line = f"the job of schedule 'logged-job' (due {run.time:%Y-%m-%dT%H:%M:%SZ}, attempt 1) failed"
    until(lambda: line in caplog.messages)


@pytest.mark.parametrize(
    ("ending", "cause"), [("stop", "the program has ended the schedule"), ("close", "its process stopped")]
)
def test_the_history_names_what_interrupted_a_job(node: Node, other: hedgerow.Cluster, ending: str, cause: str) -> None:
    name, begun = f"interrupted-by-{ending}", threading.Event()

    def job(run: hedgerow.Run) -> None:
        begun.set()
        run.lost.wait()

    with connect(node.url) as cluster:
        schedule = cluster.schedule(name, "@yearly", job)
        cluster.run_schedule(name)
        until(begun.is_set)
        if ending == "stop":
            schedule.stop()
        else:
            cluster.close()
        until(lambda: other.runs(name)[0].outcome == "interrupted")
    assert other.runs(name)[0].error == cause


def test_a_signal_handler_that_interrupts_a_job_and_ends_its_schedule_is_not_that_job(
    node: Node, other: hedgerow.Cluster
) -> None:
    name = "interrupted-by-handler"

    async def job(_: hedgerow.Run[asyncio.Event]) -> None:
        signal.raise_signal(signal.SIGUSR1)

    async def main() -> None:
        async with connect_async(node.url) as cluster:
            schedule = await cluster.schedule(name, "@yearly", job)
            previous = signal.signal(signal.SIGUSR1, lambda *_: schedule.stop())
            try:
                await cluster.run_schedule(name)
                await asyncio.to_thread(until, lambda: other.runs(name)[0].outcome)
            finally:
                signal.signal(signal.SIGUSR1, previous)

    asyncio.run(main())
    assert other.runs(name)[0].outcome == "interrupted"
