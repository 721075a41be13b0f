"""The driver of DRIVER.md for Python. Its first argument is `threads` or `asyncio`."""

import asyncio
import os
import signal
import sys
import threading
from dataclasses import dataclass, field

import hedgerow

_, STYLE, URL, MAX_CONCURRENT = sys.argv


@dataclass
class Order:
    ms: int
    gate: str

    def is_done(self) -> bool:
        if not self.gate:
            os.kill(os.getpid(), signal.SIGKILL)
        return os.path.exists(self.gate)


def report(line: str) -> None:
    os.write(1, f"{line}\n".encode())


@hedgerow.actor("work/")
@dataclass
class Work:
    done: list[str] = field(default_factory=list)

    @hedgerow.method
    def start(self, step: hedgerow.Step, ms: int, gate: str) -> str:
        return step.start(Work.work, Order(ms, gate))

    @hedgerow.activity(max_concurrent=int(MAX_CONCURRENT))
    @staticmethod
    def work(activity: hedgerow.Activity, order: Order) -> str:
        report(f"began {activity.id}")
        seconds = order.ms / 1000
        while not activity.lost.wait(seconds):
            if order.is_done():
                return activity.id
            seconds = 0.5
        report(f"signaled {activity.id}")
        raise InterruptedError

    @work.done
    def worked(self, step: hedgerow.Step, id: str) -> None:
        self.done.append(id)


@hedgerow.actor("work/")
@dataclass
class AsyncWork:
    done: list[str] = field(default_factory=list)

    @hedgerow.method
    async def start(self, step: hedgerow.Step[asyncio.Event], ms: int, gate: str) -> str:
        return step.start(AsyncWork.work, Order(ms, gate))

    @hedgerow.activity(max_concurrent=int(MAX_CONCURRENT))
    @staticmethod
    async def work(activity: hedgerow.Activity[asyncio.Event], order: Order) -> str:
        report(f"began {activity.id}")
        try:
            await asyncio.sleep(order.ms / 1000)
            while not order.is_done():  # noqa: ASYNC110 - another process ends the wait
                await asyncio.sleep(0.5)
        finally:
            if activity.lost.is_set():
                report(f"signaled {activity.id}")
        return activity.id

    @work.done
    async def worked(self, step: hedgerow.Step[asyncio.Event], id: str) -> None:
        self.done.append(id)


async def serve_with_asyncio() -> None:
    async with hedgerow.attach_async(URL, actors=[AsyncWork]):
        report("attached")
        await asyncio.Event().wait()


if STYLE == "asyncio":
    asyncio.run(serve_with_asyncio())
else:
    with hedgerow.attach(URL, actors=[Work]):
        report("attached")
        threading.Event().wait()
