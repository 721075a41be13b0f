"""Threads that wait for `lost`, without an event loop and with a clock that the test sets."""

import threading
import time
from collections.abc import Iterator

import pytest

from hedgerow._attach.grant import Grant, Lease
from hedgerow._errors import HedgerowError
from hedgerow._runtime.signal import Signal, any_signal
from hedgerow._runtime.waiting_threads import POLL_INTERVAL
from hedgerow._transport.block_meter import BlockMeter

LONG = 40


class Clock:
    def __init__(self) -> None:
        self.time = 0.0
        self.readers: list[int] = []

    def now(self) -> float:
        self.readers.append(threading.get_ident())
        return self.time

    def wait_for_single_reader(self) -> None:
        """Returns when one thread has made the last ten reads."""
        self.readers.clear()
        deadline = time.monotonic() + LONG
        while len(last := self.readers[-10:]) < 10 or len(set(last)) > 1:
            assert time.monotonic() < deadline
            time.sleep(POLL_INTERVAL)


@pytest.fixture
def clock(monkeypatch: pytest.MonkeyPatch) -> Iterator[Clock]:
    clock = Clock()
    monkeypatch.setattr("hedgerow._attach.grant.now", clock.now)
    yield clock
    clock.time = float("inf")


def start_waiting(lease: Lease, stopping: Signal) -> threading.Thread:
    def wait() -> None:
        grant = Grant(0, "shard/0", "1", lease, lambda _: None)
        with any_signal(grant.lost, stopping) as stop:
            stop.for_threads.wait()

    thread = threading.Thread(target=wait, daemon=True)
    thread.start()
    return thread


def have_ended(threads: list[threading.Thread]) -> bool:
    deadline = time.monotonic() + LONG
    for thread in threads:
        thread.join(max(0, deadline - time.monotonic()))
    return not any(thread.is_alive() for thread in threads)


def test_of_many_idle_threads_only_one_reads_the_clock(clock: Clock) -> None:
    lease = Lease(10, 0, BlockMeter())
    threads = [start_waiting(lease, Signal()) for _ in range(50)]
    clock.wait_for_single_reader()
    clock.readers.clear()
    while len(clock.readers) < 15:
        time.sleep(POLL_INTERVAL)
    assert len(set(clock.readers)) == 1
    clock.time = 10
    assert have_ended(threads)


def test_an_expiry_wakes_only_its_threads_also_after_the_polling_thread_has_left(clock: Clock) -> None:
    short, long, stopping = Lease(10, 0, BlockMeter()), Lease(20, 0, BlockMeter()), Signal()
    first = start_waiting(long, stopping)
    clock.wait_for_single_reader()
    of_long = [start_waiting(long, Signal()) for _ in range(3)]
    of_short = [start_waiting(short, Signal()) for _ in range(3)]
    clock.wait_for_single_reader()
    stopping.abort(HedgerowError("stopped", "it was stopped"))
    assert have_ended([first])
    clock.wait_for_single_reader()
    clock.time = 10
    assert have_ended(of_short)
    assert all(thread.is_alive() for thread in of_long)
    clock.time = 20
    assert have_ended(of_long)
