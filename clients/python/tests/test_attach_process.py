"""Whole attached programs that fork and get signals. Each must end without a warning."""

import signal
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest
from attached import attach, attach_node, until_owned
from nodes import LONG, ROOT, Node, connect, program

README = (ROOT / "clients/python/README.md").read_text()
THREADS = README.partition("## Attaching")[2].split("```python\n")[1].split("```")[0]
ASYNCIO = """
import asyncio, hedgerow
async def on_key(data, owned):
    return "1"
async def main():
    async with hedgerow.attach_async("http://127.0.0.1:9090", on_key=on_key) as node:
        await node.while_leader(lambda term: print("this process leads"))
        await node.wait_closed()
asyncio.run(main())
"""
GEVENT = f"from gevent import monkey; monkey.patch_all()\n{THREADS}"
QUIET = "import sys; sys.excepthook = lambda kind, *_: kind is KeyboardInterrupt or print(kind)\n"


@pytest.fixture
def server(tmp_path: Path) -> Iterator[Node]:
    """Its lease is too long for a test to wait for."""
    with attach_node(tmp_path, lease=5 * LONG) as node:
        yield node


@pytest.mark.parametrize(
    ("source", "signalled", "code"),
    [
        pytest.param(THREADS, signal.SIGTERM, 0, id="threads-sigterm"),
        pytest.param(THREADS, signal.SIGINT, -signal.SIGINT, id="threads-ctrl-c"),
        pytest.param(ASYNCIO, signal.SIGTERM, 0, id="asyncio-sigterm"),
        pytest.param(ASYNCIO, signal.SIGINT, -signal.SIGINT, id="asyncio-ctrl-c"),
        pytest.param(GEVENT, signal.SIGTERM, 0, id="gevent-sigterm"),
    ],
)
def test_a_signal_detaches_a_program(server: Node, source: str, signalled: signal.Signals, code: int) -> None:
    with program(sys.executable, QUIET + source.replace("http://127.0.0.1:9090", server.url)) as child:
        assert child.readline() == "this process leads\n"
        with connect(server.url) as sender:
            assert sender.send_to_owner("k", "x") == b"1"
        child.signal(signalled)
        assert child.end() == (code, "")
    with attach(server.url) as node:
        node.observe_owned(lambda _: None)
        until_owned(node, "k")


def test_a_forked_child_holds_nothing_and_does_not_detach_its_parent(server: Node) -> None:
    source = """
import os, sys, time, warnings, hedgerow
warnings.filterwarnings("ignore", ".*multi-threaded")
with hedgerow.attach(sys.argv[1], on_key=lambda *_: "parent", on_send=print, timeout=600) as node:
    while not ((owned := node.owned("k")) and node.is_leader):
        time.sleep(0.02)
    if os.fork() == 0:
        warnings.simplefilter("ignore", ResourceWarning)  # for the parent's loop
        print(node.is_leader, node.owned("k"), owned.lost.is_set())
        try:
            node.get("k")
        except RuntimeError as error:
            print("after the fork" in str(error))
        sys.exit()
    assert os.wait()[1] == 0
    node.put("k", node.send_to_owner("k", "x").decode(), fence=owned)
    print(node.is_leader)
"""
    with program(sys.executable, source, server.url) as child:
        assert child.end() == (0, "False None True\nTrue\nTrue\n")


def test_workers_attach_after_the_fork_and_each_gets_a_broadcast(server: Node) -> None:
    source = """
import os, sys, hedgerow
def on_broadcast(data, message):
    os.write(1, data)
    message.node.close()
for _ in "ab":
    if os.fork() == 0:
        with hedgerow.attach(sys.argv[1], on_broadcast=on_broadcast, timeout=600) as node:
            os.write(1, b"attached\\n")
            node.wait_closed()
        sys.exit()
assert [os.wait()[1], os.wait()[1]] == [0, 0]
"""
    with program(sys.executable, source, server.url) as child, connect(server.url) as sender:
        assert [child.readline(), child.readline()] == ["attached\n"] * 2
        assert [reply.error for reply in sender.broadcast("x")] == [None]
        assert child.end() == (0, "xx")
