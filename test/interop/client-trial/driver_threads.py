"""The driver of DRIVER.md for the Python client, with threads."""

import itertools
import json
import os
import sys
import threading
import time
import traceback
from collections.abc import Callable

import hedgerow

name, *addresses = sys.argv[1:]
cluster = hedgerow.connect(addresses)
printing = threading.Lock()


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


cluster.while_locked("trial", work, lease=4)
cluster.schedule("trial", "* * * * *", job)
for loop in (watch_key, watch_prefix, write):
    threading.Thread(target=exit_after, args=(loop,), daemon=True).start()
cluster.wait_closed()
