"""Callers of actors whose token has only the right to call, with a real node."""

import asyncio
from pathlib import Path

from attached import attach_node
from nodes import LONG, raises
from shop import Sale, Show, Till

import hedgerow

FULL, CALLER = "a-token-for-all-names-0123456789", "a-token-for-callers-0123456789"


def test_a_token_with_only_the_right_to_call_calls_actors_and_reads_none(tmp_path: Path) -> None:
    async def serve_and_call(url: str) -> None:
        async with hedgerow.attach_async(url, token=FULL, timeout=LONG, actors=[Till]):
            await asyncio.to_thread(call, url)
            async with hedgerow.connect_async(url, token=CALLER, timeout=LONG) as cluster:
                assert await cluster.actor(Till, "1").call(Till.add, Sale(amount=4)) == 7

    def call(url: str) -> None:
        with hedgerow.connect(url, token=CALLER, timeout=LONG) as cluster:
            till = cluster.actor(Till, "1")
            assert till.call(Till.add, Sale(amount=1)) == 1
            assert [till.with_id("event").call(Till.add, Sale(amount=2)) for _ in range(2)] == [3, 3]
            with raises("forbidden", 'may not read "tills/1"'):
                till.state()
            with raises("forbidden", 'may not call "shows/1"'):
                cluster.actor(Show, "1").call(Show.cancel)

    tokens = tmp_path / "tokens"
    tokens.write_text(f"rw {FULL}\nscope caller {CALLER} call:tills/*\n")
    flags = ("--state-prefix=tills/", f"--client-token-file={tokens}")
    with attach_node(tmp_path, *flags, lease=LONG // 2) as node:
        asyncio.run(serve_and_call(node.url))
