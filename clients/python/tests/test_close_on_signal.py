"""Whole programs with `close_on_signal`. Each must release its claims, and end without a stack trace."""

import asyncio
import signal
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from attached import attach, attach_node, until_owned
from nodes import LONG, Node, free_port, program, until

import hedgerow

# A stall of the machine must end no program that has not lowered these times.
PRELUDE = """
import asyncio, signal, sys, threading, time, hedgerow, hedgerow._cluster
from hedgerow import _close_on_signal as times
from hedgerow._claims import claims
times._EXIT_TIMEOUT, times._OWN_EXIT_TIMEOUT, claims.WORK_CLOSE_TIMEOUT = 1200, 600, 600
hedgerow._ephemeral_lock.DEFAULT_LEASE = 600
url, name = sys.argv[1:]
options = {"timeout": 600, "close_on_signal": True}
"""
GEVENT = "from gevent import monkey; monkey.patch_all()\n"
WORK_ON_THREADS = """
def watch():
    for _ in versions:
        pass
with hedgerow.connect(url, **options) as cluster, cluster.lock(name, lease=600) as held:
    versions = cluster.watch(f"{name}/never")
    threading.Thread(target=watch).start()
    print("ready")
    held.lost.wait()
    cluster.put(f"{name}/last", "x", fence=held)
"""
WORK_ON_ASYNCIO = """
async def work(cluster):
    async with cluster.lock(name, lease=600) as held:
        print("ready")
        await held.lost.wait()
        await cluster.put(f"{name}/last", "x", fence=held)
async def main():
    cluster = hedgerow.connect_async(url, **options)  # only the signal closes it
    await cluster.put(name, "x", ephemeral=True)
    asyncio.create_task(anext(cluster.watch(f"{name}/never", from_id="")))
    async with asyncio.TaskGroup() as group:
        group.create_task(work(cluster))
asyncio.run(main())
"""
SLEEP_ON_THREADS = """
times._OWN_EXIT_TIMEOUT = 0
for each in f"{name}/second", name:
    hedgerow.connect(url, **options).put(each, "x", ephemeral=True)
try:
    print("ready")
    time.sleep(600)
finally:
    print("finally")
"""
SLEEP_ON_ASYNCIO = """
times._OWN_EXIT_TIMEOUT = 0
async def main():
    async with hedgerow.connect_async(url, **options) as cluster:
        await cluster.put(name, "x", ephemeral=True)
        try:
            print("ready")
            await asyncio.sleep(600)
        finally:
            print("finally")
asyncio.run(main())
"""


@pytest.fixture
def name(request: pytest.FixtureRequest) -> str:
    return str(request.node.name)


@pytest.mark.parametrize(
    ("source", "signalled"),
    [
        pytest.param(PRELUDE + WORK_ON_THREADS, signal.SIGTERM, id="threads-sigterm"),
        pytest.param(PRELUDE + WORK_ON_THREADS, signal.SIGINT, id="threads-ctrl-c"),
        pytest.param(PRELUDE + WORK_ON_ASYNCIO, signal.SIGINT, id="asyncio-ctrl-c"),
        pytest.param(GEVENT + PRELUDE + WORK_ON_THREADS, signal.SIGTERM, id="gevent-sigterm"),
    ],
)
def test_work_gets_its_signal_and_its_time(
    node: Node, cluster: hedgerow.Cluster, name: str, source: str, signalled: signal.Signals
) -> None:
    with program(sys.executable, source, node.url, name) as child:
        assert child.readline() == "ready\n"
        child.signal(signalled)
        assert child.end() == (128 + signalled, "")  # the end of the block has raised `claim_lost`
    assert cluster.get(f"{name}/last") is not None
    with cluster.lock(name, lease=LONG, timeout=0):
        until(lambda: cluster.get(name) is None)


@pytest.mark.parametrize(
    "source",
    [
        pytest.param(PRELUDE + SLEEP_ON_THREADS, id="threads"),
        pytest.param(PRELUDE + SLEEP_ON_ASYNCIO, id="asyncio"),
        pytest.param(GEVENT + PRELUDE + SLEEP_ON_THREADS, id="gevent"),
    ],
)
def test_a_program_that_waits_for_something_else_gets_system_exit(
    node: Node, cluster: hedgerow.Cluster, name: str, source: str
) -> None:
    with program(sys.executable, source, node.url, name) as child:
        assert child.readline() == "ready\n"
        child.signal(signal.SIGTERM)
        assert child.end() == (128 + signal.SIGTERM, "finally\n")
    until(lambda: cluster.keys(name) == [])


def test_blocks_that_outlast_the_close_end_without_a_stack_trace(node: Node, name: str) -> None:
    source = """
import atexit, contextlib
times._OWN_EXIT_TIMEOUT = claims.WORK_CLOSE_TIMEOUT = 0
atexit.register(print, "atexit")
with hedgerow.connect(url, **options) as cluster, contextlib.ExitStack() as blocks:
    for number in range(4):  # a loop that ends closes their generators in any order
        blocks.enter_context(cluster.lock(f"{name}/{number}", lease=600))
        blocks.enter_context(cluster.semaphore(name, 4))
    print("ready")
    time.sleep(600)
"""
    with program(sys.executable, PRELUDE + source, node.url, name) as child:
        assert child.readline() == "ready\n"
        child.signal(signal.SIGINT)
        code, output = child.end()
    assert [line for line in output.splitlines() if "left to expire" not in line] == ["atexit"]
    assert code == 128 + signal.SIGINT


@pytest.mark.parametrize("end", ["time", "second signal"])
def test_a_thread_that_never_ends_does_not_keep_the_process(node: Node, end: str) -> None:
    source = f"""
times._EXIT_TIMEOUT, times._ECHO_INTERVAL = {0.1 if end == "time" else 1200}, 0
threading.Thread(target=time.sleep, args=[600]).start()
with hedgerow.connect(url, **options) as cluster:
    print("ready")
    cluster.wait_closed()
    {"" if end == "time" else "print('closed')"}
"""
    with program(sys.executable, PRELUDE + source, node.url, "") as child:
        assert child.readline() == "ready\n"
        child.signal(signal.SIGTERM)
        if end == "second signal":
            assert child.readline() == "closed\n"
            child.signal(signal.SIGTERM)
        code, output = child.end()
        assert (code, "is ended" in output) == (128 + signal.SIGTERM, end == "time")


def test_a_handler_of_the_program_keeps_its_signal_and_the_exit(node: Node) -> None:
    source = """
times._EXIT_TIMEOUT = 0
signal.signal(signal.SIGTERM, lambda *_: calls.append("handler"))
calls = []
with hedgerow.connect(url, **options) as cluster:
    print("ready")
    cluster.wait_closed()
time.sleep(0.3)
print(*calls)
sys.exit(7)
"""
    with program(sys.executable, PRELUDE + source, node.url, "") as child:
        assert child.readline() == "ready\n"
        child.signal(signal.SIGTERM)
        assert child.end() == (7, "handler\n")


def test_another_error_during_the_close_is_printed(node: Node) -> None:
    source = """
with hedgerow.connect(url, **options) as cluster:
    print("ready")
    cluster.wait_closed()
    1 / 0
"""
    with program(sys.executable, PRELUDE + source, node.url, "") as child:
        assert child.readline() == "ready\n"
        child.signal(signal.SIGTERM)
        code, output = child.end()
        assert (code, output.splitlines()[-1]) == (1, "ZeroDivisionError: division by zero")


CANCEL_ALL = "loop.add_signal_handler(signal.SIGTERM, lambda: [task.cancel() for task in asyncio.all_tasks()])"


@pytest.mark.parametrize(
    ("handler", "block"),
    [
        pytest.param(CANCEL_ALL, "cluster", id="cancels-with"),
        pytest.param(CANCEL_ALL, "contextlib.nullcontext()", id="cancels"),
        pytest.param("signal.signal(signal.SIGTERM, lambda *_: sys.exit())", "contextlib.nullcontext()", id="exits"),
    ],
)
def test_the_close_outlasts_a_handler_that_ends_all_tasks(
    node: Node, cluster: hedgerow.Cluster, name: str, handler: str, block: str
) -> None:
    source = f"""
import contextlib
async def main():
    loop = asyncio.get_running_loop()
    {handler}
    cluster = hedgerow.connect_async(url, **options)
    async with {block}:
        await cluster.put(name, "x", ephemeral=True)
        signal.raise_signal(signal.SIGTERM)
        await asyncio.sleep(600)
with contextlib.suppress(asyncio.CancelledError):
    asyncio.run(main())
"""
    with program(sys.executable, PRELUDE + source, node.url, name) as child:
        assert child.end() == (0, "")
    until(lambda: cluster.get(name) is None)


@pytest.mark.parametrize(
    ("failure", "code"),
    [
        ("raise hedgerow.HedgerowError('claim_lost', 'the lock is lost: not renewed in time')", "claim_lost"),
        ("later = hedgerow.connect(url); later.close(); later.get('k')", "stopped"),
    ],
)
def test_an_error_that_the_signal_has_not_caused_is_printed(failure: str, code: str) -> None:
    source = f"""
signal.signal(signal.SIGTERM, lambda *_: None)
cluster = hedgerow.connect(url, **options)
signal.raise_signal(signal.SIGTERM)
cluster.wait_closed()
{failure}
"""
    with program(sys.executable, PRELUDE + source, f"http://127.0.0.1:{free_port()}", "") as child:
        status, output = child.end()
        assert (status, output.endswith(f"({code})\n")) == (1, True)


def test_a_forked_child_closes_only_a_client_that_it_has_called(node: Node) -> None:
    source = """
import os
def print_status(work):
    if (child := os.fork()) == 0:
        work()
        os._exit(0)
    print(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]))
def terminate():
    signal.raise_signal(signal.SIGTERM)
async def call_and_terminate(cluster):
    await cluster.get("k")
    terminate()
    await cluster.wait_closed()
async def main():
    async with hedgerow.connect_async(url, **options) as cluster:
        print_status(terminate)
        print_status(lambda: asyncio.run(call_and_terminate(cluster)))
with hedgerow.connect(url, **options) as cluster:
    print_status(terminate)
    print_status(lambda: (cluster.get("k"), terminate(), cluster.wait_closed()))
asyncio.run(main())
"""
    with program(sys.executable, PRELUDE + source, node.url, "") as child:
        assert child.end() == (0, "-15\n0\n-15\n0\n")


def test_a_signal_detaches_a_program_without_wait_closed(tmp_path: Path) -> None:
    source = """
node = hedgerow.attach(url, **options)
ended = threading.Event()
node.while_owner("k", lambda owned: (print("ready"), owned.lost.wait(), ended.set()))
ended.wait()
"""
    with attach_node(tmp_path, lease=5 * LONG) as server:
        with program(sys.executable, PRELUDE + source, server.url, "") as child:
            assert child.readline() == "ready\n"
            child.signal(signal.SIGTERM)
            assert child.end() == (0, "")
        with attach(server.url, on_key=lambda *_: None) as node:
            until_owned(node, "k")


def test_the_previous_handlers_return_when_the_last_client_is_closed() -> None:
    source = """
before = signal.getsignal(signal.SIGTERM), signal.getsignal(signal.SIGINT)
with hedgerow.connect(url, **options):
    hedgerow.connect(url, **options).close()
    print(before == (signal.getsignal(signal.SIGTERM), signal.getsignal(signal.SIGINT)))
print(before == (signal.getsignal(signal.SIGTERM), signal.getsignal(signal.SIGINT)))
"""
    with program(sys.executable, PRELUDE + source, f"http://127.0.0.1:{free_port()}", "") as child:
        assert child.end() == (0, "False\nTrue\n")


def test_the_option_is_refused_where_it_cannot_work() -> None:
    async def attach_async() -> None:
        hedgerow.attach_async(url, close_on_signal=True)

    url = f"http://127.0.0.1:{free_port()}"
    with ThreadPoolExecutor() as pool:
        for call in lambda: hedgerow.connect(url, close_on_signal=True), lambda: asyncio.run(attach_async()):
            with pytest.raises(RuntimeError, match="only on the main thread"):
                pool.submit(call).result()
    with pytest.raises(RuntimeError, match="in a coroutine"):
        hedgerow.connect_async(url, close_on_signal=True)
