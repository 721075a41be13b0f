"""The driver of DRIVER.md for Python with threads."""

import json
import os
import sys
import threading
import time
from dataclasses import dataclass
from functools import partial
from typing import Any

import hedgerow


@dataclass
class Counter:
    token: str
    count: int
    unsaved: str | None = None


counters: dict[str, Counter] = {}


def emit(event: str, **fields: object) -> None:
    os.write(1, f"{json.dumps({'event': event, **fields})}\n".encode())


def now() -> int:
    return time.time_ns() // 1_000_000


def save(counter: Counter, owned: hedgerow.KeyMessage[threading.Event]) -> None:
    write_id = f"{owned.key}-{owned.token}-{counter.count}"
    owned.node.put(owned.key, f"{counter.count} {counter.unsaved}", id=write_id, fence=owned)
    counter.unsaved = None


def increment(data: bytes, owned: hedgerow.KeyMessage[threading.Event]) -> str:
    counter = counters.get(owned.key)
    if counter is None or counter.token != owned.token:
        entry = owned.node.get(owned.key)
        counter = counters[owned.key] = Counter(owned.token, int(entry.value.split()[0]) if entry else 0)
    if counter.unsaved is not None:
        save(counter, owned)
    time.sleep(0.01)
    counter.count += 1
    counter.unsaved = data.decode()
    save(counter, owned)
    return str(counter.count)


def on_key(data: bytes, owned: hedgerow.KeyMessage[threading.Event]) -> str:
    emit("began", key=owned.key)
    try:
        return increment(data, owned)
    finally:
        emit("ended", key=owned.key)


def on_message(data: bytes, _: object) -> None:
    emit("handled", id=data.decode())


def work(name: str, held: hedgerow.Held[threading.Event]) -> None:
    while (at := now()) and not held.lost.is_set():
        emit("working", name=name, token=held.token, at=at)
        time.sleep(0.05)


def call(node: hedgerow.AttachedCluster, command: dict[str, Any]) -> None:
    request = command["request"]
    result: dict[str, object] = {}
    try:
        match command["method"]:
            case "SendToOwner":
                result["reply"] = node.send_to_owner(request["key"], request["id"]).decode()
            case "Send":
                node.send(request["id"])
            case "Broadcast":
                failed = [reply for reply in node.broadcast(request["id"]) if reply.error]
                result["failed"] = [reply.node for reply in failed]
                result["errors"] = [str(reply.error) for reply in failed]
    except hedgerow.HedgerowError as error:
        result = {"code": error.code, "message": str(error)}
    emit("returned", call=command["call"], **result)


def read_commands(node: hedgerow.AttachedCluster) -> None:
    # Python cannot exit while a thread reads `sys.stdin`.
    with open(0, closefd=False) as lines:
        for line in lines:
            threading.Thread(target=call, args=(node, json.loads(line)), daemon=True).start()


with hedgerow.attach(
    sys.argv[2], on_key=on_key, on_send=on_message, on_broadcast=on_message, on_gap=lambda: emit("gap", at=now())
) as node:
    node.while_leader(partial(work, "leader"))
    for i in range(6):
        node.while_owner(f"counter-{i}", partial(work, f"counter-{i}"))
    threading.Thread(target=read_commands, args=(node,), daemon=True).start()
    emit("attached", at=now())
    node.wait_closed()
