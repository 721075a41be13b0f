"""The service of SERVICE.md for Python."""

import itertools
import json
import os
import signal
import socket
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from socketserver import BaseRequestHandler, TCPServer
from threading import Event, Thread

import hedgerow

role, pause_ms = sys.argv[1:]
key = f"{role}/{socket.gethostname()}"
stopping = Event()


def report(event: str, **fields: object) -> None:
    os.write(1, f"{json.dumps({'event': event, **fields})}\n".encode())


def open_client() -> hedgerow.Cluster:
    server, token = os.environ["HEDGEROW_SERVER"], os.environ["HEDGEROW_TOKEN"]
    if role == "client":
        return hedgerow.connect(server, token=token)
    return hedgerow.attach(
        server,
        token=token,
        on_send=lambda *_: report("handled", kind="send"),
        on_broadcast=lambda *_: report("handled", kind="broadcast"),
        on_key=lambda *_: report("handled", kind="sendToOwner"),
    )


def repeat(kind: str, call: Callable[[int], object]) -> None:
    for count in itertools.count(1):
        started_at, error = time.monotonic(), ""
        try:
            call(count)
        except hedgerow.HedgerowError as failure:
            error = f"{failure.code}: {failure.message}"
        report("called", kind=kind, ms=round((time.monotonic() - started_at) * 1000), error=error)
        if stopping.wait(int(pause_ms) / 1000):
            return


def watch_key() -> None:
    for entry in cluster.watch(key, from_id=""):
        if entry.value == "end":
            return
        report("watched", watch="key", key=key, value=entry.value)


def watch_prefix() -> None:
    for batch in cluster.watch_prefix(f"{role}/"):
        for entry in batch.entries:
            if entry.value != "end":
                report("watched", watch="prefix", key=entry.key, value=entry.value)
            elif entry.key == key:
                return


def lock_briefly(_: int) -> None:
    with cluster.lock(f"{key}/brief"):
        pass


def broadcast(_: int) -> None:
    for reply in cluster.broadcast("message"):
        if reply.error:
            report("unreached", member=reply.node, error=str(reply.error))


def work(held: hedgerow.Held) -> None:
    report("started", language="Python")
    calls: dict[str, Callable[[int], object]] = {
        "put": lambda count: cluster.put(key, str(count), fence=held),
        "get": lambda _: cluster.get(key),
        "lock": lock_briefly,
        "send": lambda _: cluster.send("message"),
        "broadcast": broadcast,
        "publish": lambda _: cluster.publish("topic", "message"),
    }
    if role != "client":
        calls["sendToOwner"] = lambda count: cluster.send_to_owner(str(count), "message")
    threads = ThreadPoolExecutor(len(calls) + 2)
    watches = [threads.submit(watch_key), threads.submit(watch_prefix)]
    loops = [threads.submit(repeat, kind, call) for kind, call in calls.items()]
    signal.sigwait([signal.SIGTERM])
    report("stopping")
    stopping.set()
    for loop in loops:
        loop.result()
    cluster.put(key, "end")
    for watch in watches:
        watch.result()
    if held.lost.is_set():
        report("lost")


signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
with open_client() as cluster:
    Thread(target=TCPServer(("", 3000), BaseRequestHandler).serve_forever, daemon=True).start()
    with cluster.lock(key) as held:
        work(held)
report("closed")
