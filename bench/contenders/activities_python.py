"""activity-service.ts in Python: `activities_python.py threads|asyncio URL`."""

import asyncio
import sys
import time
from dataclasses import dataclass

import hedgerow

MAX_CONCURRENT = 500


def print_run(text: str) -> None:
    sys.stdout.write(f"{text[: text.index(' ')]} {time.time() * 1e3}\n")
    sys.stdout.flush()


@hedgerow.actor("orders/")
@dataclass
class Order:
    ended: int = 0

    @hedgerow.method
    def ping(self, step: hedgerow.Step) -> None:
        pass

    @hedgerow.method
    def begin(self, step: hedgerow.Step, text: str) -> None:
        step.start(Order.work, text)

    @hedgerow.activity(max_concurrent=MAX_CONCURRENT)
    @staticmethod
    def work(activity: hedgerow.Activity, text: str) -> None:
        print_run(text)

    @work.done
    def worked(self, step: hedgerow.Step, result: None) -> None:
        self.ended += 1


@hedgerow.actor("orders/")
@dataclass
class AsyncOrder:
    ended: int = 0

    @hedgerow.method
    async def ping(self, step: hedgerow.Step[asyncio.Event]) -> None:
        pass

    @hedgerow.method
    async def begin(self, step: hedgerow.Step[asyncio.Event], text: str) -> None:
        step.start(AsyncOrder.work, text)

    @hedgerow.activity(max_concurrent=MAX_CONCURRENT)
    @staticmethod
    async def work(activity: hedgerow.Activity[asyncio.Event], text: str) -> None:
        print_run(text)

    @work.done
    async def worked(self, step: hedgerow.Step[asyncio.Event], result: None) -> None:
        self.ended += 1


def serve(url: str) -> None:
    with hedgerow.attach(url, actors=[Order]) as node:
        print("ready", flush=True)
        node.wait_closed()


async def serve_async(url: str) -> None:
    async with hedgerow.attach_async(url, actors=[AsyncOrder]) as node:
        print("ready", flush=True)
        await node.wait_closed()


if __name__ == "__main__":
    _, style, node_url = sys.argv
    if style == "threads":
        serve(node_url)
    else:
        asyncio.run(serve_async(node_url))
