"""The driver of DRIVER.md for Python with threads."""

import itertools
import json
import sys
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from typing import Any

from common import PATIENCE, ROLES, URL, Document, Load, Messages, emit, report_run, reported, text_of

import hedgerow


def start(task: Callable[..., None], *arguments: object) -> None:
    threading.Thread(target=task, args=arguments, daemon=True).start()


def echo(messages: Iterator[bytes], context: hedgerow.LeaderStreamContext) -> Iterator[bytes]:
    for message in messages:
        if delay_ms := int(context.metadata["delayMs"]):
            time.sleep(delay_ms / 1000)
        yield message


def report_loss(name: str, lost: threading.Event) -> None:
    lost.wait()
    emit("lost", name=name)


def be_neighbor() -> None:
    node.while_leader(lambda term: report_loss("leadership", term.lost))
    node.schedule("job", "@every 1s", report_run)
    node.put("beat", "")
    with (
        node.lock("held", lease=PATIENCE) as held,
        node.watch("beat", initial=True) as entries,
        node.subscribe("beat") as messages,
    ):
        start(report_loss, "lock", held.lost)
        next(entries)
        for beat in map(str, itertools.count()):
            with reported("called", name="lock"), node.lock("free", timeout=PATIENCE, lease=PATIENCE):
                pass
            with reported("called", name="watch"):
                node.put("beat", beat, fence=held)
                next(entry for entry in entries if entry.value == beat)
            with reported("called", name="topic"):
                node.publish("beat", beat)
                while (message := next(messages)).data.decode() != beat:
                    assert not message.gap, "a gap"
            with reported("called", name="send"):
                node.send(beat)
            with reported("called", name="new watch"), node.watch("beat", initial=True) as watch:
                next(watch)
            with reported("called", name="new subscription"), node.subscribe("other"):
                pass
            time.sleep(0.02)


def await_lock() -> None:
    with reported("granted"), node.lock("awaited", lease=PATIENCE):
        pass


def run_round(load: Load, name: str) -> None:
    match load.kind:
        case "streams":
            sending = Messages(load)
            with node.stream_to_leader(sending, metadata={"delayMs": str(load.delay_ms)}) as echoes:
                assert sum(each == load.data for each in echoes) == sending.sent
        case "spill":
            with node.spill(name) as store:
                with store.writer() as writer:
                    writer.append_all([load.data] * load.count)
                assert sum(record == load.data for record in store.reader()) == load.count
        case "values":
            node.put(name, load.data.decode())
            entry = node.get(name)
            assert entry is not None
            assert len(entry.value) == len(load.data)
        case "watches":
            node.put(name, "")
            with ExitStack() as stack:
                watches = [stack.enter_context(node.watch(name, initial=True)) for _ in range(load.count)]
                assert all(next(watch).value == "" for watch in watches)
                node.put(name, load.data.decode())
                assert all(len(next(watch).value) == len(load.data) for watch in watches)
        case "topics":
            with node.subscribe(name) as messages:
                for _ in range(load.count):
                    node.publish(name, load.data)
                for _ in range(load.count):
                    if next(messages).gap:
                        break
        case "states":
            node.send_to_owner(f"load/{name}", load.data)


def run_load(load: Load) -> None:
    def work(name: str) -> int:
        rounds = 0
        while not load.is_over:
            try:
                run_round(load, name)
                rounds += 1
            except Exception as error:
                load.errors.append(text_of(error))
                time.sleep(0.1)
        return rounds

    with ThreadPoolExecutor(load.workers) as pool:
        emit("loaded", rounds=sum(pool.map(work, load.names)), errors=load.errors)


handlers: dict[str, Any] = {}
if "neighbor" in ROLES:
    handlers |= {"on_stream": echo, "on_send": lambda data, _: data}
if "loader" in ROLES:
    handlers["key_states"] = {"load/": hedgerow.KeyState(Document, on_message=lambda state, data, _: state.edit(data))}

with hedgerow.attach(URL, timeout=PATIENCE, **handlers) as node:
    if "neighbor" in ROLES:
        start(be_neighbor)
    emit("attached")
    for command in map(json.loads, sys.stdin):
        match command["method"]:
            case "AwaitLock":
                start(await_lock)
            case "BeginLoad":
                start(run_load, current := Load.of(command))
            case "EndLoad":
                current.is_over = True
