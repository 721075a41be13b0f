"""The driver of DRIVER.md for the Python client, with threads."""

import itertools
import json
import os
import queue
import signal
import sys
import threading
import time
import traceback
from collections.abc import Callable
from typing import Any

import hedgerow

name, *addresses = sys.argv[1:]
cluster = hedgerow.connect(addresses, token=os.environ.get("DRIVER_TOKEN"))
wakings: dict[str, threading.Event] = {}
"""By label: set when the consumer wakes."""
printing = threading.Lock()
main_calls = queue.SimpleQueue[dict[str, Any]]()
"""Only a call of the main thread can be canceled, as by Ctrl-C."""
running: int | None = None
canceled: int | None = None


def report(event: str, **fields: object) -> None:
    with printing:
        print(json.dumps({"event": event, **fields}), flush=True)


def now() -> int:
    return int(time.time() * 1000)


def work(held: hedgerow.Held) -> None:
    report("held", token=held.token, at=now())
    while True:
        at = now()
        if held.lost.is_set():
            break
        report("working", token=held.token, at=at)
        held.lost.wait(0.02)
    report("lost", token=held.token, at=now())


def job(run: hedgerow.Run) -> None:
    report("ran", time=round(run.time.timestamp() * 1000), attempt=run.attempt)
    time.sleep(0.3)


def watch_key() -> None:
    for entry in cluster.watch("trial/a", from_id=""):
        report("version", value=entry.value)


def watch_prefix() -> None:
    for batch in cluster.watch_prefix("trial/"):
        for entry in batch.entries:
            report("change", key=entry.key, value=entry.value)


def write() -> None:
    for value in map(str, itertools.count(1)):
        try:
            cluster.put(f"trial/{name}", value)
            report("put", value=value)
        except hedgerow.HedgerowError as error:
            report("put", value=value, error=error.code)
        time.sleep(0.05)


def exit_after(loop: Callable[[], None]) -> None:
    try:
        loop()
    except Exception:
        traceback.print_exc()
    os._exit(1)


def hold(request: dict[str, Any], lost: threading.Event) -> None:
    began = now()
    report("began", name=request["name"], at=began)
    if "workMs" in request:
        time.sleep(request["workMs"] / 1000)
        at = now()
        if not lost.is_set():
            report("worked", name=request["name"], at=at, **{"from": began})
    if "windDownMs" in request:
        lost.wait()
        time.sleep(request["windDownMs"] / 1000)
    report("ended", name=request["name"], at=now())


def take(request: dict[str, Any], value: str) -> None:
    report("element", label=request["label"], value=value.rstrip())
    if request["sleeps"]:
        waking(request).wait()


def waking(request: dict[str, Any]) -> threading.Event:
    return wakings.setdefault(request["label"], threading.Event())


def consume(method: str, request: dict[str, Any]) -> None:
    def take_changes(changes: list[hedgerow.MirrorChange]) -> None:
        for change in changes:
            take(request, change.entry.value if change.entry else "")

    if method == "WatchKey":
        for entry in cluster.watch(request["key"], from_id=""):
            take(request, entry.value)
    elif method == "WatchPrefix":
        for batch in cluster.watch_prefix(request["key"]):
            for entry in batch.entries:
                take(request, entry.value)
    elif method == "Mirror":
        cluster.mirror(request["key"], background=True, on_change=take_changes)
    else:
        with cluster.subscribe(request["key"]) as messages:
            take(request, "subscribed")
            for message in messages:
                take(request, "gap" if message.gap else message.data.decode())


def call(method: str, request: dict[str, Any], timeout: float) -> list[hedgerow.Entry]:
    key, condition = request.get("key", ""), request.get("ifVersion")
    options = {"id": request.get("id"), "direct_write": request.get("directWrite", False), "timeout": timeout}
    if method == "Put":
        no_append = request.get("noAppend", False)
        cluster.put(key, request["value"], if_version=condition, no_append=no_append, **options)
    elif method in ("Delete", "Purge"):
        cluster.delete(key, if_version=condition, purge=method == "Purge", **options)
    elif method == "Transact":
        versions = {each["key"]: each["version"] for each in request["conditions"]}
        values = {each["key"]: each["value"] for each in request["puts"]}
        cluster.transaction(if_versions=versions, put=values, delete=request["deletes"], **options)
    elif method == "Lock":
        with cluster.lock(request["name"], lease=request.get("leaseMs", 60_000) / 1000, timeout=timeout) as held:
            hold(request, held.lost)
    elif method == "Permit":
        with cluster.semaphore(request["name"], 1, timeout=timeout) as permit:
            hold(request, permit.lost)
    elif method in ("WatchKey", "WatchPrefix", "Mirror", "Subscribe"):
        consume(method, request)
    elif method == "Wake":
        waking(request).set()
    elif method == "Send":
        cluster.send(request["value"], timeout=timeout)
    elif method == "Publish":
        cluster.publish(key, request["value"], timeout=timeout)
    elif limit := int(request["limit"]):
        return cluster.history(key, limit=None if limit < 0 else limit, timeout=timeout)
    elif entry := cluster.get(key, timeout=timeout):
        return [entry]
    return []


def outcome_of(command: dict[str, Any]) -> dict[str, object]:
    try:
        entries = call(command["method"], command["request"], command["timeoutMs"] / 1000)
    except hedgerow.HedgerowError as error:
        return {"code": error.code, "message": error.message, "key": error.key, "current": error.current}
    return {"entries": [{"id": entry.id, "value": entry.value} for entry in entries]}


def compete() -> None:
    cluster.while_locked("trial", work, lease=4)
    cluster.schedule("trial", "* * * * *", job)
    for loop in (watch_key, watch_prefix, write):
        threading.Thread(target=exit_after, args=(loop,), daemon=True).start()


def perform(command: dict[str, Any]) -> None:
    report("returned", call=command["call"], **outcome_of(command))


def read_commands() -> None:
    global canceled
    for command in map(json.loads, sys.stdin):
        if command["method"] == "Compete":
            compete()
        elif command["method"] == "Cancel":
            canceled = command["call"]
            signal.pthread_kill(main_thread, signal.SIGINT)
            report("interrupted")
        elif command["isCancelable"]:
            main_calls.put(command)
        else:
            threading.Thread(target=perform, args=(command,), daemon=True).start()


def interrupt(*_: object) -> None:
    global running
    if running is not None and running == canceled:
        running = None
        raise KeyboardInterrupt


def close(*_: object) -> None:
    report("interrupted")
    cluster.close()
    report("closed")


main_thread = threading.get_ident()
signal.signal(signal.SIGINT, interrupt)
signal.signal(signal.SIGTERM, close)
threading.Thread(target=exit_after, args=(read_commands,), daemon=True).start()
while True:
    try:
        # Another thread may receive SIGTERM. Python then runs the handler only when the main thread wakes.
        main_call = main_calls.get(timeout=0.1)
    except queue.Empty:
        continue
    try:
        running = main_call["call"]
        outcome = outcome_of(main_call)
        running = None
    except KeyboardInterrupt:
        outcome = {"code": "canceled"}
    report("returned", call=main_call["call"], **outcome)
