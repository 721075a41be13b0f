"""`sys.exit()` in a task, job or handler ends a program with asyncio, and fails the function with threads."""

import sys
from collections.abc import Iterator

import pytest
from attached import attach_node
from nodes import Node, connect, program, until


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    with attach_node(tmp_path_factory.mktemp("server")) as node:
        yield node


@pytest.mark.parametrize(
    "start",
    [
        pytest.param('await node.while_locked("exits", leave, lease=600)', id="task"),
        pytest.param('await node.schedule("exits", "0 0 1 1 *", leave); await node.run_schedule("exits")', id="job"),
        pytest.param('await node.broadcast("x")', id="handler"),
    ],
)
def test_sys_exit_ends_a_program_with_asyncio(server: Node, start: str) -> None:
    source = f"""
import asyncio, logging, sys, hedgerow
logging.disable()
async def leave(*_):
    sys.exit(3)
async def main():
    async with hedgerow.attach_async(sys.argv[1], on_broadcast=leave, timeout=600) as node:
        {start}
        await node.wait_closed()
asyncio.run(main())
"""
    with program(sys.executable, source, server.url) as child:
        assert child.end()[0] == 3


def test_sys_exit_fails_a_job_with_threads(server: Node) -> None:
    with connect(server.url) as cluster:
        cluster.schedule("threads", "0 0 1 1 *", lambda _: sys.exit(3))
        cluster.run_schedule("threads")
        until(lambda: cluster.runs("threads")[0].outcome)
        assert cluster.runs("threads")[0].error == "RuntimeError: the function raised SystemExit: 3"


HANDLERS = """
import asyncio, logging, signal, sys, hedgerow
logging.disable()
def forgets_arguments(number, frame):
    del number, frame
    sys.exit(5)
def replaces_itself(*_):
    signal.signal(signal.SIGTERM, signal.SIG_DFL)
    sys.exit(5)
"""
ASYNCIO_TASK = """
signal.signal(signal.SIGTERM, forgets_arguments)
async def main():
    async with hedgerow.connect_async(sys.argv[1], timeout=600) as cluster:
        await cluster.while_locked("signalled", lambda _: signal.raise_signal(signal.SIGTERM), lease=600)
        await cluster.wait_closed()
asyncio.run(main())
"""
ASYNCIO_HANDLER = """
signal.signal(signal.SIGTERM, replaces_itself)
async def on_broadcast(*_):
    signal.raise_signal(signal.SIGTERM)
async def main():
    async with hedgerow.attach_async(sys.argv[1], on_broadcast=on_broadcast, timeout=600) as node:
        await node.broadcast("x")
asyncio.run(main())
"""
GEVENT_TASK = """
signal.signal(signal.SIGTERM, replaces_itself)
with hedgerow.connect(sys.argv[1], timeout=600) as cluster:
    cluster.while_locked("signalled-greenlet", lambda _: signal.raise_signal(signal.SIGTERM), lease=600)
    cluster.wait_closed()
"""


@pytest.mark.parametrize(
    "source",
    [
        pytest.param(HANDLERS + ASYNCIO_TASK, id="asyncio-task"),
        pytest.param(HANDLERS + ASYNCIO_HANDLER, id="asyncio-handler"),
        pytest.param(f"from gevent import monkey; monkey.patch_all(){HANDLERS}{GEVENT_TASK}", id="gevent-task"),
    ],
)
def test_a_signal_handler_that_interrupts_such_a_function_ends_the_program(server: Node, source: str) -> None:
    with program(sys.executable, source, server.url) as child:
        assert child.end()[0] == 5
