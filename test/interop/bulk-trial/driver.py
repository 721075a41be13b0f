"""The driver of DRIVER.md for Python with threads."""

import hashlib
import itertools
import json
import os
import sys
import threading
import time
from collections.abc import Callable, Iterable, Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import hedgerow

Fields = dict[str, Any]
url, filling = sys.argv[1:]


def emit(event: str, **fields: object) -> None:
    os.write(1, f"{json.dumps({'event': event, **fields})}\n".encode())


def outcome_of(call: Callable[..., Fields | None], *arguments: object) -> Fields:
    try:
        return call(*arguments) or {}
    except hedgerow.HedgerowError as error:
        return {"code": error.code, "message": str(error)}


def items(count: int, on_end: Callable[[], None] = lambda: None) -> Iterator[str]:
    try:
        for i in range(count):
            yield f"{i} {filling[i % 1000 :]}"
    finally:
        on_end()


def digest_of(received: Iterable[bytes], after: Callable[[int], None] = lambda _: None) -> Fields:
    """`after` is called with the number of items so far."""
    sha256, count = hashlib.sha256(), 0
    for count, item in enumerate(received, 1):
        sha256.update(item + b"\n")
        after(count)
    return {"count": count, "sha256": sha256.hexdigest()}


def data_of(replies: Iterable[hedgerow.Reply]) -> Iterator[bytes]:
    for reply in replies:
        if reply.error is not None:
            raise RuntimeError(reply.error)
        yield reply.data


def slow_echo(messages: Iterator[bytes], metadata: Mapping[str, str]) -> Iterator[bytes]:
    time.sleep(int(metadata["pauseMs"]) / 1000)
    for message in messages:
        time.sleep(int(metadata["delayMs"]) / 1000)
        yield message


def on_stream(messages: Iterator[bytes], context: hedgerow.LeaderStreamContext) -> Iterator[bytes] | None:
    if "echo" in context.metadata:
        return messages
    if "pauseMs" in context.metadata:
        return slow_echo(messages, context.metadata)

    def slow_down(count: int) -> None:
        if count == 1:
            emit("began")
            time.sleep(int(context.metadata["stallMs"]) / 1000)
        if count % 1000 == 0:
            time.sleep(0.02)

    emit("handled", **outcome_of(digest_of, messages, slow_down))
    return None


class Work:
    def __init__(self, cluster: hedgerow.Cluster, lease: float) -> None:
        self._sends: list[Fields] = []
        self._is_held = False
        self._began, self._ended = threading.Event(), threading.Event()
        self._thread = threading.Thread(target=self._run, args=(cluster, lease), daemon=True)
        self._thread.start()
        self._began.wait()

    def end(self) -> Fields:
        self._ended.set()
        self._thread.join()
        return {"isHeld": self._is_held, "sends": self._sends}

    def _run(self, cluster: hedgerow.Cluster, lease: float) -> None:
        with cluster.lock("work", lease=lease) as held:
            self._began.set()
            while not self._ended.wait(0.1):
                start = time.monotonic()
                try:
                    reply = cluster.send("").decode()
                except hedgerow.HedgerowError as error:
                    reply = error.code
                self._sends.append({"ms": round((time.monotonic() - start) * 1000), "reply": reply})
            self._is_held = not held.lost.is_set()


class Driver:
    store: hedgerow.SpillStore
    work: Work
    node: hedgerow.AttachedCluster

    def __init__(self, cluster: hedgerow.Cluster) -> None:
        self.cluster = cluster

    def run(self, command: Fields) -> Fields | None:
        match command["method"]:
            case "Open" | "Find" as method:
                self.store = (self.cluster.spill if method == "Open" else self.cluster.find_spill)(command["store"])
                return {"handle": self.store.handle}
            case "Write":
                with self.store.writer() as writer:
                    writer.append_all(items(command["count"]))
            case "Read":
                return self._read(command.get("pauseAt"))
            case "Stats":
                tiers = self.store.stats().tiers
                names = ("local_memory", "local_disk", "remote_memory", "remote_disk")
                return {"tiers": [tiers[name].records for name in names]}
            case "Close":
                self.store.close()
            case "Stream":
                return self._stream(command)
            case "Streams":
                return {"outcomes": self._echo_outcomes(command)}
            case "StreamBroadcast":
                return digest_of(data_of(self.cluster.stream_broadcast(items(command["count"]))))
            case "Broadcast":
                replies = itertools.chain(self.cluster.broadcast(""), self.cluster.broadcast_stream(""))
                return digest_of(data_of(replies))
            case "BeginWork":
                self.work = Work(self.cluster, command["leaseMs"] / 1000)
            case "EndWork":
                return self.work.end()
            case "Attach":
                self.node = hedgerow.attach(url, on_stream=on_stream, on_send=lambda _, message: message.token)
        return None

    def _read(self, pause_at: int | None) -> Fields:
        def pause(count: int) -> None:
            if count == pause_at:
                emit("paused")
                sys.stdin.readline()

        return digest_of(self.store.reader(), pause)

    def _echo_outcomes(self, command: Fields) -> list[str]:
        started, starting = itertools.count(1), threading.Semaphore(command["atOnce"])
        ended = itertools.count(1)

        def on_first_echo() -> None:
            starting.release()
            if next(started) == command["streams"]:
                emit("started")

        def run(_: int) -> str:
            with starting:
                outcome = self._echo_outcome(command, on_first_echo)
            if next(ended) == 1:
                emit("ended", code=outcome)
            return outcome

        with ThreadPoolExecutor(command["streams"]) as pool:
            return list(pool.map(run, range(command["streams"])))

    def _echo_outcome(self, command: Fields, on_first_echo: Callable[[], None]) -> str:
        def messages() -> Iterator[bytes]:
            for i in range(command["count"]):
                yield bytes([i % 256]) * command["bytes"]
                if i == 0:
                    time.sleep(command["idleMs"] / 1000)

        echoes = 0
        try:
            for echo in self.cluster.stream_to_leader(messages(), metadata=command["metadata"]):
                if len(echo) != command["bytes"] or echo[-1] != echoes % 256:
                    return "wrong"
                echoes += 1
                if echoes == 1:
                    on_first_echo()
        except hedgerow.HedgerowError as error:
            return error.code
        return "complete" if echoes == command["count"] else "wrong"

    def _stream(self, command: Fields) -> Fields:
        sent = threading.Event()
        with self.cluster.stream_to_leader(items(command["count"], sent.set), metadata=command["metadata"]) as replies:
            if command.get("readsLast"):
                sent.wait()
            return digest_of(replies)


with hedgerow.connect(url) as connected:
    driver = Driver(connected)
    for line in sys.stdin:
        emit("returned", **outcome_of(driver.run, json.loads(line)))
