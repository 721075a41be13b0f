"""Whole programs that exit, fork and get signals. Each must end without a warning."""

import signal
import sys
import time

import pytest
from nodes import Node, program, until

from hedgerow import Cluster

BUSY = """
import asyncio, signal, sys, threading, time, hedgerow
url, name = sys.argv[1:]
cluster = hedgerow.connect(url, timeout=600)
hedgerow._ephemeral_lock.DEFAULT_LEASE = 600
began = threading.Event()
cluster.put(name, "x", ephemeral=True)
mirror, unread = cluster.mirror(name), cluster.watch(name, from_id="")
next(unread)
cluster.schedule(name, "0 0 1 1 *", print)
cluster.while_locked(name, lambda held: (began.set(), held.lost.wait()), lease=600)
began.wait()
"""


@pytest.mark.parametrize(
    ("name", "end", "signalled", "code"),
    [
        ("last-line", "", None, 0),
        ("exit", "with cluster.lock('inner', lease=600): sys.exit(3)", None, 3),
        ("ctrl-c-in-wait", "with cluster.lock(name, lease=600): pass", signal.SIGINT, -signal.SIGINT),
        ("ctrl-c-in-watch", "next(unread)", signal.SIGINT, -signal.SIGINT),
        ("close-in-handler", "cluster.wait_closed()", signal.SIGTERM, 0),
    ],
)
def test_any_end_of_a_program_releases_its_claims(
    node: Node, cluster: Cluster, name: str, end: str, signalled: signal.Signals | None, code: int
) -> None:
    handler = "signal.signal(signal.SIGTERM, lambda *_: cluster.close())"
    quiet = "sys.excepthook = lambda kind, *_: kind is KeyboardInterrupt or print(kind)"
    with program(sys.executable, f"{BUSY}{handler}\n{quiet}\nprint('ready')\n{end}", node.url, name) as child:
        assert child.readline() == "ready\n"
        if signalled is not None:
            time.sleep(0.3)
            child.signal(signalled)
        assert child.end() == (code, "")
    with cluster.lock(name, lease=600, timeout=0):
        until(lambda: cluster.get(name) is None)


def test_an_asyncio_program_with_an_unread_watch_ends_cleanly(node: Node, cluster: Cluster) -> None:
    source = """
import asyncio, sys, hedgerow
async def main():
    global unread
    async with hedgerow.connect_async(sys.argv[1], timeout=600) as cluster, cluster.lock("asyncio-end", lease=600):
        unread = cluster.watch_prefix("asyncio-end")
        await anext(unread)
        print("ready")
        await cluster.wait_closed()
try:
    asyncio.run(main())
except KeyboardInterrupt:
    sys.exit(3)
"""
    with program(sys.executable, source, node.url) as child:
        assert child.readline() == "ready\n"
        child.signal(signal.SIGINT)
        assert child.end() == (3, "")
    with cluster.lock("asyncio-end", lease=600, timeout=0):
        pass


def test_ctrl_c_ends_a_put_that_a_paused_node_holds(own_node: Node) -> None:
    source = """
import sys, hedgerow
cluster = hedgerow.connect(sys.argv[1], timeout=600)
cluster.put("k", "v")
try:
    print("ready")
    while True:
        cluster.put("k", "v")
except KeyboardInterrupt:
    sys.exit(3)
"""
    with program(sys.executable, source, own_node.url) as child:
        assert child.readline() == "ready\n"
        own_node.pause()
        time.sleep(0.3)
        child.signal(signal.SIGINT)
        assert child.end() == (3, "")


def test_a_client_without_calls_works_in_each_forked_child(node: Node, cluster: Cluster) -> None:
    source = """
import os, sys, hedgerow
cluster = hedgerow.connect(sys.argv[1], timeout=600)
for child in "ab":
    if os.fork() == 0:
        with cluster.lock("early-fork", lease=600) as held:
            cluster.put(f"early-fork/{child}", "x", fence=held)
        sys.exit()
assert [os.wait()[1], os.wait()[1]] == [0, 0]
assert len(cluster.keys("early-fork/")) == 2
"""
    with program(sys.executable, source, node.url) as child:
        assert child.end() == (0, "")
