"""Nodes with `--attach`, and processes that attach to them."""

import asyncio
from collections.abc import Callable
from pathlib import Path
from typing import Any

from nodes import FULL_TOKEN, LEASE, LONG, Node, until

import hedgerow

SHARDS = 7
KEYS = [f"key-{number}" for number in range(40)]
"""They cover all shards."""


def attach_node(folder: Path, *flags: str, lease: int = LEASE) -> Node:
    return Node(folder, "--attach", "--shards", str(SHARDS), "--lease", f"{lease}s", *flags)


def attach(address: str, **options: Any) -> hedgerow.AttachedCluster:
    return hedgerow.attach(address, timeout=LONG, **{"token": FULL_TOKEN, **options})


def until_owned(node: hedgerow.AttachedCluster, key: str) -> hedgerow.Owned:
    until(lambda: node.owned(key))
    owned = node.owned(key)
    assert owned is not None
    return owned


async def eventually(condition: Callable[[], object]) -> None:
    await asyncio.to_thread(until, condition)


def echo(data: bytes, _: object) -> bytes:
    return data
