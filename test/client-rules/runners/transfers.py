"""The Python runner's spill stores and streams: see ../transfer-call.ts, and "Batches" in ../README.md."""

import asyncio
from collections.abc import AsyncGenerator, Callable, Iterator
from contextlib import AsyncExitStack, suppress
from dataclasses import dataclass, field
from typing import Any

from modes import USES_THREADS, each_of, enter, notice, result_of, run_blocking, sleep

import hedgerow


@dataclass(kw_only=True)
class Call:
    """The fields of all these calls. Each call uses only its own."""

    call: str
    name: str = ""
    script: str = ""
    expiry_ms: float | None = None
    start: int = 0
    pauses_ms: list[float] = field(default_factory=list)
    takes: int | None = None
    metadata: dict[str, str] | None = None
    only_send_to: list[str] | None = None
    skip_self: bool = False


class Transfers:
    _store: Any
    _writer: Any

    async def call(self, cluster: Any, call: Call, timeout: float | None, take: Callable[[str], None]) -> object:
        async def read(stream: Any) -> None:
            async with AsyncExitStack() as block:
                await read_all(await enter(block, stream), call, take)

        sending = {"metadata": call.metadata, "timeout": timeout}
        match call.call:
            case "spill":
                self._store = await result_of(cluster.spill(call.name, expiry=call.expiry_ms and call.expiry_ms / 1000))
                return self._store.handle
            case "findSpill":
                self._store = await result_of(cluster.find_spill(call.name, timeout=timeout))
                return self._store.handle
            case "writer":
                self._writer = self._store.writer()
            case "append":
                await result_of(self._writer.append_all(map(item_of, call.script.split())))
            case "flush":
                await result_of(self._writer.flush())
            case "closeWriter":
                await result_of(self._writer.close())
            case "closeStore":
                await result_of(self._store.close())
            case "stats":
                return (await result_of(self._store.stats(timeout=timeout))).records
            case "records":
                reader = self._store.reader(start=call.start)
                await read(iter(reader) if USES_THREADS else aiter(reader))
            case "broadcastReplies":
                await read_all(await result_of(cluster.broadcast("hello", timeout=timeout)), call, take)
            case "broadcastStream":
                await read(cluster.broadcast_stream("hello", timeout=timeout))
            case "streamToLeader":
                await read(cluster.stream_to_leader(iterable_of(run(call.script)), **sending))
            case "streamBroadcast":
                members = {"only_send_to": call.only_send_to, "skip_self": call.skip_self}
                await read(cluster.stream_broadcast(iterable_of(run(call.script)), **sending, **members))
            case _:
                raise ValueError(f"there is no call {call.call}")
        return None


def handle_stream(messages: Any, context: Any) -> object:
    return iterable_of(run(context.metadata["script"], messages, context))


async def read_all(elements: Any, call: Call, take: Callable[[str], None]) -> None:
    pauses_ms, count = iter(call.pauses_ms), 0
    await sleep(next(pauses_ms, 0) / 1000)
    async for element in each_of(elements):
        take(text_of(element))
        if (count := count + 1) == call.takes:
            return
        await sleep(next(pauses_ms, 0) / 1000)


async def run(script: str, messages: Any = None, context: Any = None) -> AsyncGenerator[bytes | str]:
    for word in script.split():
        match word.split(":"):
            case ["sleep", ms]:
                await sleep(int(ms) / 1000)
            case ["mark"]:
                notice("mark")
            case ["fail"]:
                raise hedgerow.HedgerowError("canceled", "failing on purpose")
            case ["read"]:
                notice(f"read: {await words_of(messages)}")
            case ["show"]:
                yield f"{context.id},{context.sender}"
            case ["put"]:
                await result_of(context.node.put("k", "v", fence=context))
            case ["wait"]:
                with suppress(asyncio.CancelledError):
                    await result_of(context.lost.wait())
                notice("canceled")
            case _:
                yield item_of(word)


def iterable_of(items: AsyncGenerator[bytes | str]) -> object:
    """With threads, the client takes only plain iterables."""

    def blocking() -> Iterator[object]:
        with suppress(StopAsyncIteration):
            while True:
                yield run_blocking(items.asend(None))

    return blocking() if USES_THREADS else items


async def words_of(messages: Any) -> str:
    words = []
    try:
        async for message in each_of(messages):
            words.append(word_of(message))
    except hedgerow.HedgerowError, asyncio.CancelledError:
        return " ".join([*words, "ERROR"])
    return " ".join([*words, "END"])


def text_of(element: bytes | hedgerow.Reply) -> str:
    if isinstance(element, bytes):
        return word_of(element)
    if element.error is None:
        return f"{element.node}: {word_of(element.data)}"
    return f"{element.node} fails: {element.error_code}"


def item_of(word: str) -> bytes:
    text, _, size = word.partition(":")
    return text.encode().ljust(int(size or 0))


def word_of(item: bytes) -> str:
    text, padding, _ = item.partition(b" ")
    return f"{text.decode()}:{len(item)}" if padding else text.decode()
