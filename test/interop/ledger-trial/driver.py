"""The driver of DRIVER.md for Python. Its first argument is `threads` or `asyncio`."""

import asyncio
import itertools
import json
import os
import signal
import sys
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import asdict, dataclass, field
from datetime import timedelta
from typing import Any

import hedgerow

_, STYLE, NAME, URL = sys.argv
TOKEN = os.getenv("DRIVER_TOKEN")
step_numbers = itertools.count(1)


@dataclass
class Lines:
    lines: list[str] = field(default_factory=list)

    def note(self, step: hedgerow.Step[Any], subject: str) -> str:
        step_id = f"{NAME}#{next(step_numbers)}"
        self.lines.append(f"{step_id} {subject} {round(step.time.timestamp() * 1000)}")
        return step_id

    def obey(self, step: hedgerow.Step[Any], label: str, verb: str, alarm: str, delay_ms: int) -> str:
        step_id = self.note(step, label)
        if verb == "cancel":
            step.cancel_alarm(getattr(type(self), alarm))
        elif verb != "write":
            step.set_alarm_at(step.time + timedelta(milliseconds=delay_ms), getattr(type(self), alarm))
        if verb == "reject":
            raise hedgerow.Rejected("not_now", step_id)
        return step_id


@hedgerow.actor("ledgers/")
@dataclass
class Ledger(Lines):
    @hedgerow.method
    def enter(self, step: hedgerow.Step, label: str, verb: str, alarm: str, delay_ms: int) -> str:
        return self.obey(step, label, verb, alarm, delay_ms)

    @hedgerow.alarm
    def renew(self, step: hedgerow.Step) -> None:
        self.note(step, "renew")

    @hedgerow.alarm
    def remind(self, step: hedgerow.Step) -> None:
        self.note(step, "remind")

    @hedgerow.alarm
    def doomed(self, step: hedgerow.Step) -> None:
        self.note(step, "doomed")
        raise RuntimeError("as ordered")


@hedgerow.actor("ledgers/")
@dataclass
class AsyncLedger(Lines):
    @hedgerow.method
    async def enter(self, step: hedgerow.Step[asyncio.Event], label: str, verb: str, alarm: str, delay_ms: int) -> str:
        return self.obey(step, label, verb, alarm, delay_ms)

    @hedgerow.alarm
    async def renew(self, step: hedgerow.Step[asyncio.Event]) -> None:
        self.note(step, "renew")

    @hedgerow.alarm
    async def remind(self, step: hedgerow.Step[asyncio.Event]) -> None:
        self.note(step, "remind")

    @hedgerow.alarm
    async def doomed(self, step: hedgerow.Step[asyncio.Event]) -> None:
        self.note(step, "doomed")
        raise RuntimeError("as ordered")


def emit(event: str, **fields: object) -> None:
    os.write(1, f"{json.dumps({'event': event, **fields})}\n".encode())


def start_call(node: Any, kind: Any, request: dict[str, Any]) -> Any:
    """Returns the reply, or with asyncio its coroutine."""
    handle = node.actor(kind, request["ledger"])
    callee = handle.with_id(request["id"]) if request["id"] else handle
    return callee.call(kind.enter, request["label"], request["verb"], request["alarm"], request["delayMs"])


@contextmanager
def emitting_errors(call: int) -> Iterator[None]:
    try:
        yield
    except hedgerow.HedgerowError as error:
        rejection = asdict(error.rejection) if isinstance(error, hedgerow.RejectedError) else None
        emit("returned", call=call, code=error.code, message=str(error), rejection=rejection)


def serve_with_threads() -> None:
    def enter(command: dict[str, Any]) -> None:
        with emitting_errors(command["call"]):
            emit("returned", call=command["call"], reply=start_call(node, Ledger, command["request"]))

    signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
    with hedgerow.attach(URL, token=TOKEN, actors=[Ledger]) as node:
        emit("attached")
        for line in sys.stdin:
            threading.Thread(target=enter, args=(json.loads(line),), daemon=True).start()


async def serve_with_asyncio() -> None:
    async def enter(command: dict[str, Any]) -> None:
        with emitting_errors(command["call"]):
            emit("returned", call=command["call"], reply=await start_call(node, AsyncLedger, command["request"]))

    lines = asyncio.StreamReader()
    await asyncio.get_running_loop().connect_read_pipe(lambda: asyncio.StreamReaderProtocol(lines), sys.stdin)
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, lines.feed_eof)
    async with hedgerow.attach_async(URL, token=TOKEN, actors=[AsyncLedger]) as node, asyncio.TaskGroup() as calls:
        emit("attached")
        async for line in lines:
            calls.create_task(enter(json.loads(line)))


if STYLE == "asyncio":
    asyncio.run(serve_with_asyncio())
else:
    serve_with_threads()
