"""`sys.exit()` fails a task, job or handler. Only that of a signal handler ends the program."""

import asyncio
import sys
from collections.abc import Iterator

import pytest
from attached import attach_node, eventually
from nodes import LONG, Node, connect, program, raises, until

import hedgerow


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    with attach_node(tmp_path_factory.mktemp("server")) as node:
        yield node


def test_sys_exit_fails_a_task_job_or_handler_with_asyncio_as_with_threads(server: Node) -> None:
    exits: list[object] = []

    async def leave(context: object, *_: object) -> None:
        exits.append(context)
        sys.exit(3)

    async def main() -> None:
        async with hedgerow.attach_async(server.url, on_send=leave, timeout=LONG) as node:
            await node.while_locked("exits", leave, lease=LONG)
            await eventually(lambda: len(exits) >= 2)
            with raises("handler_failed", "SystemExit: 3"):
                await node.send("x")
            await node.schedule("asyncio", "0 0 1 1 *", leave)
            await node.run_schedule("asyncio")
            await eventually(lambda: cluster.runs("asyncio")[0].outcome)

    with connect(server.url) as cluster:
        asyncio.run(main())
        cluster.schedule("threads", "0 0 1 1 *", lambda _: sys.exit(3))
        cluster.run_schedule("threads")
        until(lambda: cluster.runs("threads")[0].outcome)
        assert [cluster.runs(name)[0].error for name in ("asyncio", "threads")] == ["SystemExit: 3"] * 2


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
